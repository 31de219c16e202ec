//! The options of `up`, and how they combine with a cluster that already exists in the folder.
//!
//! A cluster's shape is fixed when it is made. An option that is left out comes from the folder; one that says
//! otherwise is refused, for it would have no effect. Ports and TLS are no part of the shape and may change, and an
//! upgrade may bring another map.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use marchland_node::config::{self, DEFAULT_VAULTS, DemoEdition, FOUNDERS_MAX, GridConfig, GroundConfig};
use serde::{Deserialize, Serialize};

use super::layout::{ClusterFile, LayoutError};

/// Nodes of all worlds together: their ports lie a hundred apart by kind.
pub(super) const NODES_MAX: u32 = 99;
/// Highest base port: the last node's last port is 399 above it.
const BASE_PORT_MAX: u16 = u16::MAX - 399;
const BASE_PORT: u16 = 7000;
const WORLD: &str = "aurora";

/// A map of one's own, in place of the demo map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnMap {
    /// Its file.
    pub file: PathBuf,
    /// Hash of what the rules see of it, in hex. A world goes on only with the same.
    pub content: String,
    /// The version of the map reader that made the world's ground.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reader: Option<u32>,
}

impl OwnMap {
    fn describe(map: Option<&Self>) -> String {
        map.map_or_else(
            || "(built-in demo)".to_owned(),
            |map| format!("{} (content hash {})", map.file.display(), map.content),
        )
    }
}

/// What `up` is asked for; `None` for what is left out.
#[derive(Clone, Debug, Default)]
pub struct Asked {
    /// The folder.
    pub data: PathBuf,
    /// Number of nodes of all worlds together; an odd number for each.
    pub nodes: Option<u32>,
    /// Names of the worlds.
    pub worlds: Option<Vec<String>>,
    /// The ground of each.
    pub ground: Option<GroundConfig>,
    /// The map of each, if it is not the demo map.
    pub map: Option<OwnMap>,
    /// This is an upgrade: existing worlds get this map, and the social features, in place of what they have.
    pub changes_map: bool,
    /// The regions of each.
    pub grid: Option<GridConfig>,
    /// The vaults of each.
    pub vaults: Option<u32>,
    /// Replicas of each region and vault.
    pub replicas: Option<u32>,
    /// Animals of each region.
    pub animals: Option<u32>,
    /// The edition of the demo. Like its four features, this applies only to a new cluster, and `up` has no option for
    /// it.
    pub edition: Option<DemoEdition>,
    /// Whether the demo has its social features.
    pub social: Option<bool>,
    /// Whether it also has instances then.
    pub instances: Option<bool>,
    /// Whether it also has an economy then.
    pub economy: Option<bool>,
    /// Whether it also has a sprint, a door and an inn then.
    pub movement: Option<bool>,
    /// The id of the first world of a new cluster, if it is not 1.
    pub first_world: Option<u32>,
    /// Where events are posted during this run.
    pub webhook: Option<String>,
    /// Node k listens on this plus 100 (gRPC), 200 (HTTP) and 300 (WebSocket), plus k.
    pub base_port: Option<u16>,
    /// Serve players by TLS with a certificate of the development authority's making.
    pub tls: Option<bool>,
}

/// A cluster to be made or taken up, with nothing left open.
#[derive(Clone, Debug, PartialEq)]
pub struct ClusterPlan {
    /// The folder.
    pub data: PathBuf,
    /// Number of nodes of all worlds together; an odd number for each.
    pub nodes: u32,
    /// Names of the worlds.
    pub worlds: Vec<String>,
    /// The ground of each.
    pub ground: GroundConfig,
    /// The map of each, if it is not the demo map.
    pub map: Option<OwnMap>,
    /// The regions of each.
    pub grid: GridConfig,
    /// Animals of each region.
    pub animals: u32,
    /// Node k listens on this plus 100 (gRPC), 200 (HTTP) and 300 (WebSocket), plus k.
    pub base_port: u16,
    /// Serve players by TLS with a certificate of the development authority's making.
    pub tls: bool,
}

/// The classic edition, without placement.
impl From<&ClusterPlan> for Asked {
    fn from(plan: &ClusterPlan) -> Self {
        Self {
            data: plan.data.clone(),
            nodes: Some(plan.nodes),
            worlds: Some(plan.worlds.clone()),
            ground: Some(plan.ground),
            map: plan.map.clone(),
            changes_map: false,
            grid: Some(plan.grid),
            vaults: None,
            replicas: None,
            animals: Some(plan.animals),
            edition: Some(DemoEdition::Classic),
            social: None,
            instances: None,
            economy: None,
            movement: None,
            first_world: None,
            webhook: None,
            base_port: Some(plan.base_port),
            tls: Some(plan.tls),
        }
    }
}

