//! One node: storage, raft groups, regions, directory and edge, put together and taken apart in order.
//!
//! ```text
//! start   cluster port → storage (data folder, log, checkpoints) → incarnation → raft → groups → edge
//! stop    what it leads is handed over, unless all stop → edge (clients are told)
//!         → groups persisted → raft → cluster port → log → data folder
//! ```
//!
//! [`Node`] is generic over its [`seams::Seams`]. What production adds (threads, HTTP, files) is in `process/`.
//!
//! Each module below uses only the modules above it. A test checks that.

pub mod config;

pub mod seams;

mod error;

mod settings;

mod members;

mod kept_job;

mod metrics;

mod overload;

mod clocks;

mod game;

pub mod migrate;

mod storage;

mod leadership;

mod services;

mod operations;

mod accounts;

mod host;

mod admin;

pub mod revival;

mod lifecycle;

mod process;

pub use admin::{Metrics, NodeAdmin, Pages};
pub use clocks::NodeClock;
pub use error::{NodeError, OtherShape, SettingsError};
pub use game::folder::{has_published, published_game};
pub use game::{play, served};
pub use kept_job::JobRun;
pub use leadership::handover::HandedOver;
pub use lifecycle::{Node, signals};
pub use metrics::failures::failure_in;
pub use process::{
    NodeArgs, ServeAny, keep_files_private, main, main_any, main_with_version, map_report, note, open_files,
};
pub use settings::{Member, NodeSettings};
pub use storage::failure_text::handler_in;

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    fn files(path: &Path) -> Vec<PathBuf> {
        let Ok(folder) = path.read_dir() else { return vec![path.to_owned()] };
        folder.flat_map(|entry| files(&entry.unwrap().path())).collect()
    }

    #[test]
    fn a_module_uses_only_those_above_it() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
        let declared = include_str!("lib.rs").lines().filter_map(|line| line.strip_suffix(';')?.split_once("mod "));
        let modules: Vec<_> = declared.map(|(_, name)| name).filter(|name| !name.contains(' ')).collect();
        assert!(modules.len() > 10, "{modules:?}");
        for file in files(&source) {
            let inside = file.strip_prefix(&source).unwrap().with_extension("");
            let Some(own) = modules.iter().position(|module| inside.starts_with(module)) else { continue };
            let is_root = inside.ends_with("mod") || inside.components().count() == 1;
            let text = std::fs::read_to_string(&file).unwrap();
            for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
                for later in &modules[own + 1..] {
                    let uses = line.contains(&format!("crate::{later}"))
                        || is_root && line.contains(&format!("super::{later}"));
                    assert!(!uses, "{} uses `{later}`: {line}", file.display());
                }
            }
        }
    }
}
