//! The oldest part of the demo: a map, ore to gather, animals and a village. It implements the engine's [`Game`] trait
//! directly, and the rest of the demo wraps it. It is no example for a game, which uses `App`.
//!
//! **This module is frozen.** Every world that `marchland up` has created logs its inputs, and only this code replays
//! them to the stored hashes after a crash. Do not port it or change what it does. New features are plugins beside it.
//!
//! - `actions/`: one file for each thing that a player can do;
//! - `animals.rs`: cheap movement for thousands of entities in a region;
//! - `village.rs`: the edition that new worlds get, with a starting village;
//! - [`components`]: what the rules remember about entities;
//! - [`map`]: the map, compiled into the binary or read when a node starts;
//! - `edition.rs`: later versions of the rules, and their migrations.

mod actions;
mod animals;
mod characters;
pub mod components;
mod edition;
pub mod gatherer;
mod ground;
pub mod map;
mod messages;
pub(crate) mod ore;
mod parameters;
mod talk;
mod village;
mod words;

use bytes::Bytes;
use marchland_region_core::{
    Action, ActionName, BadParameters, CharacterId, Code, Context, EntityId, Entrance, Game, Ground, GroupId, Guide,
    Record, Refusal, Registry, RulesId, Spawn, Timer, World,
};
use prost::Message;

pub use crate::classic::animals::{LEASH_M, WALK_M_S};
use crate::classic::components::{Animal, Hands, Herd, Vein};
pub use crate::classic::edition::Edition;
pub use crate::classic::ground::{ANIMALS_MAX, FrontierGround, Land};
use crate::classic::map::{ContentError, FrontierMap};
pub use crate::classic::messages::{
    Drop, Form, Gather, Gathered, Inventory, Item, Items, Look, Map, Nothing, Open, Parameters, PickUp, Said, Say,
    parameters as parameters_schema,
};
pub use crate::classic::parameters::{map_parameters, open_parameters};

/// Kinds of entities, as the schema numbers them.
pub mod kind {
    use crate::classic::messages::EntityKind;

    /// A player's character.
    pub const CHARACTER: u32 = EntityKind::Character as u32;
    /// A place where ore grows.
    pub const ORE: u32 = EntityKind::Ore as u32;
    /// An item on the ground.
    pub const ITEM: u32 = EntityKind::Item as u32;
    /// An animal.
    pub const ANIMAL: u32 = EntityKind::Animal as u32;
}

/// What players can do, as the schema numbers it.
pub mod action {
    use crate::classic::messages::ActionCode;

    /// Take ore from the nearest vein within reach.
    pub const GATHER: u32 = ActionCode::Gather as u32;
    /// Lay an item down.
    pub const DROP: u32 = ActionCode::Drop as u32;
    /// Pick up the nearest item within reach.
    pub const PICK_UP: u32 = ActionCode::PickUp as u32;
    /// Say something to those near.
    pub const SAY: u32 = ActionCode::Say as u32;
    /// Ask what one holds.
    pub const INVENTORY: u32 = ActionCode::Inventory as u32;
}

/// Kind of the area event that carries [`Said`].
pub const EVENT_SAID: u32 = messages::EventKind::Said as u32;
/// How far hands reach, in metres.
pub const REACH_M: f32 = 2.0;
/// Full speed, in metres a second.
pub const SPEED_M_S: f32 = 5.0;
/// Rest after gathering, in milliseconds.
pub const GATHER_REST_MS: u64 = 1000;
/// Longest saying, in bytes of UTF-8.
pub const SAY_MAX_BYTES: usize = 200;

/// Places that are looked at for one to stand on.
const PLACES_TRIED: usize = 256;
/// Looks that a character may have.
const CHARACTER_LOOKS: u64 = 8;

/// Random streams, one per system.
mod stream {
    pub(crate) const ENTRANCE: u32 = 1;
    pub(crate) const ORE: u32 = 2;
    pub(crate) const ANIMALS: u32 = 3;
}

/// The rules and the content of the demo world.
#[derive(Debug)]
pub struct Frontier {
    map: FrontierMap,
}

impl Frontier {
    /// Reads the content that is compiled in.
    ///
    /// # Errors
    /// When the map cannot be used. A test of this crate keeps that from being shipped.
    pub fn new() -> Result<Self, ContentError> {
        Ok(Self::on(FrontierMap::aurora()?))
    }

    /// The same rules on another map, in place of `aurora`.
    #[must_use]
    pub fn on(map: FrontierMap) -> Self {
        Self { map }
    }

    /// The map that worlds have unless their parameters say otherwise: `aurora`, or the one in its place.
    #[must_use]
    pub fn aurora(&self) -> &FrontierMap {
        &self.map
    }
}

impl Game for Frontier {
    type Ground = FrontierGround;

    fn rules_version(&self) -> u64 {
        self.map.edition.0
    }

    fn content_hash(&self) -> u64 {
        self.map.content_hash()
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Vein>();
        registry.add::<Hands>();
        registry.add::<Animal>();
        registry.add::<Herd>();
        self.map.edition.components(registry);
    }

