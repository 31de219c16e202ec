//! [`Bot`]: what a bot's behaviour sees and can do.

use std::collections::BTreeMap;

use bytes::Bytes;
use glam::{IVec2, Vec2};
use marchland_region_core::{Game, Turn};

use crate::ctx::replicate::apply_components;
use crate::data::FRAMEWORK_CODE;
use crate::limits::REQUEST_MAX_BYTES;
use crate::schema::Surroundings;
use crate::schema::calls::split_shape;
use crate::{Component, Entity, Message, Pcg, Rules, code_of};

/// A bot that has moved less than a centimetre for so many turns is at a wall.
const STUCK_TURNS: u32 = 5;
/// Random requests name entities within this distance, in metres.
const NEAR_M: f32 = 10.0;

#[derive(Default)]
pub(crate) struct Memory {
    pub(crate) own: BTreeMap<u32, Bytes>,
    last_position: Vec2,
    stuck_turns: u32,
    detour_turns: u32,
}

/// One turn of a bot. It knows only what a client knows. See [`App::bot`](crate::App::bot).
pub struct Bot<'a> {
    pub(crate) rules: &'a Rules,
    pub(crate) turn: &'a mut Turn,
    pub(crate) memory: &'a mut Memory,
}

/// Reads a component that everyone sees from an entity's look, as a client receives it.
#[must_use]
pub fn component_in_look<C: Component>(look: &Bytes) -> Option<C> {
    let mut components = BTreeMap::new();
    apply_components(&mut components, look).ok()?;
    C::decode(components.get(&C::CODE)?).ok()
}

impl<'a> Bot<'a> {
    pub(super) fn new(rules: &'a Rules, turn: &'a mut Turn, memory: &'a mut Memory) -> Self {
        for (_, body) in turn.events.iter().filter(|(code, _)| *code == FRAMEWORK_CODE) {
            apply_components(&mut memory.own, body).expect("the server sends valid components");
        }
        Self { rules, turn, memory }
    }

