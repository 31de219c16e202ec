//! The data folder of a single-machine cluster: made at the first `up`, taken up again by every later one.
//!
//! ```text
//! DATA/cluster.toml            what this folder is: nodes, worlds, ports; written first
//! DATA/lock                    held while an `up` runs
//! DATA/authority.{pem,key}     development authority of the cluster
//! DATA/admin.{pem,key,token}   what operators' tools present
//! DATA/admin.toml              their profile
//! DATA/token.key               signs development tokens
//! DATA/accounts.key            proves the tokens of built-in accounts
//! DATA/website.key             an API key with every scope; it also signs webhooks
//! DATA/node-K/node.toml, node.{pem,key}, node.log, data/
//! DATA/node-K/added            marks a node that `up --add-node` has added
//! DATA/node-K/players.{pem,key}  what players are shown, with --tls
//! ```
//!
//! Every world has as many nodes as the others, and shares none. Nodes are numbered over all worlds: the first ones are
//! the first world's, and host the realm of all.

use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use marchland_node::config::{
    self, AdminConfig, ApiKeyConfig, BuiltInConfig, CharactersConfig, DemoEdition, DevelopmentConfig, EdgeConfig,
    GridConfig, GroundConfig, ListenConfig, MemberConfig, NodeConfig, REALM_HOSTS, RaftConfig, RealmAddress,
    RealmConfig, RulesConfig, StorageConfig, TlsConfig, TokensFor, WebhookConfig, WebsiteConfig, WorldConfig,
};
use marchland_os::{self as os, Access};
use marchland_proto::net::{
    Authority, PeerIdentity, Role, SecurityError, make_authority, make_node_certificate, make_operator_certificate,
    make_server_certificate,
};
use marchland_storage::disk::LOCK_FILE;
use marchland_types::seam::Entropy;
use marchland_types::{NodeId, WorldId, text};
use serde::{Deserialize, Serialize};

use super::claim::{Claim, no_node_runs, ports_are_free};
use super::plan::NODES_MAX;
pub use super::plan::{Asked, ClusterPlan, OwnMap};

const FORMAT: u32 = 1;
const WEBSITE_KEY: &str = "website.key";
const ACCOUNTS_KEY: &str = "accounts.key";
const ADDED: &str = "added";
/// What players may call this machine when they connect by TLS. The first one is for clients that ask for it whatever
/// the address is.
const PLAYERS_NAMES: [&str; 4] = ["marchland.cluster", "localhost", "127.0.0.1", "::1"];
/// Where Godot's editor serves a web export that it runs: such a page may ask for a token.
const EDITOR_ORIGINS: [&str; 2] = ["http://localhost:8060", "http://127.0.0.1:8060"];

/// What a cluster's folder is for. A later `up` must ask for the same.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterFile {
    /// Version of this file.
    pub format: u32,
    /// Name of the cluster, random.
    pub cluster: String,
    /// Number of nodes that it began with, of all worlds together.
    pub nodes: u32,
    /// Names of the worlds, in the order of their numbers.
    #[serde(default)]
    pub worlds: Vec<String>,
    /// The id of the first one, if it is not 1. A restored world keeps its id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first_world: Option<u32>,
    /// The one world's name, as it was written before there could be several.
    #[serde(default, skip_serializing)]
    world: Option<String>,
    /// The ground of each.
    pub ground: GroundConfig,
    /// The map of each, if it is not the demo map.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub map: Option<OwnMap>,
    /// The regions of each.
    #[serde(default)]
    pub grid: GridConfig,
    /// The vaults of each, if their number was chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vaults: Option<u32>,
    /// Replicas of each region and vault, if the worlds were placed from the start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<u32>,
    /// Animals of each region.
    #[serde(default)]
    pub animals: u32,
    /// The edition of the demo. Folders without it are older than the village edition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edition: Option<DemoEdition>,
    /// Whether the demo has its social features. Folders without it are older, and get them with their next upgrade.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub social: Option<bool>,
    /// The same for its instances, which it has only together with those features.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instances: Option<bool>,
    /// The same for its economy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub economy: Option<bool>,
    /// The same for its sprint, door and inn.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub movement: Option<bool>,
    /// Where events are posted during the current run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook: Option<String>,
    /// Node k listens on this plus 100, 200 and 300, plus k.
    pub base_port: u16,
}