    fn actions(&self) -> &'static [ActionName] {
        &[
            ActionName { code: action::GATHER, name: "gather" },
            ActionName { code: action::DROP, name: "drop" },
            ActionName { code: action::PICK_UP, name: "pick up" },
            ActionName { code: action::SAY, name: "say" },
            ActionName { code: action::INVENTORY, name: "inventory" },
        ]
    }

    fn guide(&self) -> Option<Guide> {
        None
    }

    fn describe(&self, action: Action<'_>) -> Option<String> {
        words::action(action)
    }

    fn describe_answer(&self, action: u32, code: Code, body: &[u8]) -> Option<String> {
        words::answer(action, code, body)
    }

    fn ground(&self, parameters: &[u8]) -> Result<FrontierGround, BadParameters> {
        FrontierGround::new(parameters, &self.map)
    }

    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        let own = own_ground(ctx);
        for place in ctx.ground().ore(own) {
            ore::plant(ctx, place);
        }
        if let Land::Open { ground, ore_nodes } = &ctx.ground().land {
            for _ in 0..*ore_nodes {
                // Of the world's veins, those that fall on this region's ground.
                let place = anywhere(ctx, ground.bounds());
                if ground::holds(own, place) {
                    ore::plant(ctx, place);
                }
            }
        }
        animals::settle(ctx, own, ctx.ground().animals);
        village::build(ctx, own);
    }

    fn enter(&self, ctx: &mut Context<'_, Self>, character: CharacterId, _name: &str) -> Spawn {
        let own = own_ground(ctx);
        let spawns = ctx.ground().spawns(own);
        let [x, z] = if spawns.is_empty() {
            anywhere_free(ctx, own)
        } else {
            let random = ctx.random(stream::ENTRANCE);
            let [x, z] = spawns[random.below(spawns.len() as u32) as usize];
            let aside = [random.between(-1.0, 1.0), random.between(-1.0, 1.0)];
            // On a map with small tiles, a leap aside could end behind a wall. Classic logs must replay as they ran.
            if ctx.ground().village { ctx.ground().walk([x, z], aside) } else { [x + aside[0], z + aside[1]] }
        };
        let look = Look { variant: (character.0 % CHARACTER_LOOKS) as u32, ..Look::default() };
        Spawn::new(kind::CHARACTER).at([x, 0.0, z]).look(look.encode_to_vec())
    }

    fn check_character(&self, _name: &str, options: &str) -> Result<(), String> {
        characters::chosen_look(options).map(|_| ())
    }

    fn created(&self, ctx: &mut Context<'_, Self>, who: EntityId, options: &str) {
        characters::apply(ctx, who, options);
    }

    fn summary(&self, character: &Record) -> Option<String> {
        Some(characters::summary(character))
    }

    fn component_json(&self, tag: u32, bytes: &[u8]) -> Option<String> {
        components::to_json(tag, bytes)
    }

    fn entered(&self, ctx: &mut Context<'_, Self>, who: EntityId, entrance: Entrance) {
        if entrance == Entrance::First {
            ctx.set(who, Hands { free_at_ms: 0 });
        }
        self.map.edition.welcome(ctx, who);
    }

    fn arrived(&self, ctx: &mut Context<'_, Self>, who: EntityId, _from: GroupId) {
        animals::welcome(ctx, who);
        self.map.edition.welcome(ctx, who);
    }

    fn upgraded(&self, ctx: &mut Context<'_, Self>, from: RulesId) {
        self.map.edition.upgraded(ctx, from);
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        match action.code {
            action::GATHER => actions::gather(ctx, who),
            action::DROP => actions::drop(ctx, who, read(action.body)?),
            action::PICK_UP => actions::pick_up(ctx, who),
            action::SAY => actions::say(ctx, who, read(action.body)?),
            action::INVENTORY => actions::inventory(ctx, who),
            _ => Err(Refusal::unknown_action()),
        }
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
        if let (ore::TIMER_GROW, Some(vein)) = (timer.code, timer.entity) {
            ore::grow(ctx, vein);
        }
    }

    fn tick(&self, ctx: &mut Context<'_, Self>) {
        animals::move_all(ctx);
    }

    fn max_speed(&self) -> f32 {
        SPEED_M_S
    }

    fn check(&self, world: &World, ground: &FrontierGround) -> Result<(), String> {
        for view in world.entities().filter(|view| view.identity.kind == kind::CHARACTER) {
            let [x, _, z] = view.body.position;
            if !ground.is_free([x, z]) {
                return Err(format!("{} stands in a wall at {x} {z}", view.identity.name));
            }
        }
        for (vein, state) in world.with::<Vein>() {
            if state.left > state.most {
                return Err(format!("vein {vein} has {} of {} ore", state.left, state.most));
            }
        }
        self.map.edition.check(world)?;
        animals::check(world, ground)
    }
}

/// The ground that is this region's: all of it, if the region is the whole world.
fn own_ground(ctx: &Context<'_, Frontier>) -> [[f32; 2]; 2] {
    ctx.own_ground().unwrap_or_else(|| ctx.ground().bounds())
}

/// A place at random, away from the edge.
fn anywhere(ctx: &mut Context<'_, Frontier>, [low, high]: [[f32; 2]; 2]) -> [f32; 2] {
    let random = ctx.random(stream::ENTRANCE);
    [random.between(low[0] + 0.5, high[0] - 0.5), random.between(low[1] + 0.5, high[1] - 0.5)]
}

/// A place at random where one can stand; where nearly everything is solid, perhaps none.
fn anywhere_free(ctx: &mut Context<'_, Frontier>, own: [[f32; 2]; 2]) -> [f32; 2] {
    let mut place = anywhere(ctx, own);
    for _ in 0..PLACES_TRIED {
        if ctx.ground().is_free(place) {
            break;
        }
        place = anywhere(ctx, own);
    }
    place
}

fn read<M: Message + Default>(body: &[u8]) -> Result<M, Refusal> {
    M::decode(body).map_err(|_| Refusal::malformed())
}
