//! Generates programs of one operation or one call, with awkward values.

use marchland_gdscript::signatures;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::values;

const VALUES: &[(&str, &str)] = &[
    ("Variant", "null"),
    ("bool", "true|false"),
    ("int", "0|1|2|3|-1|-2|5|-7|40"),
    ("float", "0.0|1.0|-1.0|0.5|2.5|-2.5|0.1|1e-7|123456.789|3.14159265358979|1e20|-0.3|INF|NAN"),
    ("String", r#"""|"a"|"b"|","|"a,b,,a"|" añ😀 "|"12"|"-3.50"|"1e3"|"x/y.z"|"maxHP2d_it-isOK"|"{0} {a}"|"it's""#),
    ("StringName", r#"&""|&"a"|&"7,a""#),
    ("Vector2", "Vector2.ZERO|Vector2.UP|Vector2(0.6, 0.8)|Vector2(1.5, -2.5)|Vector2(123.456, 0.001)"),
    ("Vector3", "Vector3.ZERO|Vector3.FORWARD|Vector3(0.48, 0.64, 0.6)|Vector3(1.5, -2.5, 77.7)"),
    ("Vector2i", "Vector2i.ZERO|Vector2i(3, -4)|Vector2i(-7, 2)"),
    ("Vector3i", "Vector3i.UP|Vector3i(3, -4, 5)|Vector3i(2, 2, 9)"),
    (
        "Array",
        r#"[]|[1]|[3, 1, 2, 1]|[2.5, 1, 0]|["b", "a"]|[[2, 1], [1, 3]]|([2, 1] as Array[float])|([5] as Array[int])"#,
    ),
    ("Dictionary", r#"{}|{"b": 1, "a": 2}|{a = 2, b = 1}|{1: "a", 0.5: [1]}|({2: 1} as Dictionary[int, float])"#),
    ("PackedStringArray", r#"PackedStringArray()|PackedStringArray(["b", "a", "b"])"#),
    ("PackedInt32Array", "PackedInt32Array([3, 1, 2])"),
    ("PackedByteArray", "PackedByteArray([300, 1, -1])"),
    ("PackedFloat32Array", "PackedFloat32Array([2.5, 0.1, 1])"),
];
const CALLABLES: &str =
    "(func(x = 0, y = 2, ..._z): return str(x) < str(y))|(func(x = 1, y = 1, ..._z): return str(x) > str(y))";
const OPERATORS: &str = "+|-|*|/|%|**|==|!=|<|<=|>|>=|in|not in|and|or|&|^";
const FORMATS: &str = "s|d|5s|-5s|05d|+d|x|X|o|f|.2f|8.3f|-8.1f|+08.0f|v|6.1v|%|s %s|*d";
/// The last digit of their results depends on the C library that Godot uses.
const INEXACT: &str = "sin cos tan sinh cosh tanh asin acos atan atan2 exp log pow ease angle angle_to angle_to_point \
    signed_angle_to rotated randfn Vector2.from_angle asinh acosh atanh linear_to_db db_to_linear";
/// It only knows the supported types, these write to Godot's error log, few integers are characters, and
/// Godot prints a missing script as a null object.
const SKIPPED: &str = "type_string push_error push_warning has_encoded_var replace_char replace_chars \
    get_typed_script get_typed_key_script get_typed_value_script";
const RANDOM: &str = "randi randf randi_range randf_range randfn shuffle pick_random";

pub fn one_of(random: &mut Pcg64Mcg, options: &'static str) -> &'static str {
    Vec::from_iter(options.split('|')).choose(random).unwrap()
}

pub fn value(random: &mut Pcg64Mcg, ty: &str) -> Option<&'static str> {
    let options = match ty {
        "Variant" | "..." => {
            let end = if random.random_bool(0.7) { 5 } else { VALUES.len() };
            VALUES[..end].choose(random)?.1
        }
        "Callable" => CALLABLES,
        _ => VALUES.iter().chain(values::AWKWARD).find(|(name, _)| *name == ty)?.1,
    };
    Some(one_of(random, options))
}

/// Text hides the last bits of a float, so they are printed too. The steps in `released.tsv` include `show`.
pub fn program(statements: &str) -> String {
    let show = "func show(r): print([r], typeof(r), ' %.25f' % r if r is float and r == r else \
        ' %.20v' % r if (r is Vector2 or r is Vector3) and r == r else str(r.is_typed()) if r is Array else '')";
    format!("{show}\nfunc test(): {statements}\n")
}

pub fn operation(seed: u64) -> String {
    let random = &mut Pcg64Mcg::seed_from_u64(seed);
    let first = *VALUES.choose(random).unwrap();
    let second = *[first, first, VALUES[2], VALUES[3], *VALUES.choose(random).unwrap()].choose(random).unwrap();
    // Only without types does Godot refuse to divide a vector of integers by 0.0.
    let is_typed = random.random() || first.0.ends_with('i') && second.0 == "float";
    let [a, b] = [first, second]
        .map(|(ty, values)| format!("{} = {}", if is_typed { ty } else { "Variant" }, one_of(random, values)));
    // Few pairs of types convert into each other, and a refusal compares less than a result does.
    let ty = if first.0 != VALUES[0].0 && random.random() { first.0 } else { VALUES[1..].choose(random).unwrap().0 };
    let statement = match random.random_range(0..16) {
        0 => format!("var c: {ty} = a; show(c)"),
        1 => format!("show(a as {ty})"),
        2 => format!("show({ty}(a))"),
        3 => format!("show({} a)", one_of(random, "-|+|~|not")),
        4 => format!("show('<%{}>' % a)", one_of(random, FORMATS)),
        5 => format!("a {}= b; show(a)", one_of(random, "+|-|*|/|")),
        6 => "show(a[b])".to_owned(),
        7 => "a[1] = b; show(a)".to_owned(),
        8 => format!("var c: Array[{ty}] = []; c.append(a); show(c)"),
        _ => match one_of(random, OPERATORS) {
            "**" => "print(str(a ** b).left(10))".to_owned(),
            // Godot orders names by their addresses.
            operator if first.0 == "StringName" && operator.starts_with(['<', '>']) => "show(a + b)".to_owned(),
            operator => format!("show(a {operator} b)"),
        },
    };
    program(&format!("var a: {a}; var b: {b}; {statement}"))
}

/// The statements of one call.
pub fn call(random: &mut Pcg64Mcg, receiver: Option<&str>, signature: &str) -> Option<String> {
    let [name, parameters, result] = Vec::from_iter(signature.split(['(', ')']))[..] else { panic!("{signature}") };
    let is_in = |names: &str| names.split(' ').any(|it| it == name);
    let mut statements =
        receiver.map_or(Some(String::new()), |ty| Some(format!("var it = {}; ", value(random, ty)?)))?;
    if is_in(RANDOM) {
        statements += "seed(7); ";
    }
    let mut arguments = Vec::new();
    for (ty, name) in parameters.split_terminator(", ").zip(["a", "b", "c", "d", "e", "f", "g", "h"]) {
        if ty.ends_with(['?', '.']) && random.random_bool(0.4) {
            break;
        }
        statements += &format!("var {name} = {}; ", value(random, ty.trim_end_matches('?'))?);
        arguments.push(name);
    }
    let call = format!("{}{name}({})", receiver.map_or("", |_| "it."), arguments.join(", "));
    statements += &match result {
        _ if is_in(SKIPPED) => return None,
        "" => call,
        _ if values::is_compound(result.trim_start_matches(" -> ")) => format!("print(var_to_str({call}))"),
        " -> Callable" => format!("show({call}.call(1))"),
        " -> float" if is_in(INEXACT) => format!("print(str(snappedf({call}, 0.001)).left(10))"),
        _ if is_in(INEXACT) => format!("print(({call} * 37).round())"),
        _ => format!("show({call})"),
    };
    Some(statements + receiver.filter(|ty| *ty != "Callable").map_or("", |_| "; print(it)"))
}

pub fn of_library(rounds: u64) -> Vec<String> {
    let random = &mut Pcg64Mcg::seed_from_u64(0);
    let calls = (0..rounds).flat_map(|_| signatures());
    calls
        .filter_map(|(receiver, signature)| call(random, receiver.map(|it| it.to_string()).as_deref(), &signature))
        .map(|statements| program(&statements))
        .collect()
}