/// Why the folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LayoutError {
    /// The file system refused.
    #[error("{path}: {error}")]
    Io {
        /// The file or folder.
        path: PathBuf,
        /// What the operating system said.
        error: io::Error,
    },
    /// It holds something else.
    #[error("{path} is not empty and does not contain a cluster")]
    NotOurs {
        /// Which folder.
        path: PathBuf,
    },
    /// It holds a cluster of another shape.
    #[error(
        "{path} contains a cluster with {what} {found}, but you asked for {expected}: omit the option or use another \
         --data folder{}",
        match *what {
            "map" => ", or add --upgrade to give the world this map",
            "nodes" => ". To add a node while the cluster runs, use `up --add-node`",
            "replicas" => ". To change them while the cluster runs, use `admin world replicas`",
            _ => "",
        }
    )]
    OtherShape {
        /// Which folder.
        path: PathBuf,
        /// What differs.
        what: &'static str,
        /// What is there.
        found: String,
        /// What was asked for.
        expected: String,
    },
    /// A cluster runs there.
    #[error("{path} is in use: {who} is already running; stop it or wait for it to exit")]
    InUse {
        /// The folder that is locked.
        path: PathBuf,
        /// What runs.
        who: String,
    },
    /// Another process has ports that the nodes need.
    #[error("some ports are unavailable (use --base-port to choose others): {0}")]
    Ports(String),
    /// Made by a newer version.
    #[error("{path} has format {found}; this version reads up to {FORMAT}")]
    Newer {
        /// Which file.
        path: PathBuf,
        /// Its format.
        found: u32,
    },
    /// A file of the folder is damaged.
    #[error("{path}: {reason}")]
    Damaged {
        /// Which file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// A certificate could not be made.
    #[error(transparent)]
    Security(#[from] SecurityError),
    /// The values do not make a configuration.
    #[error("{0}")]
    Invalid(String),
}

/// A cluster's folder, ready to start from.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The folder, absolute.
    pub data: PathBuf,
    /// What it is.
    pub cluster: ClusterFile,
    /// Every node's configuration file and contents.
    pub nodes: Vec<(PathBuf, NodeConfig)>,
    /// What operators' tools present as bearer.
    pub admin_token: String,
    /// The executable that the nodes run, if it is not this program.
    pub server: Option<PathBuf>,
    _claim: Claim,
}

/// A folder that is this process's alone. Nothing but its lock was written yet.
pub(super) struct Claimed {
    data: PathBuf,
    cluster: ClusterFile,
    nodes: Vec<NodeConfig>,
    claim: Claim,
    /// The folder held no cluster when its lock was taken.
    is_new: bool,
}

/// Checks what only the demo world limits.
///
/// # Errors
/// What is wrong, with the key.
#[cfg(feature = "demo")]
pub fn check_demo(world: &WorldConfig) -> Result<(), String> {
    use frontier::ANIMALS_MAX;
    if world.animals > ANIMALS_MAX {
        return Err(format!("world.animals must be at most {ANIMALS_MAX}"));
    }
    features_of(world).check().map_err(|error| error.to_string())
}

/// The demo's features that a world's configuration turns on.
#[cfg(feature = "demo")]
#[must_use]
pub fn features_of(world: &WorldConfig) -> frontier::Features {
    let &WorldConfig { social, instances, economy, movement, .. } = world;
    frontier::Features { social, instances, economy, movement }
}

/// Whether `name` has the form that `up` gives to its clusters.
pub fn is_cluster_of_up(name: &str) -> bool {
    name.strip_prefix("dev-").is_some_and(|id| id.len() == 8 && u32::from_str_radix(id, 16).is_ok())
}

