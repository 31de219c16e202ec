//! Runs any game on the simulated cluster, with its own bots and bots that call its routes at random.

use std::process::ExitCode;
use std::sync::OnceLock;

use marchland_server::drill::{observe, step_or_jump};
use simulation::studio::{self, Action, Code, Deeds, Moment, Player, Reply, Served, Studio, Trial};

use crate::engine::{BotPlayer, Game, Turn};
use crate::{App, ItemId, Pcg, Rules};

type GamePlugin = fn(&mut App);

/// A `Studio` has no value that could hold these.
static GAME: OnceLock<(GamePlugin, Rules)> = OnceLock::new();

/// The `main` of a test that plays a game on three simulated nodes while they lose power, the network splits and disks
/// fill. It fails if replicas differ, if an acknowledged call is lost, or if a route panics. The world has four
/// regions, unless it is too small for that.
///
/// It forks for each seed, so the test needs `harness = false`.
pub fn simulate(game: fn(&mut App), seeds: u64) -> ExitCode {
    let rules = App::new("simulated").plugin(game).build().unwrap_or_else(|errors| panic!("{errors}"));
    assert!(GAME.set((game, rules)).is_ok(), "a process simulates one game");
    studio::main(&[Trial::holds::<Simulated>(seeds)])
}

fn game() -> &'static (GamePlugin, Rules) {
    GAME.get().expect("`simulate` sets it")
}

struct Simulated;

impl Studio for Simulated {
    const NAME: &'static str = "game";
    const PURPOSE: &'static str = "bots call every route while machines fail";
    const HAS_BORDERS: bool = true;
    type Game = Rules;
    type Player = SimulatedBot;

    fn served() -> anyhow::Result<Served<Rules>> {
        crate::served(App::new("simulated").plugin(game().0))
    }

    fn player(number: u64) -> SimulatedBot {
        SimulatedBot { play: game().1.bot(number as usize), turn: Turn::new(Pcg::new(number, number)) }
    }
}

struct SimulatedBot {
    play: BotPlayer<'static>,
    turn: Turn,
}

impl Player for SimulatedBot {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        observe(&mut self.turn, moment.view);
        (self.play)(&mut self.turn);
        self.turn.events.clear();
        self.turn.replies.clear();
        let actions = self.turn.actions.drain(..).map(|(code, body)| Action { code, body }).collect();
        Deeds { step: step_or_jump(self.turn.heading, &mut self.turn.jumps), actions }
    }

    fn identified(&mut self, name: &str, entity: crate::Entity) {
        (self.turn.name, self.turn.entity) = (name.to_owned(), entity);
    }

    fn heard(&mut self, code: u32, body: &[u8]) {
        self.turn.events.push((code, body.to_vec().into()));
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        self.turn.events.extend(code.is_none().then(|| (reply.code, reply.body.clone())));
        let refusal = || String::from_utf8_lossy(&reply.body).into_owned();
        let result = if reply.code == Code::Ok as u32 { Ok(reply.body.clone()) } else { Err(refusal()) };
        self.turn.replies.extend(code.map(|code| (code, result)));
        match game().1.client_schema().routes.iter().find(|route| Some(route.code) == code) {
            Some(route) if reply.code == Code::Internal as u32 => {
                Err(format!("route {} panicked, or uses a type that is not registered", route.name))
            }
            _ => Ok(Vec::new()),
        }
    }
}
