//! Builds a node's status reply from its facts.

use std::sync::atomic::Ordering;

use marchland_admin::health::facts::{ReplicaFacts, Seen};
use marchland_admin::health::{Finding, Level, is_served, judge_node};
use marchland_proto::cluster::{
    CertificateStatus, DescriptorStatus, DiskStatus, EdgeStatus, GroupStatus, PeerStatus, StatusReply,
};
use marchland_proto::role::ReplicaRole;
use marchland_raft::Role;
use marchland_region::RulesLibrary;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, LogIndex, NodeId};

use super::{Groups, NodeAdmin};

impl<C: Clock> NodeAdmin<C> {
    pub(super) fn status_reply(&self) -> StatusReply {
        let facts = self.facts();
        let findings = judge_node(&facts);
        let groups = self.groups.get().map_or_else(Vec::new, |groups| {
            let status = |replica| self.group_status(replica, groups);
            facts.groups.iter().map(status).collect()
        });
        // Read once, because a publish between two reads would pair the ids of different rules.
        let rules = self.current_rules().map(|loaded| loaded.rules);
        let roster = self.members.have_changed().then(|| self.members.registry.roster().clone());
        let cards = self.members.cards(self.members.entries().iter().map(|entry| NodeId(entry.node))).collect();
        StatusReply {
            stands_still: self.stands_still.load(Ordering::Relaxed),
            outside: facts.is_outside,
            lineage: facts.lineage.map(|(_, lineage)| lineage),
            lineage_of: facts.lineage.map_or(0, |(world, _)| world.0),
            refusals: facts.refusals.into_iter().map(Into::into).collect(),
            troubles: facts.troubles,
            behaviour: facts.behaviour.unwrap_or(0),
            service_groups: Some(self.services.setup.borrow().groups),
            built_in_accounts: Some(self.has_built_in_accounts),
            has_assets: self.current_rules().and_then(|rules| Some(rules.game.as_ref()?.services()?.has_assets())),
            accounts_key: facts.accounts_key,
            world_name: self.world_name.clone(),
            cpu_percent: self.host.facts().cpu_percent,
            resident_bytes: self.host.facts().resident_bytes,
            handlers: self.services.handler_loads.most_expensive(),
            roster,
            cards,
            executable: facts.executable,
            divergences: facts.divergences,
            node: self.node.0,
            version: self.version.to_owned(),
            uptime_ms: self.clock.monotonic().saturating_sub(self.started).as_millis() as u64,
            groups,
            clients: self.edge.get().map_or(0, |e| e.stats().clients as u32),
            ready: is_served(&findings),
            rot_found: facts.rot_found,
            log_bytes: self.groups.get().map_or(0, |groups| groups.log.stats().bytes),
            backup: facts.backup,
            backup_ms_ago: facts.backup_age.map(|age| age.as_millis() as u64),
            not_ready_because: findings
                .first()
                .filter(|worst| worst.level() == Level::NotServed)
                .map_or_else(String::new, Finding::cause),
            wall_ms: facts.wall_ms.unwrap_or(0),
            waits_for: facts.waits_for.unwrap_or_default(),
            unregistered: facts.is_registered == Some(false),
            edge: facts.edge.map(|edge| EdgeStatus {
                unserved_ms: edge.unserved.map(|time| time.as_millis() as u64),
                reached_ms_ago: edge.reached.ms_ago(),
                asks: edge.reached != Seen::Unknown,
                calls: edge.calls,
            }),
            disk: facts.disk.map(|disk| DiskStatus {
                free_bytes: disk.free_bytes,
                reserve_bytes: disk.reserve_bytes,
                short: disk.is_short,
            }),
            descriptors: facts.descriptors.map(|files| DescriptorStatus { open: files.open, limit: files.limit }),
            certificates: facts
                .certificates
                .iter()
                .map(|c| CertificateStatus { of: c.of as u32, begins_ms: c.begins_ms, ends_ms: c.ends_ms })
                .collect(),
            clock_ahead_ms: facts.clock_ahead_ms,
            rules: rules.map(|rules| rules.current),
            runs_published: facts.runs_published,
            former_rules: rules.map(|rules| rules.former),
            realm: facts.realm,
            other_worlds: self.members.callers.other_worlds().unwrap_or_default(),
            edges: self.members.callers.edges(),
            operators: self.members.callers.operators(),
            placement: facts.placement.as_deref().cloned(),
            peers: facts
                .peers
                .iter()
                .map(|peer| PeerStatus { node: peer.node.0, answered_ms_ago: peer.answered_ago.as_millis() as u64 })
                .collect(),
        }
    }

    fn group_status(&self, known: &ReplicaFacts, groups: &Groups) -> GroupStatus {
        let own = self.replicas.get(known.group).map(|hosted| hosted.status()).unwrap_or_default();
        let (group, replica, tick_ms_ago) = (known.group.0, groups.raft.replica().0, known.tick.ms_ago());
        // A hosted replica has no raft group only while it is being given another state.
        let Some(status) = groups.raft.group(known.group).map(|group| group.status()) else {
            let (role, GroupStatus { tick, diverged, .. }) = (ReplicaRole::Rebuilding.to_string(), own);
            return GroupStatus { group, replica, role, tick, diverged, tick_ms_ago, ..GroupStatus::default() };
        };
        let index = |index: Option<LogIndex>| index.map_or(0, |index| index.0);
        let role = match status.role {
            Role::Leader(_) => ReplicaRole::Leader,
            Role::Follower { leader: Some(_), .. } => ReplicaRole::Follower,
            Role::Follower { leader: None, .. } => ReplicaRole::Candidate,
            Role::Learner { .. } => ReplicaRole::Learner,
            Role::Stopped => ReplicaRole::Stopped,
        };
        GroupStatus {
            group,
            replica,
            role: role.to_string(),
            term: status.term.0,
            leader: known.leader.map_or(0, |leader| leader.0),
            last_index: index(status.last),
            committed_index: index(status.committed),
            applied_index: index(status.applied),
            durable_index: index(status.durable),
            voters: status.voters.iter().map(|replica| replica.0).collect(),
            learners: status.learners.iter().map(|replica| replica.0).collect(),
            fault: status.fault.unwrap_or_default(),
            halted_index: status.halted.as_ref().map_or(0, |halt| halt.index.0),
            halted_because: status.halted.map(|halt| halt.reason).unwrap_or_default(),
            majority_ms_ago: known.majority.ms_ago(),
            tick_ms_ago,
            lag: known.lag,
            ticks: known.ticks,
            queue: known.queue,
            outgrown: own.outgrown || self.has_left_own_scripts(known.group, groups),
            ..own
        }
    }

    /// A GDScript game's server follows an upgrade with the scripts of its peers, so its replicas never wait.
    fn has_left_own_scripts(&self, group: GroupId, groups: &Groups) -> bool {
        let former = self.region(group).and_then(|(_, region)| region.rules().borrow().former);
        let own = groups.library.current().rules;
        former.is_some_and(|it| own.fit(it.rules_version, it.content_hash)) && !groups.library.has_published()
    }
}