impl ClusterFile {
    /// A new cluster as it is asked for.
    fn new(asked: &Asked, entropy: &impl Entropy) -> Result<(Self, ClusterPlan), LayoutError> {
        let plan = asked.clone().afresh()?;
        let cluster = Self {
            format: FORMAT,
            cluster: format!("dev-{:08x}", entropy.next_u64() as u32),
            nodes: plan.nodes,
            worlds: plan.worlds.clone(),
            first_world: asked.first_world,
            world: None,
            ground: plan.ground,
            map: plan.map.clone(),
            grid: plan.grid,
            animals: plan.animals,
            vaults: asked.vaults,
            replicas: asked.replicas,
            edition: Some(asked.edition.unwrap_or_default()),
            instances: Some(asked.instances.unwrap_or(true)),
            economy: Some(asked.economy.unwrap_or(true)),
            movement: Some(asked.movement.or(asked.instances).unwrap_or(true)),
            social: Some(asked.social.unwrap_or(asked.edition.unwrap_or_default() == DemoEdition::Village)),
            webhook: asked.webhook.clone(),
            base_port: plan.base_port,
        };
        Ok((cluster, plan))
    }

    /// `None` if there is none.
    pub(super) fn read(path: &Path) -> Result<Option<Self>, LayoutError> {
        let text = match text::read(path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(at(path, error)),
        };
        let mut found: Self =
            toml::from_str(&text).map_err(|e| LayoutError::Damaged { path: path.to_owned(), reason: e.to_string() })?;
        if found.format > FORMAT {
            return Err(LayoutError::Newer { path: path.to_owned(), found: found.format });
        }
        found.worlds.extend(found.world.take());
        Ok(Some(found))
    }

    fn node_configs(&self, tls: bool) -> Result<Vec<NodeConfig>, LayoutError> {
        let node = |k| {
            let members = self.beside(k).map(|k| member(self, k, tls)).collect();
            let config = node_config(self, k, members, tls);
            config.validate().map_err(LayoutError::Invalid)?;
            #[cfg(feature = "demo")]
            check_demo(&config.world).map_err(LayoutError::Invalid)?;
            Ok(config)
        };
        (1..=self.nodes).map(node).collect()
    }

    /// The number of nodes, including those that were added.
    pub(super) fn nodes_in(&self, data: &Path) -> u32 {
        let is_added = |node: &u32| data.join(format!("node-{node}")).join(ADDED).exists();
        (self.nodes + 1..).take_while(is_added).last().unwrap_or(self.nodes)
    }

    /// The configuration of a node that joins the first world.
    fn joiner(&self, node: u32, tls: bool) -> NodeConfig {
        // The founders may all have left, so it also knows the nodes that were added last.
        let known = self.beside(1).chain(self.nodes + 1..=node).rev().take(config::NODES_MAX);
        let mut members: Vec<_> = known.map(|k| member(self, k, tls)).collect();
        members.reverse();
        NodeConfig { node, join: true, listen: listen(self, node), ..node_config(self, 1, members, tls) }
    }

    /// Writes the folder of one more node, which the running `up` and every later one will start.
    pub(super) fn write_added(&self, data: &Path) -> Result<NodeConfig, LayoutError> {
        let node = self.nodes_in(data) + 1;
        if node > NODES_MAX {
            return Err(LayoutError::Invalid(format!("cannot run more than {NODES_MAX} nodes on one machine")));
        }
        let (config, folder) = (self.joiner(node, serves_by_tls(data)), data.join(format!("node-{node}")));
        ports_are_free([&config])?;
        // Not recursive: it must fail if the folder is there.
        os::private_folder().create(&folder).map_err(|e| at(&folder, e))?;
        let (_, config) = write_node(data, &authority(data, &self.cluster)?, &config)?;
        write(&folder.join(ADDED), b"", false).map(|()| config)
    }

    fn nodes_per_world(&self) -> u32 {
        self.nodes / (self.worlds.len() as u32).max(1)
    }

