//! Records random steps on a level, for the clients' tests to repeat: `level_steps LEVEL COUNT OUT.steps`.

#![allow(clippy::disallowed_methods, clippy::disallowed_macros, reason = "a tool that runs outside the simulation")]

use marchland_maps::{LevelFile, samples};
use marchland_region_core::{Ground, Pcg};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, path, count, out] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: level_steps LEVEL COUNT OUT.steps".into());
    };
    let (level, mut random) = (LevelFile::read(std::fs::read(path)?.into())?.level, Pcg::new(1, 2));
    let [low, high] = level.bounds();
    let places = (0..20_000).map(|_| level.floors([0, 1].map(|axis| random.between(low[axis], high[axis]))));
    // One start for each height, or most would be on an empty plain.
    let starts = std::collections::BTreeMap::from_iter(places.flatten().map(|at| ((at[1] * 64.0) as i32, at)));
    let (starts, count, began) = (Vec::from_iter(starts.into_values()), count.parse()?, std::time::Instant::now());
    let steps = samples::record_steps(&level, &starts, &[], count, 200);
    println!("{count} steps from {} places, {:?} each", starts.len(), began.elapsed() / count as u32);
    Ok(std::fs::write(out, steps)?)
}
