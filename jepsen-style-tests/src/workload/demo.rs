//! The demo game's players gather, drop and pick up ore. This needs only the demo's server, so any build can run it.
//!
//! At the end, an operator reads every region. Each item that a player got must exist, must have been gathered once,
//! and must be with the player who got it and did not drop it. Each acknowledged input must be applied.

use frontier::gatherer::Gatherer;
use frontier::{Drop, Items, action};
use marchland::prelude::{BTreeMap, BTreeSet};
use marchland_admin::client::AdminCluster;
use marchland_server::drill::history::{Kind, Line, Op, Outcome, Recorder};
use marchland_server::drill::session::STEP;
use prost::Message;
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::client::each;
use super::{Checked, Client, Ops, Workload};
use crate::cluster::regions;

pub static WORKLOAD: Workload = Workload {
    name: "demo",
    purpose: "the demo's items and inputs are neither lost nor duplicated",
    rules: |_| (),
    play: |clients| Box::pin(each(clients, play)),
    check,
    required: &["move", SETTLED, INSPECTED],
};

/// A player's final read.
pub const SETTLED: &str = "inventory";
/// The operator's.
const INSPECTED: &str = "inspect";

/// A session at the end, as its player or its region has it.
#[derive(Serialize, Deserialize)]
struct Holding {
    epoch: u64,
    applied_seq: u64,
    items: BTreeSet<u64>,
}

#[derive(Default, Serialize, Deserialize)]
struct World {
    /// By character name.
    sessions: BTreeMap<String, Holding>,
    items: BTreeSet<u64>,
}

async fn play(client: &mut Client) {
    let mut gatherer = Gatherer::default();
    while !client.is_over() {
        let Client { session, random, .. } = client;
        let choice = session.view().map(|view| {
            let others = view.others().map(|(_, other)| (other.kind, other.position()));
            gatherer.choose([view.own().x, view.own().z], others, || random.random())
        });
        session.heading = choice.as_ref().map_or([0.0; 2], |choice| choice.heading);
        let start_ns = session.now_ns();
        if let Some((code, body)) = choice.and_then(|choice| choice.action) {
            let (name, input) = match code {
                action::DROP => ("drop", json!(Drop::decode(&*body).ok().map(|drop| drop.item))),
                action::GATHER => ("gather", Value::Null),
                _ => ("pick-up", Value::Null),
            };
            let reply = session.call(code, body.into()).await;
            // The checker reports a malformed reply, because it has no item.
            session.record(name, start_ns, input, reply.as_ref().map(|it| json!(gatherer.succeeded(code, it).ok())));
        } else {
            let stepped = session.step().await;
            session.record("move", start_ns, Value::Null, stepped.as_ref().map(|()| Value::Null));
        }
        session.idle(STEP / 2).await;
    }
    let (start_ns, session) = (client.session.now_ns(), &mut client.session);
    session.heading = [0.0; 2];
    let reply = loop {
        if let Ok(reply) = session.call(action::INVENTORY, Default::default()).await {
            break reply;
        }
        session.idle(STEP).await;
    };
    let (epoch, applied_seq) = session.acknowledged();
    let told = |it: Items| Holding { epoch, applied_seq, items: it.items.iter().map(|item| item.id).collect() };
    session.record(SETTLED, start_ns, session.resumes().into(), Ok(json!(Items::decode(reply).ok().map(told))));
}

/// Records what the regions hold. Call it soon after the players' final reads, while their sessions linger.
pub async fn inspect(admin: &AdminCluster, recorder: &Recorder) -> anyhow::Result<()> {
    let (start_ns, mut world) = (recorder.now_ns(), World::default());
    for region in regions(admin).await?.into_values() {
        world.items.extend(region.items);
        world.sessions.extend(region.sessions.into_iter().map(|it| {
            (it.name, Holding { epoch: it.epoch, applied_seq: it.applied_seq, items: it.items.into_iter().collect() })
        }));
    }
    // Under a player's name, because the verdict expects every client to be served after each fault.
    let [workload, client, name] = [WORKLOAD.name, "demo-0", INSPECTED].map(str::to_owned);
    let (end_ns, outcome, input, output) = (recorder.now_ns(), Outcome::Ok, Value::Null, json!(world));
    recorder.add(Line::Op(Op { workload, client, name, start_ns, end_ns, outcome, input, output }));
    Ok(())
}