    /// The world of a node: its number, and its name.
    fn world_of(&self, node: u32) -> (WorldId, &str) {
        let index = (node - 1) / self.nodes_per_world();
        (WorldId(index.saturating_add(self.first_world.unwrap_or(1))), &self.worlds[index as usize])
    }

    /// The nodes of the same world as this one.
    fn beside(&self, node: u32) -> RangeInclusive<u32> {
        let first = (node - 1) / self.nodes_per_world() * self.nodes_per_world();
        first + 1..=first + self.nodes_per_world()
    }
}

/// The first nodes of all host the realm, as far as the first world has so many.
fn realm(cluster: &ClusterFile, members: &[MemberConfig], tls: bool) -> RealmConfig {
    let hosts = if (cluster.nodes_per_world() as usize) < REALM_HOSTS { 1 } else { REALM_HOSTS as u32 };
    let elsewhere = (1..=hosts).filter(|host| !members.iter().any(|member| member.node == *host));
    let address = |host| RealmAddress { node: host, grpc: member(cluster, host, tls).grpc };
    RealmConfig { nodes: (1..=hosts).collect(), addresses: elsewhere.map(address).collect() }
}

impl Layout {
    /// Makes the folder, or takes up the one that is there.
    pub fn open(asked: impl Into<Asked>, entropy: &impl Entropy) -> Result<Self, LayoutError> {
        Claimed::take(asked.into(), entropy)?.write(entropy)
    }

    /// The file that appears when `up --add-node` has written the next node's folder.
    pub(super) fn next_marker(&self) -> PathBuf {
        self.data.join(format!("node-{}", self.nodes.len() + 1)).join(ADDED)
    }

    /// Takes that node in.
    pub(super) fn load_added(&mut self) -> Result<(PathBuf, NodeConfig), LayoutError> {
        let path = self.next_marker().with_file_name("node.toml");
        let config = NodeConfig::load(&path).map_err(|e| LayoutError::Invalid(e.to_string()))?;
        self.nodes.push((path.clone(), config.clone()));
        Ok((path, config))
    }

    /// Writes the files of one more node, which joins the first world. A later `up` does not start it.
    pub(super) fn add_node(&mut self) -> Result<(PathBuf, NodeConfig), LayoutError> {
        let config = self.cluster.joiner(self.nodes.len() as u32 + 1, self.nodes[0].1.edge.tls.is_some());
        let written = write_node(&self.data, &authority(&self.data, &self.cluster.cluster)?, &config)?;
        self.nodes.push(written.clone());
        Ok(written)
    }
}

/// What may lie in a folder whose cluster was never finished: its maker died between the lock and `cluster.toml`.
fn is_begun(name: &std::ffi::OsStr) -> bool {
    // An earlier release called its temporary file `cluster.new`.
    [LOCK_FILE, "cluster.new", "lost+found"].iter().any(|begun| name == *begun) || os::is_part_of(name, "cluster.toml")
}

impl Claimed {
    /// Takes the folder for this process, and finds out which cluster it is or will be.
    pub(super) fn take(asked: Asked, entropy: &impl Entropy) -> Result<Self, LayoutError> {
        let file = asked.data.join("cluster.toml");
        if !file.exists() {
            // Whatever is wrong with the order is told before a folder is made for it.
            let (cluster, plan) = ClusterFile::new(&asked, entropy)?;
            cluster.node_configs(plan.tls)?;
            create_dir(&asked.data)?;
            let entries = std::fs::read_dir(&asked.data).and_then(Iterator::collect::<Result<Vec<_>, _>>);
            let entries = entries.map_err(|e| at(&asked.data, e))?;
            if entries.iter().any(|entry| !is_begun(&entry.file_name())) {
                return Err(LayoutError::NotOurs { path: asked.data });
            }
        }
        let data = os::canonicalize(&asked.data).map_err(|e| at(&asked.data, e))?;
        let asked = Asked { data: data.clone(), ..asked };
        let claim = Claim::take(&data)?;
        // Looked at anew: another process may have made it before this one had the lock.
        let found = ClusterFile::read(&data.join("cluster.toml"))?;
        let is_new = found.is_none();
        let (cluster, plan) = match found {
            Some(found) => {
                no_node_runs(&data, found.nodes_in(&data))?;
                // A folder that is older than a feature of the demo gets it with its next upgrade.
                let added = asked.changes_map.then_some(true);
                let (social, instances) = (found.social.or(added), found.instances.or(added));
                let (economy, movement) = (found.economy.or(added), found.movement.or(added.and(instances)));
                let (webhook, plan) = (asked.webhook.clone(), asked.of(&found, serves_by_tls(&data))?);
                (
                    ClusterFile {
                        base_port: plan.base_port,
                        map: plan.map.clone(),
                        social,
                        instances,
                        economy,
                        movement,
                        webhook,
                        ..found
                    },
                    plan,
                )
            }
            None => ClusterFile::new(&asked, entropy)?,
        };
        let mut nodes = cluster.node_configs(plan.tls)?;
        nodes.extend((cluster.nodes + 1..=cluster.nodes_in(&data)).map(|node| cluster.joiner(node, plan.tls)));
        Ok(Self { data, cluster, nodes, claim, is_new })
    }

