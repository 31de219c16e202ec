//! The streams to the owners of regions: finds each owner, subscribes there, and sends it what waits.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use marchland_edge_core::RegionView;
use marchland_proto::cluster::{EdgeToNode, EdgeToRegion, RegionBatch};
use marchland_proto::net::Transport;
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{GroupId, NodeId, ReplicaId, point};
use tokio::sync::mpsc;

use super::{Region, State, Worker};
use crate::beat::GATHER;
use crate::reach::Look;
use crate::routes::Asked;

/// By how much the runtime's timers may be late.
const TIMER: Duration = Duration::from_millis(1);
/// How long a region is kept that nobody wants, of several.
const IDLE: Duration = Duration::from_secs(5);
/// How long if its owner has still to be told something: longer than anything there waits for a client.
const IDLE_MAX: Duration = Duration::from_secs(60);

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    pub(super) async fn send_uplinks(self: Rc<Self>) {
        let mut gathered_by = None;
        loop {
            let leave_by = self.state.borrow().regions.values().filter_map(|it| it.leave_by).chain(gathered_by).min();
            let wait = leave_by.map(|at| at.saturating_sub(self.clock.monotonic()));
            tokio::select! {
                () = self.uplink_soon.notified(), if gathered_by.is_none() => {
                    gathered_by = Some(self.clock.monotonic() + GATHER);
                }
                () = self.inputs_soon.notified() => {}
                () = tokio::time::sleep(wait.unwrap_or_default()), if wait.is_some() => {
                    gathered_by = None;
                    self.flush_uplinks();
                }
            }
        }
    }

    /// Changed subscriptions travel with the inputs, because the owner reads them only at its next tick.
    pub(crate) fn plan_subscriptions(&self, region: &mut Region<T::Stream>, view: &RegionView, now: Duration) {
        if region.leave_by.is_none() && region.subscribed && view.has_changes() {
            region.leave_by = Some(region.beat.leave_by(now));
            self.inputs_soon.notify_one();
        }
    }

    pub(super) fn look_after_routes(self: &Rc<Self>) {
        let now = self.clock.monotonic();
        let (mut asked, mut silent, mut idle) = (Vec::new(), Vec::new(), Vec::new());
        let mut unserved_since: Option<Duration> = None;
        // A world's only region is wanted again sooner or later.
        let drops = self.only_region().is_none();
        {
            let State { regions, views, .. } = &mut *self.state.borrow_mut();
            for (&group, region) in regions {
                let view = &views[region.view];
                self.plan_subscriptions(region, view, now);
                // Nobody here wants it: it may sleep, and its owner change, without our asking.
                if !region.is_played() && !view.is_followed() {
                    region.idle_since.get_or_insert(now);
                    if drops {
                        idle.push(group);
                    }
                    continue;
                }
                if region.idle_since.take().is_some() {
                    region.route.wanted_again(now);
                }
                if region.is_played() && region.route.is_unserved(now, view.time_rate()) {
                    silent.push(group);
                    let since = region.route.served_at();
                    unserved_since = Some(unserved_since.map_or(since, |longest| longest.min(since)));
                }
                if let Some(change) = region.route.handle_time(now, view.time_rate(), &self.nodes.borrow()) {
                    region.subscribed = false;
                    asked.push((group, change));
                }
            }
        }
        self.shared.served.looked(self.number, unserved_since);
        self.drop_idle(now, &idle);
        for (group, Asked { node, left }) in asked {
            let up = {
                let state = &mut *self.state.borrow_mut();
                if let Some(up) = left.and_then(|left| state.links.get(&left)).and_then(|link| link.up.as_ref()) {
                    // If its queue is full it hears of it by silence.
                    let _ = up.try_send(forget(group));
                }
                state.links.get(&node).is_some_and(|link| link.up.is_some())
            };
            if up {
                self.subscribe(group);
            }
        }
        self.look_after_reach(now, &silent);
    }

    /// Forgets regions that nobody has wanted for a while, and tells their owners.
    fn drop_idle(&self, now: Duration, idle: &[GroupId]) {
        let state = &mut *self.state.borrow_mut();
        for &group in idle {
            let Some(region) = state.regions.get(&group) else { continue };
            let since = region.idle_since.map_or(Duration::ZERO, |since| now.saturating_sub(since));
            // What is still to be said is kept for as long as it may be of use.
            if since < IDLE || (!region.uplink.is_empty() && since < IDLE_MAX) || !state.views.close(group) {
                continue;
            }
            let target = region.route.target();
            if let Some(up) = target.and_then(|node| state.links.get(&node)).and_then(|link| link.up.as_ref()) {
                // If its queue is full, it goes on for nothing until this edge wants it again or ends.
                let _ = up.try_send(forget(group));
            }
            state.regions.remove(&group);
        }
    }

    /// Regions that hear no owner: is there anybody at all?
    fn look_after_reach(self: &Rc<Self>, now: Duration, silent: &[GroupId]) {
        let look = self.state.borrow_mut().reach.look(now, !silent.is_empty(), &self.nodes.borrow());
        match look {
            Look::Wait => {}
            Look::Ask => {
                let question = |group: &GroupId| EdgeToRegion { group: group.0, ..EdgeToRegion::default() };
                let message = EdgeToNode { regions: silent.iter().map(question).collect() };
                let state = self.state.borrow();
                for up in state.links.values().filter_map(|link| link.up.as_ref()) {
                    // A queue that is full holds questions enough.
                    let _ = up.try_send(message.clone());
                }
            }
            Look::CutOff => {
                tracing::warn!(
                    regions = silent.len(),
                    "no other node is responding: redirecting clients to other edges"
                );
                self.shared.counters.cut_off();
                self.send_away(|session, other, out| session.handle_cut_off(other, out));
            }
        }
    }

    /// Sends a region's players to other edges, if a follower's answer shows that only this edge misses its owner.
    pub(crate) fn leave_if_left_out(self: &Rc<Self>, batch: &RegionBatch, now: Duration) {
        let Some(gone) = batch.gone.filter(|gone| gone.leader != 0) else { return };
        let (group, owner) = (GroupId(batch.group), ReplicaId(gone.leader).node());
        let conns: Vec<_> = {
            let state = self.state.borrow();
            let Some(region) = state.regions.get(&group).filter(|region| region.idle_since.is_none()) else { return };
            let ahead = batch.index.saturating_sub(state.views[region.view].index());
            if region.sessions.is_empty() || !state.reach.is_left_out(now, region.route.served_at(), owner, ahead) {
                return;
            }
            region.sessions.values().cloned().collect()
        };
        tracing::warn!(
            %group, %owner,
            "the region is running on an unreachable node: redirecting its clients to other edges"
        );
        self.shared.counters.cut_off();
        self.send_these_away(&conns, |session, other, out| session.handle_cut_off(other, out));
    }

    /// A stream to a node is up: every region that is looked for there is asked for.
    pub(crate) fn link_up(self: &Rc<Self>, node: NodeId, up: mpsc::Sender<EdgeToNode>) {
        let mut groups = Vec::new();
        {
            let state = &mut *self.state.borrow_mut();
            if let Some(link) = state.links.get_mut(&node) {
                link.up = Some(up);
            }
            groups.extend(
                state.regions.iter().filter(|(_, region)| region.route.target() == Some(node)).map(|(g, _)| *g),
            );
        }
        for group in groups {
            self.subscribe(group);
        }
    }

    /// It broke, or could not be made.
    pub(crate) fn link_down(self: &Rc<Self>, node: NodeId) {
        let now = self.clock.monotonic();
        let state = &mut *self.state.borrow_mut();
        if let Some(link) = state.links.get_mut(&node) {
            link.up = None;
        }
        for region in state.regions.values_mut().filter(|region| region.route.target() == Some(node)) {
            region.subscribed = false;
            region.route.lost(now, None, &self.nodes.borrow());
        }
        self.sweep_soon.notify_one();
    }

    /// Tells a region's target all that this edge wants of it, and all that its sessions still wait for.
    pub(super) fn subscribe(self: &Rc<Self>, group: GroupId) {
        let conns: Vec<_> = {
            let State { regions, views, .. } = &mut *self.state.borrow_mut();
            let Some(region) = regions.get_mut(&group) else { return };
            region.subscribed = true;
            let cells = views[region.view].restart();
            region.uplink.restart(cells, self.shared.options.interest.radius_m);
            // At once: a new owner waits only briefly for edges before its first tick.
            region.leave_by = Some(self.clock.monotonic());
            region.beat.forget();
            region.sessions.values().cloned().collect()
        };
        for conn in conns {
            self.drive(&conn, |session, now, _, out| session.handle_owner_changed(now, group, out));
        }
        self.inputs_soon.notify_one();
    }

    /// Sends what was gathered, one message for each node that is to hear something now.
    fn flush_uplinks(self: &Rc<Self>) {
        let now = self.clock.monotonic();
        let mut overflowed = Vec::new();
        {
            let State { regions, views, links, .. } = &mut *self.state.borrow_mut();
            let mut by_node: BTreeMap<NodeId, bool> = BTreeMap::new();
            for region in regions.values_mut() {
                match region.route.target() {
                    // A little early counts: timers have whole milliseconds.
                    Some(node) if region.subscribed => {
                        let is_due = region.leave_by.is_some_and(|at| at <= now + TIMER) || region.uplink.is_urgent();
                        *by_node.entry(node).or_default() |= is_due;
                    }
                    // Its sessions give them again to the next owner.
                    _ => region.leave_by = None,
                }
            }
            by_node.retain(|_, is_due| *is_due);
            for &node in by_node.keys() {
                let Some(up) = links.get(&node).and_then(|link| link.up.as_ref()) else { continue };
                let mut message = EdgeToNode::default();
                let permit = up.try_reserve();
                if permit.is_err() {
                    // Its connection is slower than we: later, with what comes until then.
                    self.uplink_soon.notify_one();
                }
                for (&group, region) in regions.iter_mut() {
                    if !region.subscribed || region.route.target() != Some(node) {
                        continue;
                    }
                    if permit.is_err() {
                        region.leave_by = region.leave_by.map(|_| now + GATHER);
                        continue;
                    }
                    region.leave_by = None;
                    let view = &mut views[region.view];
                    if view.has_changes() {
                        region.uplink.cells(view.take_changes());
                    }
                    if !region.uplink.is_empty() {
                        message.regions.push(region.uplink.take());
                    }
                    if region.uplink.overflowed() {
                        overflowed.extend(region.sessions.values().map(|conn| (group, conn.clone())));
                    }
                }
                if let Ok(permit) = permit
                    && !message.regions.is_empty()
                {
                    point!("edge.before_uplink");
                    permit.send(message);
                    point!("edge.uplink_sent");
                }
            }
        }
        for (group, conn) in overflowed {
            self.drive(&conn, |session, now, _, out| session.handle_inputs_lost(now, group, out));
        }
    }
}

/// To an owner: this edge wants nothing more of a region.
fn forget(group: GroupId) -> EdgeToNode {
    EdgeToNode { regions: vec![EdgeToRegion { group: group.0, reset: true, ..EdgeToRegion::default() }] }
}
