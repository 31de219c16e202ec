//! What the players of a [`TestWorld`] do and see.

use std::collections::BTreeMap;

use glam::Vec2;
use marchland_proto::storage::{DetachOrder, StoredAction, StoredMove, stored_input::What};
use marchland_region_core::{Code, Dossier, Game, Refusal};
use marchland_types::SecretTag;
use marchland_types::exact::Exact;
use marchland_types::limits::{JUMP, TICK_MS};
use serde_json::Value as Json;

use super::client::Client;
use super::{PATIENCE_TICKS, Refused, TestWorld};
use crate::ctx::replicate::apply_components;
use crate::limits::REQUEST_MAX_BYTES;
use crate::schema::sent::{plain_code, unmarked};
use crate::{CharacterId, Component, Entity, Error, Message, code_of};

/// A call that has no reply yet. See [`TestWorld::begin`].
#[derive(Debug)]
pub struct Pending {
    who: Entity,
    seq: u64,
}

impl TestWorld {
    /// Signs a player in, and returns their character. Its account has the same name. A name that was used before
    /// returns to its character.
    pub fn join(&mut self, name: &str) -> Entity {
        self.join_as(name, name)
    }

    /// Like [`TestWorld::join`], for an account with several characters.
    pub fn join_as(&mut self, account: &str, name: &str) -> Entity {
        self.sign_in(account, name, "")
    }

    /// Creates a character with [options](crate::App::character_options), and signs its player in.
    pub fn create(&mut self, name: &str, options: Json) -> Result<Entity, Refused> {
        self.rules.check_character(name, &options.to_string()).map_err(Refused)?;
        Ok(self.sign_in(name, name, &options.to_string()))
    }

    /// The [summary](crate::App::character_summary) of a character, online or not.
    #[must_use]
    pub fn summary(&self, character: Entity) -> Option<Json> {
        let id = CharacterId(self.clients.get(&character)?.character);
        let record = (1..=self.regions).find_map(|region| self.country.region(region).record_of(id))?;
        serde_json::from_str(&Dossier::of(&*self.rules, &record).ok()?.summary?).ok()
    }

    fn sign_in(&mut self, account: &str, name: &str, options: &str) -> Entity {
        let entity_before = self.clients.iter().find(|(_, client)| client.name == name).map(|(entity, _)| *entity);
        let character = self.clients.len() as u64 + 1;
        let online_in =
            entity_before.filter(|entity| self.clients[entity].kept_in.is_none()).map(|entity| self.wait_for(entity));
        let known = entity_before.and_then(|entity| self.clients.remove(&entity));
        let mut client = known.unwrap_or_else(|| Client::new(character, name, account));
        // Like a server, it spreads new characters over the regions, which then hand them to the right one.
        let region = online_in.or(client.kept_in).unwrap_or((character as u32 - 1) % self.founded + 1);
        client.sign_in(&mut self.country, region, options);
        self.services.entering.insert(Client::new(client.character, name, &client.account)).created_ms =
            client.created_ms;
        self.tick();
        self.services.entering = None;
        client.receive(&self.country, &self.services);
        let effects = self.country.effects.values().flat_map(|effects| &effects.attached);
        let attached =
            effects.filter(|answer| answer.character == client.character).map(|answer| answer.entity).next_back();
        let Some(entity) = attached.filter(|entity| *entity != 0).map(Entity) else {
            let cause = self.country.region(region).world().describe_locked_out();
            // So that a test can catch the panic, publish a fix, and sign in again.
            client.kept_in = Some(region);
            self.clients.extend(entity_before.map(|entity| (entity, client)));
            panic!("{}", cause.as_deref().unwrap_or("the character was not admitted"));
        };
        self.clients.insert(entity, client);
        self.settle_at_home(entity);
        entity
    }

    /// Signs a player out.
    #[track_caller]
    pub fn leave(&mut self, character: Entity) {
        let region = self.wait_for(character);
        let client = self.client(character);
        client.kept_in = Some(region);
        let (character, epoch) = (client.character, client.epoch);
        let session = self.country.region(region).session(CharacterId(character));
        let SecretTag(secret_tag) = session.expect("the character is online").session.secret_tag();
        self.country.pending(region).detaches.push(DetachOrder {
            character,
            epoch,
            attach: 1,
            goodbye: true,
            secret_tag,
        });
        self.tick();
    }