    /// Everything that a new cluster puts into its folder, with the folder's lock. `None` if the cluster existed.
    pub(super) fn new_entries(&self) -> Option<(Vec<PathBuf>, Claim)> {
        let nodes = self.nodes.iter().map(|config| format!("node-{}", config.node));
        let files = [
            "authority.pem",
            "authority.key",
            "admin.pem",
            "admin.key",
            "admin.token",
            marchland_admin::profile::FILE,
            "token.key",
            ACCOUNTS_KEY,
            WEBSITE_KEY,
            "cluster.toml",
            LOCK_FILE,
        ];
        let entries = nodes.chain(files.map(str::to_owned)).map(|name| self.data.join(name));
        self.is_new.then(|| (entries.collect(), self.claim.clone()))
    }

    /// Refuses ports that another process has.
    pub(super) fn ports_are_free(&self) -> Result<(), LayoutError> {
        ports_are_free(&self.nodes)
    }

    /// What [`Claimed::write`] writes anew, as it is before.
    pub(super) fn written(&self) -> Vec<(PathBuf, Vec<u8>)> {
        let nodes = self.nodes.iter().map(|config| self.data.join(format!("node-{}", config.node)).join("node.toml"));
        let files = std::iter::once(self.data.join("cluster.toml")).chain(nodes);
        files.filter_map(|path| Some((path.clone(), text::read_at_most(&path, text::FILE_MAX_MIB).ok()?))).collect()
    }

    /// Writes what is missing, and every node's configuration anew.
    pub(super) fn write(self, entropy: &impl Entropy) -> Result<Layout, LayoutError> {
        let Self { data, cluster, nodes: configs, claim, .. } = self;
        // One that an earlier version made is readable by others.
        os::set_access(&data, Access::PrivateFolder).map_err(|e| at(&data, e))?;
        // First: whatever else is missing is made by the next `up`, for the same cluster.
        let text = toml::to_string(&cluster).map_err(|e| LayoutError::Invalid(e.to_string()))?;
        write(&data.join("cluster.toml"), text.as_bytes(), false)?;
        let authority = authority(&data, &cluster.cluster)?;
        let admin_token = secret(&data.join("admin.token"), "", entropy)?;
        secret(&data.join("token.key"), "", entropy)?;
        secret(&data.join(ACCOUNTS_KEY), "", entropy)?;
        // The form of Standard Webhooks. 64 hex digits are also valid base64.
        secret(&data.join(WEBSITE_KEY), "whsec_", entropy)?;
        // Idempotency keys belong to an operator's name, which must stay when a restore renames the cluster.
        let operator = identity(&cluster.cluster, 0, [Role::Admin].into(), None);
        signed(&data.join("admin"), || make_operator_certificate(&authority, &operator, "developer", None))?;
        let nodes = configs.iter().map(|config| write_node(&data, &authority, config)).collect::<Result<_, _>>()?;
        Ok(Layout { data, cluster, nodes, admin_token, server: None, _claim: claim })
    }
}

