//! Resources, static variables, hidden names, and the corrections of release 0.2.0.

use marchland_gdscript::limits::STEPS_MAX;
use marchland_gdscript::{Machine, Printed, Program, Source, Value, check_hiding, compile};

use super::{compiled, godot, run};

/// It prints `language.txt` in Godot.
const SAMPLE: &str = include_str!("language.gd");

/// It prints `reflection.txt` in Godot.
const REFLECTION: &str = include_str!("reflection.gd");

/// A script, what it prints in Godot, and what it printed in release 0.2.0. `None` stands for an error.
const CORRECTED: [(&str, &str, Option<&str>); 17] = [
    (
        "class A:\n\tfunc f(n: int, v: Array[float]): return v\nfunc test():\n\tvar a = A.new()\n\tprint(a.f(1, [2]))",
        "[2.0]",
        None,
    ),
    (
        "var n := 1\nvar a = A.new()\nclass A:\n\tfunc f(_n, d: Dictionary[int, float]): return d\n\
        func one(): return 1\nfunc test(): print(a.f(n, {one(): 2}))",
        "{ 1: 2.0 }",
        None,
    ),
    ("class A:\n\tfunc _init(v: Array[float]): print(v)\nfunc test():\n\tvar a = A\n\ta.new([1])", "[1.0]", None),
    (
        "class A:\n\tstatic func n(): return 1\n\tstatic func f(): return n()\n\tfunc g(): return [n(), f()]\n\
        class B extends A:\n\tstatic func n(): return 2\nfunc test(): prints(B.new().f(), B.f(), B.new().g())",
        "2 1 [2, 1]",
        Some("1 1 [2, 1]"),
    ),
    (
        "class A:\n\tvar z := 0\n\tstatic func n(): return 1\n\
        \tfunc f(): return [(func(): return n()).call(), (func(): return n() + z).call()]\n\
        class B extends A:\n\tstatic func n(): return 2\nfunc test(): print(B.new().f())",
        "[1, 2]",
        Some("[2, 2]"),
    ),
    (
        "class A:\n\tfunc twin(): return new()\nclass B extends A: pass\nfunc test(): print(B.new().twin() is B)",
        "true",
        None,
    ),
    (
        "class A:\n\tfunc f(x: float): pass\nclass B extends A:\n\tfunc f(x): print(x)\n\
        func test():\n\tvar a: A = B.new()\n\ta.f(3)",
        "3.0",
        Some("3"),
    ),
    ("var n: int: set = put\nfunc put(x): print(x)\nfunc test(): n += 1.5", "1.5", Some("1")),
    ("var n: int: set = put\nfunc put(x): print(x)\nfunc test(): self.n += 1.5", "1", Some("1")),
    ("var n: int: set = put\nfunc put(x): print(x)\nfunc test(): n = 1.5", "1", Some("1")),
    ("var n := 7\nfunc test(): print('{n} {m}'.format(self))", "7 {m}", None),
    ("func test():\n\tvar n := -2\n\tprint('%ud %ux %3ud' % [n, n, 4])", "18446744073709551614 fffffffe   4", None),
    (
        "const D = {[&'a']: 1}\nfunc test(): prints(D.has(['a']), D.has([&'a']), {{&'a': 1}: 2}.has({'a': 1}))",
        "false true true",
        Some("true true true"),
    ),
    (
        "class A:\n\tvar a = f()\n\tfunc f(): pass\nclass B extends A:\n\tvar b\n\tvar c: int\n\
        \tfunc f():\n\t\tb = 1\n\t\tc = 1\nfunc test(): prints(B.new().b, B.new().c)",
        "1 0",
        Some("<null> 0"),
    ),
    (
        "func test():\n\tvar c := Callable(self, str('f', 1))\n\tprints(c.is_null(), c.is_valid(), c.get_method())",
        "false false f1",
        Some("true false "),
    ),
    ("func test(): print(Callable(self, str('f', 1)).is_null())", "false", Some("true")),
    ("func test():\n\tvar d := {[&'a']: 1}\n\td[['a']] = 2\n\tprint(d.size())", "2", Some("1")),
];

fn printed(program: Program, has_corrections: bool) -> Option<String> {
    let script = program.script("a.gd").unwrap();
    let mut machine = Machine::new(program.into()).unwrap();
    machine.set_corrections(has_corrections);
    printed_by(&mut machine, script)
}

