//! The server of the game: `cargo run` starts a world, `cargo run -- help` says what else it can do.

use std::process::ExitCode;

use marchland_server::command;
use marchland_server::served::Served;
use meadow::Rules;

fn main() -> ExitCode {
    command::main(|_world| {
        let rules = Rules::new()?;
        let map = rules.map().drawn.clone();
        Served::new(rules, Vec::new()).on_map(&map)
    })
}
