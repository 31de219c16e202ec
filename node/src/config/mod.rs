//! The configuration of a node, `node.toml`. It is checked as a whole before anything is opened.
//!
//! Nothing in here reaches a region's `step`: what the simulation may know is region state. Unknown keys are errors,
//! and relations between values are checked by [`NodeConfig::validate`], so that a node that starts has a configuration
//! that makes sense.

mod accounts;
mod acme;
mod addresses;
mod backup;
mod copies;
mod environment;
mod flaws;
mod grid;
pub(crate) mod keys;
mod paths;
mod players;
mod realm;
mod telemetry;
mod validate;
pub(crate) mod website;
mod world;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub use marchland_discovery::DiscoveryConfig;
use marchland_edge::{NamedBy, Network, Proxies};
use marchland_proto::net::{Role, TlsFiles};
use marchland_types::{NodeId, WorldId, limits, text};
use serde::{Deserialize, Serialize};

pub use self::accounts::AccountsConfig;
pub use self::acme::AcmeConfig;
pub use self::backup::BackupConfig;
pub(crate) use self::backup::period_ms;
pub use self::copies::{Outside, SharedSystem};
pub use self::environment::Override;
pub use self::flaws::flaws;
pub(crate) use self::flaws::other_node;
pub use self::grid::{GridConfig, REGIONS_MAX};
pub use self::paths::{BadPath, PathKind, check_path, is_inside};
pub use self::players::{BuiltInConfig, CharactersConfig, SteamConfig};
pub use self::realm::{RealmAddress, RealmConfig};
pub use self::telemetry::{LogFormat, TelemetryConfig};
pub use self::website::{ApiKeyConfig, WebhookConfig, WebsiteConfig};
pub use self::world::{DEFAULT_VAULTS, DemoEdition, GroundConfig, Reader, WorldConfig, check_replicas};

/// Why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file could not be read.
    #[error("cannot read configuration {path}: {error}")]
    Unreadable {
        /// The file or folder.
        path: PathBuf,
        /// What the operating system said.
        error: std::io::Error,
    },
    /// The current folder has no [`DEFAULT_FILE`].
    #[error(
        "cannot read configuration node.toml: it does not exist. Run this in a node's folder from `init`, or name the \
         file with --config"
    )]
    NoDefault,
    /// It is not TOML, a key is unknown or missing, or a value has the wrong type.
    #[error("configuration {path}: {}", error.message())]
    Malformed {
        /// The file or folder.
        path: PathBuf,
        /// Where and what.
        error: Box<toml::de::Error>,
    },
    /// An environment variable names no key, or has a value of the wrong type.
    #[error("environment variable {name}: {reason}")]
    Variable {
        /// The variable.
        name: String,
        /// What is wrong.
        reason: String,
    },
    /// Values that do not fit together.
    #[error("configuration {path}: {reason}")]
    Invalid {
        /// The file or folder.
        path: PathBuf,
        /// What does not fit.
        reason: String,
    },
}

