//! Collects this node's facts for the health checks.

use std::collections::BTreeSet;

use marchland_admin::health;
use marchland_admin::health::facts::{DiskFacts, EdgeFacts, NodeFacts, ReplicaFacts, ReplicaState, Seen};
use marchland_proto::cluster::{Trouble, TroubleKind};
use marchland_raft::{Group, Role, Standing};
use marchland_region::{RegionFacts, RulesLibrary, halt_text, lock_out_text};
use marchland_types::headroom::Headroom;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, LogIndex};

use super::{Groups, NodeAdmin};
use crate::host::Hosted;
use crate::storage::failure_text::explain_work;

impl<C: Clock> NodeAdmin<C> {
    /// Everything that is known now.
    pub(crate) fn facts(&self) -> NodeFacts {
        let host = self.host.facts();
        // Its replicas are in no group, and say nothing of the world.
        let is_outside = self.members.is_outside();
        let groups = if is_outside { None } else { self.groups.get() };
        let is_short = groups.is_some_and(|groups| groups.raft.groups().first().is_some_and(Group::is_short_of_room));
        let disk = |free_bytes| DiskFacts { free_bytes, reserve_bytes: self.reserve_bytes, is_short };
        let troubles = self.services.troubles().into_iter().chain(groups.and_then(stuck_queues));
        let troubles =
            troubles.chain(self.backup_trouble()).chain(groups.map(|it| self.near_limits(it)).unwrap_or_default());
        let troubles = troubles.chain(groups.map(|it| self.game_troubles(it)).unwrap_or_default());
        let troubles = troubles.chain(self.missing_safeguards()).chain(self.view_troubles());
        let troubles = troubles.map(|trouble| self.with_failure(trouble));
        let troubles = troubles.chain(groups.map(|it| self.kept_ticks(it)).unwrap_or_default());
        NodeFacts {
            node: self.node,
            is_outside,
            waits_for: self.waits_for(),
            groups: groups.map_or_else(Vec::new, |groups| self.all_replica_facts(groups)),
            is_registered: groups
                .map(|groups| self.members.registry.standing(groups.raft.replica()) == Standing::Issued),
            edge: self.edge.get().map(|edge| {
                let now = self.clock.monotonic();
                let reach = edge.reach();
                EdgeFacts {
                    clients: edge.stats().clients as u32,
                    unserved: reach.unserved_since.map(|since| now.saturating_sub(since)),
                    reached: match (reach.asks, reach.answered_at) {
                        (false, _) => Seen::Unknown,
                        (true, None) => Seen::Never,
                        (true, Some(at)) => Seen::Ago(now.saturating_sub(at)),
                    },
                    calls: Some(edge.calls(now)),
                }
            }),
            clock_ahead_ms: self.clock.offset_ms(),
            peers: self.clock.peers(),
            certificates: self.certificates(),
            lacks_site_keys: self.site_keys.as_ref().and_then(|keys| keys.lack()),
            disk: host.free_bytes.map(disk),
            descriptors: host.descriptors,
            rot_found: self.rot_found.count(),
            backup: self.backup_schedule(),
            backup_age: self.last_backup.age(&self.clock),
            wall_ms: Some(self.clock.wall_ms()),
            says_not_ready: None,
            is_placed: self.members.is_placed(),
            placement: self.members.registry.placement(),
            lineage: self.members.lineage(),
            refusals: self.members.refusals.all(),
            troubles: troubles.chain(self.clock.overload.trouble(|| self.player_count())).collect(),
            behaviour: self.current_rules().map(|rules| rules.behaviour),
            replica: groups.map(|groups| groups.raft.replica()),
            rules: self.current_rules().map(|loaded| loaded.rules.current),
            runs_published: groups.is_some_and(|groups| groups.library.has_published()),
            has_built_in_accounts: self.has_built_in_accounts,
            accounts_key: self.accounts_key,
            realm: *self.realm.borrow(),
            edges: Vec::new(),
            operators: Vec::new(),
            executable: self.executable,
            divergences: self.divergences.all(),
        }
    }

    /// Only a group's leader reports its limits, so that each is reported once.
    fn near_limits(&self, groups: &Groups) -> Vec<Trouble> {
        let regions =
            self.replicas.all().into_iter().filter_map(|(id, it)| Some((id, it.region()?.facts().low_headroom)));
        let all =
            regions.chain(self.services.low_headroom()).flat_map(|(id, all)| all.into_iter().map(move |it| (id, it)));
        let trouble = |(id, Headroom { what, used, limit })| Trouble {
            kind: TroubleKind::NearLimit.into(),
            name: what.name().into(),
            detail: format!("{used} of {limit} in {id}"),
            failure: 0,
        };
        all.filter(|(id, _)| leads(groups, *id)).map(trouble).collect()
    }

    /// What the game's developers or its game masters must deal with.
    fn game_troubles(&self, groups: &Groups) -> Vec<Trouble> {
        let mut all = self.failures.troubles();
        all.extend(self.in_led_regions(groups, TroubleKind::WorkFailed, |facts| facts.failed_work));
        all.extend(self.in_led_regions(groups, TroubleKind::LockedOut, |facts| facts.locked_out));
        let awaited = |facts: RegionFacts| facts.awaited_by_repair.map(|group| group.to_string());
        all.extend(self.in_led_regions(groups, TroubleKind::LandReadOnly, awaited));
        if self.services.with_unclaimed_goods().into_iter().any(|id| leads(groups, id)) {
            all.push(Trouble { kind: TroubleKind::UnclaimedGoods.into(), ..Trouble::default() });
        }
        all
    }

