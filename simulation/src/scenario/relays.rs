//! The keys of a service send each other numbered messages while service groups are added and one node has slow links.
//!
//! In `services`, a key rarely has a message in flight at the moment when it moves to a new group. Here it usually has.

use std::sync::atomic::{AtomicU64, Ordering};

use frontier::{Frontier, open_parameters, social};
use marchland_rules::prelude::*;
use marchland_rules::{Rules, code_of};
use marchland_types::ItemId;
use rand::RngExt;

use super::borders::{self, Corner, SIDE_M, Wayfarer};
use super::stack::growing::GROWN;
use super::stack::{LOAD_MS, SHARDS, Variation, run_game};
use super::{Scenario, expected, services};
use crate::fault::{Fault, SlowLink};
use crate::plan::{Plan, Planned, Target, When};
use crate::seed::Seed;
use crate::studio::{Action, Code, Deeds, Moment, Player, Reply, Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "relays",
    purpose: "full stack: keys of a service exchange messages while their groups split; slow links and standard faults",
    draw,
    run: |seed, plan, outcome| {
        run_game::<Relays>(seed, plan, outcome, &Variation { gains_groups: true, ..borders::with_moves(seed, 4) })
    },
    expects: || vec![expected(RELAYED, 1), expected(GROWN, 1)],
};

const ROUTE: &str = "relay.start";
const RELAYED: &str = "messages relayed";
const STATIONS: u64 = 16;
const CALLS_PER_TURN: u64 = 3;

/// Each seed runs in its own process.
static SENT: AtomicU64 = AtomicU64::new(0);

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let mut plan = (services::SCENARIO.draw)(seed, faults.or(Some(2)));
    plan.0.push(Planned {
        when: When::AtMs(0),
        target: Target::Machine(format!("n{}", seed.stream("slow node").random_range(1..=SHARDS))),
        fault: Fault::SlowLink(SlowLink { latency_max_ms: 320 }),
        lasts_ms: LOAD_MS,
    });
    plan
}

/// A key's state, and the reply to a call. Only a reply shows that an error was committed.
#[derive(Message, Clone, Default)]
struct Station {
    sent: u64,
    heard: u64,
    error: String,
}

#[derive(Message)]
struct Start {
    station: u64,
}

#[derive(Message)]
struct Numbered {
    number: u64,
}

fn start(cx: &mut ServiceCtx<'_>, own: &mut Station, Start { station }: Start) -> Result<Station> {
    own.sent += 1;
    cx.send(To::key(hear, (station + 1) % STATIONS), Numbered { number: own.sent })?;
    Ok(own.clone())
}

fn hear(cx: &mut ServiceCtx<'_>, own: &mut Station, Numbered { number }: Numbered) -> Result {
    if number != own.heard + 1 && own.error.is_empty() {
        own.error = format!("key {} got message {number} after message {}", cx.key(), own.heard);
    }
    own.heard = number;
    Ok(())
}

struct Relays;

impl Studio for Relays {
    const NAME: &'static str = "relays";
    const PURPOSE: &'static str = "a ring of service keys";
    type Game = Rules;
    type Player = Caller;

    fn served() -> anyhow::Result<Served<Rules>> {
        let parameters = open_parameters(SIDE_M, 24);
        let mut app = social::app(Frontier::new()?, parameters.clone());
        app.serve(start).serve(hear).route(ROUTE, |_, _, call: Start| Ok(forward(start, call.station, call)));
        Ok(Served::new(app.build()?, parameters))
    }

    fn player(number: u64) -> Caller {
        Caller { walker: Corner::player(number), station: number * STATIONS / 4 }
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        Ok(vec![(RELAYED, SENT.load(Ordering::Relaxed))])
    }
}

struct Caller {
    walker: Wayfarer,
    station: u64,
}

impl Player for Caller {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        self.walker.act(moment)
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        if code == Some(code_of(ROUTE)) && reply.code == Code::Ok as u32 {
            let Station { error, .. } = Station::decode(&reply.body).map_err(|error| error.to_string())?;
            if !error.is_empty() {
                return Err(error);
            }
            SENT.fetch_add(1, Ordering::Relaxed);
        }
        self.walker.told(code, reply)
    }

    fn call(&mut self, send: &mut dyn FnMut(Action) -> Option<u64>) {
        for _ in 0..CALLS_PER_TURN {
            self.station = (self.station + 1) % STATIONS;
            send(Action { code: code_of(ROUTE), body: Start { station: self.station }.encode().into() });
        }
    }
}
