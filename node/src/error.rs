//! Why a node cannot start or go on.

use std::path::PathBuf;

use marchland_raft::{BadOptions, OpenError, ProposeError};
use marchland_router::OpenDirectoryError;
use marchland_storage::checkpoint::CheckpointError;
use marchland_storage::folder::FolderError;
use marchland_storage::keyed::KeyedError;
use marchland_storage::log::OpenError as LogOpenError;

pub use crate::config::keys::SettingsError;

/// Why a node cannot start or go on.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The directory's records cannot be read.
    #[error(transparent)]
    Records(#[from] marchland_router::ReadError),
    /// The data folder is not usable.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// The node was part of a world, and has nothing of it any more.
    #[error(
        "data folder {data} is empty, but this node was part of world {world:?}, and no reachable node knows that \
         world ({heard}). If a disk is not mounted, mount it; otherwise restore a backup (marchland restore). Then \
         start the node again. To abandon that world and bootstrap a new one, run on each node: marchland node \
         --config FILE --found-anew"
    )]
    LostWorld {
        /// The folder.
        data: PathBuf,
        /// The world's name.
        world: String,
        /// What the other nodes said.
        heard: String,
    },
    /// `marchland restore` did not come to its end.
    #[error("data folder {0} holds an unfinished restore: empty it and restore again")]
    HalfRestored(PathBuf),
    /// The raft log is not usable.
    #[error(transparent)]
    Log(#[from] LogOpenError),
    /// The checkpoints are not usable.
    #[error(transparent)]
    Checkpoints(#[from] CheckpointError),
    /// The keyed store is not usable.
    #[error(transparent)]
    Keyed(#[from] KeyedError),
    /// Raft's options contradict each other.
    #[error(transparent)]
    Options(#[from] BadOptions),
    /// A group cannot be opened.
    #[error(transparent)]
    Group(#[from] OpenError),
    /// The directory cannot be opened.
    #[error(transparent)]
    Directory(#[from] OpenDirectoryError),
    /// A group cannot be founded.
    #[error(transparent)]
    Founding(#[from] ProposeError),
    /// A socket or thread is not to be had.
    #[error("{0}")]
    Io(#[from] std::io::Error),
    /// The edge cannot start.
    #[error(transparent)]
    Edge(#[from] marchland_edge::EdgeError),
    /// The configuration, or a file that it names, cannot be used.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// The world exists, and is not the one that the node is configured for.
    #[error(transparent)]
    Shape(#[from] OtherShape),
    /// The game refuses the world that is configured. The text is the game's own.
    #[error("{0}")]
    Game(String),
    /// The node had failed before it was stopped; see [`crate::Node::fatal`].
    #[error("{0}")]
    Failed(String),
}

/// What is fixed when a world is created, and differs in a node's configuration or map.
#[derive(Debug, thiserror::Error)]
pub enum OtherShape {
    /// The world's size in metres, and that of the node's map.
    #[error(
        "the world measures {} by {} m, but its map or terrain now measures {} by {} m. Open terrain and a map \
         that --grid repeats cannot be resized: restore the size, or start a new world in another data folder. A \
         node of a published game in GDScript needs `published = true` in [world]",
        .0[0], .0[1], .1[0], .1[1]
    )]
    Size([f32; 2], [f32; 2]),
    /// The number of regions that the world began with, and the node's.
    #[error(
        "the world was created with a different map ({0} regions) from the one this node is configured for ({1}): \
         check world.grid and world.ground"
    )]
    Grid(usize, usize),
    /// The world's number of vaults, and the node's. A character's vault depends on it.
    #[error("the world was created with {0} vaults, but this node is configured for {1}: set world.vaults = {0}")]
    Vaults(u32, u32),
}
