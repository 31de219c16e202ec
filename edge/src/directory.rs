//! Asks the world's directory: sign-in, and where a character is.
//!
//! Only a few calls run at a time; the others queue ([`crate::line`]). A call may go to any node, and a follower names
//! the leader. A call with an unknown outcome is retried until the deadline with the same request id, which yields the
//! same answer. The map is cached, so a resume needs no directory in a world of one region. The map is fetched again
//! when a message names an unknown region or a newer map.

use std::rc::Rc;
use std::time::Duration;

use marchland_edge_core::map::MapRegion;
use marchland_edge_core::session::{Located, SignInRefused, Whereabouts};
use marchland_proto::cluster::directory_client::DirectoryClient;
use marchland_proto::cluster::{LocateReply, LocateRequest, SignInReply, SignInRequest};
use marchland_proto::codes::Code;
use marchland_proto::net::{Backoff, ClusterClient, GroupMembers, NoAnswer, Transport};
use marchland_proto::storage::SignInAnswer;
use marchland_proto::trace::{Span, traced};
use marchland_types::limits::JOIN_DEADLINE_MS;
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{CharacterId, GroupId, GroupKind, NodeId, RegionId};
use tokio::time::Instant;
use tonic::transport::Channel;

use crate::line::{Errand, Outlook};
use crate::worker::Worker;

/// An attempt is longer than a commit and shorter than an election. The longest pause adds little to an election.
pub(crate) const BACKOFF: Backoff = Backoff {
    attempt: Duration::from_millis(1_500),
    pause: Duration::from_millis(50),
    pause_max: Duration::from_millis(400),
};
/// The timeout of a sign-in at the directory. It is a second less than the client's, so that the client gets the reason
/// for a refusal.
const SIGN_IN_MS: u64 = JOIN_DEADLINE_MS - 1_000;
/// How often a queued client gets an estimate of its wait.
const TELL_EVERY: Duration = Duration::from_secs(1);
/// Pause before the map is asked for again.
const MAP_PAUSE: Duration = Duration::from_millis(500);
/// Longest pause, when it was asked for again and again and said nothing new.
const MAP_PAUSE_MAX: Duration = Duration::from_secs(8);

/// How often an edge without replicas looks whether its world is there.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Of the map that a world begins with.
pub(crate) const FIRST_MAP_EPOCH: u64 = 1;
/// No character has this id.
const NOBODY: CharacterId = CharacterId(u64::MAX);

impl<T: Transport, C: Clock, E: Entropy> GroupMembers for Worker<T, C, E> {
    fn nodes(&self) -> Vec<NodeId> {
        self.nodes.borrow().clone()
    }

    fn channel_to(&self, node: NodeId) -> Channel {
        self.channel(node)
    }

