//! Noise, geometry and pathfinding. `released.tsv` has a case for each method.

mod scenes;

use marchland_gdscript::limits::STEPS_MAX;
use marchland_gdscript::{Error, Machine, Printed, Value};

use self::scenes::CALLS_PER_PROGRAM;
use super::godot::{compare, count};
use super::{compiled, run};

const GRID: &str = "var it := AStarGrid2D.new(); it.region = Rect2i(0, 0, 4, 3); it.update()";
const GRAPH: &str = "var it := AStar2D.new(); it.add_point(1, Vector2.ZERO); it.add_point(2, Vector2.ONE)";
/// Each of its 2,001 edges crosses almost all others.
const STAR: &str = "var it := range(2001).map(func(i): return Vector2.from_angle(i * 1000 * TAU / 2001) * 900)";

fn error_of(source: &str) -> Error {
    run(compiled(source)).1.unwrap_or_else(|| panic!("it succeeds: {source}")).error
}

fn agrees_with_godot(generate: fn(u64) -> String, programs_min: u64) {
    let sources = Vec::from_iter((0..programs_min.max(count() / CALLS_PER_PROGRAM)).map(generate));
    assert!(compare(&sources).same > sources.len() * 9 / 10);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_noise_is_the_same() {
    agrees_with_godot(scenes::noise, 1);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_geometry_is_the_same() {
    agrees_with_godot(scenes::geometry, 48);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_paths_in_2d_graphs_are_the_same() {
    agrees_with_godot(|seed| scenes::graph(seed, 2), 1);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_paths_in_3d_graphs_are_the_same() {
    agrees_with_godot(|seed| scenes::graph(seed, 3), 1);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_paths_in_grids_are_the_same() {
    agrees_with_godot(scenes::grid, 1);
}

#[test]
fn a_frozen_grid_is_searched_at_a_cost_that_does_not_follow_its_size() {
    let source = "static func build(side: int) -> AStarGrid2D:
\tvar grid := AStarGrid2D.new()
\tgrid.region = Rect2i(0, 0, side, side)
\tgrid.update()
\tgrid.fill_solid_region(Rect2i(5, 0, 1, 8))
\treturn grid
static func search(grid: AStarGrid2D) -> int: return grid.get_id_path(Vector2i(2, 2), Vector2i(9, 2)).size()
static func block(grid: AStarGrid2D) -> void: grid.set_point_solid(Vector2i.ONE)";
    let costs = [30, 2000].map(|side| {
        let program = compiled(source);
        let script = program.script("a.gd").unwrap();
        let host = &mut Printed::default();
        let mut first = Machine::new(program.into()).unwrap();
        let grid = first.run(host).call_named(script, "build", &[Value::Int(side)]).unwrap();
        first.freeze();
        let mut machine = first.clone();
        machine.reset(STEPS_MAX);
        assert_eq!(machine.run(host).call_named(script, "search", &[grid]), Ok(Value::Int(13)));
        let cost = (machine.steps_left(), machine.used_bytes());
        let refusal = machine.run(host).call_named(script, "block", &[grid]).unwrap_err().to_string();
        assert!(refusal.contains("override `_compute_cost`"), "{refusal}");
        cost
    });
    assert_eq!(costs[0], costs[1]);
}

#[test]
fn work_beyond_the_budget_is_stopped() {
    let cases = [
        (Error::Memory, format!("{GRID}; it.size = Vector2i(2000000000, 2000000000); it.update()")),
        (Error::Memory, format!("{GRID}; it.size = Vector2i(5000, 5000); it.update()")),
        (Error::Steps, "var it := FastNoiseLite.new(); it.fractal_octaves = 1 << 30; it.get_noise_2d(0, 0)".into()),
        (Error::Steps, "Geometry2D.bresenham_line(Vector2i.ZERO, Vector2i(2000000000, 1))".into()),
        (Error::Steps, format!("{STAR}; Geometry2D.merge_polygons(it, it)")),
        (Error::Steps, format!("{STAR}; Geometry2D.offset_polygon(it, 1e9, Geometry2D.JOIN_ROUND)")),
    ];
    for (error, statements) in cases {
        assert_eq!(error_of(&format!("func test(): {statements}")), error, "{statements}");
    }
}

#[test]
fn a_search_stops_when_the_steps_run_out() {
    for jumps in [false, true] {
        let program = compiled(&format!(
            "static func search(): {GRID}; it.size = Vector2i(400, 400); it.update(); it.jumping_enabled = {jumps}; \
            it.set_point_solid(Vector2i(399, 399)); print('built'); \
            it.get_id_path(Vector2i.ONE, Vector2i(399, 399), true)"
        ));
        let script = program.script("a.gd").unwrap();
        let mut machine = Machine::new(program.into()).unwrap();
        let mut output = Printed::default();
        machine.reset(50_000);
        assert_eq!(machine.run(&mut output).call_named(script, "search", &[]).unwrap_err().error, Error::Steps);
        assert_eq!(output.0, "built\n");
    }
}

#[test]
fn mistakes_name_their_cause() {
    let noise = "var it := FastNoiseLite.new()";
    let line = "var it := [Vector2.ZERO, Vector2.ONE]";
    let cases = [
        (GRID, "it.get_id_path(Vector2i.ZERO, Vector2i(4, 0))", "no point (4, 0)"),
        (GRID, "it.cell_size = Vector2(2, 2); it.set_point_solid(Vector2i.ZERO)", "call `update()`"),
        (GRID, "it.region = Rect2i(0, 0, -1, 1)", "cannot be negative"),
        (GRID, "it.region = Rect2i(2147483647, 0, 1, 1)", "does not fit"),
        (GRID, "it.set_point_weight_scale(Vector2i.ZERO, -1)", "cannot be negative"),
        (GRID, "it.diagonal_mode = AStarGrid2D.DIAGONAL_MODE_MAX", "enum's options"),
        (GRID, "it.clear(); it.is_point_solid(Vector2i.ZERO)", "no point (0, 0)"),
        (GRAPH, "it.connect_points(1, 3)", "no point 3"),
        (GRAPH, "it.connect_points(1, 1)", "to itself"),
        (GRAPH, "it.add_point(-1, Vector2.ZERO)", "cannot be negative"),
        (noise, "it.get_noise_2d(NAN, 0)", "below 2 ** 30"),
        (noise, "it.get_noise_3d(0, 0, -1e12)", "below 2 ** 30"),
        (line, "Geometry2D.offset_polyline(it, INF)", "within 1e9"),
        (line, "Geometry2D.offset_polyline(it, 1, 0, Geometry2D.END_POLYGON)", "use `offset_polygon`"),
        (line, "Geometry2D.clip_polygons(it, [Vector2(NAN, 0)])", "within 1e9"),
        (line, "Geometry2D.decompose_polygon_in_convex(it)", "three points"),
        (line, "Geometry2D.make_atlas([Vector2(5000, 1)])", "at most 4096 wide"),
    ];
    for (setup, statements, cause) in cases {
        let message = error_of(&format!("func test(): {setup}; {statements}")).to_string();
        assert!(message.contains(cause), "{statements}: {message}");
    }
}

#[test]
fn an_override_can_neither_change_its_graph_nor_search_without_end() {
    let error_with = |cost: &str| {
        error_of(&format!(
            "class Custom extends AStar2D:\n\tfunc _compute_cost(from, to): {cost}; return 1\n\
            func test(): {}; it.connect_points(1, 2); it.get_id_path(1, 2)",
            GRAPH.replace("AStar2D", "Custom")
        ))
    };
    assert!(error_with("remove_point(to)").to_string().contains("during a search"));
    assert_eq!(error_with("get_id_path(from, to)"), Error::Depth);
}
