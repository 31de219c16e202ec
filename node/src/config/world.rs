//! The `[world]` section: which world a node runs, and what a new one is made from.

use std::fmt;
use std::path::PathBuf;

use anyhow::Context;
use clap::ValueEnum;
use marchland_admin::backup::Manifest;
pub use marchland_maps::Reader;
use marchland_proto::storage::ReplicaCount;
use marchland_region_core::DEFAULT_SEED;
use marchland_router_core::placement::{Misplaced, check_count};
use serde::{Deserialize, Serialize};

use super::GridConfig;

/// Vaults of a world that does not choose a number.
pub const DEFAULT_VAULTS: u32 = 4;

/// Checks that a new world of `nodes` nodes can keep this many replicas of each group.
pub fn check_replicas(replicas: u32, nodes: usize) -> Result<(), Misplaced> {
    check_count(ReplicaCount { replicas, repair_after_s: None }, nodes)
}

/// The world that this cluster runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WorldConfig {
    /// Its number, from 1.
    pub id: u32,
    /// Its name.
    pub name: String,
    /// Seed of the state's random streams and of generated land. Used only when the world is created.
    #[serde(default = "default_seed")]
    pub seed: u64,
    /// A map, once for each region, or an open square. Used only when the world is created.
    #[serde(default)]
    pub ground: GroundConfig,
    /// A Tiled map that replaces the demo map. It is read at every start, and only an upgrade can change its content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub map: Option<PathBuf>,
    /// The version of the reader that makes walls from `map`. See [`Reader::Unrecorded`] for a world without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub map_reader: Option<u32>,
    /// The regions of a new world. A node that is later configured with another grid does not start.
    #[serde(default)]
    pub grid: GridConfig,
    /// The groups that store logged-out characters. A node that is later configured with another number does not start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vaults: Option<u32>,
    /// Replicas of each region and vault: 3, 5 or 7. Absent: one on every node. Used only when the world is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<u32>,
    /// Grazing animals in each region of the demo. Used only when the world is created.
    #[serde(default)]
    pub animals: u32,
    /// The edition of the demo. Used only when the world is created.
    #[serde(default, skip_serializing_if = "DemoEdition::is_default")]
    pub edition: DemoEdition,
    /// The demo has chat, friends, parties, guilds and a leaderboard. It is part of the rules, so an existing world
    /// changes it by an upgrade.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub social: bool,
    /// The demo has a cave, an arena and houses. It needs `social`, and also changes by an upgrade.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub instances: bool,
    /// The demo has a bag, a vendor, trade, mail, a market and guild banks. The same conditions apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub economy: bool,
    /// The demo has a sprint, a dash, a door and an inn. The same conditions apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub movement: bool,
    /// The world gets its rules from `marchland publish`, so the stock server runs them instead of the demo.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub published: bool,
    /// The world already exists, so this node never bootstraps it, whatever its data folder contains.
    #[serde(default)]
    pub exists: bool,
}

const fn default_seed() -> u64 {
    DEFAULT_SEED
}

impl WorldConfig {
    /// Reads the section that a backup has recorded.
    pub fn of_backup(backup: &Manifest) -> anyhow::Result<Self> {
        toml::from_str(&backup.world).context("the backup's [world] section is damaged")
    }

    /// A world with the default of every optional key.
    #[must_use]
    pub fn new(id: u32, name: &str) -> Self {
        Self {
            id,
            name: name.to_owned(),
            seed: default_seed(),
            ground: GroundConfig::default(),
            map: None,
            map_reader: None,
            grid: GridConfig::default(),
            vaults: None,
            replicas: None,
            animals: 0,
            edition: DemoEdition::default(),
            social: false,
            instances: false,
            economy: false,
            movement: false,
            published: false,
            exists: false,
        }
    }

    /// The number of vaults.
    #[must_use]
    pub fn vault_count(&self) -> u32 {
        self.vaults.unwrap_or(DEFAULT_VAULTS)
    }

    /// The reader for [`WorldConfig::map`].
    ///
    /// # Errors
    /// This build does not have that version.
    pub fn reader(&self) -> Result<Reader, String> {
        let latest = Reader::LATEST.version().unwrap_or_default();
        Reader::from_version(self.map_reader).ok_or_else(|| format!("world.map_reader must be between 1 and {latest}"))
    }
}

/// The ground of a new world.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub enum GroundConfig {
    /// The demo map.
    #[default]
    Map,
    /// A square without obstacles.
    Open {
        /// Its side in metres.
        side_m: f32,
    },
}

/// An edition of the demo game.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum DemoEdition {
    /// Players start in a village with villagers, animals and things to gather.
    #[default]
    Village,
    /// Players start all over a map that has only ore.
    Classic,
}

impl DemoEdition {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl fmt::Display for DemoEdition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Village => "village",
            Self::Classic => "classic",
        })
    }
}