fn check(ops: &Ops<'_>) -> Checked {
    let (mut found, mut minted, mut kept) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
    for it in ops.typed::<Option<u64>, Option<u64>>(&["gather", "pick-up", "drop"])? {
        match (it.input, it.output) {
            _ if it.op.outcome == Outcome::Fail => {}
            (Some(dropped), _) => drop(kept.insert((&it.op.client, dropped), false)),
            (None, Some(Some(item @ 1..))) => {
                kept.insert((&it.op.client, item), true);
                if it.op.name == "gather" && !minted.insert(item) {
                    found.push((Kind::Duplicated, format!("item {item} was gathered twice")));
                }
            }
            (None, Some(_)) => found.push((Kind::Protocol, format!("{} returned no item", super::describe(it.op)))),
            (None, None) => {}
        }
    }
    let Some(world) = ops.typed::<(), World>(&[INSPECTED])?.pop().and_then(|it| it.output) else { return Ok(found) };
    for ((player, item), is_kept) in kept {
        if !world.items.contains(&item) {
            found.push((Kind::Lost, format!("item {item} of {player} is nowhere")));
        } else if is_kept && !world.sessions.get(player).is_some_and(|it| it.items.contains(&item)) {
            found.push((Kind::Lost, format!("{player} got item {item} and kept it, but does not hold it")));
        }
    }
    for it in ops.typed::<Value, Holding>(&[SETTLED])? {
        let (player, Some(told), end) = (&it.op.client, it.output, world.sessions.get(&it.op.client)) else { continue };
        let kind = match end {
            Some(end) if (end.epoch, end.applied_seq) < (told.epoch, told.applied_seq) => Kind::Lost,
            Some(end) if end.items == told.items => continue,
            Some(_) => Kind::Invariant,
            None => Kind::Lost,
        };
        found.push((kind, format!("{player} was told {}, but its region has {}", json!(told), json!(end))));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::super::sample::{kinds, op};
    use super::*;

    /// Ada gathers two items, drops one, and fails to pick it up again.
    fn after(change: impl FnOnce(&mut [Op])) -> Vec<Kind> {
        let ada = json!({ "epoch": 1, "applied_seq": 6, "items": [100] });
        let mut ops = [
            op("ada", "gather", 0, Value::Null, json!(100)),
            op("ada", "gather", 2, Value::Null, json!(101)),
            op("ada", "drop", 4, json!(101), Value::Null),
            op("ada", "pick-up", 6, Value::Null, json!("fail")),
            op("ada", SETTLED, 8, json!(0), ada.clone()),
            op("ada", INSPECTED, 10, Value::Null, json!({ "sessions": { "ada": ada }, "items": [100, 101] })),
        ];
        change(&mut ops);
        kinds(check, &ops)
    }

    #[test]
    fn unknown_outcomes_and_a_later_session_are_no_anomalies() {
        assert_eq!(after(|_| ()), []);
        assert_eq!(after(|ops| ops[2..4].iter_mut().for_each(|op| op.outcome = Outcome::Info)), []);
        let later = json!({ "epoch": 2, "applied_seq": 0, "items": [100] });
        assert_eq!(after(|ops| ops[5].output["sessions"]["ada"] = later), []);
    }

    #[test]
    fn wrong_replies_are_found() {
        assert_eq!(after(|ops| ops[1].output = json!(100)), [Kind::Duplicated]);
        assert_eq!(after(|ops| ops[1].output = json!(0)), [Kind::Protocol]);
        assert_eq!(after(|ops| ops[2].outcome = Outcome::Fail), [Kind::Lost]);
        assert_eq!(after(|ops| (ops[3].outcome, ops[3].output) = (Outcome::Ok, json!(101))), [Kind::Lost]);
    }

    #[test]
    fn a_world_that_contradicts_its_players_is_found() {
        for (path, value, kind) in [
            ("/items", json!([100]), Kind::Lost),
            ("/sessions", json!({}), Kind::Lost),
            ("/sessions/ada/epoch", json!(0), Kind::Lost),
            ("/sessions/ada/applied_seq", json!(5), Kind::Lost),
            ("/sessions/ada/items", json!([100, 7]), Kind::Invariant),
        ] {
            assert_eq!(after(|ops| *ops[5].output.pointer_mut(path).unwrap() = value), [kind], "{path}");
        }
    }
}
