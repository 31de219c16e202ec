//! Generates programs that call `FastNoiseLite`, `Geometry2D` and the A* classes. Small integers make ties and touching
//! shapes likely.

use std::fmt::Write;

use marchland_gdscript::engine_signatures;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::calls::one_of;

/// Samples, geometric functions or searches in one program. Other calls set the scene.
pub const CALLS_PER_PROGRAM: u64 = 10;

/// Prints every bit of the numbers in a value.
const SHOW: &str = "func exact(it):
\tif it is float: return '%.40f' % it if it == it else 'nan'
\tif it is Vector2 or it is Vector3: return '%.40v' % it if it == it else 'nan'
\tif it is Dictionary: return [it.keys(), exact(it.values())]
\tif it is Array: return [it.is_typed(), it.map(exact)]
\tif it is PackedVector2Array or it is PackedVector3Array: return Array(it).map(exact)
\treturn it
func show(it): print(typeof(it), exact(it))";

struct Scene {
    random: Pcg64Mcg,
    /// Coordinates are multiples of it, if it is not 0.
    unit: f64,
    statements: String,
}

impl Scene {
    fn new(seed: u64) -> Self {
        let mut random = Pcg64Mcg::seed_from_u64(seed);
        let unit = *[1.0, 1.0, 16.0, 0.125, 0.0, 0.0].choose(&mut random).unwrap();
        Self { random, unit, statements: String::new() }
    }

    fn add(&mut self, statement: &str) {
        writeln!(self.statements, "\t{statement}").unwrap();
    }

    fn finish(self, declarations: &str) -> String {
        format!("{declarations}\n{SHOW}\nfunc test():\n{}", self.statements)
    }

    fn int(&mut self, least: i64, most: i64) -> i64 {
        self.random.random_range(least..=most)
    }