    /// Makes a client stop or resume acknowledging events, as one with a bad connection does.
    pub fn stall(&mut self, character: Entity, is_stalled: bool) {
        self.client(character).is_stalled = is_stalled;
    }

    #[track_caller]
    pub(super) fn client(&mut self, character: Entity) -> &mut Client {
        match self.clients.get_mut(&character) {
            Some(client) => client,
            None => panic!("entity {character} is not a player's character"),
        }
    }

    /// Calls a route as a player, and runs ticks until the reply arrives.
    #[track_caller]
    pub fn call<Reply: Message>(&mut self, who: Entity, route: &str, request: impl Message) -> Result<Reply, Refused> {
        if let Some(found) = self.rules.app.routes.get(&code_of(route)) {
            assert!(
                found.reply.stands_for::<Reply>(),
                "route {route} replies with {}, not {}",
                found.reply.name,
                Reply::NAME
            );
        }
        self.call_encoded(who, route, request).map(|reply| Reply::decode(&reply).expect("a valid reply"))
    }

    /// Like [`TestWorld::call`], for a test that does not look at the reply.
    #[track_caller]
    pub fn act(&mut self, who: Entity, route: &str, request: impl Message) -> Result<(), Refused> {
        self.call_encoded(who, route, request).map(drop)
    }

    /// Sends a call without running a tick, so that several calls can race. Pass the result to [`TestWorld::outcome`].
    #[track_caller]
    pub fn begin(&mut self, who: Entity, route: &str, request: impl Message) -> Pending {
        let code = self.route_code(route, &request);
        self.begin_code(who, code, self.request_body(code, request.encode()))
    }

    #[doc(hidden)]
    #[track_caller]
    pub fn begin_code(&mut self, who: Entity, code: u32, body: Vec<u8>) -> Pending {
        Pending { who, seq: self.client(who).input(0, What::Action(StoredAction { code, body: body.into() })) }
    }

    /// Runs ticks until a call that was begun has its reply.
    #[track_caller]
    pub fn outcome(&mut self, call: Pending) -> Result<(), Refused> {
        self.await_reply(&call).map(drop)
    }

    /// The place of a call's reply among all that its client was sent, if it has arrived and was not taken.
    #[doc(hidden)]
    #[track_caller]
    pub fn reply_number(&mut self, &Pending { who, seq }: &Pending) -> Option<u64> {
        self.client(who).replies.get(&seq).map(|reply| reply.reply_seq)
    }

    #[track_caller]
    fn route_code<M: Message>(&self, route: &str, _request: &M) -> u32 {
        let Some(found) = self.rules.app.routes.get(&code_of(route)) else { panic!("the game has no route {route}") };
        assert!(found.request.stands_for::<M>(), "route {route} takes {}, not {}", found.request.name, M::NAME);
        code_of(route)
    }

    #[track_caller]
    fn call_encoded<M: Message>(&mut self, who: Entity, route: &str, request: M) -> Result<bytes::Bytes, Refused> {
        let code = self.route_code(route, &request);
        self.call_code(who, code, self.request_body(code, request.encode()))
    }

    /// Only a route that has changed needs its shape.
    pub(super) fn request_body(&self, code: u32, request: Vec<u8>) -> Vec<u8> {
        if self.rules.inherited.changed_routes.contains(&code) {
            self.rules.with_shape(code, &request).into()
        } else {
            request
        }
    }

    /// Sends an action with any code and body, for example to a [wrapped](crate::App::wrap) game.
    #[track_caller]
    pub fn call_code(&mut self, who: Entity, code: u32, body: Vec<u8>) -> Result<bytes::Bytes, Refused> {
        Error::check_limit(body.len(), REQUEST_MAX_BYTES, || "the bytes of the request".into())
            .map_err(Refusal::from)?;
        self.wait_for(who);
        let call = self.begin_code(who, code, body);
        self.await_reply(&call)
    }

    /// Like [`TestWorld::outcome`], with the encoded reply.
    #[doc(hidden)]
    #[track_caller]
    pub fn await_reply(&mut self, &Pending { who, seq }: &Pending) -> Result<bytes::Bytes, Refused> {
        for _ in 0..PATIENCE_TICKS {
            if let Some(reply) = self.client(who).replies.remove(&seq) {
                return match Code::from_u32(reply.code).unwrap_or(Code::Internal) {
                    Code::Ok => Ok(reply.body),
                    code => Err(Refusal { code, body: reply.body }.into()),
                };
            }
            self.tick();
        }
        panic!("character {who} got no reply");
    }

