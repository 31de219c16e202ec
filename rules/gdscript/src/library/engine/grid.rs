//! `AStarGrid2D`.

use std::ops::Range;
use std::sync::Arc;

use glam::Vec2;

use super::EngineClass;
use super::geometry::{cell, choice, points, vector2};
use super::graphs::{search, weight};
use crate::geometry::segments::is_close;
use crate::library::{Arguments, boolean, float, int};
use crate::pathfinding::grid::{CellShape, Diagonals, Grid, Heuristic, Layout};
use crate::pathfinding::search::Space;
use crate::run::{Error, Evaluator, Outcome, State, Value, ensure};
use crate::types::{Compound, Kind, Plain, Type};

const NEW_CELLS_PER_STEP: usize = 4;
const FILLED_CELLS_PER_STEP: usize = 16;
const STEPS_PER_DESCRIPTION: usize = 30;
/// So that the difference between two points' numbers fits into 32 bits, whatever the limit on memory is.
const CELLS_MAX: u64 = 1 << 29;

const HEURISTICS: &[Heuristic] = &[Heuristic::Euclidean, Heuristic::Manhattan, Heuristic::Octile, Heuristic::Chebyshev];
const DIAGONALS: &[Diagonals] =
    &[Diagonals::Always, Diagonals::Never, Diagonals::AtLeastOneWalkable, Diagonals::OnlyIfNoObstacles];
const SHAPES: &[CellShape] = &[CellShape::Square, CellShape::IsometricRight, CellShape::IsometricDown];

