//! Serves a game that is written with [`App`].

use std::process::ExitCode;
use std::sync::{Arc, OnceLock};

use marchland_rules::{App, Rules};

use crate::command;
use crate::served::Served;

/// The whole `main` of an app's server.
pub fn run(app: &mut App) -> ExitCode {
    // The server takes a function pointer, which cannot capture the rules.
    static SERVED: OnceLock<Served<Rules>> = OnceLock::new();
    match served(app) {
        Ok(served) => {
            assert!(SERVED.set(served).is_ok(), "a process runs one app");
            command::main_of_app(|_| {
                let Served { game, parameters, map_json } = SERVED.get().expect("it was set above");
                game.log_map_reports();
                game.log_table_warnings();
                Ok(Served { game: Arc::clone(game), parameters: parameters.clone(), map_json: map_json.clone() })
            })
        }
        Err(error) => command::report(Err(error)),
    }
}

/// Builds an app into what a server or the simulator runs.
///
/// # Errors
/// The mistakes in the app's setup.
pub fn served(app: &mut App) -> anyhow::Result<Served<Rules>> {
    let rules = app.build()?;
    let (map, parameters) = (rules.map().cloned(), rules.parameters());
    let served = Served::new(rules, parameters);
    match map {
        Some(map) => served.on_map(&map),
        None => Ok(served),
    }
}
