//! Handles a node's part of an upgrade. A node with the new rules tries them for the operator. The directory's leader
//! then has the region's owner wait for them. Published files take the same trial.

use std::sync::Arc;

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{
    ChangeRulesReply, ChangeRulesRequest, OperateRequest, RulesReply, RulesRequest, rules_request,
};
use marchland_proto::codes::Code;
use marchland_raft::{Applied, Fit, Group, ProposeError, Snapshot};
use marchland_region::{MemoryBody, RegionPort, RulesFacts, RulesLibrary};
use marchland_region_core::{RulesId, order_rules};
use marchland_types::seam::Clock;
use marchland_types::{CutNumber, GroupId, ReplicaId, point};

use crate::admin::NodeAdmin;
use crate::game::library::NotLoaded;

/// Why nobody can take a region over that no build with its own rules runs.
const UNFINISHED: &str = "its log has entries that only the build that ran the world can apply, because the nodes were \
    not stopped together. Start that build again, then stop it with Ctrl-C. If the region is halted, first resume it \
    with a fix that keeps the rules version and the content, or skip its entry";

fn refuse(code: Code, reason: impl ToString) -> ChangeRulesReply {
    ChangeRulesReply { code: code as u32, reason: reason.to_string(), ..ChangeRulesReply::default() }
}

impl<C: Clock> NodeAdmin<C> {
    pub(crate) async fn rules(&self, request: ChangeRulesRequest) -> ChangeRulesReply {
        let group = GroupId(request.group);
        let Some(wanted) = request.rules.map(|rules| RulesId::from((rules.rules_version, rules.content_hash))) else {
            return refuse(Code::Malformed, "the request specifies no rules");
        };
        if group == GroupId::directory(self.world) {
            return self.service_rules(wanted).await;
        }
        let Some((raft, region)) = self.region(group) else {
            return refuse(Code::Refused, format!("node {} has no replica of {group}", self.node));
        };
        let rules = region.rules().borrow().clone();
        if !request.only_tries {
            // After a publish that was only tried, the node also has the former rules, and the replica runs those.
            let current = self.library.get().map(|library| library.current().rules);
            let mut has_wanted =
                rules.build == wanted || current.is_some_and(|it| it.fit(wanted.rules_version, wanted.content_hash));
            // A node with other scripts fetches the region's from its peers, and never waits. So this one fetches too.
            if !has_wanted && let Some(library) = self.library.get() {
                has_wanted = library.find(wanted).await.is_some();
            }
            return order(&raft, &rules, (wanted, has_wanted), request.behaviour).await;
        }
        match region.try_published(wanted).await {
            Some(Ok(patch)) => return ChangeRulesReply { patch, ..ChangeRulesReply::default() },
            Some(Err(reason)) => return refuse(Code::Refused, reason),
            None => {}
        }
        if rules.build != wanted {
            return refuse(Code::Unavailable, format!("node {} has {}, not {wanted}", self.node, rules.build));
        }
        let state = match self.state_to_try(&raft, &region).await {
            Ok(state) => state,
            Err(refusal) => return refusal,
        };
        point!("rules.before_try");
        match region.try_rules(state).await {
            Ok(patch) => ChangeRulesReply { patch, ..ChangeRulesReply::default() },
            Err(reason) => refuse(Code::Refused, reason),
        }
    }

    /// A region's present state, which only a replica with its rules has. `None` stands for the newest checkpoint.
    pub(super) async fn state_to_try(
        &self,
        raft: &Group,
        region: &Arc<dyn RegionPort>,
    ) -> Result<Option<Snapshot>, ChangeRulesReply> {
        let groups = self.groups.get().ok_or_else(|| refuse(Code::Unavailable, "the node has not started yet"))?;
        let (rules, own) = (region.rules().borrow().clone(), groups.library.current().rules);
        let has_rules = rules.state.is_some_and(|it| it == rules.build || own.fit(it.rules_version, it.content_hash));
        let state = if has_rules && !rules.waits {
            // The world may have no other node.
            let own = region.clone().state_at(CutNumber(0)).await.map_err(|fault| fault.reason);
            own.map(|(bytes, _)| Snapshot { applied: Applied::default(), body: Box::new(MemoryBody(bytes)) })
        } else {
            let status = raft.status();
            let mut peers = status.voters;
            peers.sort_by_key(|peer| Some(*peer) != status.leader);
            groups.raft.state_of_peer(raft.id(), &peers).await.map_err(|error| error.to_string())
        };
        match state {
            Ok(state) => Ok(Some(state)),
            // No replica runs the region, so it is as it was left.
            Err(_) if region.rules().borrow().complete => Ok(None),
            Err(_) if rules.waits && raft.fits().iter().all(|(_, fit)| fit.waits()) => {
                Err(refuse(Code::Refused, UNFINISHED))
            }
            Err(error) => Err(refuse(Code::Unavailable, error)),
        }
    }

