//! The world of a test.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland::dynamic::Key;
use marchland::goods::Goods;
use marchland::instances::InstanceInfo;
use marchland::testing::{Refused, TestWorld};
use marchland::{Bytes, CharacterId, Entity, Time, Vec2, Vec3, code_of};
use marchland_gdscript::Value;
use serde_json::Value as Json;

use super::Function;
use super::convert::{Components, Lambda, MessageClass, NULL, Pairs, Sent, Stored, Text, Written};
use crate::families::Family;
use crate::run::{Env, Failure, Outcome, Scope, misuse};
use crate::tests::Trial;

const NOTHING: Written = Written("{}");

impl From<Refused> for Failure {
    fn from(Refused(reason): Refused) -> Self {
        Self::Misuse(format!("refused: {reason}"))
    }
}

impl Env<'_, '_, '_> {
    pub(crate) fn trial(&mut self) -> Outcome<&mut Trial> {
        if let Scope::Test(trial) = &mut self.host.scope {
            Ok(trial)
        } else {
            misuse("a `TestWorld` is only for tests")
        }
    }

    pub(crate) fn world(&mut self) -> Outcome<&mut TestWorld> {
        self.trial().map(Trial::world)
    }

    fn act(&mut self, who: Entity, route: &str, request: Value) -> Outcome<Result<Bytes, Refused>> {
        let [ty, _] = self.route_types(route)?;
        let plain = self.write_request(&ty, request)?;
        Ok(self.world()?.call_code(who, code_of(route), plain))
    }
}

