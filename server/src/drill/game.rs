//! The game in a drill: its bots play, and its invariants judge a backup of the world.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use marchland_admin::backup::{Shelf, back_up};
use marchland_admin::client::AdminCluster;
use marchland_edge::client::PlayerView;
use marchland_proto::codes::Code;
use marchland_region_core::{BotPlayer, EntityId, Game, Region, Sighted, Turn};
use marchland_types::GroupKind;
use serde_json::Value;

use super::history::Kind;
use super::services::ServiceStates;
use super::session::{CallError, STEP, Session};

/// A bot that calls nothing records a step after so many turns, to show that it is served.
const QUIET_TURNS_MAX: u32 = 5;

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
    turn.position = [view.own().x, view.own().z];
    turn.instance = view.instance().map(|instance| instance.template.clone());
    let named = view.others().filter(|(_, other)| !other.name.is_empty());
    turn.names = named.map(|(_, other)| (EntityId(other.entity), other.name.clone())).collect();
    turn.others.clear();
    turn.others.extend(view.others().map(|(_, other)| {
        let [x, _, z] = other.position();
        Sighted { entity: EntityId(other.entity), position: [x, z], look: other.look.clone().into() }
    }));
}

/// Plays for ever. While `rests` is set, the bot only stays in the world.
pub(super) async fn play(
    mut session: Session,
    mut bot: BotPlayer<'_>,
    mut turn: Turn,
    names: &BTreeMap<u32, String>,
    rests: &Cell<bool>,
) {
    let mut quiet_turns = QUIET_TURNS_MAX;
    loop {
        match session.view().filter(|_| !rests.get()) {
            Some(view) => {
                observe(&mut turn, view);
                turn.events = std::mem::take(&mut session.events);
                (turn.name, turn.entity) = (session.character.clone(), session.entity);
                bot(&mut turn);
                turn.replies.clear();
                session.heading = turn.heading;
            }
            None => session.heading = [0.0; 2],
        }
        quiet_turns = if turn.actions.is_empty() { quiet_turns + 1 } else { 0 };
        if quiet_turns > QUIET_TURNS_MAX {
            let (start_ns, result) = (session.now_ns(), session.step().await);
            session.record("move", start_ns, Value::Null, result.as_ref().map(|()| Value::Null));
            quiet_turns = 0;
        }
        for (code, body) in std::mem::take(&mut turn.actions) {
            let name = names.get(&code).cloned().unwrap_or_else(|| format!("action {code}"));
            let (start_ns, result) = (session.now_ns(), session.call(code, body).await);
            if matches!(result, Err(CallError::Refused(code, _)) if code == Code::Internal as u32) {
                session.alarm(Kind::Crash, format!("{name} panicked, or uses a type that is not registered"));
            }
            session.record(&name, start_ns, Value::Null, result.as_ref().map(|_| Value::Null));
            match result {
                Ok(body) => turn.replies.push((code, Ok(body))),
                Err(CallError::Refused(_, text)) => turn.replies.push((code, Err(text))),
                Err(CallError::Unknown) => {}
            }
        }
        session.idle(STEP).await;
    }
}

/// Checks the game's invariants on a backup, which has all groups at one cut.
pub(super) async fn audit(game: &dyn Drilled, admin: &AdminCluster, folder: &Path) -> anyhow::Result<Audit> {
    let (made, shelf) = (back_up(admin, folder, None).await.context("cannot back up the world")?, Shelf::at(folder));
    let (mut states, mut services) = (Vec::new(), ServiceStates::default());
    for group in shelf.manifest(made.backup)?.groups {
        let mut chunks = group.chunks.iter().map(|name| shelf.chunk(name));
        if group.id().kind() == Some(GroupKind::Region) {
            states.push(chunks.collect::<Result<Vec<_>, _>>()?.concat());
        } else if group.id().kind() == Some(GroupKind::Service) {
            chunks.try_for_each(|chunk| services.add_chunk(group.id(), chunk?))?;
        }
    }
    game.audit_with_services(&states, services)
}
