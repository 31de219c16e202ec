//! Rectangles, colors, transforms and the other compound types, and the methods that vectors share with them.

use marchland_gdscript::{Kind, Source, compile, signatures};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::calls::{self, one_of};
use crate::godot::{compare, count};
use crate::{compiled, run};

/// The first ones are the compound types.
pub const AWKWARD: &[(&str, &str)] = &[
    ("Rect2", "Rect2()|Rect2(0, 0, 1, 1)|Rect2(1, 1, -2, 3)|Rect2(-0.3, 0.1, 7.7, 2.5)|Rect2(NAN, 0, INF, 1e20)"),
    ("Rect2i", "Rect2i()|Rect2i(0, 0, 3, 2)|Rect2i(3, -4, -5, 7)|Rect2i(-7, -4, 13, 9)|Rect2i(1, 1, 2147483647, 2)"),
    (
        "AABB",
        "AABB()|AABB(Vector3.ZERO, Vector3.ONE)|AABB(Vector3.UP, Vector3(1, -2, 3))|AABB(-Vector3.INF, Vector3.INF)|\
         AABB(Vector3(-0.3, -2.6, 0.1), Vector3(7.7, 4.1, 90))",
    ),
    ("Plane", "Plane()|Plane.PLANE_XZ|Plane(0.48, 0.64, 0.6, -0.3)|Plane(1.5, -2.5, 7.7, 3)|Plane(NAN, 0, INF, 1)"),
    (
        "Color",
        "Color()|Color.TRANSPARENT|Color.CORAL|Color(0.1, 0.7, 0.3, 0.4)|Color(2, -0.5, 0.001)|\
         Color(NAN, INF, -0.0, 0)",
    ),
    (
        "Vector4",
        "Vector4.ZERO|Vector4.INF|Vector4(0.5, -0.5, 0.5, 0.5)|Vector4(1.5, -2.5, 77.7, 0.1)|Vector4(1, NAN, 0, 1)",
    ),
    ("Vector4i", "Vector4i.ZERO|Vector4i.MAX|Vector4i.MIN|Vector4i(3, -4, 5, 3)|Vector4i(-7, 2, 9, 1)"),
    (
        "Quaternion",
        "Quaternion()|Quaternion(0, 0, 0, 0)|Quaternion(0, 1, 0, 0)|Quaternion(0.1, 0.7, -0.5, -0.5)|\
         Quaternion(0.36, -0.48, 0, 0.8)|Quaternion(NAN, 2, INF, 1)",
    ),
    (
        "Basis",
        "Basis()|Basis.FLIP_Y|Basis.from_scale(Vector3(2, 0, 0.1))|Basis(Vector3.UP, Vector3.BACK, Vector3.RIGHT)|\
         Basis(Vector3(0.48, 0.64, 0.6), 2.5)|Basis(Vector3.RIGHT, PI / 2)|\
         Basis(Vector3.UP, -PI / 2)|Basis(Vector3.UP, 3)",
    ),
    (
        "Transform2D",
        "Transform2D()|Transform2D.FLIP_X|Transform2D() * 0|Transform2D(2.5, Vector2(1.5, -0.1))|\
         Transform2D(-0.3, Vector2(2, 0.7), 0.1, Vector2.ONE)|Transform2D(Vector2.INF, Vector2.UP, Vector2(NAN, 0))",
    ),
    (
        "Transform3D",
        "Transform3D()|Transform3D.FLIP_Z|Transform3D() * 0|Transform3D() * INF|\
         Transform3D(Basis(Vector3(0.48, 0.64, 0.6), 2.5) * 1.5, Vector3(1.5, -2.5, 0.1))",
    ),
    ("PackedColorArray", "PackedColorArray()|PackedColorArray([Color.CORAL, Color(), Color.TRANSPARENT])"),
    ("PackedVector4Array", "PackedVector4Array()|PackedVector4Array([Vector4.ONE, Vector4(0.5, -0.5, 0.5, 0.5)])"),
    ("PackedVector2Array", "PackedVector2Array()|PackedVector2Array([Vector2(1.5, -2.5), Vector2.UP])"),
    ("PackedVector3Array", "PackedVector3Array()|PackedVector3Array([Vector3(1.5, -2.5, 77.7), Vector3.UP])"),
];
const COMPOUNDS: usize = 11;

