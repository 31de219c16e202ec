//! `AStar2D` and `AStar3D`, which differ only in the type of their positions.

use std::sync::Arc;

use super::EngineClass;
use super::geometry::{vector, vector3};
use crate::library::{Arguments, boolean, float, int};
use crate::pathfinding::graph::{Graph, Point};
use crate::pathfinding::search::{Overrides, Search, Space};
use crate::run::{Error, Evaluator, Outcome, State, Value, ensure};
use crate::types::{Kind, Packed};

const POINT_BYTES: usize = 192;
const SEGMENT_BYTES: usize = 96;
const STEPS_PER_LOOKUP: usize = 2;
const STEPS_PER_NEW_POINT: usize = 16;
const STEPS_PER_LINK: usize = 28;
/// In a large graph, each point and each end of a segment misses the cache.
const POINTS_PER_STEP: usize = 2;
const STEPS_PER_SEGMENT: usize = 2;

macro_rules! class {
    ($name:literal, $vector:literal, $packed:expr) => {
        EngineClass {
            name: $name,
            base: "RefCounted",
            is_singleton: false,
            declarations: "var neighbor_filter_enabled: bool: \
                get = is_neighbor_filter_enabled, set = set_neighbor_filter_enabled",
            methods: &[
                (concat!("add_point(id: int, position: ", $vector, ", weight_scale: float = 1.0) -> void"), add),
                ("remove_point(id: int) -> void", remove),
                ("clear() -> void", clear),
                ("has_point(id: int) -> bool", |e, a| boolean(graph(e, a)?.numbers.contains_key(&a.int(0)))),
                ("get_available_point_id() -> int", available_id),
                ("get_point_count() -> int", |e, a| int(graph(e, a)?.numbers.len() as i64)),
                ("get_point_capacity() -> int", |e, a| int(graph(e, a)?.capacity() as i64)),
                ("reserve_space(num_nodes: int) -> void", reserve),
                ("get_point_ids() -> PackedInt64Array", |e, a| {
                    let graph = graph(e, a)?;
                    ids(e, &graph, graph.numbers.values())
                }),
                (concat!("get_point_position(id: int) -> ", $vector), |e, a| {
                    Ok(vector($packed, graph(e, a)?.point(a.int(0))?.position))
                }),
                (concat!("set_point_position(id: int, position: ", $vector, ") -> void"), |e, a| {
                    change(e, a, |point| point.position = vector3(a.get(1)))
                }),
                ("get_point_weight_scale(id: int) -> float", |e, a| float(graph(e, a)?.point(a.int(0))?.weight)),
                ("set_point_weight_scale(id: int, weight_scale: float) -> void", |e, a| {
                    let weight = weight(a.float(1))?;
                    change(e, a, |point| point.weight = weight)
                }),
                ("is_point_disabled(id: int) -> bool", |e, a| boolean(graph(e, a)?.point(a.int(0))?.is_disabled)),
                ("set_point_disabled(id: int, disabled: bool = true) -> void", |e, a| {
                    change(e, a, |point| point.is_disabled = a.flag(1, true))
                }),
                ("is_neighbor_filter_enabled() -> bool", |e, a| boolean(graph(e, a)?.filters_neighbors)),
                ("set_neighbor_filter_enabled(enabled: bool) -> void", |e, a| {
                    e.state_mut::<Graph>(a.this)?.filters_neighbors = a.flag(0, false);
                    Ok(Value::Null)
                }),
                ("connect_points(id: int, to_id: int, bidirectional: bool = true) -> void", |e, a| link(e, a, true)),
                ("disconnect_points(id: int, to_id: int, bidirectional: bool = true) -> void", |e, a| {
                    link(e, a, false)
                }),
                ("are_points_connected(id: int, to_id: int, bidirectional: bool = true) -> bool", are_connected),
                ("get_point_connections(id: int) -> PackedInt64Array", |e, a| {
                    let graph = graph(e, a)?;
                    ids(e, &graph, &graph.point(a.int(0))?.successors)
                }),
                (
                    concat!("get_closest_point(to_position: ", $vector, ", include_disabled: bool = false) -> int"),
                    closest,
                ),
                (concat!("get_closest_position_in_segment(to_position: ", $vector, ") -> ", $vector), |e, a| {
                    let graph = graph(e, a)?;
                    e.spend(graph.segments.len() * STEPS_PER_SEGMENT)?;
                    Ok(vector($packed, graph.closest_position(vector3(a.get(0)))))
                }),
                (
                    "get_id_path(from_id: int, to_id: int, allow_partial_path: bool = false) -> PackedInt64Array",
                    ids_on_path,
                ),
                (
                    concat!(
                        "get_point_path(from_id: int, to_id: int, allow_partial_path: bool = false) -> Packed",
                        $vector,
                        "Array"
                    ),
                    |e, a| positions_on_path(e, a, $packed),
                ),
            ],
        }
    };
}

pub(super) const IN_2D: EngineClass = class!("AStar2D", "Vector2", Packed::Vector2);
pub(super) const IN_3D: EngineClass = class!("AStar3D", "Vector3", Packed::Vector3);

impl State for Graph {
    const FROZEN: &'static str = "this graph outlives the handler, so it cannot be changed; to avoid points, \
        override `_compute_cost` or build a graph in the handler";

    fn size_bytes(&self) -> usize {
        self.points.len() * POINT_BYTES + self.segments.len() * SEGMENT_BYTES
    }
}

