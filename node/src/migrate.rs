//! Refuses a data folder of an earlier release whose log this one cannot apply, before anything is written to it.
//!
//! The earlier release must still be able to open the folder, because only it can finish that log. A folder that
//! passes needs nothing more here: each region's owner [migrates](marchland_region_core::Region::migration) it.

use std::path::Path;

use marchland_raft::{Payload, logged_entry};
use marchland_region_core::{OutdatedLog, state_facts};
use marchland_storage::checkpoint::Checkpoints;
use marchland_storage::disk::ReadOnlyDisk;
use marchland_storage::folder::{checkpoints_dir, is_of_earlier_release, log_dir};
use marchland_storage::log::live_entries;
use marchland_storage::raft_log::LogEntry;
use marchland_types::behaviour::is_bare;
use marchland_types::{GroupId, GroupKind};

use crate::game::served::AnyServed;
use crate::seams::Production;

/// Checks that this release can apply what a folder's log has after the checkpoints. `serve` builds the world's game,
/// and is called only if the log is old. Damage is left for the code that opens the folder.
///
/// # Errors
/// It cannot, and the message says which release can.
pub fn check_log(data: &Path, serve: impl FnOnce() -> anyhow::Result<AnyServed<Production>>) -> anyhow::Result<()> {
    let outdated = outdated_regions(data);
    if outdated.is_empty() {
        return Ok(());
    }
    let served = serve().ok();
    let is_refused = |OutdatedLog { behaviour, rules }: &OutdatedLog| match &served {
        Some(served) if *behaviour >= served.game.oldest_behaviour() => false,
        // With other rules, it may be a bare game that this build is about to wrap, which needs none of its log.
        Some(served) if is_bare(*behaviour) => served.rules().fit(rules.rules_version, rules.content_hash),
        Some(_) | None => !is_bare(*behaviour),
    };
    match outdated.iter().find(|(_, log)| is_refused(log)) {
        Some((group, log)) => anyhow::bail!(
            "data folder {} has a log of {group} at {log}. Nothing was changed. {}. If the other nodes already run \
             this release, clear this node with `marchland node --rejoin` instead",
            data.display(),
            OutdatedLog::REMEDY
        ),
        None => Ok(()),
    }
}

fn outdated_regions(data: &Path) -> Vec<(GroupId, OutdatedLog)> {
    // A folder of this release gets old entries only from a peer, and then takes that peer's state instead.
    if !is_of_earlier_release(&ReadOnlyDisk, data) {
        return Vec::new();
    }
    let checkpoints = Checkpoints::looked_at(ReadOnlyDisk, &checkpoints_dir(data));
    let (Ok(logs), Ok(listed)) = (live_entries(&ReadOnlyDisk, &log_dir(data)), checkpoints.list()) else {
        return Vec::new();
    };
    let outdated = |(group, mut entries): (GroupId, Vec<LogEntry>)| {
        let mut state = None;
        if let Some(newest) = listed.iter().rfind(|info| info.group == group) {
            entries.retain(|entry| entry.position.index > newest.position.index);
            if entries.is_empty() {
                return None;
            }
            let body = checkpoints.read(newest).and_then(|reader| reader.body()).ok()?;
            state = Some(state_facts(&body.concat()).ok()?);
        }
        let commands = entries.iter().filter_map(|entry| match logged_entry(entry).ok()?.payload {
            Payload::Command(command) => Some(command),
            Payload::Blank | Payload::Membership(_) => None,
        });
        Some((group, OutdatedLog::find(state, commands)?))
    };
    logs.into_iter().filter(|(group, _)| group.kind() == Some(GroupKind::Region)).filter_map(outdated).collect()
}
