//! Has a monster walk between pairs of places, and counts its arrivals: `level_paths LEVEL PAIRS`.
//!
//! A line of `PAIRS` has both places and the length of a known path. `clients/godot/test/level_trial.gd` writes them.

#![allow(clippy::disallowed_methods, reason = "a tool that runs outside the simulation")]

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use marchland_maps::LevelFile;
use marchland_region_core::level::{Level, SEARCH_MAX};
use marchland_region_core::testing::Script;
use marchland_region_core::*;

const STEP_M: f32 = 0.2;

struct Errand {
    level: Level,
    ends: [[f32; 3]; 2],
}

impl Game for Errand {
    type Ground = Level;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, _: &mut Registry) {}

    fn ground(&self, _: &[u8]) -> Result<Level, BadParameters> {
        Ok(self.level.clone())
    }

    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        ctx.spawn(Spawn::new(1).at(ctx.free_place(self.ends[0])));
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(2)
    }

    fn command(&self, _: &mut Context<'_, Self>, _: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }

    fn tick(&self, ctx: &mut Context<'_, Self>) {
        for monster in ctx.of_kind(1) {
            let walk = ctx.follow_path(monster, self.ends[1], STEP_M);
            ctx.set_flags(monster, (walk != Some(Walk::Walking)).into());
        }
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, level, pairs] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: level_paths LEVEL PAIRS".into());
    };
    let (level, mut detours, mut work) = (LevelFile::read(std::fs::read(level)?.into())?.level, Vec::new(), Vec::new());
    let mut searching = Duration::ZERO;
    for line in std::fs::read_to_string(pairs)?.lines() {
        let numbers: Vec<f32> = line.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
        let (&[from, to], &[length_m]) = numbers.as_chunks() else { return Err(format!("bad line: {line}").into()) };
        let game = Arc::new(Errand { level: level.clone(), ends: [from, to] });
        let (mut script, mut region, mut body) = (Script::new(&*game, Vec::new()), Region::new(game), Body::default());
        while body.flags == 0 && (script.log().len() as f32) < (4.0 * length_m + 50.0) / STEP_M {
            region.apply(LogIndex(script.log().len() as u64), &script.log()[script.log().len() - 1])?;
            body = region.world().entities().next().map_or(body, |monster| *monster.body);
            script.tick();
        }
        let start = Instant::now();
        let (path, shifts) = level.path(level.floor_near(from, &[]).unwrap_or(from), to, &[], SEARCH_MAX);
        searching += start.elapsed();
        work.push(shifts);
        // A navigation mesh floats above the floor.
        if (0..3).all(|axis| (body.position[axis] - to[axis]).abs() < [0.5, 1.5, 0.5][axis]) {
            detours.push(region.tick().0 as f32 * STEP_M / length_m);
        } else {
            println!(
                "{line}: ended at {:?}; {:?} corners after {shifts} shifts",
                body.position,
                path.map(|it| it.len())
            );
        }
    }
    detours.sort_by(f32::total_cmp);
    work.sort_unstable();
    let (detour, shifts) = (detours.get(detours.len() / 2), [50, 99].map(|percent| work[work.len() * percent / 100]));
    println!(
        "{} of {} arrived; median length ratio {detour:.2?}; shifts p50, p99 {shifts:?}",
        detours.len(),
        work.len()
    );
    println!("a shift takes {:.2?}", searching / work.iter().sum::<u32>().max(1));
    Ok(())
}
