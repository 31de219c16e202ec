//! The village edition: new players start on the square of the built-in map, among villagers, livestock and things to
//! gather.
//!
//! A world's genesis records its edition, so a classic world stays classic under any build. The village uses only the
//! classic kinds and actions, so every client can play in it. Villagers and livestock move like the deer in
//! `animals.rs`.

use marchland_region_core::{Context, EntityId, Spawn};
use prost::Message;

use crate::classic::components::Animal;
use crate::classic::messages::{Form, Look, Said};
use crate::classic::{EVENT_SAID, Frontier, kind, ore, stream};

/// Kinds of items. They follow the ores.
const BERRIES: u32 = 4;
const MUSHROOMS: u32 = 5;
const FIREWOOD: u32 = 6;

/// Where new players start, south of the well. Positions in this file are metres within one copy of the map.
pub(crate) const SQUARE: [[f32; 2]; 3] = [[127.0, 86.0], [130.0, 86.5], [133.0, 86.0]];

/// Things to gather. None is within reach of a new player, who has to take a few steps first.
const THINGS: [(u32, [f32; 2]); 10] = [
    (BERRIES, [121.0, 87.0]),
    (BERRIES, [123.0, 91.0]),
    (BERRIES, [139.0, 85.0]),
    (BERRIES, [123.0, 73.0]),
    (MUSHROOMS, [135.0, 91.5]),
    (MUSHROOMS, [125.0, 97.0]),
    (MUSHROOMS, [135.0, 101.0]),
    (FIREWOOD, [121.0, 81.0]),
    (FIREWOOD, [137.0, 79.0]),
    (FIREWOOD, [133.0, 69.0]),
];

/// Form, name and home.
const RESIDENTS: [(Form, &str, [f32; 2]); 16] = [
    (Form::Villager, "Miller", [121.0, 78.0]),
    (Form::Villager, "Smith", [141.0, 82.0]),
    (Form::Villager, "Shepherd", [127.0, 97.0]),
    (Form::Villager, "Baker", [131.0, 75.0]),
    (Form::Chicken, "", [119.0, 85.0]),
    (Form::Chicken, "", [123.0, 83.0]),
    (Form::Chicken, "", [136.0, 83.0]),
    (Form::Chicken, "", [135.0, 73.0]),
    (Form::Sheep, "", [125.0, 93.0]),
    (Form::Sheep, "", [133.0, 95.0]),
    (Form::Sheep, "", [131.0, 101.0]),
    (Form::Sheep, "", [137.0, 103.0]),
    (Form::Sheep, "", [123.0, 101.0]),
    (Form::Plain, "", [105.0, 87.0]),
    (Form::Plain, "", [107.0, 71.0]),
    (Form::Plain, "", [151.0, 105.0]),
];

const GREETINGS: [&str; 5] = [
    "The berries by the square are ripe. Help yourself.",
    "There is ore in the hills around the village.",
    "Mushrooms grow along the road to the south.",
    "Whatever you gather stays yours, even if a server burns down.",
    "Have you seen my sheep?",
];
/// A villager greets a player who is this close at the end of a walk, in metres.
const GREET_WITHIN_M: f32 = 3.0;
/// How long a resident pauses between walks, in milliseconds. It is shorter than a deer's, to keep the square busy.
pub(crate) const PAUSE_MS: [f32; 2] = [2_000.0, 7_000.0];

/// Adds the parts of the village that lie on a new region's ground.
pub(crate) fn build(ctx: &mut Context<'_, Frontier>, own: [[f32; 2]; 2]) {
    for (item, place) in THINGS {
        for at in ctx.ground().in_village(&[place], own) {
            ore::plant_kind(ctx, at, item);
        }
    }
    for (variant, (form, name, place)) in (0..).zip(RESIDENTS) {
        for home in ctx.ground().in_village(&[place], own) {
            let kind = if form == Form::Villager { kind::CHARACTER } else { kind::ANIMAL };
            let look = Look { variant, left: 0, form: form.into() }.encode_to_vec();
            let until_ms = ctx.random(stream::ANIMALS).between(0.0, PAUSE_MS[1]) as u64;
            if let Some(entity) = ctx.spawn(Spawn::new(kind).named(name).at([home[0], 0.0, home[1]]).look(look)) {
                ctx.set(entity, Animal { home, velocity: [0.0; 2], until_ms });
            }
        }
    }
}

/// The form of one of the region's entities.
pub(crate) fn form_of(ctx: &Context<'_, Frontier>, entity: EntityId) -> Form {
    let look = ctx.own(entity).and_then(|view| Look::decode(&view.identity.look[..]).ok());
    look.map_or(Form::Plain, |look| look.form())
}

/// Makes a villager speak if a player stands next to it.
pub(crate) fn greet(ctx: &mut Context<'_, Frontier>, villager: EntityId) {
    let Some(at) = ctx.position(villager) else { return };
    if ctx.nearest(at, GREET_WITHIN_M, |other| ctx.character_of(other).is_some()).is_none() {
        return;
    }
    let text = GREETINGS[ctx.random(stream::ANIMALS).below(GREETINGS.len() as u32) as usize].to_owned();
    let name = ctx.own(villager).map(|view| view.identity.name.to_string()).unwrap_or_default();
    ctx.shout(villager, EVENT_SAID, Said { name, text }.encode_to_vec());
}

#[cfg(test)]
mod tests {
    use marchland_region_core::Ground;

    use super::*;
    use crate::classic::REACH_M;
    use crate::classic::map::FrontierMap;

    #[test]
    fn everything_stands_on_free_ground_and_nothing_is_in_reach_of_a_new_player() {
        let map = FrontierMap::aurora().unwrap();
        let corners = [[-1.0, -1.0], [-1.0, 1.0], [1.0, -1.0], [1.0, 1.0]];
        let starts: Vec<_> = SQUARE.iter().flat_map(|[x, z]| corners.map(|[dx, dz]| [x + dx, z + dz])).collect();
        for place in THINGS.iter().map(|thing| &thing.1).chain(RESIDENTS.iter().map(|one| &one.2)).chain(&starts) {
            assert!(map.ground().is_free(*place), "{place:?}");
        }
        for [x, z] in THINGS.iter().map(|thing| &thing.1).chain(map.ore.iter()) {
            let distance = |start: &[f32; 2]| (start[0] - x) * (start[0] - x) + (start[1] - z) * (start[1] - z);
            assert!(starts.iter().all(|start| distance(start) > 2.0 * REACH_M * REACH_M), "{x} {z}");
        }
    }
}
