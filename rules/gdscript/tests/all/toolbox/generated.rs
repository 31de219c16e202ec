//! Generates calls of random numbers, `Time`, `JSON` and the encodings, and compares them with a real Godot.

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::calls::{one_of, program};
use crate::godot::{compare, count};

type Random = Pcg64Mcg;

const TEXTS: &str = r#"""|"a"|"b"|"key"|"añ😀"|"it's \"x\""|"\\ \n\t\b\v\u0001/"|"12"|"-3.5"|"longer than a word""#;
const COMPOSED: [(&str, usize); 15] = [
    ("Vector2", 2),
    ("Vector3", 3),
    ("Vector4", 4),
    ("Color", 4),
    ("Rect2", 4),
    ("Quaternion", 4),
    ("Plane", 4),
    ("Vector2i", 2),
    ("Vector3i", 3),
    ("Vector4i", 4),
    ("Rect2i", 4),
    ("AABB(Vector3(1, 2, 3), Vector3(4, 5, 6.5))", 0),
    ("Transform2D(Vector2(1, 2), Vector2(3, 4), Vector2(5, 6.5))", 0),
    ("Basis(Vector3(1, 2, 3), Vector3(4, 5, 6), Vector3(7, 8, 9.5))", 0),
    ("Transform3D(Vector3(1, 2, 3), Vector3(4, 5, 6), Vector3(7, 8, 9), Vector3.UP)", 0),
];

/// Of any magnitude up to this many bits.
fn int(random: &mut Random, bits: u32) -> i64 {
    random.random::<i64>() >> random.random_range(i64::BITS - bits..i64::BITS)
}

fn float(random: &mut Random) -> String {
    match random.random_range(0..8) {
        0 => one_of(random, "0.0|1.0|0.1|-2.5|1e15|1e16|0.0001|0.00001|1000.0|65519.0|1e-40|INF|-INF|NAN").into(),
        1 => format!("{}e{}", int(random, 40), random.random_range(-40..40)),
        2 => format!("({} / 7.0)", int(random, 60)),
        _ => format!("{}e-{}", int(random, 30), random.random_range(0..6)),
    }
}

fn several(random: &mut Random, most: usize, mut item: impl FnMut(&mut Random) -> String) -> String {
    Vec::from_iter((0..random.random_range(0..=most)).map(|_| item(random))).join(", ")
}

fn composed(random: &mut Random, (name, components): (&str, usize)) -> String {
    if components == 0 {
        return name.into();
    }
    let exponent = if name.ends_with('i') { "" } else { "e-3" };
    format!("{name}({})", Vec::from_iter((0..components).map(|_| format!("{}{exponent}", int(random, 30)))).join(", "))
}

fn packed(random: &mut Random) -> String {
    let name = one_of(random, "Byte|Int32|Int64|Float32|Float64|String|Vector2|Vector3|Vector4|Color");
    let items = several(random, 6, |random| match COMPOSED.iter().find(|it| it.0 == name) {
        Some(kind) => composed(random, *kind),
        None if name == "String" => one_of(random, TEXTS).into(),
        None if name.starts_with("Float") => float(random),
        None => int(random, 60).to_string(),
    });
    format!("Packed{name}Array([{items}])")
}

fn value(random: &mut Random, depth: u32) -> String {
    match random.random_range(0..if depth == 0 { 9 } else { 14 }) {
        0 => one_of(random, "null|true|false|&\"it's\"").into(),
        1 | 2 => int(random, 62).to_string(),
        3 | 4 => float(random),
        5 | 6 => one_of(random, TEXTS).into(),
        7 => COMPOSED.choose(random).map(|kind| composed(random, *kind)).unwrap(),
        8 => packed(random),
        9 => one_of(
            random,
            "([1, 2] as Array[int])|([] as Array[String])|({'a': 1.5} as Dictionary[String, float])\
            |({2: 'b', 1: null} as Dictionary[int, Variant])",
        )
        .into(),
        10 | 11 => format!("[{}]", several(random, 4, |random| value(random, depth - 1))),
        _ => {
            let keys = ["'b'", "'a'", "&'ab'", "'Z'", "'é'", "10", "9", "0.5", "true"];
            let count = random.random_range(0..5);
            let keys = Vec::from_iter(keys.sample(random, count));
            let entries = keys.iter().map(|key| format!("{key}: {}", value(random, depth - 1)));
            format!("{{{}}}", Vec::from_iter(entries).join(", "))
        }
    }
}

