//! Engine classes, random numbers, the calendar and encodings. The expected values come from Godot 4.6.

mod generated;

use marchland_gdscript::limits::STEPS_MAX;
use marchland_gdscript::{Error, Fault, Host, Machine, Printed, Program, Value, Values};

use crate::{compiled, run};

/// Its random numbers count up, and its clock shows 2031-03-09 14:05:06.789.
#[derive(Default)]
struct World {
    draws: u32,
    printed: Printed,
}

impl Host for World {
    fn print(&mut self, line: &str) {
        self.printed.print(line);
    }

    fn random(&mut self) -> Result<u32, Box<Fault>> {
        self.draws += 1;
        Ok(self.draws)
    }

    fn unix_time_ms(&mut self) -> Result<i64, Box<Fault>> {
        Ok(1_930_831_506_789)
    }
}

fn function(statements: &str) -> String {
    format!("func test():\n\t{}", statements.replace('\n', "\n\t"))
}

fn printed(statements: &str) -> String {
    let (output, fault) = run(compiled(&function(statements)));
    assert_eq!(fault, None, "{statements}");
    output.trim_end().to_owned()
}

fn error(statements: &str) -> Error {
    run(compiled(&function(statements))).1.unwrap_or_else(|| panic!("it succeeds: {statements}")).error
}

/// Freezes the callables that `test` returns, and runs each in turn after a reset.
fn in_handlers(statements: &str) -> Vec<String> {
    let program = std::sync::Arc::new(compiled(&function(statements)));
    let mut machine = Machine::new(program.clone()).unwrap();
    let script = machine.run(&mut Printed::default()).call_named(program.script("a.gd").unwrap(), "new", &[]).unwrap();
    let handlers = machine.run(&mut Printed::default()).call_named(script, "test", &[]).unwrap();
    let handlers = Values::new(&program, &mut machine).items(handlers).unwrap();
    machine.freeze();
    let world = &mut World::default();
    let mut results = Vec::new();
    for handler in handlers {
        machine.reset(STEPS_MAX);
        let result = machine.run(world).call_named(handler, "call", &[]);
        results.push(result.map_or_else(|fault| fault.error.to_string(), |it| machine.run(world).show(it).unwrap()));
    }
    results
}

#[test]
fn a_program_has_only_the_engine_classes_that_it_names() {
    let has_time = |source: &str| compiled(source).engine_class("Time").is_some();
    assert!(has_time("func test(): return Time.MONTH_MAY"));
    assert!(!has_time("# Time\nfunc test(it): return ['Time', it.Time, JSON.new()]"));
    let program = compiled("func test(): print(Time.get_date_string_from_unix_time(0))");
    assert_eq!(program.classes().count(), 1);
    assert_eq!(run(Program::decode(&program.encode()).unwrap()).0, "1970-01-01\n");
    let newer = String::from_utf8(program.encode()).unwrap().replace("Time.get_ticks_msec", "Time.get_tocks_msec");
    assert!(Program::decode(newer.as_bytes()).err().unwrap().to_string().contains("`Time.get_tocks_msec`"));
}

#[test]
fn a_script_extends_an_engine_class_and_uses_it_as_a_type() {
    let source = "class Die extends RandomNumberGenerator:\n\tvar sides := 6\n\tfunc _init(): seed = 42\n\t\
        func roll() -> int: return self.randi_range(1, sides)\n\
        func check() -> Error: return ERR_BUSY\n\
        func test():\n\tvar dice: Array[RandomNumberGenerator] = [Die.new()]\n\t\
        var day: Time.Weekday = Time.WEEKDAY_FRIDAY\n\t\
        print([(dice[0] as Die).roll(), dice[0] is RefCounted, dice[0].seed, day, check(), Error.ERR_BUG])";
    assert_eq!(run(compiled(source)), ("[6, true, 42, 5, 44, 47]\n".into(), None));
    let fault = run(compiled("func test():\n\tTime.get_unix_time_from_datetime_dict({month = 13})")).1.unwrap();
    assert_eq!(fault.to_string(), "the month must be from 1 to 12\n  at test (a.gd:2)");
}

#[test]
fn a_frozen_object_can_be_read_but_not_changed() {
    let results = in_handlers(
        "var seeded := RandomNumberGenerator.new()\nseeded.seed = 7\n\
        var loose := RandomNumberGenerator.new()\nloose.randomize()\nvar json := JSON.new()\njson.parse('[1]')\n\
        return [func(): return [seeded.seed, json.data], seeded.randi, json.parse.bind('2'), \
        func(): loose.randomize(); return [loose.randi(), loose.randi()], func(): return JSON.new().data]",
    );
    assert_eq!(results[0], "[7, [1.0]]");
    assert!(results[1].contains("make a new one in the handler"), "{results:?}");
    assert!(results[2].contains("use `JSON.new()`"), "{results:?}");
    assert_eq!(results[3..], ["[1, 2]", "<null>"]);
}

