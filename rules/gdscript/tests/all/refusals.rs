//! What a beginner is told.

use marchland_gdscript::{Source, compile};

use super::{compiled, run};

fn refusal(source: &str) -> String {
    compile(&[Source::new("a.gd", source)]).err().unwrap_or_else(|| panic!("accepted: {source}")).to_string()
}

#[test]
fn a_refusal_has_the_file_the_line_the_source_and_a_remedy() {
    let expected = "\
error: `helth` is not declared, or is a part of Godot that is not supported
 --> a.gd:2:9
  |
2 |     return helth
  |            ^^^^^
  |
  = help: did you mean `health`?";
    assert_eq!(refusal("func f(health):\n\treturn helth"), expected);
}

#[test]
fn habits_from_godot_and_mistakes_are_explained() {
    for (source, expected) in [
        ("extends Node", "no nodes"),
        ("func f(icon: Texture2D): return icon.get_width()", "send its `resource_path` to the client"),
        ("func f(): return Gradient.new()", "create it in the client"),
        ("extends Gradient", "extend `Resource`"),
        ("class A:\n\tstatic var cache := {}\nfunc f(): A.cache[1] = 2", "keep state"),
        ("signal died", "only a class that extends `Resource`"),
        ("extends Resource\nsignal died\nfunc f(): died.connect(f)", "only a client can listen"),
        ("extends Resource\nsignal died\nfunc f(): return died", "only be emitted"),
        ("extends Resource\nsignal died\nstatic func f(): died.emit()", "needs an instance"),
        ("extends Resource\nvar changed := true", "a base class has it"),
        ("func f(a: Resource, b: Signal): a.connect('changed', f)", "only a client can listen"),
        ("@onready var a = 1", "no scene tree"),
        ("func f(): await f()", "a function of its own"),
        ("func f(): return $Sprite", "no nodes"),
        ("func f(): return FileAccess.open('a')", "cannot reach files"),
        ("func f(): return preload('../a.gd')", "no script at"),
        ("func f(): return get_instance_id()", "addresses"),
        ("func f(name): return Game.gold", "no autoloads"),
        ("func f(): printraw(1)", "use `print`"),
        ("var label: RichTextLabel", "no nodes"),
        ("func f(): return Engine.get_frames_drawn()", "differ between machines"),
        ("func f(): return PhysicsServer2D.space_create()", "Godot's physics"),
        ("func f(): return StreamPeerTCP.new()", "cannot reach the network"),
        ("func f(): return Mutex.new()", "one thread"),
        ("func f(): return UndoRedo.new()", "this class of Godot is left out"),
        ("func f(): return get_method_list()", "can list only variables"),
        ("func f(item: Resource): item.changed.connect(f)", "only a client can listen"),
        ("func f(a): a.apend(1)", "did you mean `append`"),
        ("class A:\n\tvar gold: int\nfunc f(a: A): a.glod = 1", "did you mean `gold`"),
        ("func f(a): var b := a", "cannot be inferred"),
        ("func f(a: int): f('1')", "expected int, found String"),
        ("func f(a: int): f()", "needs more arguments"),
        ("func f(a: int): return 'a' + a", "`+` does not apply to String and int"),
        ("func f(a): a()", ".call()"),
        ("func f(a) -> int:\n\tif a: return 1", "not all paths"),
        ("func f():\n\tpass\n    pass", "mixes tabs and spaces"),
        ("func f(): var x = 1 2", "the end of the statement"),
        ("const A = {'a': 1, &'a': 2}", "already has this key"),
        ("const A = B\nconst B = A", "depends on itself"),
        ("const A = [1]\nfunc f(): A[0] = 2", "a constant cannot be changed"),
        ("class A extends B: pass\nclass B extends A: pass", "cannot extend itself"),
    ] {
        assert!(refusal(source).contains(expected), "{}", refusal(source));
    }
}

#[test]
fn a_failure_has_a_stack_trace() {
    let (output, fault) =
        run(compiled("func share(n):\n\treturn 6 / n\nfunc test():\n\tprint(share(2))\n\t[0].map(share)"));
    assert_eq!(output + &fault.unwrap().to_string(), "3\ndivision by zero\n  at share (a.gd:2)\n  at test (a.gd:5)");
}