/// For each type: the parameters of its constructors, its members, and the right operands of its products.
const SHAPES: [(&str, &str, &str, &str); COMPOUNDS] = [
    ("Rect2", "Rect2i|Vector2 Vector2|float float float float", "position|size|end|position.x|end.y", "Transform2D"),
    ("Rect2i", "Rect2|Vector2i Vector2i|int int int int", "position|size|end|size.x|end.y", "Transform2D"),
    ("AABB", "AABB|Vector3 Vector3", "position|size|end|size.z|end.x", "Transform3D"),
    (
        "Plane",
        "Vector3|Vector3 float|Vector3 Vector3|Vector3 Vector3 Vector3|float float float float",
        "x|y|z|d|normal|normal.y",
        "Transform3D",
    ),
    (
        "Color",
        "int|String|String float|Color float|float float float|float float float float",
        "r|g|b|a|r8|g8|b8|a8|h|s|v|ok_hsl_h|ok_hsl_s|ok_hsl_l",
        "Color|float|int",
    ),
    ("Vector4", "Vector4i|float float float float", "x|y|z|w", "Vector4|float|int"),
    ("Vector4i", "Vector4|int int int int", "x|y|z|w", "Vector4i|float|int"),
    (
        "Quaternion",
        "Basis|Vector3 float|Vector3 Vector3|float float float float",
        "x|y|z|w",
        "Quaternion|Vector3|float|int",
    ),
    ("Basis", "Quaternion|Vector3 float|Vector3 Vector3 Vector3", "x|y|z|y.z", "Basis|Vector3|float|int"),
    (
        "Transform2D",
        "Transform3D|float Vector2|float Vector2 float Vector2|Vector2 Vector2 Vector2",
        "x|y|origin|origin.y",
        "Transform2D|Vector2|Rect2|PackedVector2Array|float|int",
    ),
    (
        "Transform3D",
        "Transform2D|Basis|Quaternion|Basis Vector3|Vector3 Vector3 Vector3 Vector3",
        "basis|origin|origin.y|basis.z|basis.x.y",
        "Transform3D|Vector3|AABB|Plane|PackedVector3Array|float|int",
    ),
];
const OTHER_TYPES: &str = "bool|int|float|String|StringName|Vector2|Vector2i|Vector3|Vector3i|Array";
const COLOR_TEXTS: &str =
    "'#f80'|'1a2b'|'#00FF7f'|'12345678'|'#12345'|'#+12'|''|'red'|'Dark Sea-green'|'web_gray'|'nope'";
/// The functions and the methods of 2D and 3D vectors that share their code with compounds.
const SHARED: &str = "minf maxf mini maxi clampi snappedi min_axis_index max_axis_index posmod posmodv aspect slerp \
    inverse outer octahedron_encode Vector3.octahedron_decode cubic_interpolate cubic_interpolate_in_time \
    cubic_interpolate_angle cubic_interpolate_angle_in_time bezier_interpolate bezier_derivative nearest_po2 \
    step_decimals is_valid_html_color";

pub fn is_compound(ty: &str) -> bool {
    matches!(Kind::named(ty), Some(Kind::Compound(_)))
}

fn list(random: &mut Pcg64Mcg, types: &str) -> String {
    Vec::from_iter(types.split(' ').map(|ty| ordinary(random, ty))).join(", ")
}

fn ordinary(random: &mut Pcg64Mcg, ty: &str) -> String {
    let is_special = random.random_bool(0.5);
    let axis = |random: &mut Pcg64Mcg| format!("Vector3({}).normalized()", list(random, "float float float"));
    let parts = match ty {
        "int" if random.random_bool(0.2) => return random.random_range(-300..70_000).to_string(),
        "int" => return random.random_range(-1..8).to_string(),
        // Whole numbers make borders meet.
        "float" if random.random_bool(0.15) => return format!("{}.0", random.random_range(-3..4)),
        "float" if is_special => return format!("{:.6}", random.random::<f64>()),
        "float" => return format!("{:.5}", random.random_range(-7.0..7.0)),
        "String" => return one_of(random, COLOR_TEXTS).to_owned(),
        "Vector3" if is_special => return axis(random),
        "Rect2" => return format!("Rect2({}).abs()", list(random, "Vector2 Vector2")),
        "Rect2i" => return format!("Rect2i({}).abs()", list(random, "Vector2i Vector2i")),
        "AABB" => return format!("AABB({}).abs()", list(random, "Vector3 Vector3")),
        "Quaternion" => return format!("Quaternion({}).normalized()", list(random, "float float float float")),
        "Basis" if is_special => return format!("Basis({}, {})", axis(random), list(random, "float")),
        "Basis" if random.random() => {
            let quarters = list(random, "Vector3i");
            return format!("Basis.from_euler({quarters} * (PI / 2), {})", random.random_range(0..6));
        }
        "Color" if is_special => return format!("Color.hex({})", random.random::<u32>()),
        "Vector2" => "float float",
        "Vector2i" => "int int",
        "Vector3" => "float float float",
        "Vector3i" => "int int int",
        "Vector4i" => "int int int int",
        "Vector4" | "Plane" | "Color" => "float float float float",
        "Basis" => "Vector3 Vector3 Vector3",
        "Transform2D" if is_special => "float Vector2",
        "Transform2D" => "Vector2 Vector2 Vector2",
        "Transform3D" => "Basis Vector3",
        _ => return calls::value(random, ty).unwrap().to_owned(),
    };
    format!("{ty}({})", list(random, parts))
}

