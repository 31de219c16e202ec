//! Checks the ranges of a configuration's values, and the relations between them.

use std::collections::BTreeSet;

use marchland_router_core::VAULTS_MAX;
use marchland_types::limits;

use super::{BuiltInConfig, FOUNDERS_MAX, GroundConfig, NODES_MAX, NodeConfig, check_replicas};

/// Longest election timeout, and step between two. Far more than is useful, and no sum of them overflows.
const ELECTION_MAX_MS: u64 = 3_600_000;

/// As browsers send it: anything else would never be the same.
fn check_origin(origin: &str) -> Result<(), String> {
    let host = origin.strip_prefix("https://").or_else(|| origin.strip_prefix("http://"));
    let is_origin = host.is_some_and(|host| {
        !host.is_empty()
            && host.chars().all(|c| c.is_ascii_graphic() && !c.is_ascii_uppercase() && !"/?#@*,".contains(c))
    });
    if is_origin {
        Ok(())
    } else {
        Err(format!("development.origins: {origin:?} is not of the form https://host:port"))
    }
}

impl NodeConfig {
    /// Checks what a type cannot say. The error names the key.
    pub fn validate(&self) -> Result<(), String> {
        let check = |ok: bool, reason: &str| if ok { Ok(()) } else { Err(reason.to_owned()) };
        check(
            !self.cluster.is_empty() && self.cluster.chars().all(|c| c.is_ascii_alphanumeric() || c == '-'),
            "cluster must contain only letters, digits and dashes",
        )?;
        check(self.node > 0, "node must be at least 1")?;
        self.roles()?;
        check(self.world.id > 0 && self.world.id < 1 << 24, "world.id must be between 1 and 2^24")?;
        check(!self.world.name.is_empty() && self.world.name.len() <= 64, "world.name must be 1 to 64 bytes long")?;
        if let GroundConfig::Open { side_m } = self.world.ground {
            check((10.0..=100_000.0).contains(&side_m), "world.ground.open.side_m must be between 10 and 100000")?;
            let longest = self.world.grid.columns.max(self.world.grid.rows);
            check(
                side_m / longest as f32 >= 10.0,
                "world.grid must divide world.ground.open.side_m into regions of at least 10 m per side",
            )?;
        }
        check(
            self.world.map.is_none() || self.world.ground == GroundConfig::Map,
            "world.map defines its own terrain: remove world.ground.open",
        )?;
        self.world.reader()?;
        self.backup.iter().try_for_each(super::BackupConfig::validate)?;
        check(
            self.backed_up_within.as_deref().is_none_or(|within| super::period_ms(within) > 0),
            "backed_up_within must be a duration such as 12h or 8d",
        )?;
        let vaults = format!("world.vaults must be between 1 and {VAULTS_MAX}");
        check((1..=VAULTS_MAX).contains(&self.world.vault_count()), &vaults)?;
        self.world.grid.validate().map_err(|reason| format!("world.grid {reason}"))?;
        let nodes: BTreeSet<_> = self.members.iter().map(|m| m.node).collect();
        check(nodes.len() == self.members.len(), "members lists a node twice")?;
        check(!nodes.is_empty() && nodes.len() <= NODES_MAX, &format!("members must list 1 to {NODES_MAX} nodes"))?;
        if let Some(replicas) = self.world.replicas {
            let founders = if self.may_bootstrap() { nodes.len() } else { NODES_MAX };
            check_replicas(replicas, founders).map_err(|why| format!("world.replicas: {why}"))?;
        }
        let hosts_everything = self.may_bootstrap() && self.world.replicas.is_none();
        check(!nodes.contains(&0), "members[].node must be at least 1")?;
        check(
            nodes.len() <= FOUNDERS_MAX || !hosts_everything,
            &format!(
                "members must list at most {FOUNDERS_MAX} nodes to bootstrap a world, unless `world.replicas` is set; \
                 if the world exists, set `world.exists = true`"
            ),
        )?;
        check(
            nodes.len() % 2 == 1 || !hosts_everything,
            "members must list an odd number of nodes to bootstrap a world; to join an existing world, set `join = \
             true`",
        )?;
        check(
            !self.join || nodes.iter().any(|node| *node != self.node),
            "join requires members to list an existing node of the world",
        )?;
        check(
            self.zone.len() <= 64 && !self.zone.contains(char::is_control),
            "zone must be printable text of at most 64 bytes",
        )?;
        check(!self.is_shard() || nodes.contains(&self.node), "node has the shard role but is not listed in members")?;
        if let Some(realm) = &self.realm {
            realm.validate(&nodes)?;
        }
        self.validate_addresses()?;
        if let Some(accounts) = &self.accounts {
            accounts.validate()?;
        }
        self.built_in_accounts.iter().try_for_each(BuiltInConfig::validate)?;
        self.characters.validate()?;
        self.website.validate()?;
        self.telemetry.validate()?;
        self.discovery.iter().try_for_each(|it| it.validate()).map_err(|error| error.to_string())?;
        check(self.join || !self.invited, "invited requires `join = true`")?;
        let raft = &self.raft;
        let heartbeat_max = marchland_raft::Timings::default().append_ms;
        check(
            (30..=heartbeat_max).contains(&raft.heartbeat_ms),
            &format!("raft.heartbeat_ms must be at least 30 and at most {heartbeat_max}"),
        )?;
        check(
            raft.election_ms.max(raft.election_step_ms) <= ELECTION_MAX_MS,
            &format!("raft.election_ms and raft.election_step_ms must be at most {ELECTION_MAX_MS}"),
        )?;
        check(raft.election_ms >= raft.heartbeat_ms * 2, "raft.election_ms must be at least twice raft.heartbeat_ms")?;
        check(raft.election_step_ms >= 1, "raft.election_step_ms must be at least 1")?;
        let storage = &self.storage;
        check((1..=1024).contains(&storage.segment_mb), "storage.segment_mb must be between 1 and 1024")?;
        check(
            storage.reserve_mb >= 2 * storage.segment_mb,
            "storage.reserve_mb must be at least twice storage.segment_mb",
        )?;
        // A group's log stays in memory until it is purged, and some of it afterwards.
        let log_max_mb = (limits::LOG_MEMORY_MAX_BYTES as u64 >> 20) - 1;
        check(
            (1..=log_max_mb).contains(&storage.checkpoint_log_mb),
            &format!("storage.checkpoint_log_mb must be at least 1 and at most {log_max_mb}"),
        )?;
        check(
            super::period_ms(&storage.erase_within) >= 10_000,
            "storage.erase_within must be a duration of at least 10s, such as 12h or 14d",
        )?;
        check((8..=4096).contains(&storage.keyed_cache_mb), "storage.keyed_cache_mb must be between 8 and 4096")?;
        check(self.rules.step_budget_ms >= 1, "rules.step_budget_ms must be at least 1")?;
        check(
            self.rules.stuck_after_ms >= 1_000 && self.rules.stuck_after_ms >= self.rules.step_budget_ms,
            "rules.stuck_after_ms must be at least 1000, and not less than rules.step_budget_ms",
        )?;
        let edge = &self.edge;
        check(edge.threads <= 256, "edge.threads must be at most 256")?;
        check(
            (1..=limits::VISIBLE_WIDE_MAX).contains(&edge.visible_max),
            "edge.visible_max must be between 1 and 256",
        )?;
        check((1.0..=1000.0).contains(&edge.view_radius_m), "edge.view_radius_m must be between 1 and 1000")?;
        check(edge.connections_max >= 1, "edge.connections_max must be at least 1")?;
        check(edge.connections_per_address_max >= 1, "edge.connections_per_address_max must be at least 1")?;
        check(edge.steer_after_s != Some(0), "edge.steer_after_s must be at least 1: omit it to turn steering off")?;
        edge.proxies()?;
        edge.acme.iter().try_for_each(super::AcmeConfig::validate)?;
        check(edge.acme.is_none() || edge.tls.is_some(), "edge.acme needs [edge.tls], whose certificate it writes")?;
        self.development.iter().flat_map(|development| &development.origins).try_for_each(|origin| check_origin(origin))
    }
}
