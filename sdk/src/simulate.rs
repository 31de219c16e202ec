//! Runs any game on the simulated cluster, with players that call its routes at random.

use std::f32::consts::TAU;
use std::process::ExitCode;
use std::sync::OnceLock;

use simulation::studio::{self, Action, Code, Deeds, Moment, Move, Player, Reply, Served, Studio, Trial};

use crate::schema::Schema;
use crate::{App, ItemId, Pcg, Rules, Vec2};

type GamePlugin = fn(&mut App);

/// A `Studio` has no value that could hold these.
static GAME: OnceLock<(GamePlugin, Schema)> = OnceLock::new();

/// The `main` of a test that plays a game on three simulated nodes while they lose power, the network splits and disks
/// fill. It fails if replicas differ, if an acknowledged call is lost, or if a route panics.
///
/// It forks for each seed, so the test needs `harness = false`.
pub fn simulate(game: fn(&mut App), seeds: u64) -> ExitCode {
    let rules = App::new("simulated").plugin(game).build().unwrap_or_else(|errors| panic!("{errors}"));
    assert!(GAME.set((game, rules.client_schema().clone())).is_ok(), "a process simulates one game");
    studio::main(&[Trial::holds::<Simulated>(seeds)])
}

fn game() -> &'static (GamePlugin, Schema) {
    GAME.get().expect("`simulate` sets it")
}

struct Simulated;

impl Studio for Simulated {
    const NAME: &'static str = "game";
    const PURPOSE: &'static str = "random players call every route while machines fail";
    type Game = Rules;
    type Player = RandomPlayer;

    fn served() -> anyhow::Result<Served<Rules>> {
        crate::served(App::new("simulated").plugin(game().0))
    }

    fn player(number: u64) -> RandomPlayer {
        RandomPlayer { random: Pcg::new(number, number), step: Move::default() }
    }
}

struct RandomPlayer {
    random: Pcg,
    step: Move,
}

impl Player for RandomPlayer {
    fn act(&mut self, _: &mut Moment<'_>) -> Deeds {
        let (schema, random) = (&game().1, &mut self.random);
        if random.below(20) == 0 {
            let yaw = random.below(256);
            let direction = Vec2::from_angle(yaw as f32 / 256.0 * TAU);
            self.step = Move { x: direction.x, z: direction.y, yaw };
        }
        // One call in three turns.
        let route = schema.routes.get(random.below(3 * schema.routes.len() as u32) as usize);
        let action = route.map(|route| Action { code: route.code, body: schema.sample(&route.request, random).into() });
        let fits = |action: &Action| action.body.len() <= crate::limits::REQUEST_MAX_BYTES;
        Deeds { step: self.step, actions: action.into_iter().filter(fits).collect() }
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        match game().1.routes.iter().find(|route| Some(route.code) == code) {
            Some(route) if reply.code == Code::Internal as u32 => {
                Err(format!("route {} panicked, or uses a type that is not registered", route.name))
            }
            _ => Ok(Vec::new()),
        }
    }
}
