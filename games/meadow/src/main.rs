//! The game's server. `cargo run` starts a world, and `cargo run -- help` lists the other commands.

use marchland::prelude::*;

fn main() -> ExitCode {
    App::publishable("meadow", meadow::game).run()
}