/// The whole of `node.toml`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeConfig {
    /// Name of the cluster, as in its certificates.
    pub cluster: String,
    /// This node's number, from 1.
    pub node: u32,
    /// Folder for everything that this node keeps.
    pub data: PathBuf,
    /// What the node does: `shard` hosts replicas, `edge` terminates clients.
    #[serde(default = "both_roles")]
    pub roles: Vec<String>,
    /// The node comes to a world that exists. It founds none, and waits for `marchland admin node add`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub join: bool,
    /// With `join`, the node adds itself to the world.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub invited: bool,
    /// Nodes of one zone fail together: a rack, or a data centre.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// The outside systems that the world uses even if it is a copy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copy_may_use: Vec<Outside>,
    /// Whether secrets may reach the node without TLS. If it is absent they may, and `health` reports that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_text: Option<bool>,
    /// For a world without `[backup]`: the time within which something else takes the next backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backed_up_within: Option<String>,
    /// Where it listens.
    pub listen: ListenConfig,
    /// Its certificates.
    pub tls: TlsConfig,
    /// Every node of the world that hosts replicas, this one included.
    pub members: Vec<MemberConfig>,
    /// Where the nodes' current addresses are listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub discovery: Option<DiscoveryConfig>,
    /// Where the realm begins. Without it: on the first three of `members`, or on the first one if they are fewer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub realm: Option<RealmConfig>,
    /// The world.
    pub world: WorldConfig,
    /// The world backs itself up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupConfig>,
    /// Timings of raft.
    #[serde(default)]
    pub raft: RaftConfig,
    /// Log, checkpoints, keyed store.
    #[serde(default)]
    pub storage: StorageConfig,
    /// What the world's rules may cost.
    #[serde(default)]
    pub rules: RulesConfig,
    /// Clients.
    #[serde(default)]
    pub edge: EdgeConfig,
    /// Operators' tools; without it the admin service refuses everyone.
    #[serde(default)]
    pub admin: Option<AdminConfig>,
    /// With whose tokens players sign in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts: Option<AccountsConfig>,
    /// Accounts that Marchland stores itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub built_in_accounts: Option<BuiltInConfig>,
    /// Slots, and the creation and deletion of characters.
    #[serde(default, skip_serializing_if = "CharactersConfig::is_default")]
    pub characters: CharactersConfig,
    /// The API keys and webhooks of the studio's website.
    #[serde(default, skip_serializing_if = "WebsiteConfig::is_empty")]
    pub website: WebsiteConfig,
    /// Logs and traces.
    #[serde(default, skip_serializing_if = "TelemetryConfig::is_default")]
    pub telemetry: TelemetryConfig,
    /// Present in development only.
    #[serde(default)]
    pub development: Option<DevelopmentConfig>,
}

/// Addresses as `host:port`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListenConfig {
    /// Other nodes and operators' tools.
    pub grpc: String,
    /// Health, metrics, pages.
    pub http: String,
    /// Players.
    pub ws: String,
}

/// PEM files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsConfig {
    /// Certificate of the cluster's authority; two of them while one replaces the other.
    pub authority: PathBuf,
    /// This node's certificate.
    pub certificate: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// List of certificates that are refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub denied: Option<PathBuf>,
}

/// Another node, or this one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberConfig {
    /// Its number.
    pub node: u32,
    /// Its cluster address, `host:port`.
    pub grpc: String,
    /// Its address for players, as they reach it.
    pub ws: String,
    /// Its pages, `http://host:port`, as operators' browsers reach them. Links to its console use this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<String>,
}

/// Timings of raft, in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftConfig {
    /// Between a leader's heartbeats.
    pub heartbeat_ms: u64,
    /// Shortest silence after which a follower may stand for election, less the time for one round of voting.
    pub election_ms: u64,
    /// By how much the replicas of a group wait differently.
    pub election_step_ms: u64,
}

impl Default for RaftConfig {
    fn default() -> Self {
        let timings = marchland_raft::Timings::default();
        Self {
            heartbeat_ms: timings.heartbeat_ms,
            election_ms: timings.election_ms,
            election_step_ms: timings.election_step_ms,
        }
    }
}

/// Log, checkpoints and keyed store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct StorageConfig {
    /// Size of a segment of the raft log.
    pub segment_mb: u64,
    /// How much of the purged log and of old checkpoints is kept for replay.
    pub retain_mb: u64,
    /// A duration such as `14d`, within which deleted data leaves the node's files.
    pub erase_within: String,
    /// New work is refused when less than this is free.
    pub reserve_mb: u64,
    /// A group's log grows to this before the state is made durable and the log is cut.
    pub checkpoint_log_mb: u64,
    /// Cache of the keyed store.
    pub keyed_cache_mb: u64,
    /// Engine of a new keyed store.
    pub keyed_engine: KeyedEngineConfig,
}

