//! Tests of the language. Those in `godot.rs` need Godot.

mod calls;
mod curves;
mod debugging;
mod godot;
mod hosting;
mod language;
mod limits;
mod programs;
mod refusals;
mod regex;
mod released;
mod resources;
mod spatial;
mod texts;
mod toolbox;
mod values;

use marchland_gdscript::{Fault, Machine, Printed, Program, Source, compile};

/// It has a case for each feature, and prints `sample.txt` in Godot.
const SAMPLE: &str = include_str!("sample.gd");

fn compiled(source: &str) -> Program {
    compile(&[Source::new("a.gd", source)]).unwrap_or_else(|errors| panic!("{errors}"))
}

/// The output of the function `test`, and its failure.
fn run(program: Program) -> (String, Option<Box<Fault>>) {
    let script = program.script("a.gd").unwrap_or_default();
    let mut output = Printed::default();
    let result = Machine::new(program.into()).and_then(|mut machine| {
        let instance = machine.run(&mut output).call_named(script, "new", &[])?;
        machine.run(&mut output).call_named(instance, "test", &[])
    });
    (output.0, result.err())
}

#[test]
fn the_sample_prints_what_godot_prints_also_after_it_was_stored() {
    let program = Program::decode(&compiled(SAMPLE).encode()).unwrap();
    assert_eq!(run(program), (include_str!("sample.txt").to_owned(), None));
}

#[test]
fn line_endings_byte_order_marks_and_spaces_give_the_same_program() {
    for saved in [
        SAMPLE.replace('\n', "\r\n"),
        format!("\u{feff}{SAMPLE}"),
        SAMPLE.replace('\t', "  "),
        SAMPLE.trim_end().into(),
    ] {
        assert!(compiled(&saved).encode() == compiled(SAMPLE).encode());
    }
}
