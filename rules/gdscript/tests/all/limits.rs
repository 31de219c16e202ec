//! No script or stored program can crash, hang or exhaust its process.

use marchland_gdscript::limits::{NESTING_MAX, SOURCE_MAX_BYTES, STACK_BYTES};
use marchland_gdscript::{Error, Machine, Printed, Problem, Program, Source, compile};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;

use super::{SAMPLE, calls, compiled, run};

const HELPERS: &str = "
const TABLE := {'drops': [1]}
class Parent:
\tvar child = Parent.new()
class Echo:
\tvar again: int:
\t\tget: return Echo.new()['again']
\tfunc _to_string(): return '%s' % [[[self]]]
\tfunc _iter_init(_state): for it in self: pass
\tfunc _iter_get(_state): pass
class Text:
\tfunc _to_string(): return ','.join([self])
func id(x): return x
func cycle():
\tvar a := []
\ta.append(a)
\treturn a
func tower():
\tvar a := []
\tfor i in 60: a = [a, a]
\treturn a
";

fn on_stated_stack<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| {
        std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).unwrap().join().unwrap()
    })
}

#[track_caller]
fn assert_fail(error: Error, bodies: &[&str]) {
    for body in bodies {
        let (_, fault) = on_stated_stack(|| run(compiled(&format!("{HELPERS}func test(_a = 0, _b = 0):\n\t{body}"))));
        assert_eq!(fault.map(|fault| fault.error).as_ref(), Some(&error), "{body}");
    }
}

#[test]
fn recursion_of_any_kind_fails_before_the_stack_ends() {
    let loops = String::from_iter((0..50).map(|at| format!("for i{at} in range(1): "))) + "test()";
    assert_fail(Error::Depth, &["test()", &format!("{}test()", "~".repeat(100)), &loops, &loops.replace("range", "")]);
    assert_fail(
        Error::Depth,
        &["[1].map(test)", "[1, 2].sort_custom(test)", "[1, 2].reduce(test)", "callv('test', [])"],
    );
    assert_fail(
        Error::Depth,
        &["Parent.new()", "Echo.new().again", "str(Echo.new())", "str(Text.new())", "for i in Echo.new(): pass"],
    );
    assert_fail(Error::Depth, &["var f := id\n\tfor i in 9999: f = f.bind()\n\tf.call(1)"]);
    assert_fail(
        Error::Nesting,
        &["cycle() == cycle()", "cycle() < cycle()", "str(cycle())", "cycle().duplicate(true)", "{cycle(): 1}"],
    );
}

#[test]
fn work_and_memory_are_bounded() {
    assert_fail(
        Error::Steps,
        &["while true: pass", "var s := 'x'\n\twhile true: s += s", "str(tower())", "tower() == tower()"],
    );
    assert_fail(
        Error::Steps,
        &["[].resize(1 << 40)", "range(1 << 62)", "'ab'.repeat(1 << 62)", "'%*d' % [1 << 62, 1]"],
    );
    assert_fail(Error::Steps, &["var s := 'x'.repeat(99999)\n\ts.replace('x', s)"]);
    assert_fail(Error::Memory, &["[].resize(4500000)", "while true: var a = {}"]);
}

#[test]
fn expensive_arguments_cost_steps_for_their_work() {
    let chain = "var it := AStar2D.new(); it.add_point(0, Vector2.ZERO)\n\t\
        for i in 100: it.add_point(i + 1, Vector2.ONE); it.connect_points(i, i + 1)\n\t\
        for i in 100: it.get_closest_position_in_segment(Vector2.ONE)";
    let cases = [
        ("RegEx.create_from_string('a').sub('a'.repeat(10), '$' + '0'.repeat(1000), true)", 10_000),
        ("str_to_var('[' + '[[1]],'.repeat(100))", 2400),
        ("JSON.stringify([1.5e308, 1.5e308, 1.5e308])", 900),
        (chain, 20_000),
    ];
    for (body, steps) in cases {
        let program = compiled(&format!("static func test():\n\t{body}"));
        let script = program.script("a.gd").unwrap();
        let mut machine = Machine::new(program.into()).unwrap();
        let mut run_with = |steps| {
            machine.reset(steps);
            machine.run(&mut Printed::default()).call_named(script, "test", &[]).err().map(|fault| fault.error)
        };
        assert_eq!(run_with(steps), Some(Error::Steps), "{body}");
        assert_eq!(run_with(2 * steps), None, "{body}");
    }
}

