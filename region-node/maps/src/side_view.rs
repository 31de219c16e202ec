//! Turns a map with the property `movement = side_view` into a level.
//!
//! Shapes keep their exact outlines instead of becoming cells, so slopes and thin platforms are where they are drawn.

use std::collections::BTreeMap;

use marchland_region_core::level::{BadLevel, Kind, Movement, Parts, Physique, TRIANGLES_MAX, Triangle};
use roxmltree::Node;

use crate::cells::Cells;
use crate::fault::Lack;
use crate::marks::{answer, words};
use crate::shapes::{Outline, Point};
use crate::values::{properties, property, shortened};
use crate::{LevelError, LevelFile};

/// How far above the map a character can jump.
const SKY_M: f32 = 16.0;

/// Whether `one_way`, `oneWay` or the like is true.
pub(crate) fn is_one_way(properties: &BTreeMap<String, String>) -> bool {
    let is_it = |name: &str| name.len() < 9 && words(name).concat() == "oneway";
    properties.iter().any(|(name, value)| is_it(name) && answer(value) == Some(true))
}

/// The edges of a side view, in cells. A solid is on their right when the map is seen on the screen.
#[derive(Default)]
pub(crate) struct SideView(Vec<([Point; 2], Kind)>);

impl SideView {
    pub(crate) fn of(map: Node<'_, '_>) -> Option<Self> {
        (words(&property(map, "movement")?).concat() == "sideview").then(Self::default)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn push(&mut self, edge: [Point; 2], kind: Kind) -> Result<(), Lack> {
        self.0.push((edge, kind));
        BadLevel::check_count("edges", self.0.len() as u64, TRIANGLES_MAX).map_err(|bad| Lack::Level(bad.into()))
    }

    pub(crate) fn add(&mut self, outline: &Outline, is_one_way: bool) -> Result<(), Lack> {
        let area: f64 = outline.edges().map(|[a, b]| a[0] * b[1] - a[1] * b[0]).sum();
        let mut edges = outline.edges().map(|[a, b]| if area < 0.0 { [b, a] } else { [a, b] });
        edges.try_for_each(|edge @ [a, b]| match (is_one_way || outline.is_one_way, outline.is_closed) {
            // An edge without a length is ignored later. It still counts, which bounds the work.
            (true, true) if a[0] >= b[0] => self.push([a, a], Kind::OneWay),
            (true, _) => self.push(edge, Kind::OneWay),
            (false, true) => self.push(edge, Kind::Solid),
            (false, false) => self.push(edge, Kind::Surface),
        })
    }

    /// Adds the outlines of the solid cells, with one edge for each straight run.
    fn add_cells(&mut self, cells: &Cells) -> Result<(), Lack> {
        let [width, depth] = cells.size;
        let solid = |[x, z]: [usize; 2]| i8::from(x < width && z < depth && cells.cells[z * width + x].wall.is_some());
        for axis in 0..2 {
            let place = |along: usize, line: usize| if axis == 0 { [along, line] } else { [line, along] };
            for line in 0..=cells.size[1 - axis] {
                let point = |along| [0, 1].map(|it| (place(along, line)[it] as i64 + cells.at[it]) as f64);
                let (mut start, mut side) = (0, 0);
                for along in 0..=cells.size[axis] {
                    let next = solid(place(along, line)) - solid(place(along, line.wrapping_sub(1)));
                    if next != side && side != 0 {
                        let ends = if (side > 0) == (axis == 0) { [start, along] } else { [along, start] };
                        self.push(ends.map(point), Kind::Solid)?;
                    }
                    (start, side) = (if next == side { start } else { along }, next);
                }
            }
        }
        Ok(())
    }

    pub(crate) fn finish(
        mut self,
        map: Node<'_, '_>,
        cells: &Cells,
        origin: [i64; 2],
        tile_m: f32,
    ) -> Result<LevelFile, Lack> {
        self.add_cells(cells)?;
        let physique = physique(&properties(map)).map_err(Lack::Level)?;
        let movement = movement(&properties(map), physique).map_err(Lack::Level)?;
        let metres = |at: Point, axis: usize| ((at[axis] - origin[axis] as f64) * f64::from(tile_m)) as f32;
        let triangles = self.0.into_iter().filter(|([a, b], _)| a != b).map(|([a, b], kind)| Triangle {
            corners: [(a, 0.0), (b, 0.0), (a, 1.0)].map(|(at, z)| [metres(at, 0), -metres(at, 1), z]),
            kind,
        });
        let ([width, depth], half) = (cells.size.map(|side| side as f32 * tile_m), physique.height / 2.0);
        let [west, north] = [0, 1].map(|axis: usize| (cells.at[axis] - origin[axis]) as f32 * tile_m);
        let bounds = [[west, -north - depth - half, -2.0], [west + width, SKY_M - north - half, 2.0]];
        let parts =
            Parts { physique, bounds, is_side_view: true, triangles: triangles.collect(), height_maps: Vec::new() };
        LevelFile::read(LevelFile::write_with(&parts, movement, &[]).into()).map_err(Lack::Level)
    }
}

fn number(properties: &BTreeMap<String, String>, name: &'static str) -> Result<Option<f32>, LevelError> {
    let parse =
        |value: &String| value.trim().parse().map_err(|_| LevelError::Setting { name, value: shortened(value) });
    properties.get(name).map(parse).transpose()
}

/// A map opts in, because one of version 0.1.0 may use the same property names for something else.
fn has_jump_settings(properties: &BTreeMap<String, String>) -> bool {
    properties.get("movement_version").is_some_and(|version| version.trim().parse() == Ok(2.0))
}

/// A jump setting that has no effect, because the map has not opted in.
pub(crate) fn ignored_setting(properties: &BTreeMap<String, String>) -> Option<&'static str> {
    let names = ["air_jumps", "air_jump_height", "min_jump_height", "coyote_time", "jump_buffer_time"];
    names.into_iter().find(|name| properties.contains_key(*name) && !has_jump_settings(properties))
}