#[test]
fn a_savepoint_restores_the_state_of_a_watched_object() {
    let program = std::sync::Arc::new(compiled("static func make(): return RandomNumberGenerator.new()"));
    let mut machine = Machine::new(program.clone()).unwrap();
    let world = &mut World::default();
    let generator = machine.run(world).call_named(program.script("a.gd").unwrap(), "make", &[]).unwrap();
    machine.run(world).call_named(generator, "set_seed", &[Value::Int(7)]).unwrap();
    Values::new(&program, &mut machine).watch(generator, 1);
    Values::new(&program, &mut machine).savepoint();
    let first = machine.run(world).call_named(generator, "randi", &[]);
    Values::new(&program, &mut machine).roll_back();
    assert_eq!(machine.run(world).call_named(generator, "randi", &[]), first);
    assert_ne!(machine.run(world).call_named(generator, "randi", &[]), first);
}

#[test]
fn numbers_without_a_seed_come_from_the_host_and_a_seed_ends_with_its_run() {
    let results = in_handlers(
        "seed(1)\nreturn [func(): return [randi(), randi()], func(): seed(42); return randi(), func(): return randi(), \
        func(): seed(42); randomize(); return ['a', 'b', 'c'].pick_random(), \
        func(): return RandomNumberGenerator.new().seed]",
    );
    assert_eq!(results, ["[1, 2]", "492690617", "3", "b", &((5_i64 << 32) + 6).to_string()]);
    assert!(error("randi()").to_string().contains("set a seed first"));
}

#[test]
fn the_clock_is_the_hosts() {
    let results = in_handlers(
        "return [Time.get_unix_time_from_system, Time.get_ticks_usec, Time.get_datetime_string_from_system, \
        Time.get_datetime_dict_from_system]",
    );
    let parts =
        r#"{ "year": 2031, "month": 3, "day": 9, "weekday": 0, "hour": 14, "minute": 5, "second": 6, "dst": false }"#;
    assert_eq!(results, ["1930831506.789", "1930831506789000", "2031-03-09T14:05:06", parts]);
}

#[test]
fn the_calendar_reaches_the_ends_of_an_integer() {
    let there_and_back = "for it in [1 << 63, ~(1 << 63), -1]:\n\t\
        print(Time.get_unix_time_from_datetime_dict(Time.get_datetime_dict_from_unix_time(it)) == it)";
    assert_eq!(printed(there_and_back), "true\ntrue\ntrue");
    assert_eq!(error("Time.get_unix_time_from_datetime_dict({year = 1 << 50})"), Error::Overflow);
}

#[test]
fn malformed_json_gives_null_and_its_depth_is_godots() {
    assert_eq!(printed("print([JSON.parse_string('{'), JSON.parse_string('[1, 2,]')])"), "[<null>, [1.0, 2.0]]");
    let nested = "for depth in [1025, 1026]: print(JSON.new().parse('['.repeat(depth) + ']'.repeat(depth)))";
    assert_eq!(printed(nested), "0\n6");
}

#[test]
fn a_constant_is_decoded_again_by_each_call() {
    let statements = "const BYTES = [28, 0, 0, 0, 0, 0, 0, 0]\nfor _i in 2:\n\tvar it = bytes_to_var(BYTES)\n\t\
        it.append(1)\n\tprint(it)";
    assert_eq!(printed(statements), "[1]\n[1]");
}

#[test]
fn encodings_refuse_cycles_objects_and_false_lengths() {
    for function in ["JSON.stringify", "JSON.from_native", "var_to_bytes", "var_to_str", "hash"] {
        assert_eq!(error(&format!("var it := []\nit.append(it)\n{function}(it)")), Error::Nesting, "{function}");
    }
    assert!(error("var_to_bytes([self])").to_string().contains("put their variables into a dictionary"));
    for kind in [4, 27, 28, 29, 34, 38] {
        assert_eq!(
            printed(&format!("print(PackedByteArray([{kind}, 0, 0, 0, 255, 255, 255, 255]).has_encoded_var(0))")),
            "false"
        );
    }
}

#[test]
fn damaged_encodings_never_panic() {
    let statements = "var it := var_to_bytes([1, 2.5, 'é', {a = Vector2i.ONE}, PackedStringArray(['x']), Color()])\n\
        var valid := 0\nfor at in it.size():\n\tfor byte in [0, 27, 255]:\n\t\tvar damaged := it.duplicate()\n\t\t\
        damaged[at] = byte\n\t\tvalid += int(at % 4 != 2 and damaged.has_encoded_var(0))\n\t\
        assert(not it.slice(0, at).has_encoded_var(0))\nprint(valid > 0)";
    assert_eq!(printed(statements), "true");
}