    /// Its character's name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.turn.name
    }

    /// Its character's entity.
    #[must_use]
    pub fn entity(&self) -> Entity {
        self.turn.entity
    }

    /// The name of another entity, if it is in view and has one.
    #[must_use]
    pub fn name_of(&self, other: Entity) -> Option<&str> {
        self.turn.names.get(&other).map(String::as_str)
    }

    /// The other entities in view that have a name, such as characters.
    pub fn names(&self) -> impl Iterator<Item = (Entity, &str)> {
        self.turn.names.iter().map(|(entity, name)| (*entity, name.as_str()))
    }

    /// Where its character is.
    #[must_use]
    pub fn position(&self) -> Vec2 {
        self.turn.position.into()
    }

    /// The same with its height.
    #[must_use]
    pub fn position_3d(&self) -> crate::Vec3 {
        crate::map::at_zero(self.position()).with_y(self.turn.height)
    }

    /// The template of the instance that it is in, or `None` in the world.
    #[must_use]
    pub fn instance(&self) -> Option<&str> {
        self.turn.instance.as_deref()
    }

    /// A component of its character, if its owner or everyone sees it.
    #[must_use]
    pub fn get<C: Component>(&self) -> Option<C> {
        C::decode(self.memory.own.get(&C::CODE)?).ok()
    }

    /// The nearest entity in view whose component passes `test`, and its position. Everyone must see the component.
    pub fn nearest_where<C: Component>(&self, test: impl Fn(&C) -> bool) -> Option<(Entity, Vec2)> {
        let passing = self.turn.others.iter().filter(|it| component_in_look(&it.look).is_some_and(|it| test(&it)));
        let distance = |(_, at): &(Entity, Vec2)| at.distance(self.position());
        passing.map(|it| (it.entity, it.position.into())).min_by(|a, b| distance(a).total_cmp(&distance(b)))
    }

    /// The cell that contains a position. `None` in a game without layers.
    #[must_use]
    pub fn cell_at(&self, position: Vec2) -> Option<IVec2> {
        Some(self.turn.chunks.grid()?.cell_at(position.into()).into())
    }

    /// The position of a cell's centre.
    #[must_use]
    pub fn cell_center(&self, cell: IVec2) -> Option<Vec2> {
        Some(self.turn.chunks.grid()?.cell_center(cell.into()).into())
    }

    /// A cell without its server-only fields, if its chunk has arrived.
    ///
    /// # Panics
    /// If the game has no such layer, or the layer has another type.
    #[must_use]
    pub fn cell<V: Message>(&self, layer: &str, cell: IVec2) -> Option<V> {
        let shown = self.rules.app.layers.of_type::<V>(layer).and_then(|_| self.encoded_cell(layer, cell));
        V::decode(&shown.unwrap_or_else(|error| panic!("a bot reads a cell, but {error}"))?).ok()
    }

    /// For scripts: the same as plain protobuf.
    #[doc(hidden)]
    pub fn encoded_cell(&self, layer: &str, cell: IVec2) -> crate::Result<Option<Bytes>> {
        let value = self.turn.chunks.cell(self.rules.app.layers.named(layer)?.code, cell.into());
        Ok(value.map(|value| Bytes::copy_from_slice(split_shape(&value.shown).1)))
    }

    /// The events of this type since its last turn.
    pub fn events<E: Message>(&self) -> impl Iterator<Item = E> {
        self.encoded_events(E::CODE).into_iter().filter_map(|body| E::decode(&body).ok())
    }

    /// The answers to its calls of a route since its last turn. An error is the text of a refusal.
    ///
    /// # Panics
    /// If the game has no such route, or the route replies with another type.
    #[must_use]
    pub fn replies<R: Message>(&self, route: &str) -> Vec<Result<R, String>> {
        let found = self.rules.app.routes.get(&code_of(route));
        let found = found.unwrap_or_else(|| panic!("a bot reads the replies of {route:?}, which is not a route"));
        assert!(
            found.reply.stands_for::<R>(),
            "a bot reads {} from {route}, but it returns {}",
            R::NAME,
            found.reply.name
        );
        let replies = self.turn.replies.iter().filter(|(code, _)| *code == code_of(route));
        replies.map(|(_, reply)| Ok(R::decode(&reply.clone()?).expect("the server sends valid replies"))).collect()
    }

    /// Its own generator, which the drill's seed determines.
    pub fn random(&mut self) -> &mut Pcg {
        &mut self.turn.random
    }

    /// Calls a route. A later turn has the answer in [`Bot::replies`].
    ///
    /// # Panics
    /// If the game has no such route, or the route takes another type.
    pub fn call<M: Message>(&mut self, route: &str, request: M) {
        let found = self.rules.app.routes.get(&code_of(route));
        let found = found.unwrap_or_else(|| panic!("a bot calls {route:?}, which is not a route"));
        assert!(
            found.request.stands_for::<M>(),
            "a bot calls {route} with {}, but it takes {}",
            M::NAME,
            found.request.name
        );
        self.call_encoded(code_of(route), &request.encode());
    }

    /// Walks straight towards a place, and takes a random detour at a wall. Call it in every turn of the walk.
    pub fn walk_to(&mut self, target: Vec2) {
        let (position, memory) = (self.position(), &mut *self.memory);
        let has_moved = std::mem::replace(&mut memory.last_position, position).distance(position) > 0.01;
        memory.stuck_turns = if has_moved { 0 } else { memory.stuck_turns + 1 };
        self.turn.jumps |= memory.stuck_turns == STUCK_TURNS;
        if position.distance(target) < 0.5 {
            self.stop();
        } else if memory.stuck_turns > STUCK_TURNS {
            (memory.stuck_turns, memory.detour_turns) = (0, 5 + self.turn.random.below(15));
            self.turn.turn_randomly();
        } else if memory.detour_turns > 0 {
            memory.detour_turns -= 1;
        } else {
            self.turn.heading = (target - position).clamp_length_max(1.0).into();
        }
    }

    /// Walks on, and turns about every two seconds.
    pub fn wander(&mut self) {
        self.turn.wander();
    }

    /// Jumps, if it stands in a level.
    pub fn jump(&mut self) {
        self.turn.jumps = true;
    }

    /// Stops walking.
    pub fn stop(&mut self) {
        (self.turn.heading, self.memory.stuck_turns) = ([0.0; 2], 0);
    }

    /// Calls any route with a random request, whose entities and cells are mostly nearby.
    pub fn call_randomly(&mut self) {
        let (schema, position) = (self.rules.client_schema(), self.position());
        let near = self.turn.others.iter().filter(|other| position.distance(other.position.into()) < NEAR_M);
        let entities = near.map(|other| other.entity).collect();
        let near = Surroundings { entities, cell: self.cell_at(position).map(Into::into) };
        let actions = self.rules.actions();
        let choice = self.turn.random.below((schema.routes.len() + actions.len()) as u32) as usize;
        let action = match schema.routes.get(choice) {
            Some(route) => Some((route.code, schema.types.sample_near(&route.request, &mut self.turn.random, &near))),
            // Those of a wrapped game.
            None => actions.get(choice - schema.routes.len()).map(|action| (action.code, Vec::new())),
        };
        let action = action.filter(|(code, body)| self.rules.with_shape(*code, body).len() <= REQUEST_MAX_BYTES);
        if let Some((code, body)) = action {
            self.call_encoded(code, &body);
        }
    }

    pub(super) fn play_randomly(&mut self) {
        self.wander();
        if self.random().below(3) == 0 {
            self.call_randomly();
            self.turn.jumps = self.rules.has_levels() && self.random().below(5) == 0;
        }
    }
}
