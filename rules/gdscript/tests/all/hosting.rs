//! Several files, a host's functions, and the reuse of a machine.

use marchland_gdscript::limits::STEPS_MAX;
use marchland_gdscript::{Error, Fault, Host, Machine, Printed, Problem, Source, Value, compile};

use super::{compiled, programs, run};

const API: &str = "class_name Api\nfunc twice(work: Callable, start: float = 1) -> int: return _host()";

struct Repeater;

impl Host for Repeater {
    fn print(&mut self, _: &str) {}

    fn call(&mut self, machine: &mut Machine, name: &str, arguments: &[Value]) -> Result<Value, Box<Fault>> {
        assert_eq!(name, "Api.twice");
        (0..2).try_fold(arguments[2], |value, _| machine.run(self).call_named(arguments[1], "call", &[value]))
    }
}

#[test]
fn a_host_calls_back_and_keeps_a_frozen_callable() {
    let rules = "extends Api\nconst Sums = preload('../shared/sums.gd')\nfunc triple(): return twice(Sums.triple)\n\
        func endless(_n = 0): twice(endless)\nfunc counter():\n\tvar seen := []\n\treturn func(): seen.append(1)";
    let mut sources = [
        Source::of_host("api.gd", API),
        Source::new("rules\\a.gd", rules),
        Source::new("shared/sums.gd", "static func triple(n): return 3 * n"),
    ];
    let program = compile(&sources).unwrap();
    sources.reverse();
    assert!(compile(&sources).unwrap().encode() == program.encode());
    let script = program.script("rules/a.gd").unwrap();
    let mut machine = Machine::new(program.into()).unwrap();
    let rules = machine.run(&mut Repeater).call_named(script, "new", &[]).unwrap();
    let counter = machine.run(&mut Repeater).call_named(rules, "counter", &[]).unwrap();
    machine.freeze();
    let mut call = |receiver, name| {
        machine.reset(STEPS_MAX);
        machine.run(&mut Repeater).call_named(receiver, name, &[]).map_err(|fault| fault.error)
    };
    assert_eq!(call(rules, "endless"), Err(Error::Depth));
    assert_eq!(call(counter, "call"), Err(Error::ReadOnly));
    assert_eq!(call(rules, "triple"), Ok(Value::Int(9)));
}

#[test]
fn a_copy_of_a_frozen_machine_resumes_the_progress_of_another() {
    let program = compiled(
        "const NAMES := ['a']\nvar seen := {'at': Rect2(1, 2, 3, 4)}\nvar graph := AStar2D.new()\n\
        func add():\n\tgraph.add_point(seen.size(), Vector2.ONE)\n\tseen[seen.size()] = NAMES + [seen.at.end]\n\
        func show(): prints(seen.values().slice(1), graph.get_point_ids())",
    );
    let script = program.script("a.gd").unwrap();
    let mut first = Machine::new(program.into()).unwrap();
    let mut second = first.clone();
    let output = &mut Printed::default();
    second.run(output).call_named(script, "new", &[]).unwrap();
    let object = first.run(output).call_named(script, "new", &[]).unwrap();
    first.run(output).call_named(object, "add", &[]).unwrap();
    second.resume(first.progress());
    assert_eq!(second.budget(), first.budget());
    second.run(output).call_named(object, "add", &[]).unwrap();
    for machine in [&mut first, &mut second] {
        machine.run(output).call_named(object, "show", &[]).unwrap();
    }
    assert_eq!(output.0, "[[\"a\", (4.0, 6.0)]] [1]\n[[\"a\", (4.0, 6.0)], [\"a\", (4.0, 6.0)]] [1, 2]\n");
}

#[test]
fn only_a_host_file_reaches_the_host_and_only_a_plain_class_has_fields() {
    let problem = |source| {
        Some(compile(&[Source::of_entry("api.gd", API), Source::new("a.gd", source)]).err()?.0.remove(0).problem)
    };
    assert_eq!(problem("func f(): _host()"), Some(Problem::Unknown("_host".into())));
    assert_eq!(problem("class_name Rules extends Api\nvar count := 0"), Some(Problem::HiddenState));
    assert_eq!(problem("class_name Stats\nvar count := 0"), None);
}

#[test]
fn a_used_machine_gives_the_output_and_steps_of_a_new_one() {
    for seed in 0..20 {
        let program = compiled(&programs::generate(seed));
        let script = program.script("a.gd").unwrap();
        let mut machine = Machine::new(program.into()).unwrap();
        let [new, interrupted, used] = [STEPS_MAX, 100, STEPS_MAX].map(|steps| {
            let mut output = Printed::default();
            machine.reset(steps);
            let instance = machine.run(&mut output).call_named(script, "new", &[]).unwrap();
            (machine.run(&mut output).call_named(instance, "test", &[]), output.0, machine.steps_left())
        });
        assert_eq!(interrupted.0.unwrap_err().error, Error::Steps);
        assert_eq!(new, used);
    }
}

/// A handler near its limit must fail under both releases of a rolling update, or under neither.
#[test]
fn steps_never_change() {
    let steps = |source: &str| {
        let program = compiled(source);
        let script = program.script("a.gd").unwrap();
        let mut machine = Machine::new(program.into()).unwrap();
        let output = &mut Printed::default();
        let instance = machine.run(output).call_named(script, "new", &[]).unwrap();
        machine.run(output).call_named(instance, "test", &[]).unwrap();
        STEPS_MAX - machine.steps_left()
    };
    assert_eq!([steps(super::SAMPLE), (0..20).map(|seed| steps(&programs::generate(seed))).sum()], [3157, 93_517]);
}

/// Godot is no guide for these. A new version of `libm` must not change the sum.
#[test]
fn mathematics_sorting_and_text_are_the_same_everywhere() {
    let source = "class Link: pass\nfunc test():
        var sum := 0
        for i in 2000:
            var x := 1.0 + i / 97.0
            for y in [sin(x), cos(x), x ** 0.37, exp(-x), log(x), atan2(x, 3), Vector2.UP.rotated(x).angle()]:
                sum = (sum * 31 + int(y * (1 << 53)) % 1000003) % 1000000007
        var list := range(20)
        list.sort_custom(func(a, b): return a % 2 < b % 2)
        range(30).sort_custom(func(a, b): return (a * 7 + b) % 3 == 0)
        var nan := 0.0 * sum / 0.0
        prints(sum, list.slice(8, 12), '%f %f' % [nan, -nan], {nan: 1}.has(-nan), Link.new())";
    assert_eq!(run(compiled(source)), ("554021073 [16, 18, 1, 3] nan nan true <Link>\n".into(), None));
}

#[test]
fn one_call_or_member_serves_receivers_of_any_class_in_any_order() {
    let source = "
class Plain:
\tvar x: float = 1
\tfunc size(): return 'plain'
class Heir extends Plain:
\tfunc size(): return 'heir'
class Guarded:
\tvar first
\tvar x: int:
\t\tset(value): x = 10 * value
\tstatic func size(): return 'guarded'
func test():
\tfor it in [Plain.new(), Guarded.new(), Heir.new(), Vector2i.ONE, Vector4.ONE, {}, Plain.new()]:
\t\tit.x = 2
\t\tprint(it.x)
\tfor it in [Plain.new(), Heir.new(), Guarded.new(), Guarded, [0], Plain]: print(it.size())
";
    let (output, fault) = super::run(super::compiled(source));
    assert_eq!(output.replace('\n', " "), "2.0 20 2.0 2 2.0 2 2.0 plain heir guarded guarded 1 ");
    assert_eq!(fault.unwrap().error.to_string(), "GDScript has no `size`");
}
