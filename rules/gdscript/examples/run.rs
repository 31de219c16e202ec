//! Runs the function `test` of a script, and prints its output: `run SCRIPT [OTHER_SCRIPT...]`.

use std::process::ExitCode;

use marchland_gdscript::{Machine, Printed, Source, compile};

fn run(paths: &[String], output: &mut Printed) -> Result<(), Box<dyn std::error::Error>> {
    let read = |path: &String| std::fs::read_to_string(path).map(|text| Source::new(path, &text));
    let program = compile(&paths.iter().map(read).collect::<Result<Vec<_>, _>>()?)?;
    let script = paths.first().and_then(|path| program.script(path)).ok_or("usage: run SCRIPT [OTHER_SCRIPT...]")?;
    let mut machine = Machine::new(program.into())?;
    let instance = machine.run(output).call_named(script, "new", &[])?;
    machine.run(output).call_named(instance, "test", &[])?;
    Ok(())
}

fn main() -> ExitCode {
    let mut output = Printed::default();
    let result = run(&Vec::from_iter(std::env::args().skip(1)), &mut output);
    print!("{}", output.0);
    result.inspect_err(|error| eprintln!("{error}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}