    fn may_answer(&self, node: NodeId) -> bool {
        self.is_reached(node)
    }
}

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    /// Asks where a character is, or with 0 for the map.
    async fn ask_for(&self, character: CharacterId) -> Result<LocateReply, NoAnswer> {
        let request = LocateRequest { world: self.shared.options.world.0, character: character.0 };
        let call = |channel| async move { DirectoryClient::over(channel).locate(request).await };
        self.directory.ask(self, Duration::from_millis(JOIN_DEADLINE_MS), || true, call).await
    }

    /// Admits a character, within the time that a `Hello` has. Not tried again once the client has gone: it may have
    /// come back over another edge, and a sign-in that is late would end the session that it has there.
    pub(crate) async fn sign_in(
        self: &Rc<Self>,
        request: SignInRequest,
        wanted: impl Fn() -> bool,
        tell: impl Fn(Outlook),
    ) -> Result<SignInAnswer, SignInRefused> {
        let span = Span::root("edge.sign_in", None);
        let place = self.line.enter(Errand::SignIn);
        while tokio::time::timeout(TELL_EVERY, place.called()).await.is_err() {
            if !wanted() {
                return Err(SignInRefused { code: Code::Unavailable as u32, reason: "the client has left".into() });
            }
            tell(place.outlook());
        }
        let _turn = place.take_turn();
        let call = |channel| {
            let request = request.clone();
            async move { DirectoryClient::over(channel).sign_in(traced(request)).await }
        };
        let reply = span.around(self.directory.ask(&**self, Duration::from_millis(SIGN_IN_MS), wanted, call)).await;
        span.answered(reply.as_ref().map_or(Code::Unavailable as u32, |reply| reply.code));
        let SignInReply { code, cause, reason, answer, .. } = reply.map_err(|none| {
            let reason = match none.unavailable.as_str() {
                "" => "the directory is not responding".to_owned(),
                told => format!("the directory is not accepting sign-ins at the moment: {told}"),
            };
            SignInRefused { code: Code::Unavailable as u32, reason }
        })?;
        match answer {
            Some(answer) if code == Code::Ok as u32 => Ok(answer),
            None if code == Code::Ok as u32 => Err(SignInRefused {
                code: Code::Internal as u32,
                reason: "the directory returned an empty response".into(),
            }),
            _ => Err(SignInRefused { code: Code::inner(code, cause), reason }),
        }
    }

    /// Asks the directory where a character is.
    pub(crate) async fn locate(self: &Rc<Self>, character: CharacterId) -> Whereabouts {
        let place = self.line.enter(Errand::Resume);
        place.called().await;
        let _turn = place.take_turn();
        let Ok(reply) = self.ask_for(character).await else { return Whereabouts::Unknown };
        let (group, region) = (GroupId(reply.group), RegionId(reply.region));
        if reply.code == Code::BadResume as u32 {
            return Whereabouts::Erased;
        }
        if reply.code == Code::Ok as u32 && group.kind() == Some(GroupKind::Vault) {
            return Whereabouts::Stored(reply.move_number);
        }
        if reply.code != Code::Ok as u32 || group.kind() != Some(GroupKind::Region) {
            return Whereabouts::Nowhere;
        }
        self.group_named(group);
        Whereabouts::At(Located { group, region, move_number: reply.move_number, is_only: false })
    }

    /// Asks the directory for nobody, again and again, so that an edge without replicas knows whether its world is
    /// there. The answer needs a majority, and the directory has the same members as the regions.
    pub(crate) async fn look_for_world(self: Rc<Self>) {
        loop {
            if self.ask_for(NOBODY).await.is_ok() {
                self.shared.served.answered(self.clock.monotonic());
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// The region, if the world is known to have exactly one, and never had another.
    pub(crate) fn only_region(&self) -> Option<Located> {
        let map = self.map.borrow();
        if map.epoch().max(self.named_epoch.get()) > FIRST_MAP_EPOCH {
            return None;
        }
        map.only().map(|only| Located { group: only.group, region: only.region, move_number: 0, is_only: true })
    }

    /// Notes that a message named a group. If that is a region that is neither on the map nor spare, the map is stale.
    pub(crate) fn group_named(&self, group: GroupId) {
        let is_ours = group.kind() == Some(GroupKind::Region) && group.world() == self.shared.options.world;
        if is_ours && self.map.borrow().get(group).is_none() && !self.planned.borrow().contains(&group) {
            self.map_soon.notify_one();
        }
    }

    /// A region goes by the map of an epoch: if that is newer than the known one, borders have moved.
    pub(crate) fn map_named(&self, epoch: u64) {
        if epoch > self.map.borrow().epoch() {
            self.named_epoch.update(|named| named.max(epoch));
            self.map_soon.notify_one();
        }
    }

    /// Asks for the map until it is known, and then whenever it proves to be old.
    pub(crate) async fn learn_map(self: Rc<Self>) {
        let mut pause = MAP_PAUSE;
        loop {
            let asked = Instant::now();
            let Ok(reply) = self.ask_for(CharacterId(0)).await else {
                tokio::time::sleep(BACKOFF.pause).await;
                continue;
            };
            let regions = reply.map.iter().filter(|region| region.group != 0).map(|region| MapRegion {
                group: GroupId(region.group),
                region: RegionId(region.region),
                min: [region.min_x, region.min_z],
                max: [region.max_x, region.max_z],
            });
            self.planned.borrow_mut().extend(reply.plans.iter().map(|plan| GroupId(plan.group)));
            let interest = &self.shared.options.interest;
            let view_m = interest.radius_m + interest.hysteresis_m;
            let is_new = self.map.borrow_mut().learn(reply.map_epoch, regions.collect(), view_m);
            pause = if is_new { MAP_PAUSE } else { (pause * 2).min(MAP_PAUSE_MAX) };
            if self.map.borrow().is_empty() {
                pause = MAP_PAUSE;
            } else {
                self.map_soon.notified().await;
            }
            tokio::time::sleep_until(asked + pause).await;
        }
    }
}