    fn pick(&mut self, options: &'static str) -> &'static str {
        one_of(&mut self.random, options)
    }

    fn float(&mut self, least: f64, most: f64) -> String {
        format!("{:.4}", self.random.random_range(least..most))
    }

    fn coordinate(&mut self) -> String {
        if self.unit == 0.0 { self.float(-300.0, 300.0) } else { format!("{:?}", self.int(-5, 5) as f64 * self.unit) }
    }

    fn vector(&mut self, axes: usize) -> String {
        format!("Vector{axes}({})", Vec::from_iter((0..axes).map(|_| self.coordinate())).join(", "))
    }

    /// A star around its center, which does not cross itself, or any points.
    fn polygon(&mut self, is_simple: bool) -> String {
        let count = if is_simple { self.int(4, 14) } else { self.int(1, 10) };
        let mut points = Vec::new();
        let scale = if self.unit == 0.0 { 0.3771 } else { self.unit };
        let radius = if self.unit == 0.0 { 500.0 } else { 8.0 };
        for at in 0..count {
            let angle = at as f64 * std::f64::consts::TAU / count as f64;
            let length = radius * self.random.random_range(0.5..1.0);
            let [x, y] = [libm::cos(angle), libm::sin(angle)].map(|it| (it * length).round() * scale + 0.0);
            points.push(if is_simple { format!("Vector2({x:.4}, {y:.4})") } else { self.vector(2) });
        }
        if self.random.random() {
            points.reverse();
        }
        format!("PackedVector2Array([{}])", points.join(", "))
    }

    fn geometric_argument(&mut self, function: &str, parameter: &str) -> String {
        let (name, ty) = parameter.split_once(": ").unwrap();
        match (name, ty.split(' ').next().unwrap()) {
            ("sizes", _) => {
                let sizes =
                    (0..self.int(1, 60)).map(|_| format!("Vector2({}, {})", 5 * self.int(1, 9), self.int(1, 70)));
                format!("[{}]", Vec::from_iter(sizes).join(", "))
            }
            (_, "Vector2") => self.vector(2),
            (_, "Vector2i") => format!("Vector2i({}, {})", self.int(-9, 9), self.int(-9, 9)),
            (_, "float") => self.pick("0.0|0.000001|0.2|0.5|1.0|-1.0|2.5|-2.5|7.0|40.0|-40.0|250.0").into(),
            (_, "PolyJoinType") => format!("Geometry2D.JOIN_{}", self.pick("SQUARE|ROUND|MITER")),
            (_, "PolyEndType") => format!("Geometry2D.END_{}", self.pick("JOINED|BUTT|SQUARE|ROUND")),
            _ => {
                let is_simple = self.random.random_bool(if function.starts_with("decompose") { 0.9 } else { 0.5 });
                self.polygon(is_simple)
            }
        }
    }

    /// A subclass named `Custom`, with some of the functions that a search calls.
    fn subclass(&mut self, base: &str, functions: &[&str]) -> String {
        let mut class = format!("class Custom extends {base}:\n\tvar calls := 0\n");
        for function in functions {
            if self.random.random_bool(0.25) {
                writeln!(class, "\tfunc {}", function.replace(": return", ":\n\t\tcalls += 1\n\t\treturn")).unwrap();
            }
        }
        class
    }
}

pub fn noise(seed: u64) -> String {
    let mut scene = Scene::new(seed);
    scene.add("var it := FastNoiseLite.new()");
    for _ in 0..CALLS_PER_PROGRAM {
        let settings = [
            ("noise_type", scene.int(0, 5).to_string()),
            ("seed", scene.int(-1 << 32, 1 << 32).to_string()),
            ("seed", scene.pick("0|-1|2147483647|-2147483648").into()),
            ("frequency", scene.float(-0.1, 0.9)),
            ("offset", scene.vector(3)),
            ("fractal_type", scene.int(0, 3).to_string()),
            ("fractal_octaves", scene.int(0, 8).to_string()),
            ("fractal_lacunarity", scene.float(0.5, 3.5)),
            ("fractal_gain", scene.float(-0.5, 1.5)),
            ("fractal_weighted_strength", scene.float(0.0, 1.0)),
            ("fractal_ping_pong_strength", scene.float(-1.0, 4.0)),
            ("cellular_distance_function", scene.int(0, 3).to_string()),
            ("cellular_jitter", scene.float(0.0, 1.5)),
            ("cellular_return_type", scene.int(0, 6).to_string()),
            ("domain_warp_enabled", scene.pick("true|false").into()),
            ("domain_warp_type", scene.int(0, 2).to_string()),
            ("domain_warp_amplitude", scene.float(-20.0, 90.0)),
            ("domain_warp_frequency", scene.float(0.0, 0.3)),
            ("domain_warp_fractal_type", scene.int(0, 2).to_string()),
            ("domain_warp_fractal_octaves", scene.int(0, 6).to_string()),
            ("domain_warp_fractal_lacunarity", scene.float(0.5, 7.0)),
            ("domain_warp_fractal_gain", scene.float(0.0, 1.2)),
        ];
        for (name, value) in settings {
            if scene.random.random_bool(0.3) {
                scene.add(&format!("show(it.{name}); it.{name} = {value}"));
            }
        }
        let [x, y, z] = [(); 3].map(|()| scene.coordinate());
        let calls = [
            format!("1d({x})"),
            format!("2d({x}, {y})"),
            format!("2dv(Vector2({x}, {y}))"),
            format!("3d({x}, {y}, {z})"),
            format!("3dv(Vector3({x}, {y}, {z}))"),
        ];
        let call = calls.choose(&mut scene.random).unwrap();
        scene.add(&format!("show(it.get_noise_{call})"));
    }
    scene.finish("")
}

pub fn geometry(seed: u64) -> String {
    let mut scene = Scene::new(seed);
    let signatures = Vec::from_iter(engine_signatures().filter(|(class, _)| *class == "Geometry2D"));
    let (function, rest) = signatures[seed as usize % signatures.len()].1.split_once('(').unwrap();
    for _ in 0..CALLS_PER_PROGRAM {
        let mut arguments = Vec::new();
        for parameter in rest.split_once(')').unwrap().0.split(", ") {
            if parameter.contains('=') && scene.random.random_bool(0.1) {
                break;
            }
            arguments.push(scene.geometric_argument(function, parameter));
        }
        scene.add(&format!("show(Geometry2D.{function}({}))", arguments.join(", ")));
    }
    scene.finish("")
}

pub fn graph(seed: u64, axes: usize) -> String {
    let mut scene = Scene::new(seed);
    let class = scene.subclass(
        &format!("AStar{axes}D"),
        &[
            "_compute_cost(from, to): return (from + to) % 3 + get_point_weight_scale(from)",
            "_estimate_cost(from, end): return absi(from - end) % 4",
            "_filter_neighbor(from, to): return (from + 2 * to) % 5 == 0",
        ],
    );
    scene.add("var it := Custom.new()");
    let mut ids = Vec::new();
    for round in 0..CALLS_PER_PROGRAM {
        for _ in 0..if round == 0 { scene.int(2, 30) } else { scene.int(0, 2) } {
            let id = if ids.len() < 2 { 40 + ids.len() as i64 } else { scene.int(0, 39) };
            let statement = format!("it.add_point({id}, {}{})", scene.vector(axes), scene.pick("|||, 2.0|, 0.0|, 0.3"));
            scene.add(&statement);
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        for _ in 0..if round == 0 { 4 * ids.len() } else { 8 } {
            let [a, b] = ids.sample_array(&mut scene.random).unwrap();
            let flag = scene.pick("|, true|, false");
            let statement = match scene.int(0, 36) {
                0 if ids.len() > 3 && a < 40 => {
                    ids.retain(|id| *id != a);
                    format!("it.remove_point({a}); show(it.get_point_ids())")
                }
                1 => format!("show(it.is_point_disabled({a})); it.set_point_disabled({a}{flag})"),
                2 => format!("show(it.get_point_position({a})); it.set_point_position({a}, {})", scene.vector(axes)),
                3 => format!("show(it.get_point_weight_scale({a})); it.set_point_weight_scale({a}, 1.7)"),
                4 => format!("show(it.get_closest_point({}{flag}))", scene.vector(axes)),
                5 | 6 => format!("show(it.get_closest_position_in_segment({}))", scene.vector(axes)),
                7 => format!("show([it.get_point_connections({a}), it.are_points_connected({a}, {b}{flag})])"),
                8 => format!("show([it.get_available_point_id(), it.get_point_count(), it.has_point({})])", a + 1),
                9 => format!("show(it.get_point_capacity()); it.reserve_space({})", scene.int(1, 70)),
                10 => "it.neighbor_filter_enabled = not it.neighbor_filter_enabled".into(),
                11 | 12 => {
                    format!("for to in it.get_point_connections({a}).slice(0, 1): it.disconnect_points({a}, to{flag})")
                }
                13 => format!("it.disconnect_points({a}, {b}{flag})"),
                _ => format!("it.connect_points({a}, {b}{flag})"),
            };
            scene.add(&statement);
        }
        let [from, to] = [(); 2].map(|()| *ids.choose(&mut scene.random).unwrap());
        let call = format!("it.get_{}_path({from}, {to}{})", scene.pick("id|point"), scene.pick("|, true"));
        scene.add(&format!("show([{call}, it.calls])"));
    }
    scene.add("it.clear(); show([it.get_point_ids(), it.get_available_point_id(), it.get_point_capacity()])");
    scene.finish(&class)
}

pub fn grid(seed: u64) -> String {
    let mut scene = Scene::new(seed);
    let class = scene.subclass(
        "AStarGrid2D",
        &[
            "_compute_cost(from: Vector2i, to: Vector2i) -> float: return 1.5 if from.x == to.x else 1.0",
            "_estimate_cost(from, end): return absi(from.x - end.x)",
        ],
    );
    let [left, top] = [scene.int(-9, 9), scene.int(-9, 9)];
    let [width, height] = [scene.int(1, 24), scene.int(1, 24)];
    let cell =
        |scene: &mut Scene| format!("Vector2i({}, {})", left + scene.int(0, width - 1), top + scene.int(0, height - 1));
    let area = |scene: &mut Scene| {
        let corner = format!("{}, {}", left + scene.int(-3, width), top + scene.int(-3, height));
        format!("Rect2i({corner}, {}, {})", scene.int(0, 7), scene.int(0, 3))
    };
    scene.add(&format!("var it := Custom.new(); it.region = Rect2i({left}, {top}, {width}, {height})"));
    let layout = [scene.vector(2), scene.vector(2), scene.int(0, 2).to_string()];
    for (name, value) in ["offset", "cell_size", "cell_shape"].into_iter().zip(layout) {
        scene.add(&format!("show(it.{name}); it.{name} = {value}"));
    }
    scene.add("show([it.is_dirty(), it.region, it.size]); it.update()");
    let walls = Vec::from_iter((0..scene.int(0, width * height / 3)).map(|_| cell(&mut scene)));
    scene.add(&format!("for wall in [{}]: it.set_point_solid(wall)", walls.join(", ")));
    for _ in 0..CALLS_PER_PROGRAM {
        for _ in 0..5 {
            let at = cell(&mut scene);
            let statement = match scene.int(0, 14) {
                0 => format!("show(it.is_point_solid({at})); it.set_point_solid({at}, false)"),
                1 => format!("show(it.get_point_weight_scale({at})); it.set_point_weight_scale({at}, 2.3)"),
                2 => format!("it.fill_solid_region({}{})", area(&mut scene), scene.pick("|, false")),
                3 => format!("it.fill_weight_scale_region({}, {})", area(&mut scene), scene.pick("0.0|0.5|3.0")),
                4 => format!("show(it.get_point_data_in_region({}))", area(&mut scene)),
                5 => format!("show([it.get_point_position({at}), it.is_in_boundsv({at} * 2), it.is_in_bounds(1, 9)])"),
                6 => "it.cell_size += Vector2(0.000001, 0); it.update()".into(),
                7 | 8 => {
                    format!("show(it.default_compute_heuristic); it.default_compute_heuristic = {}", scene.int(0, 3))
                }
                9 | 10 => format!("it.default_estimate_heuristic = {}", scene.int(0, 3)),
                11 | 12 => format!("show(it.diagonal_mode); it.diagonal_mode = {}", scene.int(0, 3)),
                _ => "it.jumping_enabled = not it.jumping_enabled".into(),
            };
            scene.add(&statement);
        }
        let ends = format!("{}, {}", cell(&mut scene), cell(&mut scene));
        let call = format!("it.get_{}_path({ends}{})", scene.pick("id|id|point"), scene.pick("|, true"));
        scene.add(&format!("show([{call}, it.calls])"));
    }
    scene.add("it.clear(); show([it.region, it.is_dirty()])");
    scene.finish(&class)
}