/// Engine of the keyed store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyedEngineConfig {
    /// redb.
    #[default]
    Redb,
    /// sled.
    Sled,
}

impl Default for StorageConfig {
    fn default() -> Self {
        Self {
            segment_mb: 32,
            retain_mb: 512,
            erase_within: "14d".into(),
            reserve_mb: 256,
            checkpoint_log_mb: 1,
            keyed_cache_mb: 8,
            keyed_engine: KeyedEngineConfig::default(),
        }
    }
}

/// What the world's rules may cost. Observed on each node; no limit here has any effect on the world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RulesConfig {
    /// Entries that take longer are counted.
    pub step_budget_ms: u64,
    /// An entry whose rules have not returned after this long is given up: the region halts there.
    pub stuck_after_ms: u64,
}

impl Default for RulesConfig {
    fn default() -> Self {
        let budget = marchland_region::StepBudget::default();
        Self { step_budget_ms: budget.step.as_millis() as u64, stuck_after_ms: budget.stuck.as_millis() as u64 }
    }
}

/// Clients.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct EdgeConfig {
    /// Threads that serve sockets; 0 takes one for every two cores.
    pub threads: usize,
    /// Most connections of this node.
    pub connections_max: usize,
    /// Most from one address.
    pub connections_per_address_max: usize,
    /// Addresses or networks of proxies, whose clients count for themselves.
    pub proxies: Vec<String>,
    /// How they say who their client is.
    pub proxies_speak: ProxySpeech,
    /// Radius in which a client is shown entities, in metres.
    pub view_radius_m: f32,
    /// Most entities that it is shown, besides still ones.
    pub visible_max: usize,
    /// Seconds after which a player in another edge's area is sent there. Without it, players are never steered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steer_after_s: Option<u32>,
    /// `false` sends without io_uring, even where the system allows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub io_uring: Option<bool>,
    /// Certificate and key for `wss`; without them players connect by `ws`.
    pub tls: Option<EdgeTlsConfig>,
    /// Obtains and renews that certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acme: Option<AcmeConfig>,
}

impl Default for EdgeConfig {
    fn default() -> Self {
        Self {
            threads: 0,
            connections_max: 4096,
            connections_per_address_max: 4096,
            proxies: Vec::new(),
            proxies_speak: ProxySpeech::default(),
            view_radius_m: limits::VIEW_RADIUS_M,
            visible_max: limits::VISIBLE_DEFAULT,
            steer_after_s: None,
            io_uring: None,
            tls: None,
            acme: None,
        }
    }
}

/// How a proxy says who its client is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProxySpeech {
    /// In the field `X-Forwarded-For`.
    #[default]
    XForwardedFor,
    /// By the PROXY protocol, version 1 or 2.
    ProxyProtocol,
}

impl EdgeConfig {
    /// The proxies, parsed.
    pub fn proxies(&self) -> Result<Proxies, String> {
        let networks = self.proxies.iter().map(|text| text.parse::<Network>()).collect::<Result<Vec<_>, _>>();
        let named_by = match self.proxies_speak {
            ProxySpeech::XForwardedFor => NamedBy::ForwardedFor,
            ProxySpeech::ProxyProtocol => NamedBy::ProxyProtocol,
        };
        let networks = networks.map_err(|error| format!("edge.proxies: {error}"))?;
        Ok(Proxies { networks, named_by, are_required: false })
    }
}

/// PEM files for `wss`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EdgeTlsConfig {
    /// Certificate chain.
    pub certificate: PathBuf,
    /// Key.
    pub key: PathBuf,
}

/// Operators' tools.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdminConfig {
    /// File with the bearer token that admin calls must carry, beside a certificate with the role `admin`.
    pub token_file: PathBuf,
}

