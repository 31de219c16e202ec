//! The game on a whole cluster in one process, under seeds: nodes lose power, networks split, disks fill. After every tick, on every replica,
//! what must always hold is looked at. The page `docs/simulate-your-game.md` of Marchland tells more.

use std::f32::consts::TAU;
use std::process::ExitCode;
use std::time::Duration;

use marchland_region_core::{Ground, ItemId};
use meadow::{Rules, Well, action};
use rand::RngExt;
use simulation::studio::{
    Action, Deeds, Moment, Move, Player, RegionInvariant, Reply, Seen, Served, Studio, Trial, main as show,
};

/// Walks about and draws whatever gold is near.
#[derive(Default)]
struct Wanderer {
    heading: f32,
    until: Duration,
}

impl Player for Wanderer {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        if moment.now >= self.until {
            self.heading = moment.random.random_range(0.0..TAU);
            self.until = moment.now + Duration::from_secs(2);
        }
        let (z, x) = self.heading.sin_cos();
        let step = Move { x, z, yaw: (self.heading / TAU * 256.0) as u32 & 255 };
        let draws = moment.random.random_bool(0.3);
        let actions = draws.then(|| Action { code: action::DRAW, body: Vec::new().into() }).into_iter().collect();
        Deeds { step, actions }
    }

    fn told(&mut self, _code: Option<u32>, _reply: &Reply) -> Result<Vec<ItemId>, String> {
        Ok(Vec::new())
    }
}

/// A well that is drawn from and refilled at any moment holds what it may, and nobody stands in it or in a wall.
struct WellsAreSound;

impl RegionInvariant<Rules> for WellsAreSound {
    fn name(&self) -> &'static str {
        "wells-are-sound"
    }

    fn look(&mut self, seen: &Seen<'_, Rules>) -> Result<(), String> {
        for (entity, well) in seen.world.with::<Well>() {
            if well.gold > meadow::WELL_FULL {
                return Err(format!("well {entity} holds {} pieces of gold", well.gold));
            }
        }
        match seen.world.entities().find(|view| !seen.ground.is_free([view.body.position[0], view.body.position[2]])) {
            Some(view) => Err(format!("{} stands in a wall", view.identity.entity)),
            None => Ok(()),
        }
    }
}

struct Meadow;

impl Studio for Meadow {
    const NAME: &'static str = "meadow";
    const PURPOSE: &'static str = "wells hold what they may, whatever fails";
    type Game = Rules;
    type Player = Wanderer;

    fn served() -> anyhow::Result<Served<Rules>> {
        Ok(Served::new(Rules::new()?, Vec::new()))
    }

    fn player(_number: u64) -> Wanderer {
        Wanderer::default()
    }

    fn invariants() -> Vec<Box<dyn RegionInvariant<Rules>>> {
        vec![Box::new(WellsAreSound)]
    }
}

fn main() -> ExitCode {
    show(&[Trial::holds::<Meadow>(4)])
}
