//! The village edition, and that classic worlds have none of it.

use std::collections::{BTreeMap, BTreeSet};

use frontier::map::FrontierMap;
use frontier::{EVENT_SAID, Form, Frontier, Gather, Gathered, Look, Parameters, Said, action, kind};
use marchland_region_core::testing::restore_midway;
use marchland_region_core::{CharacterId, World};
use prost::Message;

use crate::rules::Play;

fn village() -> Play {
    Play::on(Parameters::map().village(true).encode_to_vec())
}

fn player(world: &World) -> [f32; 2] {
    let view = world.entities().find(|view| view.identity.character == Some(CharacterId(1))).unwrap();
    [view.body.position[0], view.body.position[2]]
}

/// Kind, look and offset from the player of every other entity within so many metres.
fn around(world: &World, within_m: f32) -> Vec<(u32, Look, [f32; 2])> {
    let [x, z] = player(world);
    let others = world.entities().filter(|view| view.identity.character.is_none()).map(|view| {
        let offset = [view.body.position[0] - x, view.body.position[2] - z];
        (view.identity.kind, Look::decode(&view.identity.look[..]).unwrap(), offset)
    });
    others.filter(|(_, _, [x, z])| x * x + z * z < within_m * within_m).collect()
}

#[test]
fn a_new_player_sees_villagers_animals_and_things_to_gather() {
    let mut seen = BTreeMap::<_, u32>::new();
    for (kind, look, _) in around(village().region.world(), 18.0) {
        *seen.entry((kind, look.form())).or_default() += 1;
    }
    let wanted = [
        (kind::CHARACTER, Form::Villager),
        (kind::ANIMAL, Form::Sheep),
        (kind::ANIMAL, Form::Chicken),
        (kind::ORE, Form::Plain),
    ];
    assert!(wanted.iter().all(|what| seen.get(what) >= Some(&2)), "{seen:?}");
}

#[test]
fn berries_are_gathered_like_ore() {
    let mut play = village();
    for _ in 0..100 {
        let mut bushes = around(play.region.world(), 18.0).into_iter();
        let [x, z] = bushes.find(|(kind, look, _)| *kind == kind::ORE && look.variant == 4).unwrap().2;
        play.script.walk(1, [x.clamp(-0.7, 0.7), z.clamp(-0.7, 0.7)]);
        play.pass(50);
    }
    let (code, body) = play.act(action::GATHER, &Gather {});
    assert_eq!((code, Gathered::decode(&body[..]).unwrap().kind), (0, 4));
}

#[test]
fn villagers_greet_a_player_who_follows_them_and_a_restart_changes_nothing() {
    let (mut play, mut heard) = (village(), Vec::new());
    for _ in 0..1000 {
        let villagers = around(play.region.world(), 50.0).into_iter().filter(|one| one.1.form() == Form::Villager);
        let [x, z] = villagers.map(|one| one.2).min_by_key(|[x, z]| (x * x + z * z) as u32).unwrap();
        play.script.walk(1, [x.clamp(-0.7, 0.7), z.clamp(-0.7, 0.7)]);
        let events = play.pass(50).area_events.into_iter().filter(|near| near.event.kind == EVENT_SAID);
        heard.extend(events.map(|near| Said::decode(near.event.body).unwrap()));
    }
    assert!(heard.len() > 3 && heard.iter().all(|said| !said.name.is_empty() && !said.text.is_empty()), "{heard:?}");
    restore_midway(|| Frontier::new().unwrap(), play.script.log(), &BTreeSet::from([5, 700])).unwrap();
}

#[test]
fn a_classic_world_has_only_the_ore_of_its_map() {
    let play = Play::on(Parameters::map().encode_to_vec());
    let all = around(play.region.world(), 1000.0);
    assert_eq!(all.len(), FrontierMap::aurora().unwrap().ore.len());
    assert!(all.iter().all(|(kind, look, _)| *kind == kind::ORE && look.variant < 4));
}