#[test]
fn results_that_would_depend_on_the_machine_or_on_earlier_calls_fail() {
    assert_fail(
        Error::Overflow,
        &["id(1 << 62) * 4", "int(id(NAN))", "id(1 << 63) / -1", "Vector2i(id(1e10), 0)", "'%d' % id(1e30)"],
    );
    assert_fail(Error::ReadOnly, &["id(TABLE).drops.append(2)", "id(TABLE).more = 1", "id(TABLE).drops[0] = 2"]);
}

#[test]
fn deep_or_large_source_is_refused() {
    let nested = |count: usize| {
        let pairs = [
            ["(", ")"],
            ["[", "]"],
            ["{1: ", "}"],
            ["-", ""],
            ["", " + x"],
            ["", ".a"],
            ["f(", ")"],
            ["x.f(", ")"],
            ["func(): return ", ""],
        ];
        let expressions =
            pairs.map(|[open, close]| format!("func f(x): return {}x{}", open.repeat(count), close.repeat(count)));
        let constants = String::from_iter((0..count).map(|at| format!("const C{at} = C{}\n", at + 1)));
        let others = [
            format!("func f(x): {}pass", "if x: ".repeat(count)),
            format!("func f(x): x{} = 1", ".a".repeat(count)),
            format!("{}pass", "class A: ".repeat(count)),
            format!("{constants}const C{count} = 1"),
        ];
        expressions.into_iter().chain(others)
    };
    let problem =
        |source: &str| on_stated_stack(|| Some(compile(&[Source::new("a.gd", source)]).err()?.0.remove(0).problem));
    nested(NESTING_MAX as usize / 2 - 4).for_each(|source| assert_eq!(problem(&source), None, "{source}"));
    nested(NESTING_MAX as usize - 5)
        .for_each(|source| assert!(matches!(problem(&source), None | Some(Problem::Limit { .. }))));
    for source in nested(2000).chain(["\n".repeat(SOURCE_MAX_BYTES + 1)]) {
        assert!(matches!(problem(&source), Some(Problem::Limit { .. })), "{}", &source[..40]);
    }
}

#[test]
fn extreme_arguments_never_panic() {
    let random = &mut Pcg64Mcg::seed_from_u64(1);
    let mut overflows = 0;
    for mut source in calls::of_library(4).into_iter().chain((0..1000).map(calls::operation)) {
        for small in ["40", "-7", "5", "-2", "3"] {
            source =
                source.replace(&format!("= {small};"), calls::one_of(random, "= 1 << 63;|= ~(1 << 63);|= 1 << 32;"));
        }
        let fault = compile(&[Source::new("a.gd", &source)]).ok().and_then(|program| run(program).1);
        overflows += usize::from(fault.is_some_and(|fault| fault.error == Error::Overflow));
    }
    assert!(overflows > 0);
}

#[test]
fn damaged_sources_and_programs_are_refused_or_run() {
    let random = &mut Pcg64Mcg::seed_from_u64(1);
    let encoded = compiled(SAMPLE).encode();
    let digits = Vec::from_iter((0..encoded.len()).filter(|at| encoded[*at].is_ascii_digit()));
    let mut accepted = [0; 2];
    for _ in 0..300 {
        let mut words = Vec::from_iter(SAMPLE.split_inclusive(|c: char| !c.is_alphanumeric()));
        let at = random.random_range(0..words.len());
        words[at] = words.choose(random).unwrap();
        match compile(&[Source::new("a.gd", &words.concat())]).map(run) {
            Ok(_) => accepted[0] += 1,
            Err(errors) => assert!(errors.to_string().contains("a.gd:")),
        }
        let mut damaged = encoded.clone();
        damaged[*digits.choose(random).unwrap()] = random.random_range(b'0'..=b'9');
        accepted[1] += u32::from(Program::decode(&damaged).map(run).is_ok());
    }
    assert!(accepted.iter().all(|count| (1..300).contains(count)), "{accepted:?}");
}
