//! Performs the effects of sessions: calls to the directory, orders for regions, messages to clients.

use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use marchland_edge_core::session::{SessionKey, Whereabouts};
use marchland_edge_core::{Effect, Session, SessionConfig, Viewer};
use marchland_proto::client::{Pong, server_message::Body};
use marchland_proto::cluster::SignInRequest;
use marchland_proto::net::Transport;
use marchland_types::point;
use marchland_types::seam::{Clock, Entropy};
use tokio::task::spawn_local;

use super::Worker;
use super::regions::unlist;
use crate::connection::ConnRef;
use crate::line::Outlook;

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    /// Gives something to a session and performs what follows from it.
    pub(crate) fn drive(
        self: &Rc<Self>,
        conn: &ConnRef<T::Stream>,
        event: impl FnOnce(&mut Session, Duration, &SessionConfig, &mut Vec<Effect>),
    ) {
        let mut effects = self.spare_effects.take();
        event(&mut conn.borrow_mut().session, self.clock.monotonic(), &self.session.borrow(), &mut effects);
        self.perform(conn, effects);
    }

    /// Performs effects in order, and what follows from them.
    pub(crate) fn perform(self: &Rc<Self>, conn: &ConnRef<T::Stream>, effects: Vec<Effect>) {
        if effects.capacity() == 0 {
            return;
        }
        let mut queue = VecDeque::from(effects);
        while let Some(effect) = queue.pop_front() {
            let mut more = Vec::new();
            self.perform_one(conn, effect, &mut more);
            queue.extend(more);
        }
        self.spare_effects.set(queue.into());
    }

    fn perform_one(self: &Rc<Self>, conn: &ConnRef<T::Stream>, effect: Effect, more: &mut Vec<Effect>) {
        let now = self.clock.monotonic();
        match effect {
            Effect::SignIn { token, character_name, secret_hash, request_id } => {
                let world = self.shared.options.world.0;
                let secret_hash = bytes::Bytes::copy_from_slice(&secret_hash);
                let request = SignInRequest { world, token, character_name, secret_hash, request_id };
                let (worker, conn) = (self.clone(), conn.clone());
                spawn_local(async move {
                    point!("edge.before_sign_in");
                    let wanted = || !conn.borrow().session.is_closed();
                    let tell = |outlook: Outlook| {
                        let Outlook { ahead, wait } = outlook;
                        worker.drive(&conn, |session, now, config, out| {
                            session.handle_waiting(now, config, ahead, wait, out)
                        });
                    };
                    let answer = worker.sign_in(request, wanted, tell).await;
                    point!("edge.signed_in");
                    worker.drive(&conn, |session, now, _, out| {
                        session.handle_signed_in(now, answer.as_ref().map_err(Clone::clone), out);
                    });
                });
            }
            // The only region has lost a character that was playing, so only the directory knows what became of it.
            Effect::Locate { character } => match self.only_region() {
                Some(only) if !conn.borrow().session.is_playing() => {
                    conn.borrow_mut().session.handle_located(now, Whereabouts::At(only), more);
                }
                _ => {
                    let (worker, conn) = (self.clone(), conn.clone());
                    spawn_local(async move {
                        let found = worker.locate(character).await;
                        worker.drive(&conn, |session, now, _, out| session.handle_located(now, found, out));
                    });
                }
            },
            Effect::Attach { group, order } => {
                point!("edge.attach");
                let key = SessionKey::from(&order);
                let superseded = {
                    let state = &mut *self.state.borrow_mut();
                    let superseded = self.list(state, group, key, conn);
                    if let Some(region) = state.regions.get_mut(&group) {
                        if region.subscribed {
                            region.uplink.attach(order);
                            self.uplink_soon.notify_one();
                        } else {
                            self.sweep_soon.notify_one();
                        }
                    }
                    superseded
                };
                if let Some(old) = superseded {
                    self.drive(&old, |session, _, _, out| session.handle_superseded(out));
                }
            }
            Effect::Watch { group, order } => {
                let key = SessionKey::from(&order);
                let superseded = {
                    let state = &mut *self.state.borrow_mut();
                    let superseded = self.list(state, group, key, conn);
                    if let Some(region) = state.regions.get_mut(&group) {
                        if region.subscribed {
                            region.uplink.watch(order);
                        } else {
                            // Its owner is told by an attach, once it is found.
                            self.sweep_soon.notify_one();
                        }
                    }
                    self.uplink_soon.notify_one();
                    superseded
                };
                if let Some(old) = superseded {
                    self.drive(&old, |session, _, _, out| session.handle_superseded(out));
                }
            }
            Effect::Arrived { group } => self.follow(&mut self.state.borrow_mut(), group, conn),
            Effect::Inputs { group, inputs } => {
                let state = &mut *self.state.borrow_mut();
                // Without an owner they wait in their session.
                if let Some(region) = state.regions.get_mut(&group)
                    && region.subscribed
                {
                    region.uplink.inputs(inputs);
                    if region.leave_by.is_none() {
                        region.leave_by = Some(region.beat.leave_by(now));
                        self.inputs_soon.notify_one();
                    }
                }
            }
            Effect::Detach { group, order } => {
                point!("edge.detach");
                let key = SessionKey::from(&order);
                let state = &mut *self.state.borrow_mut();
                if let Some(region) = state.regions.get_mut(&group) {
                    // A farewell is answered: the session stays listed until then.
                    if !order.goodbye && region.sessions.get(&key).is_some_and(|own| Rc::ptr_eq(own, conn)) {
                        region.sessions.remove(&key);
                    }
                    let watched = order.goodbye || region.sessions_of(order.character).next().is_some();
                    region.uplink.detach(order, watched);
                    self.uplink_soon.notify_one();
                }
            }
            Effect::Welcome(welcome) => {
                point!("edge.before_welcome");
                let mut conn_ref = conn.borrow_mut();
                let conn_mut = &mut *conn_ref;
                // Staggered by character, so that a crowd that arrives at once is not picked for at once.
                let phase = (welcome.character_id % u64::from(self.shared.options.interest.repick_every_ticks)) as u32;
                let mut viewer = Viewer::new(welcome.character_id, welcome.self_entity, phase);
                viewer.pin(&std::mem::take(&mut conn_mut.pinned));
                viewer.set_groups(&std::mem::take(&mut conn_mut.groups));
                viewer.accept(conn_mut.session.visible_max);
                viewer.accept_still(conn_mut.session.still_max);
                viewer.want_layers(conn_mut.session.wants_layers);
                conn_mut.viewer = Some(viewer);
                self.feeds.borrow_mut().add(welcome.character_id, conn);
                self.shared.counters.client_came();
                let home = conn_mut.session.home();
                if conn_mut.send_message(Body::Welcome(*welcome)).is_err() {
                    conn_mut.session.handle_socket_lost(more);
                }
                drop(conn_ref);
                if let Some(home) = home {
                    self.follow(&mut self.state.borrow_mut(), home, conn);
                }
            }
            Effect::Walls(walls) => {
                let conn_mut = &mut *conn.borrow_mut();
                if conn_mut.send_message(Body::Walls(walls)).is_err() {
                    conn_mut.session.handle_socket_lost(more);
                }
            }
            Effect::Waiting(waiting) => {
                let conn_mut = &mut *conn.borrow_mut();
                // One that does not go now is old when it could.
                let sent = match conn_mut.is_writable() {
                    Ok(true) => conn_mut.send_message(Body::Waiting(waiting)),
                    Ok(false) => Ok(()),
                    Err(error) => Err(error),
                };
                if sent.is_err() {
                    conn_mut.session.handle_socket_lost(more);
                }
            }
            Effect::Pong { client_ms } => {
                let stands_still_ms = self.stands_still(now, conn).as_millis().try_into().unwrap_or(u32::MAX);
                let pong = Body::Pong(Pong { client_ms, server_ms: self.clock.wall_ms(), stands_still_ms });
                let conn_mut = &mut *conn.borrow_mut();
                // One that the socket does not take is not sent later: it would measure the wrong thing.
                let sent = match conn_mut.is_writable() {
                    Ok(true) => conn_mut.send_message(pong),
                    Ok(false) => Ok(()),
                    Err(error) => Err(error),
                };
                if sent.is_err() {
                    conn_mut.session.handle_socket_lost(more);
                }
            }
            Effect::Close(refusal) => {
                self.remove(conn);
                conn.borrow_mut().end(refusal);
            }
            Effect::Forget => {
                self.remove(conn);
                conn.borrow_mut().forget();
            }
        }
    }

    /// For how long the region has had no owner that is heard, whose ticks a client's frames follow.
    fn stands_still(&self, now: Duration, conn: &ConnRef<T::Stream>) -> Duration {
        let state = self.state.borrow();
        let region = conn.borrow().home.and_then(|home| state.regions.get(&home));
        let silent = region.filter(|region| region.route.is_unserved(now, state.views[region.view].time_rate()));
        silent.map_or(Duration::ZERO, |region| now.saturating_sub(region.route.served_at()))
    }

    /// Takes a connection out of all tables.
    pub(super) fn remove(&self, conn: &ConnRef<T::Stream>) {
        let conn_mut = &mut *conn.borrow_mut();
        let state = &mut *self.state.borrow_mut();
        state.connections.remove(&conn_mut.id);
        let viewer = conn_mut.viewer.take();
        if let Some(viewer) = &viewer {
            self.feeds.borrow_mut().remove(viewer.character(), conn);
            self.shared.counters.client_went();
        }
        if let Some((group, key)) = conn_mut.place.take() {
            unlist(state, group, key, conn);
            self.uplink_soon.notify_one();
        }
        if let Some(region) = conn_mut.home.take().and_then(|home| state.regions.get_mut(&home)) {
            region.players.remove(&conn_mut.id);
        }
        if let Some(mut viewer) = viewer {
            viewer.release(&mut state.views);
            self.uplink_soon.notify_one();
        }
    }
}
