//! Write an online world in plain Rust.
//!
//! ```no_run
//! use marchland::prelude::*;
//!
//! fn beg(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
//!     ctx.mint(who, ("gold", 1), "begging")
//! }
//!
//! fn main() -> ExitCode {
//!     App::new("mygame").assets(content!("content/assets.csv")).route("beg", beg).run()
//! }
//! ```
//!
//! `content/assets.csv` declares the game's [`goods`]:
//!
//! ```text
//! id,form
//! gold,currency
//! ```
//!
//! [`App`] registers a game's parts, [`Ctx`] is what a handler can do, and [`testing::TestWorld`] tests it. The page
//! `docs/rules.md` explains the concepts.

#[cfg(feature = "simulation")]
mod simulate;

use std::process::ExitCode;
use std::sync::{Arc, OnceLock};

/// Bags, vendors, trade, mail, a market and guild banks.
pub use marchland_economy as economy;
pub use marchland_rules::*;
use marchland_server::command;
use marchland_server::served::Served;
/// Chat, friends, parties, guilds and leaderboards.
pub use marchland_social as social;

#[cfg(feature = "simulation")]
pub use crate::simulate::simulate;
/// The simulator, for tests with players and invariants of your own.
#[cfg(feature = "simulation")]
pub use simulation::studio;

/// The examples in the manual.
#[cfg(doctest)]
#[doc = include_str!("../../docs/rules.md")]
#[doc = include_str!("../../docs/stored-types.md")]
struct Manual;

#[cfg(doctest)]
#[doc = include_str!("../../docs/messages.md")]
#[doc = include_str!("../../docs/services.md")]
#[doc = include_str!("../../docs/social.md")]
#[doc = include_str!("../../docs/economy.md")]
#[doc = include_str!("../../docs/economy-plugins.md")]
#[doc = include_str!("../../docs/economy-hooks.md")]
#[doc = include_str!("../../docs/website.md")]
#[doc = include_str!("../../docs/accounts.md")]
#[doc = include_str!("../../docs/instances.md")]
#[doc = include_str!("../../docs/ledger.md")]
#[doc = include_str!("../../docs/drill.md")]
#[doc = include_str!("../../docs/movement.md")]
#[doc = include_str!("../../docs/many-maps.md")]
#[doc = include_str!("../../docs/patches.md")]
#[doc = include_str!("../../docs/visibility.md")]
#[doc = include_str!("../../docs/three-d-rules.md")]
struct ServicesManual;

/// What most games need.
pub mod prelude {
    pub use std::process::ExitCode;

    pub use marchland_economy::EconomyHooks as _;
    pub use marchland_rules::prelude::*;

    pub use crate::Run;
}

/// Adds `run` to [`App`]. It is a trait because the rules do not depend on the server.
pub trait Run {
    /// The whole `main` of a game's server. Without arguments it starts a local world; `help` lists its commands.
    fn run(&mut self) -> ExitCode;
}

impl Run for App {
    fn run(&mut self) -> ExitCode {
        // The server takes a function pointer, which cannot capture the rules.
        static SERVED: OnceLock<Served<Rules>> = OnceLock::new();
        match served(self) {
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
