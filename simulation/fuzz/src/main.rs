//! Runs a fuzz target under libFuzzer. One program has all targets, because each would link the whole server again.
//!
//! `MARCHLAND_FUZZ_TARGET` names the target. The seeds go to the folder `MARCHLAND_FUZZ_SEEDS`. `simulation/fuzz/run`
//! sets both.

#![no_main]

use std::sync::OnceLock;

use marchland_fuzz::{TARGETS, Target};

fn target() -> &'static Target {
    static CHOSEN: OnceLock<&Target> = OnceLock::new();
    CHOSEN.get_or_init(|| {
        let name = std::env::var("MARCHLAND_FUZZ_TARGET").unwrap_or_default();
        TARGETS
            .iter()
            .find(|target| target.name == name)
            .unwrap_or_else(|| panic!("MARCHLAND_FUZZ_TARGET={name}: no such target"))
    })
}

fn write_seeds() {
    let Some(folder) = std::env::var_os("MARCHLAND_FUZZ_SEEDS") else { return };
    for (number, seed) in (target().seeds)().into_iter().enumerate() {
        std::fs::write(std::path::Path::new(&folder).join(format!("seed-{number}")), seed).expect("a folder for seeds");
    }
}

libfuzzer_sys::fuzz_target!(init: write_seeds(), |data: &[u8]| (target().run)(data));
