//! Handles a node's message: the tables first, then the sessions, then one pass that writes the frames of all clients
//! that follow the region.

use std::io;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use marchland_edge_core::session::{SessionConfig, SessionKey};
use marchland_edge_core::{Applied, Effect, InterestConfig, RegionMap, Viewer};
use marchland_proto::client::server_message::Body;
use marchland_proto::cluster::{NodeToEdge, RegionBatch, SessionEnd};
use marchland_proto::net::{Transport, Tune};
use marchland_proto::records::OwnState;
use marchland_types::prefetch::prefetch;
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{
    AttachNumber, CharacterId, GroupId, LogIndex, NodeId, ReplicaId, SecretTag, SessionEpoch, planted, point,
};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::connection::{Conn, ConnRef};
use crate::directory::FIRST_MAP_EPOCH;
use crate::outbound::{HEADER_ROOM, frame};
use crate::ring::{Ring, SENDS_MAX};
use crate::stats::Flushed;
use crate::worker::{Region, State, Worker};

/// Effects of a pass over many connections, performed when the tables are free again.
type Pending<S> = Vec<(ConnRef<S>, Vec<Effect>)>;

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    /// A message of a node's stream.
    pub(crate) fn handle_node(self: &Rc<Self>, node: NodeId, message: NodeToEdge) {
        let arrived = self.clock.monotonic();
        self.state.borrow_mut().reach.heard(arrived, node);
        for batch in &message.regions {
            batch.attached.iter().for_each(|answer| self.follow_services(answer.service_groups));
            self.handle_batch(node, batch, arrived);
            self.leave_if_left_out(batch, arrived);
        }
    }

    fn handle_batch(self: &Rc<Self>, node: NodeId, batch: &RegionBatch, arrived: Duration) {
        let now = self.clock.monotonic();
        let mut pending = Pending::new();
        let group = GroupId(batch.group);
        let applied = {
            let state = &mut *self.state.borrow_mut();
            if batch.gone.is_none() {
                self.group_named(group);
                self.map_named(batch.map_epoch);
                state.owners.heard(group, node, LogIndex(batch.index));
            }
            let Some(region) = state.regions.get_mut(&group) else { return };
            let view = &mut state.views[region.view];
            let believed = region.route.target() == Some(node) && region.subscribed;
            // Planted: a batch from any node is trusted (see also the view).
            if !(believed || planted!("late-frame") && batch.gone.is_none()) {
                // A previous owner may still send batches, which are not trusted. A new owner announces itself, and
                // what it has committed is newer than everything from the previous one.
                let owns = batch.gone.is_none() && batch.index > view.index();
                if owns && region.route.target() != Some(node) {
                    region.subscribed = false;
                    region.route.announced(now, node);
                    self.sweep_soon.notify_one();
                }
                return;
            }
            if let Some(gone) = &batch.gone {
                point!("edge.owner_gone");
                region.subscribed = false;
                let leader = (gone.leader != 0).then(|| ReplicaId(gone.leader).node());
                region.route.lost(now, leader, &self.nodes.borrow());
                self.sweep_soon.notify_one();
                return;
            }
            point!("edge.batch_heard");
            region.route.heard(now);
            if !batch.own.is_empty() {
                prefetch_all(region.players.values(), |conn| conn.session.prefetch());
            }
            let applied = view.apply(batch);
            if matches!(applied, Applied::Tick | Applied::Early) {
                region.route.served(now);
            }
            if applied == Applied::Tick {
                let next_in = batch.next_in_ms.checked_sub(1).map(|ms| Duration::from_millis(ms.into()));
                region.beat.heard(now, next_in, batch.time_rate);
            }
            for group in batch.cells.iter().flat_map(|part| &part.handed).map(|handed| handed.to_group) {
                self.group_named(GroupId(group));
            }
            self.tell_sessions(region, batch, applied, &mut pending);
            applied
        };
        // Players who have just arrived get this tick.
        for (conn, effects) in pending.drain(..) {
            self.perform(&conn, effects);
        }
        match applied {
            Applied::Tick => self.flush(group, arrived),
            Applied::Supplement | Applied::Early => {}
            Applied::Stale => self.shared.counters.stale(),
        }
    }

    /// Sends a region's newest tick, which arrived then, to every client whose frames follow it.
    fn flush(self: &Rc<Self>, group: GroupId, arrived: Duration) {
        let mut pending = Pending::new();
        {
            let state = &mut *self.state.borrow_mut();
            let settings = (&self.shared.options.interest, &*self.session.borrow());
            let flushed = flush(state, group, &self.map.borrow(), settings, &mut pending);
            self.shared.counters.flushed(flushed, self.clock.monotonic().saturating_sub(arrived));
            self.shared.counters.cut(flushed, arrived);
            // Viewers may have begun to see other regions. The sweep subscribes to the cells of those.
            self.add_seen(state);
            if let Some(region) = state.regions.get_mut(&group) {
                self.plan_subscriptions(region, &state.views[region.view], arrived);
            }
        }
        for (conn, effects) in pending {
            self.perform(&conn, effects);
        }
    }

    fn tell_sessions(
        &self,
        region: &mut Region<T::Stream>,
        batch: &RegionBatch,
        applied: Applied,
        pending: &mut Pending<T::Stream>,
    ) {
        let now = self.clock.monotonic();
        let config = &*self.session.borrow();
        let group = GroupId(batch.group);
        let mut after = |conn: &ConnRef<T::Stream>, effects: Vec<Effect>| {
            if !effects.is_empty() {
                pending.push((conn.clone(), effects));
            }
        };
        for answer in &batch.attached {
            let key = key_of(answer.character, answer.epoch, answer.attach, answer.secret_tag);
            if let Some(conn) = region.session_named(key) {
                point!("edge.attached");
                if batch.map_epoch > FIRST_MAP_EPOCH {
                    conn.borrow_mut().session.handle_redrawn();
                }
                let mut effects = Vec::new();
                conn.borrow_mut().session.handle_attached(now, config, answer, &mut effects);
                after(conn, effects);
            }
        }
        // The region has committed what this says, whichever tick it stands in; only motion must not go back.
        for session in &batch.sessions {
            if let Some(conn) = region.player_of(session.character) {
                let mut effects = Vec::new();
                let conn_mut = &mut *conn.borrow_mut();
                conn_mut.session.handle_batch(now, group, session, &mut effects);
                if conn_mut.session.is_at(group) {
                    match &mut conn_mut.viewer {
                        Some(viewer) => {
                            viewer.pin(&session.pinned);
                            viewer.set_groups(&session.audiences);
                        }
                        None => {
                            (conn_mut.pinned, conn_mut.groups) = (session.pinned.clone(), session.audiences.clone())
                        }
                    }
                }
                after(conn, effects);
            }
        }
        if applied != Applied::Stale {
            match OwnState::iter(&batch.own) {
                Ok(states) => {
                    for own in states {
                        if let Some(conn) = region.player_of(own.character) {
                            let mut effects = Vec::new();
                            let conn_mut = &mut *conn.borrow_mut();
                            if !conn_mut.session.is_at(group) {
                                continue;
                            }
                            conn_mut.own.take(own);
                            conn_mut.own_instance = batch.instance.as_ref().map(|instance| instance.serial);
                            conn_mut.session.handle_own_state(now, group, &own, &mut effects);
                            after(conn, effects);
                        }
                    }
                }
                Err(error) => {
                    tracing::warn!(group = %GroupId(batch.group), %error, "cannot decode the players' own states")
                }
            }
        }
        let end_session = |end: &SessionEnd| {
            let key = key_of(end.character, end.epoch, end.attach, end.secret_tag);
            region.session_named(key).map(|conn| {
                let mut effects = Vec::new();
                conn.borrow_mut().session.handle_ended(end, &mut effects);
                (conn, effects)
            })
        };
        // A removed character goes to its vault in the same tick. That alone would end the session without the reason.
        let (removed, ended): (Vec<_>, Vec<_>) = batch.ended.iter().partition(|end| !end.reason.is_empty());
        removed.into_iter().filter_map(end_session).for_each(|(conn, effects)| after(conn, effects));
        for moved in &batch.moved {
            // Those that still ask to be let in as well: they ask there.
            for conn in region.sessions_of(moved.character) {
                point!("edge.moved");
                let mut effects = Vec::new();
                conn.borrow_mut().session.handle_moved(now, moved, &mut effects);
                after(conn, effects);
            }
        }
        ended.into_iter().filter_map(end_session).for_each(|(conn, effects)| after(conn, effects));
    }
}

