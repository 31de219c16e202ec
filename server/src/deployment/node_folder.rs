//! One machine's folder: `node.toml`, and the files that it names.
//!
//! Settings are edited as TOML, so that a file has only what differs from the defaults.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use anyhow::{Context, bail, ensure};
use marchland_proto::net::{Authority, PeerIdentity, make_node_certificate_for};
use marchland_types::text;
use toml::{Table, Value};

use super::machines::{Machine, is_loopback};
use super::read;
use crate::certs::{DAYS, lifetime};
use crate::config::{DEFAULT_FILE, MemberConfig, NodeConfig};
use crate::up::layout::{create_dir, write};

pub(super) const CERTIFICATE: &str = "node.pem";
pub(super) const KEY: &str = "node.key";
/// Has the name of the game's server, unless the folder is for the demo.
pub(super) const GAME_FILE: &str = "game-server.txt";
/// The largest file that a configuration names is a map.
const NAMED_MAX_MIB: u64 = 64;
/// An edge needs neither these sections nor their secrets.
const NOT_FOR_EDGES: [&str; 6] = ["admin", "accounts", "built_in_accounts", "website", "join", "invited"];

/// A folder's contents.
#[derive(Clone)]
pub(super) struct Template {
    pub(super) settings: Table,
    /// By relative path.
    pub(super) files: BTreeMap<String, Vec<u8>>,
}

/// Contents that are valid for one node.
#[derive(Clone)]
pub(super) struct NodeFolder {
    pub(super) config: NodeConfig,
    pub(super) contents: Template,
}

/// Sets or removes a key such as `world.name`.
pub(super) fn set(table: &mut Table, key: &str, value: Option<impl Into<Value>>) {
    match (key.split_once('.'), value) {
        (Some((section, _)), None) if !table.contains_key(section) => {}
        (Some((section, key)), value) => {
            if let Value::Table(section) = table.entry(section).or_insert(Table::new().into()) {
                set(section, key, value);
            }
        }
        (None, Some(value)) => drop(table.insert(key.to_owned(), value.into())),
        (None, None) => drop(table.remove(key)),
    }
}

/// The files that the settings name inside the folder, and [`GAME_FILE`].
fn named_files(settings: &Table) -> anyhow::Result<Vec<String>> {
    let mut config = NodeConfig::from_table(settings.clone())?;
    let is_inside = |path: &Path| path.components().all(|it| matches!(it, Component::Normal(_) | Component::CurDir));
    let inside = config.paths().filter(|(key, path)| !matches!(*key, "data" | "backup.to") && is_inside(path));
    Ok(inside.map(|(_, path)| path.display().to_string()).chain([GAME_FILE.to_owned()]).collect())
}

/// On another machine, a loopback address leads back to the caller.
fn check_reach(config: &NodeConfig, machine: &Machine) -> anyhow::Result<()> {
    // No node calls an edge.
    if machine.is_loopback() && !config.is_shard() {
        return Ok(());
    }
    let realm = config.realm.iter().flat_map(|realm| &realm.addresses).map(|host| &host.grpc);
    for other in config.members.iter().map(|member| &member.grpc).chain(realm) {
        ensure!(
            is_loopback(other) == machine.is_loopback(),
            "{} and {other} could not reach each other, because only one of them is on loopback: name the machines as \
             they reach each other",
            machine.member().grpc
        );
    }
    Ok(())
}

impl Template {
    pub(super) fn for_edge(mut self) -> Self {
        self.settings.retain(|key, _| !NOT_FOR_EDGES.contains(&key));
        set(&mut self.settings, "roles", Some(vec!["edge"]));
        self
    }

    /// The folder of a node with these settings, and with its own addresses and certificate.
    pub(super) fn fill(
        mut self,
        machine: &Machine,
        members: &[MemberConfig],
        authority: &Authority,
    ) -> anyhow::Result<NodeFolder> {
        for (key, value) in [
            ("node", Some(machine.node.into())),
            ("zone", machine.zone.clone().map(Value::from)),
            ("listen", Some(Value::try_from(machine.listen())?)),
            ("members", Some(Value::try_from(members)?)),
            ("tls.certificate", Some(CERTIFICATE.into())),
            ("tls.key", Some(KEY.into())),
            ("world.exists", None),
            ("discovery.consul_address", None),
        ] {
            set(&mut self.settings, key, value);
        }
        let config = NodeConfig::from_table(self.settings.clone())?;
        let roles = config.validate().and_then(|()| config.roles()).map_err(anyhow::Error::msg)?;
        check_reach(&config, machine)?;
        let dns_port = config.discovery.as_ref().and_then(|it| it.dns.as_ref()?.split_once(':')?.1.parse::<u16>().ok());
        if let Some(port) = dns_port.filter(|port| config.is_shard() && *port != machine.port) {
            let address = machine.member().grpc;
            bail!("A records with port {port} cannot list {address}: give each node its own host, or use SRV records");
        }
        let (cluster, worlds) = (config.cluster.clone(), Some([config.world_id()].into()));
        let identity = PeerIdentity { cluster, node: config.node_id(), roles, worlds };
        let (certificate, key) = make_node_certificate_for(authority, &identity, Some(lifetime(DAYS)))?;
        let named = named_files(&self.settings)?;
        self.files.retain(|name, _| named.contains(name));
        self.files.extend([(CERTIFICATE.into(), certificate.into()), (KEY.into(), key.into())]);
        Ok(NodeFolder { config, contents: self })
    }
}

impl NodeFolder {
    pub(super) fn read(folder: &Path) -> anyhow::Result<Self> {
        let config = NodeConfig::load(&folder.join(DEFAULT_FILE))?;
        let (settings, mut files) = (toml::from_str(&read(&folder.join(DEFAULT_FILE))?)?, BTreeMap::new());
        // A file such as the certificate for players may exist only on the machine.
        for name in named_files(&settings)?.into_iter().filter(|name| folder.join(name).exists()) {
            let path = folder.join(&name);
            let bytes = text::read_at_most(&path, NAMED_MAX_MIB);
            files.insert(name, bytes.with_context(|| format!("cannot read {}", path.display()))?);
        }
        Ok(Self { config, contents: Template { settings, files } })
    }

    pub(super) fn name(&self) -> String {
        format!("node-{}", self.config.node)
    }

    pub(super) fn game_server(&self) -> Option<String> {
        self.contents.files.get(GAME_FILE).map(|name| String::from_utf8_lossy(name).trim().to_owned())
    }

    /// The folder appears whole or not at all.
    pub(super) fn write(&self, folder: &Path) -> anyhow::Result<()> {
        ensure!(!folder.exists(), "{} exists already", folder.display());
        let (partial, settings) = (folder.with_extension("partial"), self.contents.settings.to_string().into_bytes());
        for (name, bytes) in self.contents.files.iter().chain([(&DEFAULT_FILE.to_owned(), &settings)]) {
            let path = partial.join(name);
            path.parent().map(create_dir).transpose()?;
            write(&path, bytes, true)?;
        }
        marchland_os::rename(partial, folder).with_context(|| format!("cannot create {}", folder.display()))
    }
}