fn value(random: &mut Pcg64Mcg, ty: &str) -> String {
    if random.random_bool(0.2) { calls::value(random, ty).unwrap().to_owned() } else { ordinary(random, ty) }
}

/// Declares `a`, `b` and so on, and returns their names.
fn declare<'t>(random: &mut Pcg64Mcg, out: &mut String, types: impl IntoIterator<Item = &'t str>) -> Vec<String> {
    let types = Vec::from_iter(types);
    // Only without types does Godot refuse to divide a vector of integers by 0.0.
    let is_typed = random.random() || types == ["Vector4i", "float"];
    let declare = |(ty, name): (&str, char)| {
        *out += &format!("var {name}: {} = {}; ", if is_typed { ty } else { "Variant" }, value(random, ty));
        name.to_string()
    };
    types.into_iter().zip('a'..).map(declare).collect()
}

/// It prints the bits of `r`, except for a NaN, whose sign depends on the processor.
fn program(statements: &str) -> String {
    format!("func test(): {statements}; print(r, var_to_str(r) if 'nan' in str(r) else var_to_bytes(r).hex_encode())\n")
}

fn call(random: &mut Pcg64Mcg, (receiver, signature): &(Option<String>, String)) -> String {
    let [name, parameters, _] = Vec::from_iter(signature.split(['(', ')']))[..] else { panic!("{signature}") };
    let count = parameters.split_terminator(", ").count() - random.random_range(0..=parameters.matches('?').count());
    let parameters = parameters.split_terminator(", ").take(count).map(|ty| ty.trim_end_matches('?'));
    let mut out = String::new();
    let names = declare(random, &mut out, receiver.as_deref().into_iter().chain(parameters));
    let (owner, arguments) = if receiver.is_some() { ("a.", &names[1..]) } else { ("", &names[..]) };
    format!("{out}var r = {owner}{name}({})", arguments.join(", "))
}

