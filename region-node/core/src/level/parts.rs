//! What a level is made from, and its limits.

/// The triangles of one level, without those of its height maps.
pub const TRIANGLES_MAX: usize = 1_000_000;
/// The samples of all height maps of one level.
pub const HEIGHTS_MAX: usize = 17_000_000;
/// The triangles near one cubic metre. Each step there reads all of them.
pub(super) const CROWD_MAX: usize = 8192;

/// The size of characters and how they move, in metres and seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Physique {
    /// From 0.1 to 2.
    pub radius: f32,
    /// At least the radius plus the step height.
    pub height: f32,
    /// The highest stair that it climbs without jumping.
    pub step_height: f32,
    /// The steepest floor, as rise over run.
    pub slope: f32,
    /// From 1 to 200.
    pub gravity: f32,
    /// The upward speed with which a jump begins.
    pub jump_speed: f32,
}

impl Default for Physique {
    fn default() -> Self {
        Self { radius: 0.3, height: 1.75, step_height: 0.5, slope: 1.035_530_3, gravity: 20.0, jump_speed: 6.928_203 }
    }
}

impl Physique {
    /// Its fields, in order.
    #[must_use]
    pub fn to_array(self) -> [f32; 6] {
        [self.radius, self.height, self.step_height, self.slope, self.gravity, self.jump_speed]
    }
}

/// The shape of characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// In a side view, it is a rectangle.
    Cylinder = 0,
    /// It moves like Godot's `CharacterBody3D`.
    Capsule = 1,
}

/// The shape of characters, and how they jump. The default is that of files of version 1.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Movement {
    /// It applies to monsters too.
    pub shape: Shape,
    /// The upward speed that is left, at most, when a jump is released. [`Self::SPEED_MAX`] ignores releases.
    pub released_speed: f32,
    /// The upward speed with which a jump in the air begins.
    pub air_jump_speed: f32,
    /// The jumps in the air between two landings, up to 15.
    pub air_jumps: u32,
    /// For how long a character that has walked off a ledge can still jump, up to a second.
    pub coyote_ms: u32,
    /// For how long a client keeps a jump that is not possible yet, up to a second.
    pub buffer_ms: u32,
}

impl Default for Movement {
    fn default() -> Self {
        Self {
            shape: Shape::Cylinder,
            released_speed: Self::SPEED_MAX,
            air_jump_speed: 0.0,
            air_jumps: 0,
            coyote_ms: 0,
            buffer_ms: 100,
        }
    }
}

impl Movement {
    /// No jump is faster.
    pub const SPEED_MAX: f32 = 150.0;

    pub(super) fn check(&self, parts: &Parts) -> Result<(), BadLevel> {
        let range = BadLevel::check_range;
        range("the speed of a released jump", self.released_speed, 0.0, Self::SPEED_MAX)?;
        range("the speed of a jump in the air", self.air_jump_speed, 0.0, Self::SPEED_MAX)?;
        range("air_jumps", self.air_jumps as f32, 0.0, 15.0)?;
        range("coyote_time", self.coyote_ms as f32 / 1000.0, 0.0, 1.0)?;
        range("jump_buffer_time", self.buffer_ms as f32 / 1000.0, 0.0, 1.0)?;
        if self.shape == Shape::Cylinder {
            return Ok(());
        }
        if parts.is_side_view || parts.triangles.iter().any(|triangle| triangle.kind == Kind::OneWay) {
            return Err(BadLevel::Capsule);
        }
        range("character_height", parts.physique.height, 2.0 * parts.physique.radius, 10.0)
    }
}

/// What a triangle belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A closed solid, from outside of which it is clockwise.
    Solid,
    /// Something without an inside.
    Surface,
    /// A platform that only stops a fall.
    OneWay,
}

/// A part of a level's surface.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Triangle {
    /// East, up and south.
    pub corners: [[f32; 3]; 3],
    /// It blocks from both sides, unless it is one-way.
    pub kind: Kind,
}

/// A regular grid of heights.
#[derive(Clone, Debug, PartialEq)]
pub struct HeightMap {
    /// The first sample's place, east and south.
    pub origin: [f32; 2],
    /// At least 0.1 m.
    pub spacing: [f32; 2],
    /// Columns and rows, at least two of each.
    pub size: [u32; 2],
    /// Row by row. NaN is a hole.
    pub heights: Vec<f32>,
}

