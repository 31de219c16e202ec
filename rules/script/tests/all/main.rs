//! Games in GDScript on the real engine.

mod api;
mod custody;
mod debugging;
mod defaults;
mod failures;
mod games;
mod generated_games;
mod layers;
mod local_time;
mod manual;
mod mistakes;
mod operators;
mod played_state;
mod previous_release;
mod project;
mod publishes;
mod random_patches;
mod references;
mod released;
mod resources;
mod stored_types;
mod subclasses;
mod toolbox;
mod upgrades;
mod work;

use marchland_script::Pack;

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

const START: &str = "extends MarchlandRules\n";

fn pack(script: &str) -> Pack {
    Pack::compile("test", [("rules/main.gd", format!("{START}{script}").as_bytes())])
        .unwrap_or_else(|it| panic!("{it}"))
}

/// Why a script is refused, by the compiler or at set-up.
fn refusal(script: &[u8]) -> String {
    match Pack::compile("test", [("rules/main.gd", script)]) {
        Ok(pack) => pack.rules().err().expect("it was accepted").to_string(),
        Err(mistakes) => mistakes.to_string(),
    }
}
