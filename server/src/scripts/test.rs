//! `marchland test`.

use std::path::Path;
use std::process::ExitCode;

use anyhow::ensure;
use clap::Args;
use marchland_script::Tests;
use marchland_types::output::println;
use marchland_types::text::printable;

use crate::debugger;

/// Arguments of `marchland test`.
#[derive(Args, Debug)]
#[command(after_help = "Example: marchland test well\n\n\
    Run this in the folder of a GDScript game. A test is a `func test_something(world: TestWorld)` in any script.")]
pub(crate) struct TestArgs {
    /// Run only the tests whose file or name contains this text.
    filter: Option<String>,
    /// Wait for an editor's debugger on 127.0.0.1, and run the tests under it.
    #[arg(long)]
    debug: bool,
    /// Port for the Debug Adapter Protocol. 0 picks a free one. Implies --debug. [default: 4711]
    #[arg(long, value_name = "PORT")]
    debug_port: Option<u16>,
}

pub(crate) fn run(args: &TestArgs) -> anyhow::Result<ExitCode> {
    let folder = Path::new(".");
    let pack = super::compile(folder)?;
    let mut tests = Tests::new(&pack)?;
    super::warn_of_missing_art(folder, &pack);
    pack.check_names()?;
    pack.check_set_up(tests.rules())?;
    super::print_warnings(tests.rules());
    let mut chosen = tests.list();
    ensure!(!chosen.is_empty(), "there are no tests: add a `func test_something(world: TestWorld)` to a script");
    let filter = args.filter.as_deref().unwrap_or_default();
    chosen.retain(|test| test.name.contains(filter));
    ensure!(!chosen.is_empty(), "no test has {filter:?} in its name");
    // The world reports failures by panics, which the outcome has with the script's line.
    std::panic::set_hook(Box::new(|_| {}));
    let port = args.debug_port.or(args.debug.then_some(debugger::PORT));
    debugger::serve(port, &pack, folder, |console| {
        if port.is_some() {
            // The debugger has missed the functions `plugin`.
            tests = Tests::new(&pack)?;
        }
        let mut failed = 0;
        for test in &chosen {
            let outcome = tests.run(test);
            console.say(&format!("{:<6} {}", if outcome.failure.is_some() { "FAILED" } else { "ok" }, test.name));
            // A debugger has got these lines when they were printed.
            for line in outcome.printed.iter().flat_map(|text| text.lines()) {
                println!("       {}", printable(line));
            }
            for line in outcome.failure.iter().flat_map(|text| text.lines()) {
                console.say(&format!("       {line}"));
            }
            failed += usize::from(outcome.failure.is_some());
        }
        console.say(&format!("{} passed, {failed} failed", chosen.len() - failed));
        Ok(if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    })
}