/// A level before it is checked and indexed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Parts {
    /// It applies to monsters too.
    pub physique: Physique,
    /// The least and greatest corners. The sides and the top are walls, and a character at the bottom has fallen out.
    pub bounds: [[f32; 3]; 2],
    /// Characters stay in the plane z = 0.
    pub is_side_view: bool,
    /// Degenerate and duplicate ones are harmless.
    pub triangles: Vec<Triangle>,
    /// They may overlap each other and the triangles.
    pub height_maps: Vec<HeightMap>,
}

/// Why [`Parts`] are not a level.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum BadLevel {
    #[error("{what} is {found}, but must be from {least} to {most}")]
    Range { what: &'static str, found: f32, least: f32, most: f32 },
    #[error("it has {found} {what}, but the limit is {limit}")]
    TooMany { what: &'static str, found: u64, limit: usize },
    #[error("the vertex at {0:?} is not within 100 km of the origin")]
    Vertex([f32; 3]),
    #[error("the height map at {0:?} does not have one height for each of at least 2 by 2 samples")]
    HeightMap([f32; 2]),
    #[error("more than {CROWD_MAX} triangles are within a metre of {0:?}; give that model a simpler collision shape")]
    Crowded([f32; 3]),
    #[error("side views and one-way platforms need characters that are cylinders")]
    Capsule,
}

impl BadLevel {
    /// Refuses a count above its limit.
    pub fn check_count(what: &'static str, found: u64, limit: usize) -> Result<(), Self> {
        if found > limit as u64 { Err(Self::TooMany { what, found, limit }) } else { Ok(()) }
    }

    /// Refuses a value outside an inclusive range.
    pub fn check_range(what: &'static str, found: f32, least: f32, most: f32) -> Result<(), Self> {
        if (least..=most).contains(&found) { Ok(()) } else { Err(Self::Range { what, found, least, most }) }
    }
}

impl Parts {
    /// Adds a solid box with these least and greatest corners.
    pub fn add_box(&mut self, low: [f32; 3], high: [f32; 3]) {
        let corner = |bits: usize| [0, 1, 2].map(|axis| if bits >> axis & 1 == 0 { low[axis] } else { high[axis] });
        for [a, b, c, d] in [[0, 2, 6, 4], [1, 5, 7, 3], [0, 4, 5, 1], [2, 3, 7, 6], [0, 1, 3, 2], [4, 6, 7, 5]] {
            self.triangles
                .extend([[a, b, c], [a, c, d]].map(|it| Triangle { corners: it.map(corner), kind: Kind::Solid }));
        }
    }

    pub(super) fn check(&self) -> Result<(), BadLevel> {
        let Physique { radius, height, step_height, slope, gravity, jump_speed } = self.physique;
        let (range, [low, high]) = (BadLevel::check_range, self.bounds);
        range("character_radius", radius, 0.1, 2.0)?;
        range("step_height", step_height, 0.1, 5.0)?;
        range("character_height", height, ((step_height + radius) * 1000.0).floor() / 1000.0, 10.0)?;
        range("the tangent of max_slope", slope, 0.26, 4.1)?;
        range("gravity", gravity, 1.0, 200.0)?;
        range("the speed of a jump", jump_speed, 0.0, Movement::SPEED_MAX)?;
        // Clients receive heights in 16 bits, and positions must be more exact than the gap to a wall.
        let limits = if self.is_side_view { [16_400.0; 3] } else { [8192.0, 511.0, 8192.0] };
        for (axis, what) in ["a bound in x", "a bound in y", "a bound in z"].into_iter().enumerate() {
            range(what, low[axis], -limits[axis], limits[axis])?;
            range(what, high[axis], low[axis] + 2.0 * radius, limits[axis])?;
        }
        BadLevel::check_count("triangles", self.triangles.len() as u64, TRIANGLES_MAX)?;
        for map in &self.height_maps {
            map.spacing.iter().try_for_each(|it| range("the spacing of a height map", *it, 0.1, 10_000.0))?;
            let [columns, rows] = map.size.map(u64::from);
            if columns.min(rows) < 2 || columns * rows != map.heights.len() as u64 {
                return Err(BadLevel::HeightMap(map.origin));
            }
        }
        let corners = self.height_maps.iter().flat_map(HeightMap::bounds);
        let mut corners = corners.chain(self.triangles.iter().flat_map(|triangle| triangle.corners));
        corners.find(|at| !at.iter().all(|part| part.abs() <= 100_000.0)).map_or(Ok(()), |at| Err(BadLevel::Vertex(at)))
    }
}
