//! The methods of strings for escapes, paths, bases and comparisons, and the searches of arrays.

use super::{compiled, godot, run};

/// Each expression with what Godot prints for it.
const CASES: &[(&str, &str)] = &[
    ("[String.num_int64(-255, 16, true), String.num_uint64(-1, 36)]", r#"["-FF", "3w5e11264sgsf"]"#),
    ("['-0xfF'.hex_to_int(), '0b101'.bin_to_int(), '0x1g'.is_valid_hex_number(true)]", "[-255, 5, false]"),
    ("'Ⱥ Darn ⱥ dARN!'.replacen('darn', '*')", "Ⱥ * ⱥ *!"),
    ("'a,b,,c'.rsplit(',', false, 1)", r#"["a,b,", "c"]"#),
    ("'1.5;;-2'.split_floats(';')", "[1.5, 0.0, -2.0]"),
    (r"'\ta\n\t\tb\n \n'.dedent().indent('>').c_escape()", r">a\n>\tb\n\n"),
    (
        "['res://a.b'.get_base_dir(), 'a/b/c'.get_base_dir(), ' a:b '.validate_filename()]",
        r#"["res://", "a/b", "a_b"]"#,
    ),
    ("['a9'.naturalcasecmp_to('a010'), 'B'.naturalnocasecmp_to('a'), 'night'.similarity('nacht')]", "[-1, 1, 0.25]"),
    ("'<a & b>'.xml_escape().remove_chars(' ').replace_char(59, 46)", "&lt.a&amp.b&gt."),
    ("[9, 5, 5, 1].bsearch_custom(5, func(a, b): return a > b, false)", "3"),
    ("[[1, 2, 3].rfind_custom(func(it): return it < 3), PackedInt32Array([1, 2, 1]).rfind(1)]", "[1, 2]"),
];

fn printing(expression: &str) -> String {
    format!("func test(): print({expression})")
}

#[test]
fn methods_of_strings_and_arrays_give_godots_results() {
    for (expression, expected) in CASES {
        assert_eq!(run(compiled(&printing(expression))), (format!("{expected}\n"), None));
    }
}

#[test]
fn a_comparison_that_empties_the_array_ends_a_binary_search() {
    let source = "func test():\n\tvar all := range(9)\n\tall.bsearch_custom(1, func(a, b): all.clear())";
    let fault = run(compiled(source)).1.unwrap();
    assert_eq!(fault.error.to_string(), "the array has changed during the call");
}

/// Prints the calls for all texts of up to four characters, or for all pairs of shorter ones.
fn exhaustive(characters: &str, calls: &str) -> String {
    let (length, others) = if calls.contains("(b") { (3, "all.slice(0, 40)") } else { (4, "['']") };
    format!(
        "func test():\n\tvar all := ['']\n\tfor a in all:\n\t\tif a.length() == {length}: break\n\t\t\
        for c in '{characters}': all.append(a + c)\n\tfor a: String in all: for b: String in {others}: \
        print([a, b, {calls}])"
    )
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_methods_of_strings_are_the_same_for_all_short_texts() {
    let groups = [
        ("-0b1x", "a.bin_to_int(), a.is_valid_hex_number(), a.is_valid_hex_number(true), a.is_valid_identifier()"),
        (r"a:/\\ ", "a.get_base_dir(), a.is_absolute_path(), a.is_valid_filename(), a.validate_filename()"),
        (r"a\t \n", "a.dedent(), a.indent('>'), a.strip_escapes()"),
        (r#"n\n\\"&"#, "a.c_escape(), a.c_unescape(), a.xml_escape(true), a.bigrams()"),
        ("aB1_-", "a.to_kebab_case(), a.split_floats('_'), a.split_floats('_', false)"),
        (".01a-", "a.naturalcasecmp_to(b)"),
        ("aAé", "a.naturalnocasecmp_to(b), a.similarity(b), a.is_subsequence_of(b), a.is_subsequence_ofn(b)"),
        ("aAé", "a.replacen(b, '-'), a.countn(b), a.rfindn(b), a.remove_chars(b), a.replace_chars(b, 45)"),
        ("a,é", "a.rsplit(b), a.rsplit(b, false), a.rsplit(b, true, 1), a.rsplit(b, false, 1)"),
    ];
    let mut sources = Vec::from_iter(groups.map(|(characters, calls)| exhaustive(characters, calls)));
    sources.extend(CASES.iter().map(|(expression, _)| printing(expression)));
    assert_eq!(godot::compare(&sources).same, sources.len());
}
