//! The lines of the ledger's one key reach the parts.

use marchland_region_core::hash;
use serde_json::Value as Json;

use super::{SECOND, assets, put_timer};
use crate::goods::Lot;
use crate::goods::ledger::Position;
use crate::json;
use crate::mail::Mail;
use crate::prelude::*;
use crate::shipment::{Line, Party};

const GOLD_LINES: u64 = 600;
const SWORDS: u64 = 3000;

#[derive(Message, Default)]
#[message(name = "MarchlandLedger")]
struct OldLedger {
    last: u64,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerEntry")]
struct OldEntry {
    at: Position,
    line: Line,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerBatch")]
struct OldBatch {
    last: u64,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerLatest")]
struct OldLatest {
    line: Line,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerTrim")]
struct OldTrim;

#[derive(Message)]
#[message(name = "MarchlandLedgerMigrate")]
struct OldMigrate;

/// Ada got the amounts 1 to 600 of gold, and then Bob the swords 1 to 3000. Also returns the cursor of her 100 gold.
fn old_ledger() -> (TestWorld, String) {
    let mut world = TestWorld::with_behaviour(assets, 1, 1, 6);
    let [ada, bob] = ["Ada", "Bob"].map(|name| {
        let who = world.join(name);
        world.character_id(who)
    });
    let gold = (1..=GOLD_LINES).map(|count| (ada, Lot::new("gold", count)));
    let swords = (1..=SWORDS).map(|item| (bob, Lot { item: Some(ItemId(item)), ..Lot::new("sword", 1) }));
    let first_order = world.now().unix_ms() * 1000;
    for (number, (id, lot)) in (1..).zip(gold.chain(swords)) {
        let line = Line { order: first_order + number, to: Party::Character { id }, lot, ..Line::zero() };
        let mut subjects = vec![format!("character id:{id}")];
        if let Some(item) = line.lot.item {
            subjects.push(format!("item {item}"));
            world.put_row(OldLedger::NAME, "", item.0, &OldLatest { line: line.clone() });
        }
        for subject in subjects {
            let at = Position { subject: hash(0, subject.as_bytes()), order: line.order, number };
            world.put_row(OldLedger::NAME, "", at.key(), &OldEntry { at, line: line.clone() });
        }
        world.put_row(OldLedger::NAME, "", number, &OldBatch { last: number });
    }
    world.put_state("", &OldLedger { last: GOLD_LINES + SWORDS });
    (world, format!("{}-100", first_order + 100))
}

/// The counts in Ada's statement, from a cursor to its end.
fn counts(world: &mut TestWorld, mut before: Json) -> Vec<u64> {
    let mut counts = Vec::new();
    loop {
        let mut page = world.service_command("ledger.statement", "Ada", json!({ "before": before })).unwrap();
        counts.extend(page["lines"].as_array().unwrap().iter().map(|line| line["count"].as_u64().unwrap()));
        before = page["next"].take();
        if before.is_null() {
            return counts;
        }
    }
}

fn assert_migrates(world: &mut TestWorld) {
    world.advance(5 * SECOND);
    assert!(world.service_records() < 500, "{}", world.service_records());
    assert_eq!(counts(world, Json::Null), Vec::from_iter((1..=GOLD_LINES).rev()));
    let page = world.service_command("ledger.item", &SWORDS.to_string(), json!({})).unwrap();
    assert_eq!(page["lines"].as_array().unwrap().len(), 1);
    assert_eq!(page["holder"], page["lines"][0]["to"]);
    world.check_invariants().unwrap();
}

#[test]
fn an_old_ledger_keeps_every_line_and_cursor_while_it_migrates() {
    for is_announced in [true, false] {
        let (mut world, cursor) = old_ledger();
        world.restart(Duration::from_hours(100 * 24));
        world.rewind_services(5);
        world.queue_mail(&Mail::new::<OldLedger, _>("", &OldTrim));
        if is_announced {
            world.upgrade(assets).unwrap();
        }
        assert!(world.service_records() > 2000, "the migration is over too soon for this test");
        assert_eq!(counts(&mut world, cursor.into()), Vec::from_iter((1..=100).rev()));
        assert_migrates(&mut world);
    }
}

#[test]
fn an_unfinished_migration_continues_from_its_timer() {
    let (mut world, _) = old_ledger();
    put_timer(&mut world, &Mail::new::<OldLedger, _>("", &OldMigrate));
    assert_migrates(&mut world);
}
