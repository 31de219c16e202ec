//! Plays the RPG example's scripts on a simulated cluster whose machines fail:
//!
//! ```sh
//! cargo test --release -p marchland --features simulation --test simulated_scripts
//! ```

#[path = "../examples/rpg/scripts.rs"]
mod scripts;

fn main() -> std::process::ExitCode {
    marchland::simulate(|app| _ = app.plugin(scripts::pack()), 300)
}
