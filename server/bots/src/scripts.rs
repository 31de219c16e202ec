//! Runs the bots that a game has registered. They borrow the rules and cannot move between threads, so one thread runs
//! them all, and each player sends its turns there.

use std::collections::BTreeMap;
use std::io;

use marchland_edge::client::PlayerView;
use marchland_proto::client::Reply;
use marchland_proto::codes::Code;
use marchland_region_core::{EntityId, Pcg, Turn};
use tokio::sync::{mpsc, oneshot};

use crate::{Drilled, observe};

type Request = (usize, Turn, oneshot::Sender<Turn>);

/// One player's part.
pub(super) struct Script {
    number: usize,
    pub(super) turn: Turn,
    /// The code of each unanswered action, by the number of its command.
    pub(super) asked: BTreeMap<u64, u32>,
    thread: mpsc::Sender<Request>,
}

/// The game's code has panicked, and printed why.
#[derive(Debug, thiserror::Error)]
#[error("the game's bots have stopped after a panic")]
pub(super) struct Panicked;

/// A script for each player, or none if the game has no bots. The thread ends with the last of them.
pub(super) fn start(game: Box<dyn Drilled>, count: usize) -> io::Result<Vec<Script>> {
    let kinds @ 1.. = game.bot_kinds() else { return Ok(Vec::new()) };
    // Each player waits for its answer.
    let (thread, mut requests) = mpsc::channel::<Request>(count.max(1));
    std::thread::Builder::new().name("bots".into()).spawn(move || {
        let mut bots = Vec::from_iter((0..count).map(|number| game.bot(number % kinds)));
        while let Some((number, mut turn, done)) = requests.blocking_recv() {
            bots[number](&mut turn);
            turn.events.clear();
            turn.replies.clear();
            drop(done.send(turn));
        }
    })?;
    let script = |number| Script { number, turn: first_turn(number), asked: BTreeMap::new(), thread: thread.clone() };
    Ok((0..count).map(script).collect())
}

fn first_turn(number: usize) -> Turn {
    Turn::new(Pcg::new(number as u64, number as u64))
}

impl Script {
    pub(super) fn joined(&mut self, name: &str, entity: u64) {
        (self.turn.name, self.turn.entity) = (name.to_owned(), EntityId(entity));
    }

    pub(super) fn told(&mut self, Reply { command_seq, code, body, .. }: &Reply) {
        let result =
            if *code == Code::Ok as u32 { Ok(body.clone()) } else { Err(String::from_utf8_lossy(body).into()) };
        self.turn.replies.extend(self.asked.remove(command_seq).map(|action| (action, result)));
        self.turn.events.extend((*command_seq == 0).then(|| (*code, body.clone())));
    }

    /// Leaves the bot's heading and actions in the turn.
    pub(super) async fn decide(&mut self, view: &PlayerView) -> Result<(), Panicked> {
        observe(&mut self.turn, view);
        let (turn, (done, decided)) = (std::mem::replace(&mut self.turn, first_turn(0)), oneshot::channel());
        self.thread.send((self.number, turn, done)).await.map_err(|_| Panicked)?;
        self.turn = decided.await.map_err(|_| Panicked)?;
        Ok(())
    }
}
