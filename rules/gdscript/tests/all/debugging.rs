//! What `print` and an observing host see. Neither may change a result or a count of steps.

use std::sync::Arc;

use marchland_gdscript::limits::STACK_BYTES;
use marchland_gdscript::{Error, Event, Host, Machine, Program, Values};

use super::{SAMPLE, compiled, run};

#[derive(Default)]
struct Watcher {
    /// With it, the host observes.
    program: Option<Arc<Program>>,
    hides_fields: bool,
    printed: Vec<String>,
    /// Each statement's line and variables.
    seen: Vec<String>,
}

impl Host for Watcher {
    fn print(&mut self, line: &str) {
        self.printed.push(line.to_owned());
    }

    fn wants_fields(&mut self) -> bool {
        !self.hides_fields
    }

    fn is_observing(&self) -> bool {
        self.program.is_some()
    }

    fn observe(&mut self, machine: &Machine, event: Event<'_>) {
        let (Event::Statement(place), Some(program), ..50) = (event, &self.program, self.seen.len()) else { return };
        let mut copy = machine.clone();
        let mut values = Values::new(program, &mut copy);
        let locals =
            values.locals(place).into_iter().map(|(name, it, _)| format!(" {name}={}", values.preview(it, 80)));
        self.seen.push(format!("{}{}", program.location(place).line, String::from_iter(locals)));
    }
}

/// Runs `test`, and returns the steps that are left.
fn run_with(program: &Arc<Program>, host: &mut Watcher) -> Result<u64, Error> {
    let mut machine = Machine::new(program.clone()).unwrap();
    let mut values = Values::new(program, &mut machine);
    let instance = values.with_initial_values(host, program.classes().next().unwrap()).unwrap();
    let test = values.member(instance, "test").unwrap();
    values.call(host, test, &[]).map_err(|fault| fault.error)?;
    Ok(machine.steps_left())
}

fn observed(source: &str) -> (Watcher, Result<u64, Error>) {
    let program = Arc::new(Program::decode(&compiled(source).encode()).unwrap());
    let mut host = Watcher { program: Some(program.clone()), ..Watcher::default() };
    let outcome = run_with(&program, &mut host);
    (host, outcome)
}

const BOAR: &str = "class Beast:
\tvar name := 'Tusk\\n'
class Boar extends Beast:
\tvar loot := {'gold': [1.5, &'x']}
\tvar friend: Boar
\tvar mood: int:
\t\tget: return 1 / loot.size()
class Named:
\tvar n := 0
\tfunc _to_string():
\t\tn += 1
\t\treturn 'named %d' % n
class Empty: pass
func test():
\tvar boar := Boar.new()
";

#[test]
fn print_shows_fields_but_str_and_the_steps_do_not_change() {
    let source = format!(
        "{BOAR}\tprint(boar)
\tboar.loot = {{}}
\tboar.friend = boar
\tprints([boar], Empty.new(), str(boar), '%s' % boar)
\tvar named := Named.new()
\tboar.loot = {{1: named}}
\tboar.friend = null
\tprints(named, boar, named)"
    );
    let program = Arc::new(compiled(&source));
    let mut hosts = [false, true].map(|hides_fields| Watcher { hides_fields, ..Watcher::default() });
    let [with_fields, without] = hosts.each_mut().map(|host| run_with(&program, host).unwrap());
    assert_eq!(with_fields, without);
    assert_eq!(
        hosts[0].printed,
        [
            r#"Boar { name: "Tusk\n", loot: { "gold": [1.5, &"x"] }, friend: <null> }"#,
            r#"[Boar { name: "Tusk\n", loot: {  }, friend: Boar { ... } }] <Empty> <Boar> <Boar>"#,
            r#"named 1 Boar { name: "Tusk\n", loot: { 1: Named { n: 1 } }, friend: <null> } named 2"#,
        ]
    );
    assert_eq!(hosts[1].printed[0], "<Boar>");
}

#[test]
fn print_names_the_members_of_enums_in_fields() {
    let source = "enum Mood { CALM, ANGRY = 4 }
class Boar:
\tvar mood := Mood.ANGRY
\tvar odd: Mood
\tvar past: Array[Mood] = [Mood.CALM]
\tvar turns: Dictionary[Mood, int] = {Mood.ANGRY: 4}
func test():
\tvar boar := Boar.new()
\tboar.odd = 7 as Mood
\tprints(boar, boar.mood)";
    let (printed, fault) = run(compiled(source));
    assert_eq!(fault, None);
    assert_eq!(printed.trim_end(), "Boar { mood: ANGRY, odd: 7, past: [CALM], turns: { ANGRY: 4 } } 4");
}

#[test]
fn the_fields_of_a_large_or_deep_object_are_cut() {
    let source = format!(
        "{BOAR}\tboar.name = 'é'.repeat(99999)
\tprint(boar)
\tboar.name = ''
\tboar.loot = {{0: range(99999)}}
\tprint(boar)
\tboar.loot = {{0: [[[[1]]]]}}
\tprint(boar)"
    );
    let (printed, fault) = run(compiled(&source));
    let lines = Vec::from_iter(printed.lines());
    assert_eq!(fault, None);
    assert!(lines[0].ends_with("éé\"..., ... }") && lines[0].len() < 2100, "{}", lines[0]);
    assert!(lines[1].ends_with(", ...] }, ... }") && lines[1].len() < 2100, "{}", lines[1]);
    assert_eq!(lines[2], r#"Boar { name: "", loot: { 0: [[[...]]] }, friend: <null> }"#);
}

#[test]
fn observing_changes_no_output_and_no_steps() {
    for source in [SAMPLE, include_str!("language.gd")] {
        let (host, outcome) = observed(source);
        let mut plain = Watcher::default();
        assert_eq!(outcome, run_with(&Arc::new(compiled(source)), &mut plain));
        assert!(outcome.is_ok() && host.printed == plain.printed && !host.seen.is_empty());
    }
    let steps_with = |statement| observed(&format!("func test():\n\tfor i in 9: {statement}")).1.unwrap();
    assert_eq!(steps_with("breakpoint"), steps_with("pass"));
}

#[test]
fn a_statement_sees_the_variables_of_its_scope() {
    let source = "func test():
\tvar a := 1
\tfor i in 1:
\t\tvar b := [a]
\t\tmatch b:
\t\t\t[var c]: a = c + 1
\t'A lone text has no code.'
\tvar f := func(d): return a + d
\twhile a < 3:
\t\ta = f.call(1)";
    let expected = [
        "2",
        "3 a=1",
        "4 a=1 i=0",
        "5 a=1 i=0 b=[1]",
        "6 a=1 i=0 b=[1] c=1",
        "8 a=2",
        "9 a=2 f=<Callable>",
        "9 a=2 f=<Callable>",
        "10 a=2 f=<Callable>",
        "8 d=1 a=2",
        "9 a=3 f=<Callable>",
    ];
    assert_eq!(observed(source).0.seen, expected);
    let program = compiled(&format!("{source}\n\nfunc other(): pass"));
    let moved = [1, 7, 11, 12].map(|line| program.line_with_code("a.gd", line));
    assert_eq!(moved, [Some(2), Some(8), None, Some(12)]);
}

#[test]
fn observed_recursion_fails_before_the_stack_ends() {
    for body in ["test()".to_owned(), "if true: ".repeat(50) + "test()"] {
        let work = move || observed(&format!("func test(): {body}")).1;
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(work).unwrap();
        assert_eq!(thread.join().unwrap(), Err(Error::Depth));
    }
}
