//! A marker file, outside the data folder, which records that a node has been part of a world.
//!
//! An empty data folder looks like a new node's. If no node had its disk mounted, all would look new and agree that no
//! world exists yet. So each node writes a note beside its configuration: `node.world` for `node.toml`. A node with a
//! note never founds a world of that number, and looks for the existing one instead.
//!
//! The note also has the world's current nodes, and the worlds that share its accounts. `restore` needs both when the
//! data folder is gone, and a backup may be older than either.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use marchland_admin::backup::Member;
use marchland_router_core::roster::is_inside;
use marchland_storage::disk::{RealDisk, replace_file};
use marchland_storage::folder::{FolderError, FolderOwner};
use marchland_types::{NodeId, text};
use serde::{Deserialize, Serialize};

use crate::admin::NodeAdmin;
use crate::config::NodeConfig;
use crate::members::Members;
use crate::revival::LastKnown;
use crate::seams::SystemClock;

const UPDATE_EVERY: Duration = Duration::from_millis(500);
const ABOUT: &str = "\
# Written by the node to record that it is part of this world, so that an empty data folder does not start a new one.
# To replace the world with a new one: marchland node --config FILE --found-anew
";

/// Which node was part of which world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Note {
    cluster: String,
    node: u32,
    world: u32,
}

#[derive(Serialize, Deserialize)]
struct Contents {
    #[serde(flatten)]
    note: Note,
    #[serde(default)]
    last_known: LastKnown,
}

fn write(path: &Path, note: Note, last_known: LastKnown) -> io::Result<()> {
    let text = toml::to_string(&Contents { note, last_known }).map_err(io::Error::other)?;
    replace_file(&RealDisk, path, format!("{ABOUT}{text}").as_bytes())
}

fn path(config: &Path) -> PathBuf {
    config.with_extension("world")
}

fn of(config: &NodeConfig) -> Note {
    Note { cluster: config.cluster.clone(), node: config.node, world: config.world.id }
}

/// Whether the node was part of its world before, as its note or its configuration says.
pub(crate) fn was_part(file: &Path, config: &NodeConfig) -> bool {
    match text::read(&path(file)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => config.world.exists,
        // A note that cannot be read is one: only an empty data folder depends on it.
        Err(_) => true,
        // One of another world was left by the node that had this configuration before.
        Ok(text) => config.world.exists || toml::from_str::<Note>(&text).map_or(true, |note| note == of(config)),
    }
}

/// Leaves the note. A folder that cannot be written to is no reason to end.
pub(crate) fn leave(file: &Path, config: &NodeConfig) {
    if was_part(file, config) {
        return;
    }
    let path = path(file);
    if let Err(error) = write(&path, of(config), LastKnown::default()) {
        tracing::warn!(
            path = %path.display(), %error,
            "cannot note that this node is part of a world: if its disk is ever missing, it will start as a new node. \
             Add `exists = true` to the [world] section of its configuration"
        );
    }
}

/// What the node knew of its world when it last ran.
#[must_use]
pub fn last_known(file: &Path, config: &NodeConfig) -> Option<LastKnown> {
    let Contents { note, last_known } = toml::from_str(&text::read(&path(file)).ok()?).ok()?;
    (note == of(config) && !last_known.members.is_empty()).then_some(last_known)
}

/// Tells a node that has lost its data folder where the world is. Its configuration may list no other current node.
pub(super) fn recall_peers(file: &Path, config: &NodeConfig, members: &Members) {
    let known = last_known(file, config).unwrap_or_default().members;
    let configured = |node| config.members.iter().find(|member| member.node == node).map(|member| &member.grpc);
    // The note may have been copied to a staging machine.
    let is_own = known.iter().any(|it| it.node == config.node && configured(it.node) == Some(&it.grpc));
    if is_own && FolderOwner::is_new(&RealDisk, &config.data).unwrap_or(false) {
        let others = known.into_iter().filter(|it| configured(it.node).is_none());
        others.for_each(|Member { node, grpc }| members.remember_address(NodeId(node), grpc));
    }
}

/// Updates the note on its own thread, for as long as the node runs.
pub(super) fn keep_current(file: &Path, config: &NodeConfig, admin: &Arc<NodeAdmin<SystemClock>>) -> io::Result<()> {
    let (path, note, admin) = (path(file), of(config), Arc::downgrade(admin));
    let mut written = last_known(file, config).unwrap_or_default();
    let current = move |before: &LastKnown| {
        let admin = admin.upgrade()?;
        let other_worlds = admin.members.callers.other_worlds().unwrap_or_else(|| before.other_worlds.clone());
        let [members, left] = [true, false].map(|are_inside| {
            let entries = admin.members.entries().into_iter().filter(|entry| is_inside(entry.state()) == are_inside);
            let cards = admin.members.cards(entries.map(|entry| NodeId(entry.node)));
            cards.map(|card| Member { node: card.node, grpc: card.grpc }).collect()
        });
        Some(LastKnown { era: admin.members.era().0, other_worlds, left, members })
    };
    let run = move || {
        while let Some(now) = current(&written) {
            // The folder may be read-only, as in Kubernetes. `restore` then has only the backups.
            if now != written && write(&path, note.clone(), now.clone()).is_ok() {
                written = now;
            }
            std::thread::sleep(UPDATE_EVERY);
        }
    };
    std::thread::Builder::new().name("note".into()).spawn(run).map(drop)
}

/// Takes the note away, so that the node may found a world in place of one that is lost for good.
///
/// # Errors
/// The node still has its data, or says by its configuration that the world exists.
pub fn take_away(file: &Path, config: &NodeConfig) -> anyhow::Result<()> {
    match FolderOwner::read(&RealDisk, &config.data) {
        Err(FolderError::Absent { .. }) => {}
        Ok(owner) if owner.incarnation.is_none() => {}
        Ok(_) => bail!(
            "data folder {} still holds its world: --found-anew is only for a world whose data is lost",
            config.data.display()
        ),
        Err(error) => return Err(error.into()),
    }
    if config.world.exists {
        bail!("{} declares that the world exists: remove `exists` from its [world] section", file.display());
    }
    match marchland_os::remove_file(path(file)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("cannot remove {}", path(file).display()))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::sample;
    use crate::seams::SystemEntropy;
    use marchland_storage::folder::DataFolder;
    use marchland_types::Incarnation;

    #[test]
    fn a_note_is_of_one_world_and_goes_only_when_the_data_is_gone() {
        let folder = tempfile::tempdir().unwrap();
        let (file, config) =
            (&folder.path().join("node.toml"), &NodeConfig { data: folder.path().join("data"), ..sample() });
        assert!(!was_part(file, config));
        leave(file, config);
        assert!(was_part(file, config));
        let mut other = config.clone();
        other.world.id = 2;
        assert!(!was_part(file, &other), "it is of another world");
        other.world.exists = true;
        assert!(was_part(file, &other));

        let mut data = DataFolder::open(RealDisk, &config.data, config.node_id(), 0, &SystemEntropy).unwrap();
        data.set_incarnation(Incarnation(1)).unwrap();
        assert!(take_away(file, config).unwrap_err().to_string().contains("still holds its world"));
        drop(data);
        std::fs::remove_dir_all(&config.data).unwrap();
        take_away(file, config).unwrap();
        assert!(!was_part(file, config));
        take_away(file, config).unwrap();
        std::fs::write(path(file), "rubbish").unwrap();
        assert!(was_part(file, config), "a damaged note is one");
    }
}
