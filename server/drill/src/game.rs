//! The game in a drill: its bots play, and its invariants judge a backup of the world.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context;
use marchland_admin::backup::{Shelf, back_up};
use marchland_admin::client::AdminCluster;
use marchland_bots::{Audit, Drilled, ServiceStates, observe};
use marchland_proto::codes::Code;
use marchland_region_core::{BotPlayer, Turn};
use marchland_types::GroupKind;
use serde_json::Value;

use super::history::Kind;
use super::session::{CallError, STEP, Session};

/// A bot that calls nothing records a step after so many turns, to show that it is served.
const QUIET_TURNS_MAX: u32 = 5;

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
        match session.view() {
            Some(view) if !rests.get() => {
                observe(&mut turn, view);
                turn.events = std::mem::take(&mut session.events);
                (turn.name, turn.entity) = (session.character.clone(), session.entity);
                bot(&mut turn);
                turn.replies.clear();
                session.heading = turn.heading;
                session.jumps |= std::mem::take(&mut turn.jumps);
            }
            _ => session.heading = [0.0; 2],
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
