//! Programs as releases have run them. Logs must replay, so neither their results nor their steps may ever change.

use std::collections::BTreeSet;
use std::path::Path;

use marchland_gdscript::limits::STEPS_MAX;
use marchland_gdscript::{Machine, Printed, Program, Source, compile, signatures};
use rand::SeedableRng;
use rand_pcg::Pcg64Mcg;

use crate::calls::{call, program};

const CASES_PER_FUNCTION: usize = 3;
const ATTEMPTS_PER_FUNCTION: usize = 200;

/// The output with `\n` for a line feed, and the steps or `failed`, separated by a tab.
fn outcome(program: Program) -> String {
    let script = program.script("a.gd").unwrap();
    let mut machine = Machine::new(program.into()).unwrap();
    let mut output = Printed::default();
    let instance = machine.run(&mut output).call_named(script, "new", &[]).unwrap();
    let result = machine.run(&mut output).call_named(instance, "test", &[]);
    let steps = result.map_or("failed".into(), |_| (STEPS_MAX - machine.steps_left()).to_string());
    let output = output.0.replace('\n', "\\n").replace('\r', "\\r").replace('\t', "\\t").replace('\0', "\\0");
    format!("{output}\t{steps}")
}

/// `None` if the compiler refuses the statements.
fn case(subject: &str, statements: &str) -> Option<String> {
    let compiled = compile(&[Source::new("a.gd", &program(statements))]).ok()?;
    Some(format!("{subject}\t{statements}\t{}", outcome(compiled)))
}

/// Lines for a built-in function. Few generated calls of some functions are valid, so there may be none.
fn generate(subject: &str, receiver: Option<&str>, signature: &str) -> Vec<String> {
    let random = &mut Pcg64Mcg::seed_from_u64(0);
    let calls = BTreeSet::from_iter((0..ATTEMPTS_PER_FUNCTION).filter_map(|_| call(random, receiver, signature)));
    let cases = calls.iter().filter_map(|statements| case(subject, statements));
    cases.filter(|case| !case.ends_with("\tfailed")).take(CASES_PER_FUNCTION).map(|case| case + "\n").collect()
}

#[test]
fn operators_and_built_in_functions_keep_their_results_and_steps() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/all/released.tsv");
    let stored = std::fs::read_to_string(&path).unwrap();
    let mut covered = BTreeSet::new();
    let mut missing = Vec::new();
    let mut completed = String::new();
    for line in stored.lines() {
        let columns = Vec::from_iter(line.split('\t'));
        let found = case(columns[0], columns[1]).unwrap_or_else(|| panic!("it is refused: {line}"));
        // A new case that was written by hand has no outcome yet.
        if columns.len() == 2 {
            missing.push(columns[0].to_owned());
        } else {
            assert_eq!(found, line);
        }
        covered.insert(columns[0]);
        completed += &(found + "\n");
    }
    for (receiver, signature) in signatures() {
        let receiver = receiver.map(|kind| kind.to_string());
        let name = signature.split('(').next().unwrap();
        let subject = receiver.as_ref().map_or(name.to_owned(), |ty| format!("{ty}.{name}"));
        if !covered.contains(&*subject) {
            completed.extend(generate(&subject, receiver.as_deref(), &signature));
            missing.push(subject);
        }
    }
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
        std::fs::write(path, completed).unwrap();
    }
    assert!(missing.is_empty(), "add their outcomes with MARCHLAND_WRITE_VECTORS=1: {missing:?}");
}

/// Release 0.2.0 compiled it from an extended `sample.gd`. It has every operator, and every node but `CallHost`.
#[test]
fn a_stored_program_keeps_its_output_and_steps() {
    let program = Program::decode(include_bytes!("released.tree")).unwrap();
    assert_eq!(outcome(program), include_str!("released.txt").trim_end());
}

/// It was compiled from `language.gd`, so it has resources, static variables and corrections.
#[test]
fn a_stored_program_of_the_second_format_keeps_its_output_and_steps() {
    let program = Program::decode(include_bytes!("second.tree")).unwrap();
    assert_eq!(outcome(program), include_str!("second.txt").trim_end());
}