/// Searches the state of a graph or a grid. The third argument allows a partial path.
pub(super) fn search<S: Space + State>(
    e: &mut Evaluator<'_>,
    a: Arguments<'_>,
    space: &Arc<S>,
    [start, goal]: [u32; 2],
    filters_neighbors: bool,
) -> Outcome<Vec<u32>> {
    let overrides = Overrides::of(e, a.this, filters_neighbors);
    let path = Search::new(&**space, overrides, goal).path(e, start, a.flag(2, false))?;
    let is_unchanged = Arc::ptr_eq(space, &e.state(a.this)?);
    ensure(is_unchanged, "the points cannot be changed during a search; change them before it")?;
    Ok(path)
}

pub(super) fn weight(scale: f64) -> Outcome<f32> {
    let weight = scale as f32;
    ensure(weight >= 0.0 || weight.is_nan(), "a weight scale cannot be negative").map(|()| weight)
}

fn graph(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<Arc<Graph>> {
    e.spend(STEPS_PER_LOOKUP)?;
    e.state(a.this)
}

fn change(e: &mut Evaluator<'_>, a: Arguments<'_>, change: impl FnOnce(&mut Point)) -> Outcome {
    e.spend(STEPS_PER_LOOKUP)?;
    change(e.state_mut::<Graph>(a.this)?.point_mut(a.int(0))?);
    Ok(Value::Null)
}

fn ids<'a>(e: &mut Evaluator<'_>, graph: &Graph, points: impl IntoIterator<Item = &'a u32>) -> Outcome {
    e.list(Kind::Packed(Packed::Int64).into(), points.into_iter().map(|point| graph.id(*point)).collect())
}

fn add(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    ensure(a.int(0) >= 0, "the id of a point cannot be negative")?;
    e.spend(STEPS_PER_NEW_POINT)?;
    let is_new = e.state_mut::<Graph>(a.this)?.put(a.int(0), vector3(a.get(1)), weight(a.float(2))?);
    e.reserve(is_new.into(), POINT_BYTES).map(|()| Value::Null)
}

fn remove(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let degree = graph(e, a)?.point(a.int(0))?.degree();
    e.spend(STEPS_PER_NEW_POINT + degree * STEPS_PER_LINK)?;
    let graph = e.state_mut::<Graph>(a.this)?;
    graph.remove(graph.number(a.int(0))?);
    Ok(Value::Null)
}

fn clear(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let count = graph(e, a)?.points.len();
    e.spend(count)?;
    e.state_mut::<Graph>(a.this)?.clear();
    Ok(Value::Null)
}

fn reserve(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    ensure((1..=i32::MAX.into()).contains(&a.int(0)), "the number of points must be positive, and fit into 32 bits")?;
    e.state_mut::<Graph>(a.this)?.reserve(a.int(0) as u32);
    Ok(Value::Null)
}

fn available_id(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let graph = graph(e, a)?;
    let mut id = graph.free_id;
    while graph.numbers.contains_key(&id) {
        e.spend(STEPS_PER_LOOKUP)?;
        id = id.checked_add(1).ok_or(Error::Overflow)?;
    }
    let has_moved = id != graph.free_id;
    drop(graph);
    // This only saves time: whatever frees an id also moves the start of the search.
    if has_moved && !e.is_frozen(a.this) {
        e.state_mut::<Graph>(a.this)?.free_id = id;
    }
    int(id)
}

/// Connects or disconnects two points.
fn link(e: &mut Evaluator<'_>, a: Arguments<'_>, connects: bool) -> Outcome {
    ensure(!connects || a.int(0) != a.int(1), "a point cannot be connected to itself")?;
    e.spend(STEPS_PER_LINK)?;
    let graph = e.state_mut::<Graph>(a.this)?;
    let pair = [graph.number(a.int(0))?, graph.number(a.int(1))?];
    let [forth, back] = graph.directions(pair);
    graph.link(pair, [connects, if a.flag(2, true) { connects } else { back }]);
    e.reserve(usize::from(connects && !forth && !back), SEGMENT_BYTES).map(|()| Value::Null)
}

fn are_connected(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    e.spend(2 * STEPS_PER_LOOKUP)?;
    let graph = graph(e, a)?;
    let [Some(&from), Some(&to)] = [0, 1].map(|at| graph.numbers.get(&a.int(at))) else { return boolean(false) };
    let [forth, back] = graph.directions([from, to]);
    boolean(forth || back && a.flag(2, true))
}

fn closest(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let graph = graph(e, a)?;
    e.spend(graph.numbers.len() / POINTS_PER_STEP)?;
    int(graph.closest_point(vector3(a.get(0)), a.flag(1, false)).unwrap_or(-1))
}

fn path(e: &mut Evaluator<'_>, a: Arguments<'_>, graph: &Arc<Graph>) -> Outcome<Vec<u32>> {
    search(e, a, graph, [graph.number(a.int(0))?, graph.number(a.int(1))?], graph.filters_neighbors)
}

fn ids_on_path(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let graph = graph(e, a)?;
    let path = path(e, a, &graph)?;
    ids(e, &graph, &path)
}

fn positions_on_path(e: &mut Evaluator<'_>, a: Arguments<'_>, packed: Packed) -> Outcome {
    let graph = graph(e, a)?;
    let position = |point: u32| vector(packed, graph.points[point as usize].position);
    let positions = path(e, a, &graph)?.into_iter().map(position).collect();
    e.list(Kind::Packed(packed).into(), positions)
}