    /// Walks a character in a straight line, as its player would. It ends early on another map, and panics if a
    /// wall is in the way.
    #[track_caller]
    pub fn walk_to(&mut self, who: Entity, target: Vec2) {
        self.wait_for(who);
        let instance = self.world_of(who).instance().cloned();
        let (mut nearest_m, mut stuck) = (f32::MAX, 0);
        while stuck < PATIENCE_TICKS {
            self.wait_for(who);
            let is_side_view = self.world_of(who).level().is_some_and(|level| level.is_side_view());
            let way = (target - self.position(who)) * if is_side_view { Vec2::X } else { Vec2::ONE };
            let step_m =
                self.rules.max_speed().exact_max(self.rules.speed(self.world_of(who), who)) * TICK_MS as f32 / 1000.0;
            if way.length() < 0.01 || self.world_of(who).instance() != instance.as_ref() {
                return self.release_keys(who);
            }
            (nearest_m, stuck) = if way.length() < nearest_m { (way.length(), 0) } else { (nearest_m, stuck + 1) };
            self.step(who, (way / step_m).clamp_length_max(1.0));
            self.tick();
        }
        panic!("character {who} is stuck at {} on its way to {target}", self.position(who));
    }

    /// Holds a direction for some time, as a player would. A length of 1 is full speed.
    pub fn walk_for(&mut self, who: Entity, direction: Vec2, duration: std::time::Duration) {
        for _ in 0..crate::time::millis(duration) / TICK_MS {
            self.step(who, direction);
            self.tick();
        }
        self.release_keys(who);
    }

    /// Without another move, a flight would keep its direction.
    fn release_keys(&mut self, who: Entity) {
        if self.rules.has_levels() {
            let yaw = self.client(who).yaw;
            self.client(who).input(0, What::Move(StoredMove { x: 0.0, z: 0.0, yaw }));
        }
        self.settle();
    }

    pub(super) fn step(&mut self, who: Entity, direction: Vec2) {
        let yaw = (direction.to_angle() * (256.0 / std::f32::consts::TAU)) as i32 as u32 & 255;
        self.client(who).yaw = yaw;
        let yaw = if std::mem::take(&mut self.client(who).jumps) { yaw | JUMP } else { yaw };
        self.client(who).input(TICK_MS as u32, What::Move(StoredMove { x: direction.x, z: direction.y, yaw }));
    }

    /// Takes the events of one type that a player has received.
    #[track_caller]
    pub fn events<E: Message>(&mut self, player: Entity) -> Vec<E> {
        self.encoded_events(player, E::CODE).iter().map(|body| E::decode(body).expect("a valid event")).collect()
    }

    #[doc(hidden)]
    #[track_caller]
    pub fn encoded_events(&mut self, player: Entity, code: u32) -> Vec<bytes::Bytes> {
        let events = &mut self.client(player).events;
        let found = events.iter().map(|(sent, body)| unmarked(*sent, body)).filter(|(own, _)| *own == code);
        let found = found.map(|(_, body)| body).collect();
        events.retain(|(sent, _)| plain_code(*sent) != code);
        found
    }

    /// Takes a player's events as they were sent.
    #[doc(hidden)]
    #[track_caller]
    pub fn sent_events(&mut self, player: Entity) -> Vec<(u32, bytes::Bytes)> {
        self.client(player).events.drain(..).collect()
    }

    /// A component as a player's client knows it, whatever the distance to the entity.
    #[must_use]
    #[track_caller]
    pub fn seen_by<C: Component>(&self, player: Entity, entity: Entity) -> Option<C> {
        self.encoded_seen_by(player, entity, C::CODE).map(|bytes| C::decode(&bytes).expect("a valid component"))
    }

    #[doc(hidden)]
    #[must_use]
    #[track_caller]
    pub fn encoded_seen_by(&self, player: Entity, entity: Entity, code: u32) -> Option<bytes::Bytes> {
        let mut components = BTreeMap::new();
        if player == entity {
            components.clone_from(&self.clients[&player].own);
        } else {
            let identity = self.world_of(entity).own(entity)?.identity;
            let is_named = identity.audience.characters().contains(&CharacterId(self.clients[&player].character));
            let viewer = self.world_of(if self.region_of(player).is_some() { player } else { entity });
            if is_named || viewer.is_in(&identity.audience, player) {
                apply_components(&mut components, &identity.look).expect("valid components");
            }
        }
        components.remove(&code)
    }
}