fn printed_by(machine: &mut Machine, script: Value) -> Option<String> {
    machine.reset(STEPS_MAX);
    let mut output = Printed::default();
    let instance = machine.run(&mut output).call_named(script, "new", &[]).ok()?;
    machine.run(&mut output).call_named(instance, "test", &[]).ok()?;
    output.0.strip_suffix('\n').map(str::to_owned)
}

#[test]
fn corrections_give_godots_results_and_can_be_turned_off_for_a_replay() {
    for (source, in_godot, released) in CORRECTED {
        assert_eq!(printed(compiled(source), true).as_deref(), Some(in_godot), "{source}");
        assert_eq!(printed(compiled(source), false).as_deref(), released, "{source}");
    }
}

#[test]
fn a_machine_can_keep_the_results_that_the_release_had_and_report_them() {
    // Constants are always corrected, and so is the name of a callable.
    let is_kept = |source: &str| !source.starts_with("const D") && !source.contains("get_method");
    for (source, in_godot, released) in CORRECTED.into_iter().filter(|case| is_kept(case.0)) {
        let program = compiled(source);
        let script = program.script("a.gd").unwrap();
        let mut machine = Machine::new(program.into()).unwrap();
        machine.keep_released_results();
        let expected = released.unwrap_or(in_godot);
        assert_eq!(printed_by(&mut machine, script).as_deref(), Some(expected), "{source}");
        assert_eq!(machine.take_kept_result().is_some(), expected != in_godot, "{source}");
    }
}

#[test]
fn a_program_of_the_first_format_keeps_its_bytes_and_has_no_corrections() {
    let stored = include_bytes!("released.tree");
    assert!(Program::decode(stored).unwrap().encode() == stored);
    let mut first = compiled("func test(): print('%ud' % [1].front())").encode();
    first["gdscript tree ".len()] = b'1';
    assert_eq!(printed(Program::decode(&first).unwrap(), true), None);
}

#[test]
fn engine_classes_and_corrections_leave_a_fingerprint_as_it_was() {
    let fingerprint = |source: &str| {
        let program = compiled(source);
        let class = program.classes().next().unwrap();
        program.fingerprint(&program.method(class, "f").unwrap())
    };
    let plain = "static func f(a): return a.duplicate()";
    assert_eq!(fingerprint(plain), fingerprint(&format!("{plain}\nvar icon: Texture2D")));
    let calls = fingerprint("static func f(): g()\nstatic func g(): pass");
    assert_eq!(calls, "CallMethod \"g\" 1\nClass 0\nNull 0\n");
}

#[test]
fn resources_and_static_variables_behave_as_in_godot() {
    let program = Program::decode(&compiled(SAMPLE).encode()).unwrap();
    assert_eq!(run(program), (include_str!("language.txt").to_owned(), None));
}

#[test]
fn signals_of_resources_and_reflection_behave_as_in_godot() {
    let program = Program::decode(&compiled(REFLECTION).encode()).unwrap();
    assert_eq!(run(program), (include_str!("reflection.txt").to_owned(), None));
}