pub(super) const CLASS: EngineClass = EngineClass {
    name: "AStarGrid2D",
    base: "RefCounted",
    is_singleton: false,
    declarations: "\
enum Heuristic { HEURISTIC_EUCLIDEAN, HEURISTIC_MANHATTAN, HEURISTIC_OCTILE, HEURISTIC_CHEBYSHEV, HEURISTIC_MAX }
enum DiagonalMode { DIAGONAL_MODE_ALWAYS, DIAGONAL_MODE_NEVER, DIAGONAL_MODE_AT_LEAST_ONE_WALKABLE,
    DIAGONAL_MODE_ONLY_IF_NO_OBSTACLES, DIAGONAL_MODE_MAX }
enum CellShape { CELL_SHAPE_SQUARE, CELL_SHAPE_ISOMETRIC_RIGHT, CELL_SHAPE_ISOMETRIC_DOWN, CELL_SHAPE_MAX }
var region: Rect2i: get = get_region, set = set_region
var size: Vector2i: get = get_size, set = set_size
var offset: Vector2: get = get_offset, set = set_offset
var cell_size: Vector2: get = get_cell_size, set = set_cell_size
var cell_shape: CellShape: get = get_cell_shape, set = set_cell_shape
var jumping_enabled: bool: get = is_jumping_enabled, set = set_jumping_enabled
var diagonal_mode: DiagonalMode: get = get_diagonal_mode, set = set_diagonal_mode
var default_compute_heuristic: Heuristic: get = get_default_compute_heuristic, set = set_default_compute_heuristic
var default_estimate_heuristic: Heuristic: get = get_default_estimate_heuristic, set = set_default_estimate_heuristic",
    methods: &[
        ("get_region() -> Rect2i", |e, a| {
            let Layout { corner: [x, y], size: [width, height], .. } = layout(e, a)?;
            e.make_ints(Compound::Rect2i, [x, y, width, height])
        }),
        ("set_region(region: Rect2i) -> void", |e, a| {
            let [x, y, width, height] = e.ints(a.get(0));
            rearrange(e, a, |old| Layout { corner: [x, y], size: [width, height], ..old })
        }),
        ("get_size() -> Vector2i", |e, a| Ok(Value::Vector2i(layout(e, a)?.size))),
        ("set_size(size: Vector2i) -> void", |e, a| rearrange(e, a, |old| Layout { size: cell(a.get(0)), ..old })),
        ("get_offset() -> Vector2", |e, a| Ok(Value::Vector2(layout(e, a)?.offset.into()))),
        ("set_offset(offset: Vector2) -> void", |e, a| {
            rearrange(e, a, |old| Layout { offset: unless_close(old.offset, a.get(0)), ..old })
        }),
        ("get_cell_size() -> Vector2", |e, a| Ok(Value::Vector2(layout(e, a)?.cell_size.into()))),
        ("set_cell_size(cell_size: Vector2) -> void", |e, a| {
            rearrange(e, a, |old| Layout { cell_size: unless_close(old.cell_size, a.get(0)), ..old })
        }),
        ("get_cell_shape() -> CellShape", |e, a| int(layout(e, a)?.shape as i64)),
        ("set_cell_shape(cell_shape: CellShape) -> void", |e, a| {
            let shape = choice(SHAPES, a.int(0))?;
            rearrange(e, a, |old| Layout { shape, ..old })
        }),
        ("is_jumping_enabled() -> bool", |e, a| boolean(e.state::<Grid>(a.this)?.jumps)),
        ("set_jumping_enabled(enabled: bool) -> void", |e, a| set(e, a, |grid| &mut grid.jumps, a.flag(0, false))),
        ("get_diagonal_mode() -> DiagonalMode", |e, a| int(e.state::<Grid>(a.this)?.diagonals as i64)),
        ("set_diagonal_mode(mode: DiagonalMode) -> void", |e, a| {
            set(e, a, |grid| &mut grid.diagonals, choice(DIAGONALS, a.int(0))?)
        }),
        ("get_default_compute_heuristic() -> Heuristic", |e, a| int(e.state::<Grid>(a.this)?.cost as i64)),
        ("set_default_compute_heuristic(heuristic: Heuristic) -> void", |e, a| {
            set(e, a, |grid| &mut grid.cost, choice(HEURISTICS, a.int(0))?)
        }),
        ("get_default_estimate_heuristic() -> Heuristic", |e, a| int(e.state::<Grid>(a.this)?.estimate as i64)),
        ("set_default_estimate_heuristic(heuristic: Heuristic) -> void", |e, a| {
            set(e, a, |grid| &mut grid.estimate, choice(HEURISTICS, a.int(0))?)
        }),
        ("is_dirty() -> bool", |e, a| boolean(e.state::<Grid>(a.this)?.is_dirty)),
        ("update() -> void", update),
        ("clear() -> void", |e, a| {
            let empty = Layout { corner: [0; 2], size: [0; 2], ..layout(e, a)? };
            set(e, a, |grid| &mut grid.layout, empty)
        }),
        ("is_in_bounds(x: int, y: int) -> bool", |e, a| {
            boolean(layout(e, a)?.contains([a.int(0) as i32, a.int(1) as i32]))
        }),
        ("is_in_boundsv(id: Vector2i) -> bool", |e, a| boolean(layout(e, a)?.contains(cell(a.get(0))))),
        ("is_point_solid(id: Vector2i) -> bool", |e, a| {
            let grid = e.state::<Grid>(a.this)?;
            boolean(!grid.is_open(point(&grid, a.get(0))?))
        }),
        ("set_point_solid(id: Vector2i, solid: bool = true) -> void", |e, a| {
            set_cell(e, a, |grid| &mut grid.solid, a.flag(1, true))
        }),
        ("get_point_weight_scale(id: Vector2i) -> float", |e, a| {
            let grid = e.state::<Grid>(a.this)?;
            float(grid.weights[point(&grid, a.get(0))? as usize])
        }),
        ("set_point_weight_scale(id: Vector2i, weight_scale: float) -> void", |e, a| {
            set_cell(e, a, |grid| &mut grid.weights, weight(a.float(1))?)
        }),
        ("fill_solid_region(region: Rect2i, solid: bool = true) -> void", |e, a| {
            fill(e, a, |grid| &mut grid.solid, a.flag(1, true))
        }),
        ("fill_weight_scale_region(region: Rect2i, weight_scale: float) -> void", |e, a| {
            fill(e, a, |grid| &mut grid.weights, weight(a.float(1))?)
        }),
        ("get_point_position(id: Vector2i) -> Vector2", |e, a| {
            let grid = e.state::<Grid>(a.this)?;
            point(&grid, a.get(0))?;
            Ok(Value::Vector2(grid.layout.position(cell(a.get(0))).into()))
        }),
        ("get_point_data_in_region(region: Rect2i) -> Array[Dictionary]", describe),
        (
            "get_id_path(from_id: Vector2i, to_id: Vector2i, allow_partial_path: bool = false) -> Array[Vector2i]",
            |e, a| {
                let grid = e.state::<Grid>(a.this)?;
                let ids = path(e, a, &grid)?.into_iter().map(|point| grid.id(point)).collect();
                e.list(Type::array_of(Plain::Of(Kind::Vector2i)), ids)
            },
        ),
        (
            "get_point_path(from_id: Vector2i, to_id: Vector2i, allow_partial_path: bool = false) \
                -> PackedVector2Array",
            |e, a| {
                let grid = e.state::<Grid>(a.this)?;
                let path = path(e, a, &grid)?;
                points(e, path.into_iter().map(|point| grid.layout.position(grid.layout.cell(point))))
            },
        ),
    ],
};

impl State for Grid {
    const FROZEN: &'static str = "this grid outlives the handler, so it cannot be changed; to avoid cells, \
        override `_compute_cost` or build a grid in the handler";

    fn size_bytes(&self) -> usize {
        self.solid.len() * Self::CELL_BYTES
    }
}