fn operation(
    random: &mut Pcg64Mcg,
    (ty, constructors, members, factors): (&str, &'static str, &'static str, &'static str),
) -> String {
    let any = if random.random() { AWKWARD.choose(random).unwrap().0 } else { one_of(random, OTHER_TYPES) };
    let factor = one_of(random, factors);
    let member = one_of(random, members);
    let parameters = one_of(random, constructors);
    let source = if random.random() { any } else { parameters.split(' ').next().unwrap() };
    let part = one_of(random, "float|float|int|Vector2|Vector2i|Vector3|Vector3i|Basis");
    let index = random.random_range(-1..5);
    let mut out = String::new();
    let (types, statement) = match random.random_range(0..24) {
        0..4 => {
            let arguments = declare(random, &mut out, parameters.split(' '));
            return format!("{out}var r = {ty}({})", arguments.join(", "));
        }
        4..7 => ([ty, factor], "var r = a * b".to_owned()),
        7..9 => ([ty, factor], "var r = b * a".to_owned()),
        9..11 => ([ty, factor], format!("var r = a {} b", one_of(random, "+|-|/|/|%"))),
        11 => ([ty, any], format!("var r = {}", one_of(random, "a * b|b * a|a + b|b / a|a == b|a in b|a[b]"))),
        12 => {
            ([ty, ty], format!("var r = {}", one_of(random, "a == b|a != b|a < b|a >= b|a == a|a == null|-a|+a|not a")))
        }
        13 => (
            [ty, ty],
            format!(
                "var r = {}",
                one_of(random, "{a: 1}.has(b)|{a: 1}.has(a)|[a] == [b]|[b, a].find(a)|is_same(a, b)|typeof(a)")
            ),
        ),
        14 => (
            [ty, ty],
            format!("var r = {}", one_of(random, "lerp(a, b, 0.3)|abs(a)|round(a)|snapped(a, b)|'%.2v' % a|'%s' % a")),
        ),
        15..17 => ([ty, ty], format!("var r = a.{member}")),
        17 => ([ty, ty], format!("var r = a; r.{member} = b.{member}")),
        18 => ([ty, part], format!("var r = a; r.{member} {}= b", one_of(random, "||+|*"))),
        // Godot would read the bits of any other type as a vector.
        19 if ty == "Basis" => ([ty, "Vector3"], format!("var r = a; r[{index}] = b")),
        19 if ty == "Transform2D" => ([ty, "Vector2"], format!("var r = a; r[{index}] = b")),
        19 => ([ty, part], format!("var r = a; r[{index}] = b")),
        20 => (
            [ty, ty],
            format!("var r = a[{}]", if random.random() { index.to_string() } else { format!("'{member}'") }),
        ),
        21 => ([source, ty], format!("var r: {ty} = a")),
        22 => ([source, ty], format!("var r = a as {ty}")),
        _ => ([source, ty], format!("var r: Array[{ty}] = []; r.resize(1); r.append(a)")),
    };
    declare(random, &mut out, types);
    out + &statement
}

fn signatures_where(is_wanted: impl Fn(Option<&str>, &str) -> bool) -> Vec<(Option<String>, String)> {
    let all = signatures().map(|(receiver, signature)| (receiver.map(|it| it.to_string()), signature));
    all.filter(|(receiver, signature)| is_wanted(receiver.as_deref(), signature.split('(').next().unwrap())).collect()
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_compound_values_have_the_same_bits() {
    let mut differing = Vec::new();
    for shape @ (ty, ..) in SHAPES {
        let random = &mut Pcg64Mcg::seed_from_u64(0);
        let methods =
            signatures_where(|receiver, name| receiver.unwrap_or(name.split(['.', '8']).next().unwrap()) == ty);
        let mut methods = methods.iter().cycle();
        let sources = (0..count() / 3).map(|at| {
            program(&if at % 2 == 0 { call(random, methods.next().unwrap()) } else { operation(random, shape) })
        });
        let sources = Vec::from_iter(sources);
        println!("{ty}:");
        if !std::panic::catch_unwind(|| compare(&sources).same > sources.len() / 2).unwrap_or(false) {
            differing.push(ty);
        }
    }
    assert_eq!(differing, [""; 0]);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_curves_and_further_methods_of_vectors_have_the_same_bits() {
    let random = &mut Pcg64Mcg::seed_from_u64(0);
    let methods =
        signatures_where(|receiver, name| !receiver.is_some_and(is_compound) && SHARED.split(' ').any(|it| it == name));
    let sources = Vec::from_iter(methods.iter().cycle().take(count() as usize).map(|it| program(&call(random, it))));
    assert!(compare(&sources).same > sources.len() * 9 / 10);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_the_sample_of_values_is_the_same() {
    assert_eq!(compare(&[include_str!("values.gd").into()]).same, 1);
}

#[test]
fn the_sample_of_values_prints_what_godot_prints() {
    assert_eq!(run(compiled(include_str!("values.gd"))), (include_str!("values.txt").to_owned(), None));
}

#[test]
fn an_invalid_value_fails_with_its_cause() {
    for (expression, cause) in [
        ("Rect2(0, 0, -1, 1).has_point(Vector2.ZERO)", "the size cannot be negative"),
        ("Rect2i(1, 0, 2147483647, 1).end", "does not fit"),
        ("Color('reddish')", "neither a color code nor the name of a color"),
        ("Color.Red", "Color has no `Red`"),
        ("Color(Vector3.ONE)", "no constructor takes these arguments"),
        ("Basis(1, 0, 0, 0, 1, 0, 0, 0, 1)", "no constructor takes these arguments"),
        ("Basis(Vector3.ONE, 1)", "the axis must be normalized"),
        ("Basis().get_euler(6)", "EULER_ORDER_"),
        ("Basis()[3]", "out of range"),
        ("Transform3D().scaled(Vector3.UP).affine_inverse()", "has no inverse"),
        ("Quaternion(1, 1, 1, 1) * Vector3.UP", "the quaternion must be normalized"),
        ("Rect2() + Rect2()", "`+` does not apply to Rect2 and Rect2"),
    ] {
        let message = match compile(&[Source::new("a.gd", &format!("func test(): print({expression})"))]) {
            Ok(program) => run(program).1.expect(expression).to_string(),
            Err(errors) => errors.to_string(),
        };
        assert!(message.contains(cause), "{expression}: {message}");
    }
}