fn write_node(data: &Path, authority: &Authority, config: &NodeConfig) -> Result<(PathBuf, NodeConfig), LayoutError> {
    let folder = data.join(format!("node-{}", config.node));
    create_dir(&folder)?;
    let roles = [Role::Shard, Role::Edge].into();
    certificate(&folder.join("node"), authority, || {
        identity(&config.cluster, config.node, roles, Some([config.world_id()].into()))
    })?;
    if config.edge.tls.is_some() {
        signed(&folder.join("players"), || make_server_certificate(authority, &config.cluster, &PLAYERS_NAMES))?;
    }
    let path = folder.join("node.toml");
    let text = config.to_toml().map_err(|e| LayoutError::Invalid(e.to_string()))?;
    write(&path, text.as_bytes(), false)?;
    Ok((path.clone(), NodeConfig::load(&path).map_err(|e| LayoutError::Invalid(e.to_string()))?))
}

/// Whether the cluster served players by TLS when it ran last. That is no part of its shape, so it stands in its nodes'
/// configurations alone.
fn serves_by_tls(data: &Path) -> bool {
    let config = NodeConfig::load(&data.join("node-1").join("node.toml"));
    config.is_ok_and(|config| config.edge.tls.is_some())
}

fn identity(
    cluster: &str,
    node: u32,
    roles: std::collections::BTreeSet<Role>,
    worlds: Option<std::collections::BTreeSet<WorldId>>,
) -> PeerIdentity {
    PeerIdentity { cluster: cluster.to_owned(), node: NodeId(node), roles, worlds }
}

fn listen(cluster: &ClusterFile, k: u32) -> ListenConfig {
    let [grpc, http, ws] = [100, 200, 300].map(|offset| format!("127.0.0.1:{}", cluster.base_port + offset + k as u16));
    ListenConfig { grpc, http, ws }
}

fn member(cluster: &ClusterFile, k: u32, tls: bool) -> MemberConfig {
    let ListenConfig { grpc, http, ws } = listen(cluster, k);
    MemberConfig {
        node: k,
        grpc,
        ws: format!("{}://{ws}", if tls { "wss" } else { "ws" }),
        http: Some(format!("http://{http}")),
    }
}

fn node_config(cluster: &ClusterFile, k: u32, members: Vec<MemberConfig>, tls: bool) -> NodeConfig {
    let (id, name) = cluster.world_of(k);
    let realm = realm(cluster, &members, tls);
    NodeConfig {
        cluster: cluster.cluster.clone(),
        node: k,
        data: "data".into(),
        roles: vec!["shard".into(), "edge".into()],
        join: false,
        invited: false,
        discovery: None,
        telemetry: config::TelemetryConfig::default(),
        zone: String::new(),
        // It was named for this run.
        backup: None,
        backed_up_within: None,
        plain_text: None,
        copy_may_use: Vec::from_iter(cluster.webhook.as_ref().map(|_| config::Outside::Webhooks)),
        listen: listen(cluster, k),
        tls: TlsConfig {
            authority: "../authority.pem".into(),
            certificate: "node.pem".into(),
            key: "node.key".into(),
            denied: None,
        },
        members,
        realm: Some(realm),
        world: WorldConfig {
            ground: cluster.ground,
            map: cluster.map.as_ref().map(|map| map.file.clone()),
            map_reader: cluster.map.as_ref().and_then(|map| map.reader),
            grid: cluster.grid,
            vaults: cluster.vaults,
            replicas: cluster.replicas,
            animals: cluster.animals,
            edition: cluster.edition.unwrap_or_default(),
            instances: cluster.instances == Some(true) && cluster.social == Some(true) && cfg!(feature = "demo"),
            movement: cluster.movement == Some(true) && cluster.social == Some(true) && cfg!(feature = "demo"),
            economy: cluster.economy == Some(true) && cluster.social == Some(true) && cfg!(feature = "demo"),
            social: cluster.social == Some(true) && cfg!(feature = "demo"),
            ..WorldConfig::new(id.0, name)
        },
        raft: RaftConfig::default(),
        storage: StorageConfig::default(),
        rules: RulesConfig::default(),
        edge: EdgeConfig {
            tls: tls.then(|| marchland_node::config::EdgeTlsConfig {
                certificate: "players.pem".into(),
                key: "players.key".into(),
            }),
            ..EdgeConfig::default()
        },
        admin: Some(AdminConfig { token_file: "../admin.token".into() }),
        accounts: None,
        built_in_accounts: Some(BuiltInConfig {
            key_file: Path::new("..").join(ACCOUNTS_KEY),
            // All players and bots of a development cluster share one address.
            sign_ups_per_minute: Some(6_000),
            ..BuiltInConfig::default()
        }),
        characters: CharactersConfig::default(),
        website: website(cluster),
        development: Some(DevelopmentConfig {
            token_key: "../token.key".into(),
            tokens_for: TokensFor::default(),
            origins: EDITOR_ORIGINS.map(str::to_owned).to_vec(),
        }),
    }
}

