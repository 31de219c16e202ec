//! A `Curve` that a script builds.

use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::{compiled, godot, run};

#[test]
fn a_script_builds_a_curve_and_edits_a_copy() {
    let source = "func test():\n\tvar it := Curve.new()\n\tit.max_value = 100\n\tit.min_value = 20\n\
        \tit.add_point(Vector2(5, 500), 0, 0, Curve.TANGENT_LINEAR)\n\
        \tit.add_point(Vector2(0, 0), 0, 0, Curve.TANGENT_FREE, Curve.TANGENT_LINEAR)\n\
        \tvar copy: Curve = it.duplicate()\n\tcopy.remove_point(1)\n\
        \tprints(it.get_point_position(1), roundi(it.sample(0.25)), copy.sample(0.25), copy.min_value)";
    assert_eq!(run(compiled(source)), ("(1.0, 100.0) 40 20.0 20.0\n".to_owned(), None));
}

fn generate(seed: u64) -> String {
    let random = &mut Pcg64Mcg::seed_from_u64(seed);
    let mut source = "func test():\n\tvar it := Curve.new()\n\tit.add_point(Vector2(0.5, 0.5))\n".to_owned();
    for _ in 0..12 {
        let [x, y, tangent] = [(); 3].map(|()| f64::from(random.random_range(-5..25)) / 10.0);
        let [left, right] = [(); 2].map(|()| random.random_range(0..2));
        let side = if left == 0 { "left" } else { "right" };
        let limit = ["min_value", "max_value", "min_domain", "max_domain"][2 * left + right];
        let index = format!("{} % it.point_count", random.random_range(0..9));
        let statement = match random.random_range(0..9) {
            0 | 1 => format!("it.{limit} = {x:?}"),
            2 => format!("it.set_point_value({index}, {y:?})"),
            3 => format!("it.set_point_{side}_tangent({index}, {tangent:?})"),
            4 => format!("it.set_point_{side}_mode({index}, {right})"),
            5 => format!("if it.point_count > 1: it.remove_point({index})"),
            _ => format!("print(it.add_point(Vector2({x:?}, {y:?}), {tangent:?}, 0.3, {left}, {right}))"),
        };
        source += &format!("\t{statement}\n\tprints(it.sample({y:?}), it.sample_baked({x:?}), it.{limit})\n");
    }
    source
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_edited_curves_are_the_same() {
    let sources = Vec::from_iter((0..godot::count()).map(generate));
    assert_eq!(godot::compare(&sources).same, sources.len());
}
