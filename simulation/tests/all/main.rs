//! Tests of the simulator.
//! One program for all of them: each further one links the whole crate again.

mod instrument;
mod planted;
mod scenarios;
mod trace;

use std::path::{Path, PathBuf};
use std::process::Command;

/// The simulator: `MARCHLAND_SIMULATION` if it is set, else the one that was built with the tests. A relative path is
/// taken from the workspace's folder.
fn simulator() -> Command {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace");
    let built = || PathBuf::from(env!("CARGO_BIN_EXE_simulation"));
    Command::new(std::env::var_os("MARCHLAND_SIMULATION").map_or_else(built, |path| workspace.join(path)))
}
