//! Plays the game on a simulated cluster whose machines fail. Run it with `cargo test --features simulation`.

use marchland::prelude::*;

fn main() -> ExitCode {
    marchland::simulate(meadow::game, 4)
}
