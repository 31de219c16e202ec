//! A game's own bots and invariants, without the game's type.

use std::collections::BTreeMap;
use std::sync::Arc;

use marchland_edge::client::PlayerView;
use marchland_proto::client::Move;
use marchland_region_core::{BotPlayer, EntityId, Game, Region, Sighted, Turn};
use serde_json::Value;

use crate::ServiceStates;

/// The name and the result of each invariant.
pub type Audit = Vec<(&'static str, Result<(), String>)>;

/// What a drill needs of a game. It is not generic, so that changing a rule does not recompile the drill.
pub trait Drilled: Send {
    /// See [`Game::bot`].
    fn bot(&self, number: usize) -> BotPlayer<'_>;
    /// See [`Game::bot_kinds`].
    fn bot_kinds(&self) -> usize {
        0
    }
    /// The names of routes and actions, by code.
    fn action_names(&self) -> BTreeMap<u32, String>;
    /// Checks the encoded states of all regions.
    fn audit(&self, states: &[Vec<u8>]) -> anyhow::Result<Audit>;
    /// The same, with the service groups at that cut.
    fn audit_with_services(&self, states: &[Vec<u8>], _services: ServiceStates) -> anyhow::Result<Audit> {
        self.audit(states)
    }
}

impl<G: Game> Drilled for Arc<G> {
    fn bot(&self, number: usize) -> BotPlayer<'_> {
        G::bot(self, number)
    }

    fn bot_kinds(&self) -> usize {
        G::bot_kinds(self)
    }

    fn action_names(&self) -> BTreeMap<u32, String> {
        let actions = self.actions().iter().map(|action| (action.code, action.name.to_owned()));
        route_names(self.schema()).into_iter().chain(actions).collect()
    }

    fn audit(&self, states: &[Vec<u8>]) -> anyhow::Result<Audit> {
        self.audit_with_services(states, ServiceStates::default())
    }

    fn audit_with_services(&self, states: &[Vec<u8>], services: ServiceStates) -> anyhow::Result<Audit> {
        let regions = states.iter().map(|state| Region::decode(self.clone(), state)).collect::<Result<Vec<_>, _>>()?;
        let checks = regions.iter().filter_map(|region| Some(self.check(region.world(), region.ground()?)));
        let failed = checks.filter(Result::is_err).map(|result| ("Game::check", result));
        Ok(G::audit(self, &services.with_regions(&regions)).into_iter().chain(failed).collect())
    }
}

fn route_names(schema: Option<String>) -> Vec<(u32, String)> {
    let schema: Value = schema.and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default();
    let route = |route: &Value| Some((route["code"].as_u64()? as u32, route["name"].as_str()?.to_owned()));
    schema["routes"].as_array().into_iter().flatten().filter_map(route).collect()
}

/// Shows a bot what its client sees.
pub fn observe(turn: &mut Turn, view: &PlayerView) {
    (turn.position, turn.height) = ([view.own().x, view.own().z], view.own().y);
    turn.instance = view.instance().map(|instance| instance.template.clone());
    let named = view.others().filter(|(_, other)| !other.name.is_empty());
    turn.names = named.map(|(_, other)| (EntityId(other.entity), other.name.clone())).collect();
    turn.chunks.clone_from(view.chunks());
    turn.others.clear();
    turn.others.extend(view.others().map(|(_, other)| {
        let [x, _, z] = other.position();
        Sighted { entity: EntityId(other.entity), position: [x, z], look: other.look.clone().into() }
    }));
}

/// The movement input for a heading.
#[must_use]
pub fn step_towards([x, z]: [f32; 2]) -> Move {
    let yaw = (z.atan2(x) / std::f32::consts::TAU * 256.0).rem_euclid(256.0) as u32 % 256;
    Move { x, z, yaw }
}

/// The same with a pending jump, which it takes.
pub fn step_or_jump(heading: [f32; 2], jumps: &mut bool) -> Move {
    let step = step_towards(heading);
    if std::mem::take(jumps) { Move { yaw: step.yaw | marchland_types::limits::JUMP, ..step } } else { step }
}
