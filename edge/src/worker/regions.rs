//! The regions that a loop follows, and which connections are listed in each.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use marchland_edge_core::session::SessionKey;
use marchland_edge_core::{Uplink, ViewId};
use marchland_proto::net::Transport;
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{AttachNumber, CharacterId, GroupId, SecretTag, SessionEpoch};

use super::{State, Worker};
use crate::beat::Beat;
use crate::connection::ConnRef;
use crate::routes::Route;

/// One region that clients of this loop are in, or go to, or see something of.
pub(crate) struct Region<S> {
    pub(crate) view: ViewId,
    pub(crate) uplink: Uplink,
    /// When inputs leave that wait in it.
    pub(super) leave_by: Option<Duration>,
    pub(crate) beat: Beat,
    pub(crate) route: Route,
    /// The target was told what this edge wants.
    pub(crate) subscribed: bool,
    /// Those that it has, or is to have.
    pub(crate) sessions: BTreeMap<SessionKey, ConnRef<S>>,
    /// By connection: clients whose frames follow its ticks. One that goes to another region stays until that has it.
    pub(crate) players: BTreeMap<u64, ConnRef<S>>,
    /// Since when nobody here wants it.
    pub(super) idle_since: Option<Duration>,
}

impl<S> Region<S> {
    /// Whether clients wait for what it says.
    pub(super) fn is_played(&self) -> bool {
        !self.sessions.is_empty() || !self.players.is_empty()
    }

    /// Every connection that names a character, by epoch and attach number. Not all of them need to know its secret.
    pub(crate) fn sessions_of(&self, character: u64) -> impl DoubleEndedIterator<Item = &ConnRef<S>> {
        let key = |epoch, attach, secret| SessionKey { character: CharacterId(character), epoch, attach, secret };
        let first = key(SessionEpoch(0), AttachNumber(0), SecretTag(0));
        let last = key(SessionEpoch(u64::MAX), AttachNumber(u32::MAX), SecretTag(u64::MAX));
        self.sessions.range(first..=last).map(|(_, conn)| conn)
    }

    /// The newest connection over which a character is played: a region has let it in.
    pub(crate) fn player_of(&self, character: u64) -> Option<&ConnRef<S>> {
        self.sessions_of(character).rev().find(|conn| conn.borrow().session.home().is_some())
    }

    /// The connection that a region's word about an attach is for.
    pub(crate) fn session_named(&self, key: SessionKey) -> Option<&ConnRef<S>> {
        match key.secret {
            // A node of an earlier version says no more than the numbers.
            SecretTag::UNSAID => {
                let any = key..=SessionKey { secret: SecretTag(u64::MAX), ..key };
                self.sessions.range(any).next().map(|(_, conn)| conn)
            }
            _ => self.sessions.get(&key),
        }
    }
}

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    /// Lists a session in the region that has it or is to have it, and in no other one. Returns another connection with
    /// the same session.
    pub(super) fn list(
        &self,
        state: &mut State<T::Stream>,
        group: GroupId,
        key: SessionKey,
        conn: &ConnRef<T::Stream>,
    ) -> Option<ConnRef<T::Stream>> {
        // Another connection may have taken its place since.
        if conn.borrow().session.is_closed() {
            return None;
        }
        let before = conn.borrow_mut().place.replace((group, key));
        if let Some((left, key)) = before.filter(|(left, _)| *left != group) {
            unlist(state, left, key, conn);
            self.uplink_soon.notify_one();
        }
        self.region(state, group).sessions.insert(key, conn.clone()).filter(|old| !Rc::ptr_eq(old, conn))
    }

    /// From now on a client's frames follow this region's ticks.
    pub(super) fn follow(&self, state: &mut State<T::Stream>, group: GroupId, conn: &ConnRef<T::Stream>) {
        let conn_mut = &mut *conn.borrow_mut();
        if conn_mut.session.is_closed() {
            return;
        }
        let before = conn_mut.home.replace(group);
        if before == Some(group) {
            return;
        }
        if let Some(region) = before.and_then(|before| state.regions.get_mut(&before)) {
            region.players.remove(&conn_mut.id);
        }
        let region = self.region(state, group);
        region.players.insert(conn_mut.id, conn.clone());
        let view = region.view;
        if let Some(viewer) = &mut conn_mut.viewer {
            viewer.follow(&mut state.views, view);
        }
    }

    /// A region's entry, made when it is wanted first.
    fn region<'a>(&self, state: &'a mut State<T::Stream>, group: GroupId) -> &'a mut Region<T::Stream> {
        let now = self.clock.monotonic();
        let State { regions, views, owners, .. } = state;
        let region = regions.entry(group).or_insert_with(|| {
            let nodes = self.nodes.borrow();
            let any = || nodes[group.serial() as usize % nodes.len()];
            self.group_named(group);
            Region {
                view: views.open(group),
                uplink: Uplink::new(group),
                leave_by: None,
                beat: Beat::default(),
                route: Route::new(now, owners.of(group).filter(|owner| nodes.contains(owner)).unwrap_or_else(any)),
                subscribed: false,
                sessions: BTreeMap::new(),
                players: BTreeMap::new(),
                idle_since: None,
            }
        });
        if region.idle_since.take().is_some() {
            region.route.wanted_again(now);
        }
        region
    }

    /// Regions that viewers began to see get their entries.
    pub(crate) fn add_seen(&self, state: &mut State<T::Stream>) {
        for group in state.views.take_opened() {
            self.region(state, group);
            self.sweep_soon.notify_one();
        }
    }
}

/// Takes a session out of a region's list.
pub(super) fn unlist<S>(state: &mut State<S>, group: GroupId, key: SessionKey, conn: &ConnRef<S>) {
    let Some(region) = state.regions.get_mut(&group) else { return };
    if region.sessions.get(&key).is_some_and(|other| Rc::ptr_eq(other, conn)) {
        region.sessions.remove(&key);
        if region.sessions_of(key.character.0).next().is_none() {
            region.uplink.unwatch(key.character.0);
        }
    }
}