/// What only a development cluster has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DevelopmentConfig {
    /// Ed25519 key (32 bytes, hex) that signs sign-in tokens; its public half goes into a new world. With it the node
    /// hands out tokens at `/play/token`.
    pub token_key: PathBuf,
    /// Who is given a token.
    #[serde(default)]
    pub tokens_for: TokensFor,
    /// Other web pages that may ask for a token: `https://host` or `http://host:port`.
    #[serde(default)]
    pub origins: Vec<String>,
}

/// To whom `/play/token` answers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TokensFor {
    /// Callers on the node's own machine.
    #[default]
    Loopback,
    /// Any client that reaches the HTTP port.
    Anyone,
}

/// The configuration file of `marchland node`, unless another is named.
pub const DEFAULT_FILE: &str = "node.toml";
/// Most nodes of a placed world.
pub const NODES_MAX: usize = marchland_router_core::roster::ROSTER_MAX;
/// Most nodes that bootstrap a world in which each gets a replica of every group.
pub const FOUNDERS_MAX: usize = marchland_router_core::REPLICAS_MAX;

/// The parser's error with a position, in place of the line that it quotes. That line may hold a secret.
fn without_excerpt(mut error: toml::de::Error, text: &str) -> toml::de::Error {
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let (line, column) = (before.split('\n').count(), before.chars().rev().take_while(|c| *c != '\n').count() + 1);
    // Without its input, the error names the key.
    error.set_input(None);
    let what = error.to_string().trim_end().replace('\n', ", ");
    serde::de::Error::custom(format!("TOML parse error at line {line}, column {column}: {what}"))
}

/// Nodes that host the realm when nothing is said: enough to survive the loss of one.
pub const REALM_HOSTS: usize = 3;

fn both_roles() -> Vec<String> {
    vec!["shard".into(), "edge".into()]
}

