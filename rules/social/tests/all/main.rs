//! Tests of the social plugins. Most cases are faults that other game servers have had.

extern crate marchland_rules as marchland;

mod behaviour_6;
mod blocks;
mod changes;
mod chat;
mod contacts;
mod dungeons;
mod groups;
mod leaderboards;
mod matchmaking;
mod mutes;
mod names;
mod pending;
mod reports;

use std::ops::{Deref, DerefMut};

use marchland::prelude::*;
use marchland::testing::Refused;
use marchland_social::chat::{ChatChannel, ChatLine, ChatSay};
use marchland_social::groups::{GroupAccept, GroupInfo, GroupInvitation, GroupKind, GroupRank};
use marchland_social::{ByName, Chat, Keep, Leaderboards, Reset, friends, guilds, parties};

const DAY: Duration = Duration::from_hours(24);

fn game(app: &mut App) {
    let filter = |text: &str| {
        if text.contains("gold for sale") { refuse("no adverts") } else { Ok(text.replace("darn", "****")) }
    };
    app.open_ground(320.0).plugin(friends).plugin(parties).plugin(guilds).plugin(Chat::default().filter(filter));
    let boards =
        Leaderboards::default().board("best", Keep::Best, Reset::Never).board("latest", Keep::Latest, Reset::Never);
    app.plugin(boards.board("daily", Keep::Sum, Reset::Daily));
}

/// A world of two regions, with the border at x = 160.
struct Play {
    world: TestWorld,
}

/// Runs a case as it is, and again with a restart after every tick.
fn case(run: impl Fn(&mut Play)) {
    run(&mut Play::new(false));
    run(&mut Play::new(true));
}

fn seeded(cases: u32) -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { cases, rng_seed, failure_persistence: None, ..Default::default() }
}

impl Deref for Play {
    type Target = TestWorld;

    fn deref(&self) -> &TestWorld {
        &self.world
    }
}

impl DerefMut for Play {
    fn deref_mut(&mut self) -> &mut TestWorld {
        &mut self.world
    }
}

fn named(name: &str) -> ByName {
    ByName { name: name.into() }
}

impl Play {
    fn new(crashes: bool) -> Self {
        let mut world = TestWorld::with_grid(game, 2, 1);
        world.restart_after_each_tick(crashes);
        Self { world }
    }

    /// Signs players in, far apart and alternately in each region.
    fn players<const N: usize>(&mut self, names: [&str; N]) -> [Entity; N] {
        let mut index = 0;
        names.map(|name| {
            let who = self.join(name);
            self.place(who, Vec2::new([40.0, 280.0][index % 2], 10.0 + 17.0 * index as f32));
            index += 1;
            who
        })
    }

    fn wait(&mut self) {
        self.advance(Duration::from_millis(600));
    }

    fn say(&mut self, who: Entity, channel: ChatChannel, to: &str, text: &str) -> Result<(), Refused> {
        self.act(who, "chat.say", ChatSay { channel, to: to.into(), text: text.into() })
    }

    /// The lines that a player has received since the last call.
    fn heard(&mut self, who: Entity) -> Vec<String> {
        self.wait();
        self.events::<ChatLine>(who).into_iter().map(|line| format!("{}: {}", line.name, line.text)).collect()
    }

    /// Invites a player, and returns the request that accepts.
    fn invite(&mut self, kind: GroupKind, by: Entity, (who, name): (Entity, &str)) -> GroupAccept {
        self.act(by, &route(kind, "invite"), named(name)).unwrap();
        self.wait();
        GroupAccept { key: self.events::<GroupInvitation>(who).pop().expect("an invitation").key }
    }

    fn recruit(&mut self, kind: GroupKind, by: Entity, who: (Entity, &str)) {
        let accept = self.invite(kind, by, who);
        self.act(who.0, &route(kind, "accept"), accept).unwrap();
    }

    fn members(&mut self, kind: GroupKind, who: Entity) -> Vec<(String, GroupRank)> {
        let info: GroupInfo = self.call(who, &route(kind, "info"), ()).unwrap();
        info.members.into_iter().map(|member| (member.name, member.rank)).collect()
    }
}

fn route(kind: GroupKind, verb: &str) -> String {
    format!("{}.{verb}", if kind == GroupKind::Party { "party" } else { "guild" })
}

#[test]
fn random_calls_break_no_handler() {
    for seed in 1..=3 {
        TestWorld::with_grid(game, 2, 1).play_randomly(seed, Duration::from_secs(20), |_| {});
    }
}
