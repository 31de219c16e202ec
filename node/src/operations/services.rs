//! The world's services, as operations see them: requests from outside, their rules, and who may lead their groups.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{
    OperateReply, OperateRequest, RulesId, ServiceReply, ServiceRequest, TroubleKind, service_request,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{GroupPlan, NodeChange, ServiceOrder, ServiceSetup};
use marchland_raft::{Group, Role};
use marchland_region_core::service::hash_of_request;
use marchland_router_core::placement::{self, planner};
use marchland_types::{GroupId, GroupKind, NodeId};
use tokio::time::{sleep, timeout};

use super::{ANSWER_WITHIN, Operate, Operations, Unanswered};
use crate::seams::Seams;

const HAND_OVER_EVERY: Duration = Duration::from_millis(100);
/// A service group waits for this, so it is short. A follower learns of a commit within a heartbeat.
const CATCH_UP_WITHIN: Duration = Duration::from_millis(500);
const CATCH_UP_PAUSE: Duration = Duration::from_millis(2);

impl<S: Seams> Operations<S> {
    fn group_of(&self, request: &ServiceRequest) -> Result<GroupId, Unanswered> {
        let setup = *self.services.setup.borrow();
        // The inspector asks for a new group as soon as its parent has handed keys over.
        let is_inspection = matches!(request.what, Some(service_request::What::Keys(_)));
        let layout = if is_inspection { setup.layout().grown_to(setup.groups) } else { setup.layout() };
        match layout.count() {
            0 => Err(Unanswered::Refused("the world's rules have no services".into())),
            _ => Ok(GroupId::service(self.directory.world(), layout.group_of(hash_of_request(request)))),
        }
    }

    /// Asks the group's hosts in turn. Every such request may be repeated.
    pub(super) async fn pass_to_service(&self, request: &ServiceRequest) -> Result<OperateReply, Unanswered> {
        let group = self.group_of(request)?;
        let leader = self.raft.group(group).and_then(|group| group.status().leader).map(|leader| leader.node());
        let hosts = leader.map_or_else(|| self.members.hosts(group), |leader| [leader].into());
        for node in hosts.into_iter().filter(|node| !self.is_gone(node.0)) {
            let request = OperateRequest { what: Some(What::Service(request.clone())) };
            let reply = match node == self.members.own() {
                true => Ok(self.answer_here(request).await),
                false => self.ask(node, request).await,
            };
            if let Some(reply) = reply.ok().filter(|reply| reply.code == Code::Ok as u32) {
                return Ok(reply);
            }
        }
        Err(Unanswered::Unavailable(format!("{group} has no leader: see `health`")))
    }

    pub(super) async fn ask_service(&self, request: ServiceRequest) -> Result<ServiceReply, Unanswered> {
        let group = self.group_of(&request)?;
        let reply = timeout(ANSWER_WITHIN, self.services.request(group, request)).await.ok().flatten();
        reply.ok_or_else(|| Unanswered::Unavailable(format!("this node does not lead {group}")))
    }

    /// Gives the services other rules. The first rules that have services create their groups.
    pub(super) async fn set_services(&self, setup: ServiceSetup) -> Result<(), Unanswered> {
        let (all, mut plans) = (self.directory.view().operations().await?, Vec::new());
        if all.services.is_none() {
            let looks = self.live_looks().await;
            let mut table = all.placement;
            for group in (1..=setup.groups).map(|number| GroupId::service(self.directory.world(), number)) {
                let mut hosts: Vec<NodeId> = self.members.active().into_iter().collect();
                if let Some(table) = &mut table {
                    hosts = planner::hosts_of_new(table, &self.candidates(table, &looks), group);
                    placement::insert(table, group, hosts.iter().map(|host| host.0).collect());
                }
                plans.push(GroupPlan { group: group.0, replicas: self.newest_replicas(&hosts) });
            }
        }
        self.commit(Body::Services(ServiceOrder { setup: Some(setup), plans })).await.map(drop)
    }

    pub(super) async fn catch_up_with_leader(&self) -> bool {
        let caught_up = async {
            let index = self.answer(OperateRequest { what: Some(What::Placement(true)) }).await.directory_index;
            while self.directory.group().applied().map_or(0, |applied| applied.index.0) < index {
                sleep(CATCH_UP_PAUSE).await;
            }
            index > 0
        };
        timeout(CATCH_UP_WITHIN, caught_up).await.unwrap_or(false)
    }

    /// The id of this build's rules for other nodes. It is the former one while the world has that, because the
    /// difference would otherwise look like an unfinished upgrade.
    pub(super) fn shown_rules(&self) -> RulesId {
        let rules = self.rules();
        let is_former = self.services.setup.borrow().content_hash == rules.former.content_hash;
        if is_former { rules.former } else { rules.current }
    }

    /// Hands the service groups over while this build has other rules than they need. Runs until it is dropped.
    pub(crate) async fn make_way_for_rules(self: Arc<Self>) {
        let mut setups = self.services.setup.subscribe();
        loop {
            let ServiceSetup { groups, rules_version, content_hash, .. } = *setups.borrow_and_update();
            let rules = RulesId { rules_version, content_hash };
            let is_other = groups > 0 && self.library.with_rules(rules_version, content_hash).is_none();
            let mut stuck = Vec::new();
            for group in self.raft.groups().iter().filter(|group| group.id().kind() == Some(GroupKind::Service)) {
                let leads = is_other && matches!(group.status().role, Role::Leader(_));
                if leads && !self.hand_to_rules(group, rules).await {
                    stuck.push(group.id().to_string());
                }
            }
            let detail = (!stuck.is_empty()).then(|| stuck.join(", "));
            self.services.set_trouble(TroubleKind::LacksRules, "services", detail);
            tokio::select! {
                Ok(()) = setups.changed() => {}
                () = sleep(HAND_OVER_EVERY), if is_other => {}
            }
        }
    }

    /// Returns whether any other voter has the rules.
    async fn hand_to_rules(&self, group: &Group, rules: RulesId) -> bool {
        let voters = group.status().voters.into_iter().map(|voter| voter.node().0);
        let mut looks = self.looks(voters.filter(|node| !self.is_gone(*node)).collect(), NodeChange::default()).await;
        looks.retain(|_, look| look.rules == Some(rules));
        if let Some(heir) = group.heirs().into_iter().find(|heir| looks.contains_key(&heir.node().0))
            && let Err(error) = group.transfer_leadership(heir).await
        {
            tracing::debug!(group = %group.id(), %heir, %error, "leadership transfer failed");
        }
        !looks.is_empty()
    }
}