    /// Adds the tick that shows a trouble, if this node keeps one, and the error that a region cannot store.
    fn with_failure(&self, mut trouble: Trouble) -> Trouble {
        if trouble.kind() == TroubleKind::WorkFailed {
            let known = self.failed_ticks.complete(self.failures.all());
            let explained = explain_work(&trouble.detail, known.iter().map(|failure| failure.text.as_str()));
            trouble.detail = explained.unwrap_or(trouble.detail);
        }
        let failure = match trouble.kind() {
            TroubleKind::HandlerFails | TroubleKind::WorkFailed => self.failed_ticks.of_handler(&trouble.detail),
            TroubleKind::LockedOut => self.failed_ticks.of_handler(&lock_out_text(&trouble.detail)),
            TroubleKind::HandlerHangs => self.failed_ticks.of_hang(&trouble.name),
            _ => None,
        };
        Trouble { failure: failure.map_or(0, |id| id.0), ..trouble }
    }

    /// The ticks for those findings that have no trouble of their own.
    fn kept_ticks(&self, groups: &Groups) -> Vec<Trouble> {
        let hosted = groups.raft.groups();
        let halts = hosted.iter().filter_map(|group| {
            let failure = self.failed_ticks.of_mistake(&halt_text(&group.status().halted?.reason))?;
            Some((TroubleKind::HaltKept, group.id().to_string(), failure))
        });
        let rules = groups.library.current().version;
        let message = self.failed_ticks.of_kept_message((rules.rules_version, rules.content_hash).into());
        let all = halts.chain(message.map(|failure| (TroubleKind::MessageKept, String::new(), failure)));
        all.map(|(kind, name, id)| Trouble { kind: kind.into(), name, detail: String::new(), failure: id.0 }).collect()
    }

    /// One trouble for all regions that this node leads, because one mistake usually shows in all of them.
    fn in_led_regions(
        &self,
        groups: &Groups,
        kind: TroubleKind,
        describe: fn(RegionFacts) -> Option<String>,
    ) -> Option<Trouble> {
        let led = self.replicas.all().into_iter().filter(|(id, _)| leads(groups, *id));
        let mut failed = led.filter_map(|(id, it)| Some((id, describe(it.region()?.facts())?)));
        let (first, detail) = failed.next()?;
        let name = match failed.count() {
            0 => first.to_string(),
            others => format!("{first} and {others} more"),
        };
        Some(Trouble { kind: kind.into(), name, detail, failure: 0 })
    }

    /// The players on this node's edge, or those in its replicas if they are more.
    pub(crate) fn player_count(&self) -> u32 {
        let sessions = self.replicas.all().into_iter().filter_map(|(_, it)| Some(it.region()?.facts().sessions));
        self.edge.get().map_or(0, |edge| edge.stats().clients as u32).max(sessions.sum())
    }

    /// The facts of every hosted replica, including those that are being rebuilt.
    fn all_replica_facts(&self, groups: &Groups) -> Vec<ReplicaFacts> {
        let listed = self.replicas.all().into_iter().filter_map(|(id, hosted)| {
            let replica = self.replica_facts(id, &*hosted, groups);
            (!hosted.is_starting() || replica.state != ReplicaState::Runs).then_some(replica)
        });
        let mut replicas = Vec::from_iter(listed);
        super::queues::add_channels(&mut replicas, &groups.stalls);
        replicas
    }

    fn replica_facts(&self, id: GroupId, hosted: &dyn Hosted, groups: &Groups) -> ReplicaFacts {
        let facts = hosted.facts(ReplicaFacts::of_group(id), self.clock.monotonic());
        // Only a replica that is being given another state is closed while its node runs.
        let Some(group) = groups.raft.group(id) else {
            return ReplicaFacts { state: ReplicaState::Rebuilding, ..facts };
        };
        let status = group.status();
        let unheeded = group.unheeded_leader();
        let applied = status.applied.unwrap_or(LogIndex(0));
        ReplicaFacts {
            state: match (status.fault, status.halted) {
                (None, _) if group.fit().waits() => {
                    let refused = hosted.region().and_then(|region| region.rules().borrow().refused.clone());
                    ReplicaState::AwaitsRules { refused }
                }
                (Some(reason), _) => ReplicaState::Failed { reason },
                (None, Some(halt)) => ReplicaState::Halted { index: halt.index, reason: halt.reason },
                (None, None) => ReplicaState::Runs,
            },
            leader: unheeded.map(|said| said.leader).or(status.leader),
            leads: matches!(status.role, Role::Leader(_)) && unheeded.is_none(),
            majority: group.majority_ago().map_or(Seen::Never, Seen::Ago),
            commit: group.commit_ago().map_or(Seen::Unknown, Seen::Ago),
            voters: status.voters,
            committed: status.committed.unwrap_or(LogIndex(0)),
            applied,
            lag: unheeded.map(|said| said.committed.0.saturating_sub(applied.0)),
            ..facts
        }
    }
}

fn leads(groups: &Groups, id: GroupId) -> bool {
    groups.raft.group(id).is_some_and(|group| matches!(group.status().role, Role::Leader(_)))
}

fn stuck_queues(groups: &Groups) -> Option<Trouble> {
    let stuck = groups.stalls.stuck().into_iter().filter(|(from, _)| leads(groups, *from));
    let (senders, receivers): (BTreeSet<_>, BTreeSet<_>) = stuck.unzip();
    let [from, to] = [senders, receivers].map(|all| health::Groups(Vec::from_iter(all)));
    let kind = TroubleKind::QueueStuck.into();
    (!to.0.is_empty()).then(|| Trouble { kind, name: to.to_string(), detail: from.to_string(), failure: 0 })
}