fn generator(random: &mut Random) -> String {
    let start = format!("var it := RandomNumberGenerator.new(); it.seed = {}", int(random, 63));
    let call = match random.random_range(0..8) {
        0 => "it.randi()".into(),
        1 => "it.randf()".into(),
        2 => format!("it.randi_range({}, {})", int(random, 34), int(random, 34)),
        3 => format!("it.randf_range({}e-2, {}e-2)", int(random, 30), int(random, 30)),
        // The last bit depends on the C library that Godot uses.
        4 => format!("roundi(it.randfn({}, {}e-1) * 10)", int(random, 5), int(random, 5)),
        5 => format!("it.rand_weighted([0, {}])", several(random, 6, |random| format!("{}e-1", int(random, 9).abs()))),
        6 => return format!("{start}; it.state = {}; print([it.randi(), it.seed, it.state])", int(random, 63)),
        _ => format!("it.randi_range({})", one_of(random, "1, 6|3, 3|-2147483648, 2147483647|-5, 2147483647")),
    };
    format!("{start}; show({call}); show({call}); print(it.state)")
}

fn global_random(random: &mut Random) -> String {
    let call = match random.random_range(0..8) {
        0 => "randi()".into(),
        1 => "randf()".into(),
        2 => format!("randi_range({}, {})", int(random, 34), int(random, 34)),
        3 => format!("randf_range({}e-2, {}e-2)", int(random, 30), int(random, 30)),
        4 => format!("roundi(randfn({}, {}e-1) * 1e6)", int(random, 5), int(random, 5)),
        5 => format!("rand_from_seed({})", int(random, 63)),
        6 => "it.pick_random()".into(),
        _ => "(func(): it.shuffle(); return it).call()".into(),
    };
    format!("seed({}); var it := range({}); show({call}); print(randi())", int(random, 63), random.random_range(0..20))
}

fn time(random: &mut Random) -> String {
    let year = if random.random() { random.random_range(1890..2110) } else { int(random, 24) };
    let [month, day, hour, minute, second] = [(1, 13), (1, 32), (0, 25), (0, 61), (0, 61)]
        .map(|(least, most)| if random.random_ratio(1, 8) { most - 2 } else { random.random_range(least..most) });
    let date = format!("{year:04}-{month:02}-{day:02}");
    let clock = format!("{hour:02}:{minute:02}:{second:02}");
    let text = match random.random_range(0..8) {
        0 => date,
        1 => clock,
        2 => {
            one_of(random, "|soon|2030-01|12:30|2030-01-02T|T12:00:00|2030-1-2 3:4:5|2030-01-02T03:04:05+01:00").into()
        }
        _ => format!("{date}{}{clock}{}", one_of(random, "T| "), one_of(random, "||Z|.750")),
    };
    let parts =
        [("year", year), ("month", month), ("day", day), ("hour", hour), ("minute", minute), ("second", second)];
    let count = random.random_range(0..12).min(parts.len());
    let entries = Vec::from_iter(parts.sample(random, count).map(|(key, part)| format!("{key} = {part}")));
    let dictionary = format!("{{{}}}", entries.join(one_of(random, ", |.0, ")));
    let unix_time = if random.random() { random.random_range(-4_000_000_000..8_000_000_000) } else { int(random, 50) };
    let flag = one_of(random, "true|false");
    let call = match random.random_range(0..10) {
        0..3 => format!(
            "{}_{}_from_unix_time({unix_time})",
            one_of(random, "datetime|date|time"),
            one_of(random, "dict|string")
        ),
        3 => format!("datetime_string_from_unix_time({unix_time}, {flag})"),
        4 => format!("datetime_dict_from_datetime_string('{text}', {flag})"),
        5 | 6 => format!("unix_time_from_datetime_string('{text}')"),
        7 => format!("datetime_string_from_datetime_dict({dictionary}, {flag})"),
        8 => format!("unix_time_from_datetime_dict({dictionary})"),
        _ => format!("offset_string_from_offset_minutes({})", int(random, 16)),
    };
    format!("show(Time.get_{call})")
}

fn json(random: &mut Random) -> String {
    // A space ends each exponent, because one beyond 32 bits overflows in Godot.
    const PIECES: &str =
        r#"[|]|{|}|,|:|"|\| |"a"|"a":|1|-|.5|e3 |E+ |01|1e999 |true|null|nul|'|\u00e9|\ud83d|\ude00|\q|é"#;
    let data = value(random, 3);
    let options = one_of(random, "|, '\\t'|, '', false|, '  ', true, true|, '', false, true");
    match random.random_range(0..8) {
        0..3 => format!("print(JSON.stringify({data}{options}))"),
        3 => format!("var it = JSON.from_native({data}); print(it); print(var_to_bytes(JSON.to_native(it)))"),
        _ => format!(
            "var text := JSON.stringify({data}{options}); var at := {} % (text.length() + 1); \
            text = text.left(at) + {:?} + text.substr(at + {}); var it := JSON.new(); it.data = 7; \
            print([it.parse(text), it.get_error_line(), it.get_error_message(), var_to_bytes(it.data)])",
            random.random::<u16>(),
            several(random, 2, |random| one_of(random, PIECES).into()).replace(", ", ""),
            one_of(random, "0|0|0|1|2|9999"),
        ),
    }
}