fn movement(properties: &BTreeMap<String, String>, physique: Physique) -> Result<Movement, LevelError> {
    if !has_jump_settings(properties) {
        return Ok(Movement::default());
    }
    let setting = |name, most| -> Result<_, LevelError> {
        let value = number(properties, name)?;
        BadLevel::check_range(name, value.unwrap_or(0.0), 0.0, most)?;
        Ok(value)
    };
    let speed = |height_m: f32| (2.0 * physique.gravity * height_m).sqrt();
    let ms = |seconds: f32| (seconds * 1000.0).round() as u32;
    let default = Movement::default();
    let air_jumps = setting("air_jumps", 15.0)?.map_or(0, |count| count.round() as u32);
    let air_jump_speed = setting("air_jump_height", 50.0)?.map_or(physique.jump_speed, speed);
    Ok(Movement {
        released_speed: setting("min_jump_height", 50.0)?.map_or(default.released_speed, speed),
        air_jump_speed: if air_jumps == 0 { default.air_jump_speed } else { air_jump_speed },
        air_jumps,
        coyote_ms: setting("coyote_time", 1.0)?.map_or(default.coyote_ms, ms),
        buffer_ms: setting("jump_buffer_time", 1.0)?.map_or(default.buffer_ms, ms),
        ..default
    })
}

fn physique(properties: &BTreeMap<String, String>) -> Result<Physique, LevelError> {
    let setting = |name, default: f32| number(properties, name).map(|value| value.unwrap_or(default));
    let (degrees, gravity, jump_m) =
        (setting("max_slope", 45.0)?, setting("gravity", 40.0)?, setting("jump_height", 3.3)?);
    BadLevel::check_range("max_slope", degrees, 15.0, 75.0)?;
    BadLevel::check_range("jump_height", jump_m, 0.0, 50.0)?;
    Ok(Physique {
        radius: setting("character_radius", 0.3)?,
        height: setting("character_height", 0.9)?,
        step_height: setting("step_height", 0.3)?,
        // The extra degree covers imprecise drawing.
        slope: libm::tanf((degrees + 1.0).to_radians()),
        gravity,
        jump_speed: (2.0 * gravity * jump_m).sqrt(),
    })
}
