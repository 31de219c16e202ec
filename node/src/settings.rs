//! A node's configuration, in the types of its parts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use marchland_accounts::{BuiltIn, CharacterRules};
use marchland_admin::AdminToken;
use marchland_edge::{EdgeLimits, InterestConfig, Proxies};
use marchland_proto::net::PlayersTls;
use marchland_raft::{Limits, Timings};
use marchland_region::StepBudget;
use marchland_router::Accounts;
use marchland_router_core::TokenSigner;
use marchland_storage::checkpoint::CheckpointOptions;
use marchland_storage::keyed::{KeyedEngine, KeyedOptions};
use marchland_storage::log::LogOptions;
use marchland_types::seam::Entropy;
use marchland_types::{Incarnation, NodeId, ReplicaId, WorldId, text};

use crate::config::keys::{SettingsError, read_seed};
use crate::config::{BuiltInConfig, GridConfig, KeyedEngineConfig, MemberConfig, NodeConfig};
use crate::error::NodeError;
use crate::seams::SystemEntropy;

/// What a node is told, in the types of its parts.
#[derive(Clone)]
pub struct NodeSettings {
    /// The cluster, as in its certificates.
    pub cluster: String,
    /// This node.
    pub node: NodeId,
    /// The world.
    pub world: WorldId,
    /// Its name.
    pub world_name: String,
    /// Where everything is kept.
    pub data: PathBuf,
    /// Bytes that must stay free.
    pub reserve_bytes: u64,
    /// Cluster address to listen on.
    pub listen_grpc: String,
    /// Address for players; `None` for a node that serves none.
    pub listen_ws: Option<String>,
    /// Whether it hosts replicas.
    pub shard: bool,
    /// Every node that hosts replicas: cluster address, and address for players.
    pub members: BTreeMap<NodeId, Member>,
    /// It comes to a world that exists, and waits to be added.
    pub joins: bool,
    /// It adds itself.
    pub is_invited: bool,
    /// What it shares failures with; may be empty.
    pub zone: String,
    /// The section `[world]` of its configuration, for backups.
    pub world_section: String,
    /// Every node that hosts the realm, with its cluster address.
    pub realm: BTreeMap<NodeId, String>,
    /// Sizes of the raft log.
    pub log: LogOptions,
    /// Which checkpoints are kept.
    pub checkpoints: CheckpointOptions,
    /// The time within which deleted data leaves the node's files. With `None`, it stays until it is overwritten.
    pub erase_within: Option<Duration>,
    /// Cache of the keyed store, and the engine of a new one.
    pub keyed: KeyedOptions,
    /// Timings of raft.
    pub timings: Timings,
    /// Sizes of raft.
    pub limits: Limits,
    /// How long rules may take.
    pub budget: StepBudget,
    /// Loops of the edge.
    pub edge_workers: usize,
    /// How much the edge takes on.
    pub edge_limits: EdgeLimits,
    /// How long a player may stay in another edge's area.
    pub steer_after: Option<Duration>,
    /// Whether the edge may use io_uring.
    pub io_uring: bool,
    /// Proxies before the edge.
    pub proxies: Proxies,
    /// Who sees whom.
    pub interest: InterestConfig,
    /// TLS for players.
    pub edge_tls: Option<PlayersTls>,
    /// Seed of a new world.
    pub seed: u64,
    /// Regions of the world.
    pub grid: GridConfig,
    /// Vaults of the world.
    pub vaults: u32,
    /// Replicas of each region and vault of a new world. `None`: one on every node.
    pub replicas: Option<u32>,
    /// This node was part of the world before: with an empty data folder it founds none.
    pub world_exists: bool,
    /// A world that has other rules than this build is waited for until it has these; else the node ends.
    pub awaits_rules: bool,
    /// The world stores even its first rules, so that the stock server can run it.
    pub is_published: bool,
    /// With an empty data folder, it takes over its node number even from a process that still answers.
    pub replaces: bool,
    /// A region's owner runs each tick twice, and logs an error if the results differ.
    pub checks_determinism: bool,
    /// Identifies the executable in the log: see [`marchland_region::Provenance`].
    pub build: u32,
    /// Verifies sign-in tokens of a new world.
    pub token_key: [u8; 32],
    /// The site whose tokens players sign in with.
    pub accounts: Option<Accounts>,
    /// Accounts that Marchland stores itself.
    pub built_in: Option<BuiltIn>,
    /// Tokens that are signed with [`NodeSettings::token_key`] are refused, because it is no longer configured.
    pub refuses_token_key: bool,
    /// Slots, and the creation and deletion of characters.
    pub characters: CharacterRules,
    /// What admin calls must carry.
    pub admin_token: Option<AdminToken>,
}

/// Another node, as this one reaches it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// Cluster address.
    pub grpc: String,
    /// Address for players.
    pub ws: String,
    /// Its pages; may be empty.
    pub http: String,
}

impl NodeSettings {
    /// For a command that works on a stopped node's data. A new machine has no certificate for players yet.
    pub fn without_players(config: &NodeConfig) -> Result<Self, NodeError> {
        let mut config = config.clone();
        config.edge.tls = None;
        Self::from_config(&config)
    }