#[test]
fn signals_and_reflection_fail_where_they_have_no_answer() {
    for (statement, expected) in [
        ("Resource.new().emit_signal('died')", "no signal with this name"),
        ("var it: Resource = null; it.changed.emit()", "null has no"),
        ("load('res://a.png').get_class()", "only a client knows"),
        ("get_global_name()", "expected a script"),
        ("Curve.new().get_property_list()", "are not listed"),
    ] {
        let fault = run(compiled(&format!("func test(): {statement}"))).1.expect(statement);
        assert!(fault.to_string().contains(expected), "{fault}");
    }
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_resources_static_variables_and_corrections_are_the_same() {
    let sources = Vec::from_iter(CORRECTED.iter().map(|case| case.0).chain([SAMPLE, REFLECTION]).map(str::to_owned));
    assert_eq!(godot::compare(&sources).same, sources.len());
}

#[test]
fn reflection_shows_resources_and_their_exported_variables() {
    let program = compiled(
        "extends Resource\n@export_group('A')\nvar a\n@export_range(0, 9) var b := 1\n@export_storage\nvar c\n\
        @export_custom(0, '', PROPERTY_USAGE_EDITOR | PROPERTY_USAGE_READ_ONLY) var d\n\
        @export_node_path var e: NodePath\n@export var f: Texture2D\nclass Plain: pass",
    );
    let [script, plain] = Vec::from_iter(program.classes())[..] else { panic!("there are two classes") };
    assert!(program.is_resource(script) && !program.is_opaque(script) && !program.is_resource(plain));
    let exported = program.fields(script).into_iter().filter(|it| it.is_exported).map(|it| it.name);
    assert_eq!(Vec::from_iter(exported), ["b", "c", "e", "f"]);
    let texture = program.engine_class("AtlasTexture").unwrap();
    assert_eq!(program.class(texture).name, "Texture2D");
    assert!(program.is_opaque(texture));
}

#[test]
fn a_visible_change_of_a_static_variable_is_refused() {
    const CLASS: &str = "class A:\n\tstatic var n := 0\n\tstatic var d := {a = [1]}\n\tstatic var u = []\n\t";
    for change in ["n += 1", "A.n = 1", "A.new().n = 1", "d.a[0] = 2", "d.a.append(2)", "A.d.clear()", "u.sort()"] {
        let errors = compile(&[Source::new("a.gd", &format!("{CLASS}func f(): {change}"))]).err().unwrap();
        assert!(errors.to_string().contains("would keep state between calls"), "{errors}");
        assert_eq!(errors.0[0].line, 5);
    }
}

#[test]
fn a_hidden_change_of_a_static_variable_fails_when_it_runs() {
    const CLASS: &str = "static var n := 0\nstatic var a := [[1]]\nstatic var o := Box.new()\n\
        class Box:\n\tvar n := 0\n\tfunc add(): n += 1\n\
        static func _static_init(): fill()\nstatic func fill(): n = 1\n";
    for change in ["fill()", "set('n', 2)", "var it = a; it.clear()", "a.duplicate()[0].clear()", "o.add()"] {
        let (_, fault) = run(compiled(&format!("{CLASS}func test(): {change}")));
        assert!(fault.unwrap().to_string().contains("static variable"), "{change}");
    }
}

#[test]
fn static_variables_start_when_another_class_needs_them_and_cannot_run_for_ever() {
    let first = Source::new("a.gd", "static var n := B.n + 1\nfunc test(): print(n)");
    let second = Source::new("b.gd", "class_name B\nstatic var n := 1\nstatic func _static_init(): n *= 10");
    assert_eq!(run(compile(&[first, second]).unwrap()), ("11\n".to_owned(), None));
    let (_, fault) = run(compiled("static func _static_init():\n\twhile true: pass"));
    assert!(fault.unwrap().to_string().starts_with("the script took too many steps\n  at _static_init"));
}

#[test]
fn names_that_hide_godots_are_found_but_still_compile() {
    for source in [
        "class_name Material",
        "class Timer: pass",
        "class A:\n\tclass Rect2: pass",
        "enum Animation { IDLE }",
        "enum { Node }",
        "const Signal = 1",
        "var Time",
        "var script",
        "class_name A\nclass B:\n\tclass A: pass",
    ] {
        let errors = check_hiding(&[Source::new("a.gd", source)]).expect_err(source);
        assert!(errors.to_string().contains("choose another name"), "{errors}");
        compiled(source);
    }
    let allowed = "enum Key { Timer }\nenum Error { A }\nfunc Node(Color): var Time";
    assert!(check_hiding(&[Source::new("a.gd", allowed)]).is_ok());
}

#[test]
fn a_projects_own_class_comes_before_one_that_release_0_2_0_lacked() {
    let source = "enum Color { RED = 4 }\nclass Rect2:\n\tvar w := 5\nclass Resource:\n\tvar ore := 6\n\
        func test():\n\tvar it: Rect2 = Rect2.new()\n\tprints(Color.RED, it.w, Resource.new().ore)";
    assert_eq!(run(compiled(source)), ("4 5 6\n".to_owned(), None));
    let local = "func test():\n\tconst Color = {RED = 4}\n\tvar Plane := [5]\n\
        \t(func(): prints(Color.RED, Plane.size())).call()";
    assert_eq!(run(compiled(local)), ("4 1\n".to_owned(), None));
}

#[test]
fn the_loader_refuses_a_cache_mode_that_would_give_a_new_copy() {
    let load = |mode: &str| {
        let call = format!("ResourceLoader.load('res://a.png', '', ResourceLoader.CACHE_MODE_{mode})");
        run(compiled(&format!("func test(): print({call} != null)")))
    };
    assert!(load("IGNORE").1.unwrap().to_string().contains("loaded only once"));
    assert_eq!(load("REUSE"), ("true\n".to_owned(), None));
}