fn website(cluster: &ClusterFile) -> WebsiteConfig {
    let (name, secret_file) = ("development".to_owned(), Path::new("..").join(WEBSITE_KEY));
    let key = ApiKeyConfig { name, secret_file, scopes: vec!["*".into(), marchland_admin::EVENTS_SCOPE.into()] };
    let webhook =
        |url| WebhookConfig { name: key.name.clone(), url, secret_file: key.secret_file.clone(), types: Vec::new() };
    WebsiteConfig { webhooks: Vec::from_iter(cluster.webhook.clone().map(webhook)), keys: vec![key] }
}

fn at(path: &Path, error: io::Error) -> LayoutError {
    LayoutError::Io { path: path.to_owned(), error }
}

/// Creates a folder and its parents.
pub fn create_dir(path: &Path) -> Result<(), LayoutError> {
    os::private_folder().recursive(true).create(path).map_err(|e| at(path, e))
}

/// Writes a whole file or none of it; `private` ones are readable by their owner alone.
pub fn write(path: &Path, bytes: &[u8], private: bool) -> Result<(), LayoutError> {
    let access = if private { Access::Private } else { Access::Public };
    os::replace_file(path, bytes, access).map_err(|e| at(path, e))
}

/// 32 random bytes in hex, made once.
fn secret(path: &Path, prefix: &str, entropy: &impl Entropy) -> Result<String, LayoutError> {
    if !path.exists() {
        let mut bytes = [0; 32];
        entropy.fill(&mut bytes);
        write(path, format!("{prefix}{}", hex::encode(bytes)).as_bytes(), true)?;
    }
    Ok(text::read(path).map_err(|e| at(path, e))?.trim().to_owned())
}

fn authority(data: &Path, cluster: &str) -> Result<Authority, LayoutError> {
    let (certificate, key) = (data.join("authority.pem"), data.join("authority.key"));
    if !(certificate.exists() && key.exists()) {
        let made = make_authority(cluster)?;
        write(&key, made.key_pem.as_bytes(), true)?;
        write(&certificate, made.certificate_pem.as_bytes(), false)?;
    }
    let read = |path: &Path| text::read(path).map_err(|e| at(path, e));
    Ok(Authority { certificate_pem: read(&certificate)?, key_pem: read(&key)? })
}

fn certificate(stem: &Path, authority: &Authority, identity: impl FnOnce() -> PeerIdentity) -> Result<(), LayoutError> {
    signed(stem, || make_node_certificate(authority, &identity()))
}

/// Certificate and key, made once.
fn signed(stem: &Path, make: impl FnOnce() -> Result<(String, String), SecurityError>) -> Result<(), LayoutError> {
    let (certificate, key) = (stem.with_extension("pem"), stem.with_extension("key"));
    if !(certificate.exists() && key.exists()) {
        let (certificate_pem, key_pem) = make()?;
        write(&key, key_pem.as_bytes(), true)?;
        write(&certificate, certificate_pem.as_bytes(), false)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