fn layout(e: &Evaluator<'_>, a: Arguments<'_>) -> Outcome<Layout> {
    Ok(e.state::<Grid>(a.this)?.layout)
}

fn set<T>(e: &mut Evaluator<'_>, a: Arguments<'_>, place: impl FnOnce(&mut Grid) -> &mut T, value: T) -> Outcome {
    *place(e.state_mut(a.this)?) = value;
    Ok(Value::Null)
}

fn unless_close(old: Vec2, new: Value) -> Vec2 {
    let new = vector2(new);
    if is_close(old.x, new.x) && is_close(old.y, new.y) { old } else { new }
}

fn check_size(size: [i32; 2]) -> Outcome<()> {
    ensure(size.iter().all(|side| *side >= 0), "the size of a region cannot be negative; use its `abs()`")
}

fn rearrange(e: &mut Evaluator<'_>, a: Arguments<'_>, change: impl FnOnce(Layout) -> Layout) -> Outcome {
    let old = layout(e, a)?;
    let new = change(old);
    check_size(new.size)?;
    for (start, length) in new.corner.into_iter().zip(new.size) {
        start.checked_add(length).ok_or(Error::Overflow)?;
    }
    if new != old {
        let grid = e.state_mut::<Grid>(a.this)?;
        grid.layout = new;
        grid.is_dirty = true;
    }
    Ok(Value::Null)
}

fn update(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    if !e.state::<Grid>(a.this)?.is_dirty {
        return Ok(Value::Null);
    }
    let layout = layout(e, a)?;
    if layout.cell_count() > CELLS_MAX {
        return Err(Error::Memory.into());
    }
    e.reserve(layout.cell_count() as usize, Grid::CELL_BYTES)?;
    e.spend(layout.size[1] as usize + layout.cell_count() as usize / NEW_CELLS_PER_STEP)?;
    e.state_mut::<Grid>(a.this)?.rebuild();
    Ok(Value::Null)
}

fn check_updated(grid: &Grid) -> Outcome<()> {
    ensure(!grid.is_dirty, "the grid's region or cells have changed; call `update()` first")
}

fn point(grid: &Grid, id: Value) -> Outcome<u32> {
    check_updated(grid)?;
    let [x, y] = cell(id);
    if grid.layout.contains([x, y]) {
        Ok(grid.layout.point([x, y]))
    } else {
        Err(Error::NoPoint(format!("({x}, {y})")).into())
    }
}

fn set_cell<T>(e: &mut Evaluator<'_>, a: Arguments<'_>, cells: fn(&mut Grid) -> &mut Vec<T>, value: T) -> Outcome {
    let grid = e.state_mut(a.this)?;
    let at = point(grid, a.get(0))? as usize;
    cells(grid)[at] = value;
    Ok(Value::Null)
}

/// The points of each row within the first argument.
fn rows(e: &Evaluator<'_>, a: Arguments<'_>) -> Outcome<impl Iterator<Item = Range<usize>> + Clone + use<>> {
    let grid = e.state::<Grid>(a.this)?;
    let area = e.ints(a.get(0));
    check_updated(&grid)?;
    check_size([area[2], area[3]])?;
    Ok(grid.layout.rows(area))
}

fn fill<T: Copy>(e: &mut Evaluator<'_>, a: Arguments<'_>, cells: fn(&mut Grid) -> &mut Vec<T>, value: T) -> Outcome {
    let rows = rows(e, a)?;
    rows.clone().try_for_each(|row| e.spend(1 + row.len() / FILLED_CELLS_PER_STEP))?;
    let cells = cells(e.state_mut(a.this)?);
    rows.for_each(|row| cells[row].fill(value));
    Ok(Value::Null)
}

fn describe(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let grid = e.state::<Grid>(a.this)?;
    let keys = [e.string("id")?, e.string("position")?, e.string("solid")?, e.string("weight_scale")?];
    let mut descriptions = Vec::new();
    for at in rows(e, a)?.flatten() {
        let cell = grid.layout.cell(at as u32);
        let entries = [
            [keys[0], Value::Vector2i(cell)],
            [keys[1], Value::Vector2(grid.layout.position(cell).into())],
            [keys[2], Value::Bool(grid.solid[at])],
            [keys[3], Value::Float(grid.weights[at].into())],
        ];
        e.spend(STEPS_PER_DESCRIPTION)?;
        descriptions.push(e.map(Kind::Dictionary.into(), &entries)?);
    }
    e.list(Type::array_of(Plain::Of(Kind::Dictionary)), descriptions)
}

fn path(e: &mut Evaluator<'_>, a: Arguments<'_>, grid: &Arc<Grid>) -> Outcome<Vec<u32>> {
    search(e, a, grid, [point(grid, a.get(0))?, point(grid, a.get(1))?], false)
}