pub(super) const WORLD: &[Function] = functions! {
    /// Cuts the world into regions, so that the test meets borders. It must be the first call.
    fn use_grid(e, columns: u32, rows: u32) { e.trial()?.use_grid(columns, rows)?; }
    /// Signs a player in, and returns their character.
    fn join(e, name: Text) -> Entity { e.world()?.join(&name) }
    /// Like `join`, for an account with several characters.
    fn join_as(e, account: Text, name: Text) -> Entity { e.world()?.join_as(&account, &name) }
    /// Creates a character with options, and signs its player in.
    fn create(e, name: Text, options: Json) -> Entity { e.world()?.create(&name, options)? }
    /// Signs a player out.
    fn leave(e, character: Entity) { e.world()?.leave(character); }
    /// Erases a character with its goods, and tells the services.
    fn erase(e, character: Entity) { e.world()?.erase(character); }
    /// The id of a player's character.
    fn character_id(e, character: Entity) -> CharacterId { e.world()?.character_id(character) }
    /// What the selection screen shows of a character, as a dictionary.
    fn summary(e, character: Entity) -> Option<Json> { e.world()?.summary(character) }
    /// Calls a route as a player, and returns the reply. The request is an object, or a dictionary with the handler's
    /// parameters. A refusal fails the test.
    fn act(e, who: Entity, route: Text, request: Value = NULL) -> Value {
        let (plain, [_, ty]) = (e.act(who, &route, request)??, e.route_types(&route)?);
        e.read_reply(&ty, &plain)?
    }
    /// Like `act`, but returns the reason for which the call is refused. It is empty if the call succeeds.
    fn refusal(e, who: Entity, route: Text, request: Value = NULL) -> String {
        e.act(who, &route, request)?.err().map(|Refused(reason)| reason).unwrap_or_default()
    }
    /// Sends a call without running a tick, so that several calls can race. Pass the result to `outcome` or `reply`.
    fn begin(e, who: Entity, route: Text, request: Value = NULL) -> u64 {
        let [request_type, reply_type] = e.route_types(&route)?;
        let plain = e.write_request(&request_type, request)?;
        let pending = e.world()?.begin_code(who, code_of(&route), plain);
        e.trial()?.add_call(pending, reply_type)
    }
    /// Waits for a call that was begun, and returns the reason for which it is refused. It is empty if it succeeds.
    fn outcome(e, begun: u64) -> String {
        e.trial()?.finish_call(begun)?.1.err().map(|Refused(reason)| reason).unwrap_or_default()
    }
    /// Waits for a call that was begun, and returns its reply. A refusal fails the test.
    fn reply(e, begun: u64) -> Value {
        let (ty, outcome) = e.trial()?.finish_call(begun)?;
        e.read_reply(&ty, &outcome?)?
    }
    /// Makes a client stop or resume acknowledging events, as one with a bad connection does.
    fn stall(e, character: Entity, is_stalled: bool) { e.world()?.stall(character, is_stalled); }
    /// Holds back a region's messages to services, as a network partition would, or lets them pass again.
    fn hold_messages(e, region: u32, are_held: bool) { e.world()?.hold_messages(region, are_held); }
    /// Runs a `func(ctx: Ctx)` like a handler in the region of an entity, and returns its result.
    fn run(e, near: Entity, code: Lambda) -> Value { e.run_in_world(near, code.0)? }
    /// The time of the last tick.
    fn now(e) -> Time { e.world()?.now() }
    /// Runs one tick of 0.05 s in every region.
    fn tick(e) { e.world()?.tick(); }
    /// Lets time pass. Idle hours take almost no time.
    fn advance(e, seconds: Duration) { e.world()?.advance(seconds); }
    /// Stops the whole world for a while, and restarts it from its checkpoints.
    fn restart(e, seconds: Duration) { e.world()?.restart(seconds); }
    /// Makes every region crash after each tick and resume from a checkpoint, or ends that.
    fn restart_after_each_tick(e, restarts: bool) { e.world()?.restart_after_each_tick(restarts); }
    /// Stops a region as the loss of its owner does, or lets it continue.
    fn pause_region(e, region: u32, is_paused: bool) { e.world()?.pause_region(region, is_paused); }
    /// Moves the borders to another grid, as splits and merges do.
    fn redraw(e, columns: u32, rows: u32) { e.world()?.redraw(columns, rows); }
    /// Lets handlers of messages, timers and services fail without failing the test.
    fn allow_failures(e) { e.world()?.allow_failures(); }
    /// The number of the region that has an entity, or 0.
    fn region_of(e, entity: Entity) -> u32 { e.world()?.region_of(entity).unwrap_or_default() }
    /// The name of the map that an entity is on.
    fn map_of(e, entity: Entity) -> String { e.world()?.map_of(entity) }
    /// The instance that an entity is in, or null.
    fn instance_of(e, entity: Entity) -> Option<InstanceInfo> { e.world()?.instance_of(entity) }
    /// The instances that are open.
    fn instances(e) -> Vec<InstanceInfo> { e.world()?.instances() }
    /// A copy of an entity's component, or null.
    fn component(e, entity: Entity, r#type: Family) -> Option<Stored> {
        let world = e.world()?;
        r#type.find(|code| world.get_encoded(entity, code)).map(|(class, stored)| Stored(class, stored))
    }
    /// A component as a player's client knows it, or null.
    fn seen_by(e, player: Entity, entity: Entity, r#type: Family) -> Option<Sent> {
        let world = e.world()?;
        r#type.find(|code| world.encoded_seen_by(player, entity, code)).map(|(class, plain)| Sent(class, plain))
    }
    /// The entities of all regions that have a component or a subclass of it.
    fn all(e, r#type: Family) -> Vec<Entity> {
        let world = e.world()?;
        let entities = r#type.members().iter().flat_map(|class| world.all_with(class.ty.code));
        BTreeSet::from_iter(entities).into_iter().collect()
    }
    /// Takes the events of one class that a player has received.
    fn events(e, player: Entity, r#type: MessageClass) -> Vec<Sent> {
        e.world()?.encoded_events(player, r#type.ty.code).into_iter().map(|plain| Sent(r#type.clone(), plain)).collect()
    }
    /// Gives an entity a component, or an array of them.
    fn insert(e, entity: Entity, components: Components) {
        e.world()?.run(entity, move |ctx| ctx.insert_encoded(entity, &components.0))?;
    }
    /// Spawns an entity, and waits until it is in its region.
    fn spawn(e, at: Vec2, components: Components) -> Entity {
        e.world()?.spawn_near(at, move |ctx| ctx.spawn_encoded(ctx.ground_at(at)?, &components.0))
    }
    /// The same with the height.
    fn spawn_3d(e, at: Vec3, components: Components) -> Entity {
        e.world()?.spawn_near(Vec2::new(at.x, at.z), move |ctx| ctx.spawn_encoded(at, &components.0))
    }
    /// Where an entity is.
    fn position(e, entity: Entity) -> Vec2 { e.world()?.position(entity) }
    /// The same with the height.
    fn position_3d(e, entity: Entity) -> Vec3 { e.world()?.position_3d(entity) }
    /// Teleports an entity, and waits until it has arrived.
    fn place(e, entity: Entity, at: Vec2) { e.world()?.place(entity, at); }
    /// The same with the height.
    fn place_3d(e, entity: Entity, at: Vec3) { e.world()?.place_3d(entity, at); }
    /// Walks a character in a straight line, as its player would.
    fn walk_to(e, who: Entity, target: Vec2) { e.world()?.walk_to(who, target); }
    /// Holds a direction for some time.
    fn walk_for(e, who: Entity, direction: Vec2, seconds: Duration) { e.world()?.walk_for(who, direction, seconds); }
    /// Jumps, and holds a direction until the character has landed.
    fn jump(e, who: Entity, direction: Vec2) { e.world()?.jump(who, direction); }
    /// Creates goods on an entity, with the cause `test`.
    fn mint(e, to: Entity, goods: Goods) { e.world()?.mint(to, goods); }
    /// The goods on an entity, also while it is offline.
    fn goods(e, entity: Entity) -> Goods { e.world()?.goods(entity) }
    /// How much of an asset an entity holds.
    fn balance(e, entity: Entity, asset: Text) -> u64 { e.world()?.balance(entity, &asset) }
    /// How much of an asset was burned, by cause.
    fn burned(e, asset: Text) -> Pairs<String, u64> {
        Pairs(e.world()?.supply(&asset).burned.into_iter().map(|(cause, sum)| (cause, sum as u64)).collect())
    }
    /// A copy of the state of one key of a service.
    fn state(e, r#type: MessageClass, key: Key) -> Stored {
        let stored = e.world()?.encoded_state(r#type.ty.code, key.text).cloned();
        Stored(r#type.clone(), stored.map_or_else(|| e.default_of(&r#type), Ok)?)
    }
    /// Runs a command in every region, and returns each reply as a dictionary.
    fn command(e, name: Text, arguments: Json = NOTHING) -> Vec<Json> { e.world()?.command(&name, arguments)? }
    /// Runs a command on the online character with this name.
    fn character_command(e, name: Text, character: Text, arguments: Json = NOTHING) -> Json {
        e.world()?.character_command(&name, &character, arguments)?
    }
    /// Runs a service command.
    fn service_command(e, name: Text, key: Key, arguments: Json = NOTHING) -> Json {
        e.world()?.service_command(&name, &key.text, arguments)?
    }
    /// Runs a character query.
    fn query(e, name: Text, character: Text) -> Json { e.world()?.query(&name, &character)? }
    /// What the services add to a character's export.
    fn export(e, character: Entity) -> Vec<Json> { e.world()?.export(character) }
    /// The first page of the event log, as dictionaries with `id`, `kind` and `data`.
    fn emitted(e, after: u64 = 0) -> Vec<Json> {
        let events = e.world()?.emitted(after).into_iter();
        events.map(|it| serde_json::json!({ "id": it.id, "kind": it.kind, "data": it.data })).collect()
    }
    /// Fails unless the game's invariants hold, and its goods add up.
    fn check_invariants(e) { e.world()?.check_invariants()?; }
    /// Lets six players walk, call every route with random requests, and sign out and in. Any error but a refusal
    /// fails it.
    fn play_randomly(e, seed_number: u64, seconds: Duration) { e.world()?.play_randomly(seed_number, seconds, |_| {}); }
};