/// Prefetches connections, and then what `inner` reaches through them.
fn prefetch_all<'a, S: 'a>(conns: impl Iterator<Item = &'a ConnRef<S>> + Clone, inner: impl Fn(&Conn<S>)) {
    conns.clone().for_each(|conn| prefetch(&**conn));
    conns.for_each(|conn| inner(&conn.borrow()));
}

fn key_of(character: u64, epoch: u64, attach: u32, secret_tag: u64) -> SessionKey {
    SessionKey {
        character: CharacterId(character),
        epoch: SessionEpoch(epoch),
        attach: AttachNumber(attach),
        secret: SecretTag(secret_tag),
    }
}

/// Sends the newest tick to every client of the region that can take it.
fn flush<S: AsyncRead + AsyncWrite + Tune + Unpin>(
    state: &mut State<S>,
    group: GroupId,
    map: &RegionMap,
    (interest, config): (&InterestConfig, &SessionConfig),
    pending: &mut Pending<S>,
) -> Flushed {
    let mut flushed = Flushed::default();
    let State { regions, views, writer, out, ring, .. } = state;
    let Some(Region { players, view, .. }) = regions.get(&group) else { return flushed };
    let mut players = players.values().peekable();
    // In batches even without a ring: a system call after each frame would push the region's tables out of the cache.
    let mut written = Vec::with_capacity(SENDS_MAX);
    while players.peek().is_some() {
        prefetch_all(players.clone().take(SENDS_MAX), |conn| conn.viewer.iter().for_each(Viewer::prefetch));
        for conn in players.by_ref().take(SENDS_MAX) {
            let conn_mut = &mut *conn.borrow_mut();
            let Some(own) = conn_mut.own.state().copied() else { continue };
            if conn_mut.viewer.is_none() || !conn_mut.session.is_playing() {
                continue;
            }
            match conn_mut.is_writable() {
                Ok(true) => {
                    if let Some(viewer) = conn_mut.viewer.as_mut().filter(|viewer| viewer.is_on_other_map(views)) {
                        // A client whose character has left must not see the region's next instance. After a failover,
                        // the edge may not know yet that it has left.
                        if conn_mut.own_instance != views[*view].instance().map(|instance| instance.serial) {
                            continue;
                        }
                        viewer.change_map(views);
                        let template = views[*view].instance().map(|instance| instance.template.as_str());
                        if let Some(walls) = conn_mut.session.handle_instance(template, config)
                            && let Err(error) = conn_mut.send_message(Body::Walls(walls))
                        {
                            pending.push((conn.clone(), lose(conn_mut, &error)));
                            continue;
                        }
                    }
                    let (Some(viewer), Some(replies)) = (&mut conn_mut.viewer, conn_mut.session.replies_mut()) else {
                        continue;
                    };
                    viewer.hold_cells(views, map, interest, own.position[0], own.position[2]);
                    let from = out.len();
                    out.extend_from_slice(&HEADER_ROOM);
                    if writer.write(views, interest, viewer, &mut conn_mut.own, replies, out) {
                        flushed.frames += 1;
                        viewer.cuts().for_each(|cut| flushed.cut[cut as usize] += 1);
                        flushed.bytes += (out.len() - from - HEADER_ROOM.len()) as u64;
                        written.push((conn, from + frame(&mut out[from..])..out.len()));
                    }
                }
                Ok(false) => flushed.skipped += 1,
                Err(error) => pending.push((conn.clone(), lose(conn_mut, &error))),
            }
        }
        send(ring, out, &written, pending);
        written.clear();
        out.clear();
    }
    flushed
}

/// Sends each client its part of `out`.
fn send<S: AsyncRead + AsyncWrite + Tune + Unpin>(
    ring: &mut Ring,
    out: &[u8],
    written: &[(&ConnRef<S>, Range<usize>)],
    pending: &mut Pending<S>,
) {
    let mut frames = Vec::from_iter(written.iter().map(|(conn, part)| (conn.borrow_mut(), &out[part.clone()])));
    let mut batch = Vec::with_capacity(frames.len());
    batch.extend(frames.iter_mut().filter_map(|(conn, frame)| Some((conn.descriptor()?, frame))));
    ring.send(&mut batch);
    for ((mut conn_mut, rest), (conn, _)) in frames.into_iter().zip(written) {
        point!("edge.before_frame");
        if !rest.is_empty()
            && let Err(error) = conn_mut.send(rest)
        {
            pending.push(((*conn).clone(), lose(&mut conn_mut, &error)));
        }
    }
}

fn lose<S>(conn: &mut Conn<S>, error: &io::Error) -> Vec<Effect> {
    tracing::debug!(character = conn.own.state().map(|own| own.character), %error, "player: connection lost");
    let mut effects = Vec::new();
    conn.session.handle_socket_lost(&mut effects);
    effects
}