impl NodeConfig {
    /// Reads and checks a file. Relative paths in it are taken from its folder.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let text = text::read(path).map_err(|error| ConfigError::Unreadable { path: path.to_owned(), error })?;
        Self::parse(path, &text, &[])
    }

    /// The same with the overrides in this process's environment. They can replace [`DEFAULT_FILE`] entirely.
    pub fn load_with_environment(path: &Path) -> Result<Self, ConfigError> {
        let overrides = Override::all();
        if path == DEFAULT_FILE && matches!(path.try_exists(), Ok(false)) {
            let is_replaced = overrides.iter().any(|it| it.key == ["cluster"]);
            return if is_replaced { Self::parse(path, "", &overrides) } else { Err(ConfigError::NoDefault) };
        }
        let text = text::read(path).map_err(|error| ConfigError::Unreadable { path: path.to_owned(), error })?;
        Self::parse(path, &text, &overrides)
    }

    fn parse(path: &Path, text: &str, overrides: &[Override]) -> Result<Self, ConfigError> {
        let malformed = |it| ConfigError::Malformed { path: path.to_owned(), error: without_excerpt(it, text).into() };
        let variables = Vec::from_iter(overrides.iter().map(|it| &*it.variable)).join(", ");
        let with = if overrides.is_empty() { String::new() } else { format!("with {variables}: ") };
        let invalid = |reason: String| ConfigError::Invalid { path: path.to_owned(), reason: with.clone() + &reason };
        let mut config: Self = if overrides.is_empty() {
            toml::from_str(text).map_err(malformed)?
        } else {
            let mut merged = toml::from_str(text).map_err(malformed)?;
            overrides.iter().try_for_each(|it| it.apply(&mut merged))?;
            Self::from_value(&merged).map_err(|error| invalid(error.to_string().trim_end().replace('\n', ", ")))?
        };
        config.resolve_paths(path.parent().unwrap_or(Path::new("."))).map_err(invalid)?;
        config.validate().map_err(invalid)?;
        if let Some(backup) = &mut config.backup {
            // No other node can reach them there, and they are lost together with the data.
            backup.local |= is_inside(&backup.to, &config.data);
        }
        Ok(config)
    }

    /// Reads unchecked settings. Other crates call this and [`Self::to_toml`], so that serde's code is compiled once.
    pub fn from_table(settings: toml::Table) -> Result<Self, toml::de::Error> {
        Self::from_value(&settings.into())
    }

    /// Converts it to text first, because a second deserializer for every section takes long to compile.
    fn from_value(settings: &toml::Value) -> Result<Self, toml::de::Error> {
        let text = toml::to_string(settings).map_err(serde::de::Error::custom)?;
        toml::from_str(&text).map_err(|mut error| {
            // The error then names the key, instead of quoting a line that may hold a secret.
            error.set_input(None);
            error
        })
    }

    /// The text of its file.
    pub fn to_toml(&self) -> Result<String, toml::ser::Error> {
        toml::to_string(self)
    }

    /// Every file and folder that it names, with its key.
    pub fn paths(&mut self) -> impl Iterator<Item = (&'static str, &mut PathBuf)> {
        let (players_certificate, players_key) =
            self.edge.tls.as_mut().map(|tls| (&mut tls.certificate, &mut tls.key)).unzip();
        let (accounts_key, steam) = self.built_in_accounts.as_mut().map(|it| (&mut it.key_file, &mut it.steam)).unzip();
        let paths = [
            ("data", Some(&mut self.data)),
            ("backup.to", self.backup.as_mut().map(|it| &mut it.to).filter(|to| !marchland_admin::backup::is_url(to))),
            ("world.map", self.world.map.as_mut()),
            ("tls.authority", Some(&mut self.tls.authority)),
            ("tls.certificate", Some(&mut self.tls.certificate)),
            ("tls.key", Some(&mut self.tls.key)),
            ("tls.denied", self.tls.denied.as_mut()),
            ("edge.tls.certificate", players_certificate),
            ("edge.tls.key", players_key),
            ("edge.acme.account_key", self.edge.acme.as_mut().map(|acme| &mut acme.account_key)),
            ("admin.token_file", self.admin.as_mut().map(|admin| &mut admin.token_file)),
            ("accounts.keys_file", self.accounts.as_mut().and_then(|accounts| accounts.keys_file.as_mut())),
            ("built_in_accounts.key_file", accounts_key),
            ("built_in_accounts.steam.key_file", steam.and_then(Option::as_mut).map(|steam| &mut steam.key_file)),
            ("discovery.consul_token_file", self.discovery.as_mut().and_then(|it| it.consul_token_file.as_mut())),
            ("development.token_key", self.development.as_mut().map(|development| &mut development.token_key)),
        ];
        paths.into_iter().chain(self.website.paths()).filter_map(|(key, path)| Some((key, path?)))
    }

    fn resolve_paths(&mut self, base: &Path) -> Result<(), String> {
        for (key, path) in self.paths() {
            let kind =
                if matches!(key, "data" | "world.map" | "backup.to") { PathKind::Other } else { PathKind::Credentials };
            check_path(base, path, kind).map_err(|bad| format!("{key} {bad}"))?;
            *path = base.join(&*path);
        }
        Ok(())
    }

    /// Whether the file leaves it to this node to create the world.
    pub(crate) fn may_bootstrap(&self) -> bool {
        self.is_shard() && !self.join && !self.world.exists
    }

    /// The roles, parsed.
    pub fn roles(&self) -> Result<BTreeSet<Role>, String> {
        let roles: BTreeSet<Role> =
            self.roles.iter().map(|r| r.parse().map_err(|e| format!("roles: {e}"))).collect::<Result<_, _>>()?;
        match (roles.iter().find(|role| !role.is_nodes()), roles.is_empty()) {
            (Some(role), _) => Err(format!("roles: a node cannot be {}", role.name())),
            (_, true) => Err("roles must include shard, edge or both".into()),
            _ => Ok(roles),
        }
    }

    /// Whether it hosts replicas.
    pub fn is_shard(&self) -> bool {
        self.roles.iter().any(|r| r == Role::Shard.name())
    }

    /// Whether it terminates clients.
    pub fn is_edge(&self) -> bool {
        self.roles.iter().any(|r| r == Role::Edge.name())
    }

    /// This node.
    pub fn node_id(&self) -> NodeId {
        NodeId(self.node)
    }

    /// The world.
    pub fn world_id(&self) -> WorldId {
        WorldId(self.world.id)
    }

    /// The nodes that host the realm, with their cluster addresses.
    pub fn realm_hosts(&self) -> BTreeMap<NodeId, String> {
        let mut known: BTreeMap<u32, &String> = self.members.iter().map(|member| (member.node, &member.grpc)).collect();
        let hosts = match &self.realm {
            Some(realm) => {
                known.extend(realm.addresses.iter().map(|address| (address.node, &address.grpc)));
                realm.nodes.clone()
            }
            None => known.keys().copied().take(if known.len() < REALM_HOSTS { 1 } else { REALM_HOSTS }).collect(),
        };
        hosts.iter().filter_map(|host| Some((NodeId(*host), (*known.get(host)?).clone()))).collect()
    }

    /// Its certificates.
    pub fn tls_files(&self) -> TlsFiles {
        let TlsConfig { authority, certificate, key, denied } = self.tls.clone();
        TlsFiles { authority, certificate, key, denied }
    }
}