    /// Gives the services the rules of this build, which alone knows how many groups they need.
    async fn service_rules(&self, wanted: RulesId) -> ChangeRulesReply {
        let (Some(groups), Some(operations)) = (self.groups.get(), self.operations()) else {
            return refuse(Code::Unavailable, "the node has not started yet");
        };
        let current = groups.library.current();
        if !current.rules.fit(wanted.rules_version, wanted.content_hash) {
            return refuse(Code::Refused, format!("node {} does not have {wanted}", self.node));
        }
        let ask = async |what| operations.answer(OperateRequest { what: Some(what) }).await;
        // Only a world that has published knows the entry. Its nodes would otherwise undo the upgrade.
        if groups.library.is_publishable() {
            let mut reply = ask(What::Publications(true)).await;
            if !reply.publications.is_empty() {
                reply = ask(What::Upgraded(current.version)).await;
            }
            if reply.code != Code::Ok as u32 {
                return ChangeRulesReply { code: reply.code, reason: reply.reason, ..ChangeRulesReply::default() };
            }
        }
        let setup = current.service_setup();
        if setup.groups == 0 && self.services.setup.borrow().groups == 0 {
            return ChangeRulesReply::default();
        }
        let reply = ask(What::Services(setup)).await;
        ChangeRulesReply { code: reply.code, reason: reply.reason, ..ChangeRulesReply::default() }
    }

    /// The caller has checked who may ask for what.
    pub(super) async fn answer_about_rules(&self, request: RulesRequest, is_operator: bool) -> RulesReply {
        let Some(library) = self.library.get() else {
            let reason = format!("it is waiting for {}", self.waits_for().unwrap_or_default());
            return RulesReply { code: Code::Unavailable as u32, reason, ..RulesReply::default() };
        };
        let Some(what) = request.what else { return NotLoaded::Refused("the request is empty".into()).into() };
        let reply = match what {
            rules_request::What::TryStored(trial) if is_operator => self.try_stored(trial).await,
            what => library.answer(what, is_operator).await,
        };
        reply.unwrap_or_else(Into::into)
    }
}

/// Has a region that is led here wait for rules that another replica has.
async fn order(
    raft: &Group,
    rules: &RulesFacts,
    (wanted, has_wanted): (RulesId, bool),
    behaviour: u32,
) -> ChangeRulesReply {
    let not_leader = |leader: Option<ReplicaId>| ChangeRulesReply {
        leader: leader.map_or(0, |leader| leader.0),
        ..refuse(Code::NotLeader, "another node leads the region")
    };
    let status = raft.status();
    if !matches!(status.role, marchland_raft::Role::Leader(_)) {
        return not_leader(status.leader);
    }
    let has_rules = rules.state == Some(wanted);
    if has_rules && rules.awaited.is_none() && (rules.waits || rules.behaviour >= behaviour) {
        return ChangeRulesReply::default();
    }
    if rules.awaited.is_some() {
        return refuse(Code::Unavailable, "the region is currently waiting for different rules");
    }
    if rules.is_outdated {
        return refuse(Code::Unavailable, "the region is being migrated from an earlier release");
    }
    if rules.waits && !rules.complete {
        if !raft.heirs().is_empty() {
            return refuse(
                Code::Unavailable,
                "its leader cannot run the region, and is about to hand it to a node that can",
            );
        }
        return refuse(Code::Refused, UNFINISHED);
    }
    if !has_rules && !has_wanted && !rules.waits && raft.fits().iter().all(|(_, fit)| *fit == Fit::Fits) {
        return refuse(
            Code::Unavailable,
            "as far as the region's owner knows, no replica is waiting for different rules",
        );
    }
    point!("rules.ordered");
    match raft.propose(order_rules(wanted, false).into()).await {
        Ok(_) => ChangeRulesReply::default(),
        Err(ProposeError::NotLeader { leader, .. }) => not_leader(leader),
        // Of its rules it has said nothing: it may take the order a moment later.
        Err(error) => refuse(Code::Unavailable, error),
    }
}