fn bytes(random: &mut Random) -> String {
    let length = *[0, 3, 16, 16, 24, 48].choose(random).unwrap();
    let content = Vec::from_iter((0..length).map(|_| random.random::<u8>()));
    let offset = random.random_range(-1..12);
    let whole = one_of(random, "u8|s8|u16|s16|u32|s32|u64|s64");
    let real = one_of(random, "half|float|double");
    let text = one_of(random, TEXTS);
    let encoding = one_of(random, "ascii|utf8|utf16|utf32");
    let statements = match random.random_range(0..12) {
        0 => format!("show(it.decode_{whole}({offset}))"),
        1 => format!("show(it.decode_{real}({offset}))"),
        2 => format!("it.encode_{whole}({offset}, {})", int(random, 63)),
        3 | 4 => format!("it.encode_{real}({offset}, {}); show(it.decode_{real}({offset}))", float(random)),
        5 => format!("it.bswap{}({})", one_of(random, "16|32|64"), one_of(random, "|1|2, 1|8, 0|0, 3")),
        6 => format!("show(it.to_{}_array().to_byte_array())", one_of(random, "int32|int64")),
        7 => format!(
            "it = {}; it = it if it is PackedByteArray else it.to_byte_array(); show(it.to_{}_array().size())",
            packed(random),
            one_of(random, "float32|float64|vector2|vector3|vector4|color")
        ),
        8 => format!("it = {text}.to_{encoding}_buffer(); show(it.get_string_from_{encoding}())"),
        9 => "print([it.hex_encode(), it.hex_encode().to_upper().hex_decode(), it.get_string_from_ascii().length()])"
            .into(),
        10 => format!("show({text}.{}_{}())", one_of(random, "md5|sha1|sha256"), one_of(random, "text|buffer")),
        _ => format!(
            "var at = it.encode_var({offset}, {}); print(at); \
            print([it.decode_var({offset}), it.decode_var_size({offset}), it.has_encoded_var({offset})] \
            if at > 0 else 0)",
            value(random, 1)
        ),
    };
    format!("var it = PackedByteArray({content:?}); {statements}; print(it)")
}

fn variant(random: &mut Random) -> String {
    let data = value(random, 2);
    match random.random_range(0..8) {
        0 | 1 => format!("var it := var_to_bytes({data}); print(it); print(var_to_str(bytes_to_var(it)))"),
        2 => format!("print(var_to_str({data}))"),
        3 | 4 => format!("print(hash({data}))"),
        5 => format!("var it := Marshalls.variant_to_base64({data}); print([it, Marshalls.base64_to_variant(it)])"),
        6 => format!(
            "var it := Marshalls.utf8_to_base64({}); \
            print([it, Marshalls.base64_to_utf8(it), Marshalls.raw_to_base64(Marshalls.base64_to_raw(it + '{}AAE='))])",
            one_of(random, TEXTS),
            one_of(random, "||\\n|!"),
        ),
        _ => format!(
            "show(type_convert({}, TYPE_{}))",
            one_of(
                random,
                "null|true|7|-2.5|'12'|&'3'|Vector2(1.5, 2)|Vector3i.UP|Vector4.ONE|Rect2(1, 2, 3, 4.5)|[1, 2]|{1: 2}\
                |PackedInt32Array([300])|Color.RED|'red'|Basis.FLIP_X * Basis.FLIP_Y|Quaternion(0, 1, 0, 0)\
                |Transform3D.FLIP_X * Transform3D.FLIP_Z|Transform2D.FLIP_X"
            ),
            one_of(
                random,
                "NIL|BOOL|INT|FLOAT|STRING|STRING_NAME|VECTOR2|VECTOR2I|VECTOR3|VECTOR4I|RECT2I|ARRAY|DICTIONARY\
                |PACKED_BYTE_ARRAY|PACKED_STRING_ARRAY|BASIS|QUATERNION|TRANSFORM2D|TRANSFORM3D|COLOR"
            ),
        ),
    }
}

/// Most calls must succeed, because a failure compares less than a result does.
fn check(generate: fn(&mut Random) -> String) {
    let random = &mut Random::seed_from_u64(0);
    let sources = Vec::from_iter((0..count()).map(|_| program(&generate(random))));
    assert!(compare(&sources).same > sources.len() * 2 / 3);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_a_seeded_generator_is_the_same() {
    check(generator);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_random_functions_after_a_seed_are_the_same() {
    check(global_random);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_the_calendar_is_the_same() {
    check(time);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_json_is_the_same() {
    check(json);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_packed_bytes_are_the_same() {
    check(bytes);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_encoded_variants_are_the_same() {
    check(variant);
}