#[cfg(test)]
pub(crate) fn sample() -> NodeConfig {
    toml::from_str(include_str!("sample.toml")).unwrap()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_file_is_enough_and_round_trips() {
        let config = sample();
        assert_eq!(config.validate(), Ok(()));
        let text = toml::to_string(&config).unwrap();
        assert_eq!(toml::from_str::<NodeConfig>(&text).unwrap(), config);
    }

    #[test]
    fn unknown_keys_are_errors() {
        let text = toml::to_string(&sample()).unwrap().replace("[world]", "[world]\nnmae = \"x\"");
        assert!(toml::from_str::<NodeConfig>(&text).unwrap_err().to_string().contains("nmae"));
    }

    #[test]
    fn relations_are_checked_and_named() {
        type Break = fn(&mut NodeConfig);
        let cases: [(Break, &str); 28] = [
            (|c| c.members = (1..=9).map(|node| MemberConfig { node, ..c.members[0].clone() }).collect(), "at most 7"),
            (|c| c.members = (1..=3).map(|node| MemberConfig { node, ..c.members[0].clone() }).collect(), "different"),
            (|c| c.members[0].node = 0, "members[].node"),
            (|c| c.members[0].grpc = "https://node-1:7101".into(), "members[].grpc"),
            (|c| c.members[0].grpc = "10.0.0.256:7101".into(), "members[].grpc"),
            (|c| c.members[0].ws = "w".repeat(263), "262 bytes"),
            (|c| c.listen.http = "7201".into(), "listen.http"),
            (|c| c.listen.ws = "localhost:73010".into(), "listen.ws"),
            (|c| c.listen.ws = "0.0.0.0:7101".into(), "another port than listen.grpc"),
            (|c| (c.raft.heartbeat_ms, c.raft.election_ms) = (2_001, 5_000), "heartbeat_ms"),
            (|c| c.raft.election_step_ms = u64::MAX, "election_step_ms"),
            (|c| c.storage.checkpoint_log_mb = 1 << 20, "checkpoint_log_mb"),
            (|c| c.world.grid = GridConfig { columns: 65, rows: 64 }, "world.grid has 4160"),
            (
                |c| {
                    c.world.ground = GroundConfig::Open { side_m: 30.0 };
                    c.world.grid.rows = 4;
                },
                "10 m",
            ),
            (
                |c| {
                    c.world.ground = GroundConfig::Open { side_m: 30.0 };
                    c.world.map = Some("town.tmx".into());
                },
                "world.map",
            ),
            (|c| c.world.map_reader = Some(4), "world.map_reader must be between 1 and 3"),
            (|c| c.world.vaults = Some(0), "world.vaults must be between 1 and 64"),
            (|c| c.world.name.clear(), "world.name"),
            (|c| c.node = 0, "node"),
            (|c| c.cluster = "a b".into(), "cluster"),
            (|c| c.roles = vec!["king".into()], "king"),
            (|c| c.roles.clear(), "roles"),
            (|c| c.members.push(c.members[0].clone()), "twice"),
            (|c| c.node = 9, "not listed in members"),
            (|c| c.raft.election_ms = 200, "election_ms"),
            (|c| c.storage.reserve_mb = 1, "reserve_mb"),
            (|c| c.edge.visible_max = 257, "visible_max"),
            (|c| c.rules.stuck_after_ms = 999, "stuck_after_ms"),
        ];
        for (break_it, word) in cases {
            let mut config = sample();
            break_it(&mut config);
            let error = config.validate().unwrap_err();
            assert!(error.contains(word), "{error} does not name {word}");
        }
    }

    #[test]
    fn the_realm_lives_where_it_is_told_or_on_the_first_members() {
        let mut config = sample();
        let members = |numbers: &[u32]| {
            let member = |&node: &u32| MemberConfig {
                node,
                grpc: format!("n{node}:1"),
                ws: format!("ws://n{node}:2"),
                http: None,
            };
            numbers.iter().map(member).collect::<Vec<_>>()
        };
        let hosts =
            |config: &NodeConfig| config.realm_hosts().into_iter().map(|(node, at)| (node.0, at)).collect::<Vec<_>>();
        let at = |node: u32| (node, format!("n{node}:1"));
        config.members = members(&[5, 1, 4, 2, 3]);
        assert_eq!(hosts(&config), [at(1), at(2), at(3)]);
        config.members = members(&[1]);
        assert_eq!(hosts(&config), [at(1)]);
        let elsewhere = |node: u32| RealmAddress { node, grpc: format!("n{node}:1") };
        config.realm = Some(RealmConfig { nodes: vec![7, 1, 8], addresses: vec![elsewhere(7), elsewhere(8)] });
        assert_eq!(config.validate(), Ok(()));
        assert_eq!(hosts(&config), [at(1), at(7), at(8)]);
        let text = toml::to_string(&config).unwrap();
        assert_eq!(toml::from_str::<NodeConfig>(&text).unwrap(), config);
        let realm = |nodes: &[u32], addresses: &[u32]| RealmConfig {
            nodes: nodes.to_vec(),
            addresses: addresses.iter().copied().map(elsewhere).collect(),
        };
        for (bad, word) in [
            (realm(&[], &[]), "1 to 7"),
            (realm(&[1, 7], &[7]), "odd"),
            (realm(&[1, 1, 7], &[7]), "once"),
            (realm(&[0], &[]), "start at 1"),
            (realm(&[1, 2, 3, 4, 5, 6, 7, 8, 9], &[2, 3, 4, 5, 6, 7, 8, 9]), "1 to 7"),
            (realm(&[1, 7, 8], &[7]), "must list node 8"),
            (realm(&[1], &[7]), "must not list node 7"),
            (realm(&[1], &[1]), "must not list node 1"),
            (realm(&[1, 7, 8], &[7, 8, 8]), "twice"),
        ] {
            config.realm = Some(bad);
            let error = config.validate().unwrap_err();
            assert!(error.contains(word), "{error} does not say {word}");
        }
    }

    #[test]
    fn a_missing_file_is_named() {
        let error = NodeConfig::load(Path::new("nowhere/node.toml")).unwrap_err().to_string();
        assert!(error.contains("nowhere/node.toml"), "{error}");
    }
}
