//! The ready file and the profile: how scripts and `admin` find a running cluster.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use marchland_admin::profile::{self, Profile};
use marchland_bots::Target;
use marchland_os::{self as os, Access};
use marchland_types::text;
use serde::{Deserialize, Serialize};

use super::layout::Layout;

/// Contents of the ready file, JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadyFile {
    /// Every node.
    pub nodes: Vec<ReadyNode>,
    /// Names of the worlds.
    pub worlds: Vec<String>,
    /// Bearer token of admin calls.
    pub admin_token: String,
    /// Certificate of the cluster's authority, PEM file.
    pub authority: PathBuf,
    /// Certificate that operators' tools present, PEM file.
    pub admin_certificate: PathBuf,
    /// Its key, PEM file.
    pub admin_key: PathBuf,
}

/// One node of a ready file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadyNode {
    /// Its number.
    pub id: u32,
    /// Name of its world.
    #[serde(default)]
    pub world: String,
    /// Its process.
    pub pid: u32,
    /// Cluster address, `host:port`.
    pub grpc: String,
    /// Pages and health, `http://host:port`.
    pub http: String,
    /// Players, `ws://host:port`.
    pub ws: String,
}

impl ReadyNode {
    /// Where players connect, `host:port`.
    #[must_use]
    pub fn players(&self) -> &str {
        self.ws.split_once("://").map_or(&self.ws, |(_, address)| address)
    }

    /// Its edge, as players reach it.
    pub fn target(&self) -> anyhow::Result<Target> {
        Target::parse(&self.ws, Some(&self.http))
    }
}

impl ReadyFile {
    /// The nodes of a world.
    pub fn of_world<'a>(&'a self, world: &'a str) -> impl Iterator<Item = &'a ReadyNode> {
        // Before there could be several, nodes did not say.
        self.nodes.iter().filter(move |node| node.world == world || node.world.is_empty())
    }

    /// The nodes of a world that is named, or of the only one.
    pub fn one_world(&self, named: Option<&str>) -> anyhow::Result<Vec<&ReadyNode>> {
        let found = named.and_then(|named| self.worlds.iter().find(|world| *world == named));
        let world = match (named.map(|named| found.ok_or(named)), &self.worlds[..]) {
            (Some(Ok(named)), _) => named,
            (None, [only]) => only,
            (Some(Err(named)), worlds) => {
                anyhow::bail!("unknown world {named:?}; available worlds: {}", worlds.join(", "))
            }
            (None, worlds) => anyhow::bail!("--world must be one of: {}", worlds.join(", ")),
        };
        Ok(self.of_world(world).collect())
    }

    /// Writes the file, for its owner alone, since it has the admin token. A reader sees the old one or the new one.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        os::replace_file(path, &serde_json::to_vec_pretty(self).map_err(io::Error::other)?, Access::Private)
    }

    /// Reads a file that `up` wrote.
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let text = text::read(path).with_context(|| format!("cannot read ready file {}", path.display()))?;
        serde_json::from_str(&text).with_context(|| format!("{} is not a ready file", path.display()))
    }
}

pub(super) fn write_profile(layout: &Layout) -> anyhow::Result<()> {
    let mut profile = Profile { path: layout.data.join(profile::FILE), ..Profile::default() };
    for (_, config) in &layout.nodes {
        profile.worlds.entry(config.world.name.clone()).or_default().endpoints.push(config.listen.grpc.clone());
    }
    profile.save().with_context(|| format!("cannot write {}", profile.path.display()))
}
