//! `RegEx`.

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::{compiled, godot, run};

fn outcome(pattern: &str, expression: &str) -> String {
    let source = format!("func test():\n\tvar it := RegEx.create_from_string(r'{pattern}')\n\tprint({expression})");
    let (output, fault) = run(compiled(&source));
    fault.map_or(output, |fault| fault.error.to_string())
}

#[test]
fn searches_and_replacements_give_godots_results() {
    for (pattern, expression, expected) in [
        (r"(?<n>\d+)d(\d+)?", "it.search('é 2d!').strings", r#"["2d", "2", ""]"#),
        (r"(?<n>\d+)d(\d+)?", "[it.search('é 2d').get_start('n'), it.search('2d').get_end(2)]", "[2, -1]"),
        (r"^[\w-]{2,}$", r"['a-b', 'a', 'é1', 'ab\n', 'ab\nc'].filter(it.search)", r#"["a-b", "ab\n"]"#),
        ("a*", "it.search_all('baa').map(func(found): return found.get_end())", "[0, 3, 3]"),
        ("(?i)(?<x>a)(b)?", "it.sub('xAba a', '[$2${x}$$]', true, 0, 4)", "x[bA$][a$] a"),
        ("[a-z]+", "it.search_all('word '.repeat(5000)).size()", "5000"),
        (r"\[.*?\]$|\bé", "it.sub('é [b]\\n'.repeat(200) + '[b]', '', true).length()", "1200"),
        (r"\[.*?\]", "it.sub('[b]é[/b] '.repeat(2000), '', true).length()", "4000"),
        ("a", "[it.compile('(', false), it.is_valid()]", "[1, false]"),
    ] {
        assert_eq!(outcome(pattern, expression).trim_end(), expected);
    }
}

#[test]
fn what_would_differ_from_godot_or_take_long_is_an_error() {
    for (pattern, expression, expected) in [
        ("(?=a)", "1", "lookaround"),
        (r"(a)\1", "1", "backreference"),
        (r"\p{L}", "1", "list the ranges"),
        ("a.*z|b", "it.search_all('ab'.repeat(5000))", "too many steps"),
        ("a++", "1", "possessive"),
        ("(a{200}){200}", "1", "larger than 10,000"),
        ("(a", "1", "not a valid regular expression"),
        ("a$", r"it.search('b\na\n')", r"write `\z`"),
        ("a*?", "it.sub('a', '-', true)", "empty matches"),
        ("a", "it.sub('a', '$2')", "names no group"),
        ("(a*)*b", "it.search('a'.repeat(1000000))", "too many steps"),
    ] {
        assert!(outcome(pattern, expression).contains(expected), "{}", outcome(pattern, expression));
    }
}

fn generate(seed: u64) -> String {
    const ATOMS: &str =
        r"a b B é . \d \w \W \s \. \x61 [a-c] [^a\d] []-] [a&&b] [+--] [[:upper:][] (a|b1) (?<n>b) (?:ab) } -";
    const QUANTIFIERS: [&str; 10] = ["", "", "", "", "*", "+", "?", "+?", "{2}", "{1,2}"];
    let random = &mut Pcg64Mcg::seed_from_u64(seed);
    let atoms = Vec::from_iter(ATOMS.split(' '));
    let mut pattern = ["", "", "^", r"\b", "(?i)", "(?s)"].choose(random).unwrap().to_string();
    for atom in Vec::from_iter(atoms.sample(random, 1 + seed as usize % 3)) {
        pattern.extend([*atom, QUANTIFIERS.choose(random).unwrap()]);
    }
    pattern += ["", "", "$", r"\b"].choose(random).unwrap();
    let letters = ["a", "a", "b", "B", "é", "1", " ", "-", "]", "&", ",", "\\n"];
    let subject = String::from_iter((0..8).map(|_| *letters.choose(random).unwrap())) + "b";
    let [offset, end] = [random.random_range(0..3), random.random_range(9..12)];
    let replaces_all = !pattern.contains('|') && !pattern.contains("+?");
    format!(
        "func test():\n\tvar it := RegEx.create_from_string(r'{pattern}')\n\
        \tfor found in it.search_all('{subject}', {offset}, {end}):\n\
        \t\tprints(found.strings, found.names, found.get_start(), found.get_end(1), found.get_string('n'))\n\
        \tprints(it.sub('{subject}', '<$0>', {replaces_all}, {offset}), it.search('a1\\n') != null, it.get_names())"
    )
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_regular_expressions_are_the_same() {
    let sources = Vec::from_iter((0..godot::count()).map(generate));
    assert_eq!(godot::compare(&sources).same, sources.len());
}