    /// From a configuration that was checked. Reads the key files that it names, those of [`NodeSettings::accounts`]
    /// aside.
    pub fn from_config(config: &NodeConfig) -> Result<Self, NodeError> {
        let unreadable = |path: &PathBuf, error| SettingsError::Unreadable(path.clone(), error);
        let mb = |n: u64| n.saturating_mul(1024 * 1024);
        let token_key = match &config.development {
            Some(development) => read_seed(&development.token_key)?.public_key(),
            // A world has a key for ever. Nobody keeps the private half of this one, so nobody can sign by it.
            None if config.accounts.is_some() || config.built_in_accounts.is_some() => throw_away_key(),
            None => [0; 32],
        };
        let admin_token = match &config.admin {
            Some(admin) => {
                let text = text::read(&admin.token_file).map_err(|e| unreadable(&admin.token_file, e))?;
                Some(
                    AdminToken::new(text.trim())
                        .ok_or_else(|| SettingsError::EmptyAdminToken(admin.token_file.clone()))?,
                )
            }
            None => None,
        };
        let edge_tls = match &config.edge.tls {
            Some(tls) => {
                let read = |path: &PathBuf| text::read_unmarked(path).map_err(|e| unreadable(path, e));
                let shown = PlayersTls::from_pem(&read(&tls.certificate)?, &read(&tls.key)?);
                Some(shown.map_err(SettingsError::EdgeTls)?)
            }
            None => None,
        };
        let member = |m: &MemberConfig| Member {
            grpc: m.grpc.clone(),
            ws: m.ws.clone(),
            http: m.http.clone().unwrap_or_default(),
        };
        // An edge passes requests on, and needs no key.
        let built_in = if config.is_shard() { config.built_in_accounts.as_ref() } else { None };
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Ok(Self {
            cluster: config.cluster.clone(),
            node: config.node_id(),
            world: config.world_id(),
            world_name: config.world.name.clone(),
            data: config.data.clone(),
            reserve_bytes: mb(config.storage.reserve_mb),
            listen_grpc: config.listen.grpc.clone(),
            listen_ws: config.is_edge().then(|| config.listen.ws.clone()),
            shard: config.is_shard(),
            members: config.members.iter().map(|m| (NodeId(m.node), member(m))).collect(),
            joins: config.join,
            is_invited: config.invited,
            zone: config.zone.clone(),
            world_section: toml::to_string(&config.world).map_err(SettingsError::World)?,
            realm: config.realm_hosts(),
            log: LogOptions {
                segment_bytes: mb(config.storage.segment_mb),
                retain_bytes: mb(config.storage.retain_mb),
                reserve_bytes: mb(config.storage.reserve_mb) / 2,
                ..LogOptions::default()
            },
            checkpoints: CheckpointOptions {
                retain_bytes: mb(config.storage.retain_mb),
                ..CheckpointOptions::default()
            },
            erase_within: Some(Duration::from_millis(crate::config::period_ms(&config.storage.erase_within))),
            keyed: KeyedOptions {
                cache_bytes: mb(config.storage.keyed_cache_mb),
                engine: match config.storage.keyed_engine {
                    KeyedEngineConfig::Redb => KeyedEngine::Redb,
                    KeyedEngineConfig::Sled => KeyedEngine::Sled,
                },
            },
            timings: Timings {
                heartbeat_ms: config.raft.heartbeat_ms,
                election_ms: config.raft.election_ms,
                election_step_ms: config.raft.election_step_ms,
                ..Timings::default()
            },
            limits: Limits {
                persist_bytes: mb(config.storage.checkpoint_log_mb),
                // A replica that lags further is sent a checkpoint, which is as small.
                kept_bytes: mb(1) / 2,
                ..Limits::default()
            },
            budget: StepBudget {
                step: Duration::from_millis(config.rules.step_budget_ms),
                stuck: Duration::from_millis(config.rules.stuck_after_ms),
            },
            edge_workers: match config.edge.threads {
                0 => (cores / 2).max(1),
                threads => threads,
            },
            edge_limits: EdgeLimits {
                connections_max: config.edge.connections_max,
                connections_per_address_max: config.edge.connections_per_address_max,
                ..EdgeLimits::default()
            },
            steer_after: config.edge.steer_after_s.map(|after_s| Duration::from_secs(after_s.into())),
            io_uring: config.edge.io_uring.unwrap_or(true),
            proxies: Proxies {
                are_required: config.plain_text == Some(false) && !config.edge.proxies.is_empty(),
                ..config.edge.proxies().map_err(SettingsError::Proxies)?
            },
            interest: InterestConfig {
                radius_m: config.edge.view_radius_m,
                visible_max: config.edge.visible_max,
                ..InterestConfig::default()
            },
            edge_tls,
            seed: config.world.seed,
            grid: config.world.grid,
            vaults: config.world.vault_count(),
            replicas: config.world.replicas,
            world_exists: config.world.exists,
            awaits_rules: false,
            is_published: config.world.published,
            replaces: false,
            checks_determinism: false,
            build: 0,
            token_key,
            accounts: None,
            built_in: built_in.map(BuiltInConfig::settings).transpose()?,
            refuses_token_key: built_in.is_some() && config.development.is_none(),
            characters: config.characters.rules(),
            admin_token,
        })
    }

    /// Whether all configured hosts of the realm belong to this world.
    pub(super) fn owns_the_realm(&self) -> bool {
        self.realm.keys().all(|host| self.members.contains_key(host))
    }

    /// Members of the realm: the founding incarnation of each of its hosts.
    pub(super) fn realm_voters(&self) -> BTreeSet<ReplicaId> {
        self.realm.keys().map(|node| ReplicaId::new(*node, Incarnation::FIRST)).collect()
    }
}

fn throw_away_key() -> [u8; 32] {
    let mut seed = [0; 32];
    SystemEntropy.fill(&mut seed);
    TokenSigner::from_seed(&seed).public_key()
}
