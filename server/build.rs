//! Sets `marchland_server::VERSION`. No lower crate knows the commit, so a new one recompiles none of them.

#[path = "vendoring/src/commit.rs"]
mod commit;

use std::env;
use std::path::{Path, PathBuf};

/// Names the checkout when the sources being built are a copy of its work tree, as in `.ci/run`.
const CHECKOUT: &str = "MARCHLAND_CHECKOUT";

fn main() {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let root = package.parent().expect("the package is in a workspace");
    let origin = commit::find(root, env::var_os(CHECKOUT).as_deref().map(Path::new));
    println!("cargo::rerun-if-env-changed={CHECKOUT}");
    for path in origin.inputs {
        // A relative path stays valid when the sources move.
        let path = path.strip_prefix(root).map_or_else(|_| path.clone(), |inside| Path::new("..").join(inside));
        println!("cargo::rerun-if-changed={}", path.display());
    }
    let commit = origin.commit.map(|commit| format!(" ({commit})")).unwrap_or_default();
    println!("cargo::rustc-env=MARCHLAND_VERSION={}{commit}", env!("CARGO_PKG_VERSION"));
}
