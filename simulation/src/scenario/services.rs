//! The demo with its social features, on four regions. Players call services and whisper while they cross borders, sign
//! out and in, and machines fail. In a quarter of the seeds, replicas move. In half, service groups are added.

use std::sync::LazyLock;

use frontier::social::{self, Chatter, Ledger, Verdict};
use frontier::{Frontier, open_parameters};
use marchland_rules::Rules;
use marchland_types::ItemId;
use rand::RngExt;

use super::borders::{self, Corner, SIDE_M, Wayfarer};
use super::stack::{Variation, name_of, run_game};
use super::standard::{self, SERVICE_POINTS};
use super::{Expected, Scenario, expected};
use crate::studio::{Action, Deeds, Moment, Player, Reply, Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "services",
    purpose: "full stack: players call services and whisper across four regions; standard faults",
    draw: |seed, faults| standard::draw_on(seed, faults, standard::Ground { regions: 4, points: SERVICE_POINTS }),
    run: |seed, plan, outcome| {
        let gains_groups = seed.stream("growth").random_bool(0.5);
        run_game::<Social>(seed, plan, outcome, &Variation { gains_groups, ..borders::with_moves(seed, PLAYERS) })
    },
    expects,
};

const PLAYERS: u64 = 4;

/// Each seed runs in its own process.
static LEDGER: LazyLock<Ledger> = LazyLock::new(|| Ledger::new(1));

fn expects() -> Vec<Expected> {
    let often = ["calls answered", "whispers heard", "borders crossed", "goodbyes", "replicas moved", "verified"];
    SERVICE_POINTS.iter().map(|point| expected(point.name, 300)).chain(often.map(|name| expected(name, 30))).collect()
}

struct Social;

impl Studio for Social {
    const NAME: &'static str = "social";
    const PURPOSE: &'static str = "four regions with services";
    type Game = Rules;
    type Player = Socialite;

    fn served() -> anyhow::Result<Served<Rules>> {
        let parameters = open_parameters(SIDE_M, 24);
        Ok(Served::new(social::app(Frontier::new()?, parameters.clone()).build()?, parameters))
    }

    fn player(number: u64) -> Socialite {
        Socialite(Corner::player(number), Chatter::new(LEDGER.clone(), name_of(number), name_of(number % PLAYERS + 1)))
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        let Verdict { calls, whispers, complaints, .. } = LEDGER.verdict();
        complaints.into_iter().next().map_or(Ok(vec![("calls answered", calls), ("whispers heard", whispers)]), Err)
    }
}

struct Socialite(Wayfarer, Chatter);

impl Player for Socialite {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        self.0.act(moment)
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        self.1.told(reply.command_seq, reply.code, &reply.body);
        self.0.told(code, reply)
    }

    fn joined(&mut self, session_epoch: u64) {
        self.1.joined(session_epoch);
    }

    fn call(&mut self, send: &mut dyn FnMut(Action) -> Option<u64>) {
        // Twice a bot's rate, so that more calls are on their way at a crossing or a crash.
        (0..2).for_each(|_| self.1.act(|code, body| send(Action { code, body })));
    }
}