impl Asked {
    /// The cluster for a folder that has none yet.
    pub(super) fn afresh(self) -> Result<ClusterPlan, LayoutError> {
        let worlds = self.worlds.unwrap_or_else(|| vec![WORLD.to_owned()]);
        let plan = ClusterPlan {
            data: self.data,
            nodes: self.nodes.unwrap_or(self.replicas.unwrap_or(3).min(NODES_MAX) * worlds.len() as u32),
            worlds,
            ground: self.ground.unwrap_or_default(),
            map: self.map,
            grid: self.grid.unwrap_or_default(),
            animals: self.animals.unwrap_or_default(),
            base_port: self.base_port.unwrap_or(BASE_PORT),
            tls: self.tls.unwrap_or_default(),
        };
        plan.validate(self.replicas).map(|()| plan)
    }

    /// The cluster of a folder that has one, which serves players by TLS or not.
    pub(super) fn of(self, found: &ClusterFile, tls: bool) -> Result<ClusterPlan, LayoutError> {
        let data = &self.data;
        same(data, "worlds", self.worlds.map(|worlds| worlds.join(",")), found.worlds.join(","))?;
        same(data, "nodes", self.nodes.filter(|nodes| *nodes != found.nodes_in(data)), found.nodes)?;
        let on_each = found.replicas.map_or("on every node".to_owned(), |replicas| replicas.to_string());
        same(data, "replicas", self.replicas.map(|replicas| replicas.to_string()), on_each)?;
        same(data, "terrain", self.ground.map(in_words), in_words(found.ground))?;
        // The file may lie elsewhere by now.
        if !self.changes_map
            && self.map.as_ref().is_some_and(|asked| Some(&asked.content) != found.map.as_ref().map(|map| &map.content))
        {
            same(data, "map", Some(OwnMap::describe(self.map.as_ref())), OwnMap::describe(found.map.as_ref()))?;
        }
        same(data, "grid", self.grid, found.grid)?;
        same(data, "vaults", self.vaults, found.vaults.unwrap_or(DEFAULT_VAULTS))?;
        same(data, "animals", self.animals, found.animals)?;
        let plan = ClusterPlan {
            data: self.data,
            nodes: found.nodes,
            worlds: found.worlds.clone(),
            ground: found.ground,
            map: self.map.or_else(|| found.map.clone()),
            grid: found.grid,
            animals: found.animals,
            base_port: self.base_port.unwrap_or(found.base_port),
            tls: self.tls.unwrap_or(tls),
        };
        plan.validate(found.replicas).map(|()| plan)
    }
}

impl ClusterPlan {
    /// Checks what the nodes' configurations cannot say.
    fn validate(&self, replicas: Option<u32>) -> Result<(), LayoutError> {
        let refuse = |reason: String| Err(LayoutError::Invalid(reason));
        let (nodes, worlds) = (self.nodes, self.worlds.len() as u32);
        let names: BTreeSet<_> = self.worlds.iter().collect();
        if worlds == 0 || names.len() != self.worlds.len() || self.worlds.iter().any(String::is_empty) {
            return refuse(format!("world names must be unique and non-empty, got {:?}", self.worlds));
        }
        if nodes > NODES_MAX {
            return refuse(format!("cannot run {nodes} nodes on one machine: the maximum is {NODES_MAX}"));
        }
        if let Some(replicas) = replicas {
            if nodes % worlds != 0 || nodes as usize > worlds as usize * config::NODES_MAX {
                return refuse(format!(
                    "cannot divide {nodes} nodes among {worlds} worlds: each needs the same number, at most {}",
                    config::NODES_MAX
                ));
            }
            config::check_replicas(replicas, (nodes / worlds) as usize)
                .map_err(|why| LayoutError::Invalid(format!("--replicas: {why}")))?;
        } else if nodes % worlds != 0 || nodes / worlds % 2 == 0 {
            return refuse(format!(
                "cannot divide {nodes} nodes among {worlds} worlds: each world needs the same odd number of nodes, \
                 for example {} in total, unless you give --replicas",
                worlds * 3
            ));
        }
        if (nodes / worlds) as usize > FOUNDERS_MAX && replicas.is_none() {
            return refuse(format!(
                "cannot run a world on {} nodes: the maximum is {FOUNDERS_MAX}, unless you give --replicas",
                nodes / worlds
            ));
        }
        if self.base_port > BASE_PORT_MAX {
            return refuse(format!(
                "base port {} is too high: the maximum is {BASE_PORT_MAX}, because the nodes use ports above it",
                self.base_port
            ));
        }
        Ok(())
    }
}

fn in_words(ground: GroundConfig) -> String {
    match ground {
        GroundConfig::Map => "from the map".to_owned(),
        GroundConfig::Open { side_m } => format!("open ({side_m} m per side)"),
    }
}

fn same<T: ToString + PartialEq>(
    path: &Path,
    what: &'static str,
    asked: Option<T>,
    found: T,
) -> Result<(), LayoutError> {
    match asked {
        Some(asked) if asked != found => Err(LayoutError::OtherShape {
            path: path.to_owned(),
            what,
            found: found.to_string(),
            expected: asked.to_string(),
        }),
        _ => Ok(()),
    }
}
