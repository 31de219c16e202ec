//! A service group migrates without a region's announcement.

use marchland_region_core::service::Space;

use super::{SECOND, assets, put_timer};
use crate::goods::Goods;
use crate::mail::Mail;
use crate::prelude::*;
use crate::service::behaviour::{Behaviour, record_key};
use crate::service::timers::timer_records;
use crate::stored::decode;
use crate::{Bytes, Reindex, json};

/// More than one page in each group.
const KEYS: u32 = 600;

type FirstJob = fn(&mut TestWorld);

#[derive(Message, Default)]
struct Bank {
    gold: u32,
    reindexed: u32,
}

#[derive(Message)]
struct Deposit {
    gold: u32,
}

#[derive(Message)]
#[message(name = "MarchlandSlot")]
struct OldSlot {
    name: String,
    goods: Goods,
}

#[derive(Message)]
#[message(name = "MarchlandSweep")]
struct OldSweep {
    from: Bytes,
}

fn deposit(cx: &mut ServiceCtx<'_>, bank: &mut Bank, Deposit { gold }: Deposit) -> Result {
    assert!(cx.behaviour() >= 6);
    bank.gold += gold;
    (gold > 0).or_refuse("that is nothing")
}

fn game(app: &mut App) {
    app.plugin(assets).service_command("deposit", deposit);
    app.serve(|_: &mut ServiceCtx<'_>, bank: &mut Bank, _: Reindex| {
        bank.reindexed += 1;
        Ok(())
    });
}

fn with_banks(behaviour: u32) -> TestWorld {
    let mut world = TestWorld::with_behaviour(game, 1, 1, behaviour);
    for key in 0..KEYS {
        world.put_state(&key.to_string(), &Bank { gold: 1, reindexed: 0 });
    }
    world
}

fn behaviours(world: &mut TestWorld) -> BTreeSet<u32> {
    let groups = world.stored_records().values();
    groups.map(|records| decode::<Behaviour>(&records[&record_key()]).unwrap().version).collect()
}

/// How often the keys were reindexed.
fn reindexed(world: &TestWorld) -> BTreeSet<u32> {
    (0..KEYS).map(|key| world.state::<Bank>(key).reindexed).collect()
}

#[test]
fn any_first_job_takes_effect_and_migrates_every_group_once() {
    let first_jobs: [(FirstJob, u32); 5] = [
        (|world| put_timer(world, &Mail::new::<Bank, _>(0, &Deposit { gold: 2 })), 3),
        (|world| world.queue_mail(&Mail::new::<Bank, _>(0, &Deposit { gold: 2 })), 3),
        (|world| _ = world.service_command("deposit", "0", json!({ "gold": 2 })).unwrap(), 3),
        (|world| world.queue_mail(&Mail::new::<Bank, _>(0, &Deposit { gold: 0 })), 1),
        (|world| world.queue_mail(&Mail::new::<Behaviour, _>("", &Behaviour { version: 5 })), 1),
    ];
    for behaviour in [1, 2, 5] {
        for (first_job, gold) in first_jobs {
            let mut world = with_banks(6);
            world.rewind_services(behaviour);
            first_job(&mut world);
            world.advance(SECOND);
            assert_eq!(world.state::<Bank>(0).gold, gold);
            assert_eq!(behaviours(&mut world), [6].into());
            assert_eq!(reindexed(&world), [1].into());
        }
    }
}

#[test]
fn a_later_announcement_does_not_repeat_the_migration() {
    let mut world = with_banks(6);
    world.rewind_services(5);
    world.service_command("deposit", "0", json!({ "gold": 2 })).unwrap();
    world.upgrade(game).unwrap();
    world.advance(SECOND);
    assert_eq!(behaviours(&mut world), [crate::BEHAVIOUR].into());
    assert_eq!(reindexed(&world), [1].into());
}

#[test]
fn old_slots_are_indexed_after_an_announcement_or_any_other_job() {
    let first_jobs: [FirstJob; 2] = [
        |world| world.upgrade(game).unwrap(),
        |world| world.queue_mail(&Mail::new::<Bank, _>(0, &Deposit { gold: 2 })),
    ];
    for first_job in first_jobs {
        let mut world = with_banks(6);
        for key in 0..KEYS {
            let slot = OldSlot { name: "safe".into(), goods: Goods::of("gold", 1) };
            world.put_row(Bank::NAME, &key.to_string(), "safe", &slot);
        }
        world.rewind_services(5);
        first_job(&mut world);
        world.advance(SECOND);
        let keys = world.stored_records().values().flat_map(BTreeMap::keys);
        assert_eq!(keys.filter(|key| key[0] == Space::Custody as u8).count(), KEYS as usize);
        // This gold was never minted.
        world.remove_rows(OldSlot::NAME);
    }
}

#[test]
fn an_unfinished_sweep_continues_from_its_timer() {
    let mut world = with_banks(6);
    let timer = timer_records(world.now(), &Mail::new::<Behaviour, _>("", &OldSweep { from: Bytes::new() }));
    for records in world.stored_records().values_mut() {
        records.extend(timer.clone());
    }
    world.advance(SECOND);
    assert_eq!(reindexed(&world), [1].into());
}
