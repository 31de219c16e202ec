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

/// Bags, vendors, trade, mail, a market and guild banks.
pub use marchland_economy as economy;
pub use marchland_rules::*;
/// Rules in GDScript, next to those in Rust.
#[cfg(feature = "scripts")]
pub use marchland_script as script;
pub use marchland_server::app::served;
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
#[doc = include_str!("../../docs/layers.md")]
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

/// Adds `run` to [`App`] and [`Publishable`]. It is a trait because the rules do not depend on the server.
pub trait Run {
    /// The whole `main` of a game's server. Without arguments it starts a local world; `help` lists its commands.
    fn run(&mut self) -> ExitCode;
}

impl Run for App {
    fn run(&mut self) -> ExitCode {
        marchland_server::app::run(self)
    }
}

impl Run for Publishable {
    fn run(&mut self) -> ExitCode {
        self.app().run()
    }
}
