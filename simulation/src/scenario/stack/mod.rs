//! The whole cluster: nodes that host replicas, edge-only nodes, players in the demo world, and an operator who
//! verifies it.
//!
//! Everything is the released code. The players sign in, walk, gather, drop and pick up, while a scenario's plan
//! happens. Then it is quiet, all must be served again, and at a cut every replica must hold what any player was ever
//! told. Scenarios on the whole cluster differ in their [`Variation`] and in how they draw a plan.

#[cfg(feature = "demo")]
mod demo;
mod doors;
mod drive;
mod for_good;
pub(super) mod game_master;
pub(super) mod growing;
mod health;
mod leaders;
mod node;
mod operator;
mod patrons;
mod placing;
mod player;
pub(super) mod publishing;
mod registers;
mod reshaping;
mod rollout;
mod seams;
mod stranger;
#[cfg(feature = "demo")]
pub(super) mod tolerance;
mod twin;
mod weather;
mod world_health;

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use marchland_node::config::GridConfig;
use marchland_node::served::AnyServed;
use marchland_region_core::Game;
use marchland_types::{GroupId, RegionId};
use rand::RngExt;

use self::doors::Doors;
use self::node::{Stage, WORLD};
use self::player::Notes;
use super::Outcome;
use crate::oracle::Violation;
use crate::plan::Plan;
use crate::seed::Seed;
use crate::studio::{Studio, Watched};
use crate::trace;
use crate::world::{NetworkOptions, World};
use crate::world_kind::WorldKind;

#[cfg(feature = "demo")]
pub(super) use self::demo::{AsApp, Forager, run_demo};
#[cfg(feature = "demo")]
pub(super) use self::drive::GoesWrong;
pub(super) use self::player::name_of;
pub(super) use self::rollout::installed_edition;
pub(super) use self::weather::Weather;

/// What a scenario on the whole cluster differs in.
#[derive(Clone, Copy, Debug)]
pub(super) struct Variation {
    /// Edge-only nodes: machines `e1`, `e2`, …
    pub(super) edges: u32,
    /// Players: machines `p1`, `p2`, …
    pub(super) players: u64,
    /// Who try to get into the players' sessions without their secrets: machines `s1`, `s2`, …
    pub(super) strangers: u32,
    /// People with built-in accounts: machine `patrons`.
    pub(super) patrons: u64,
    /// A game master confiscates and mails goods: machine `gm`.
    pub(super) is_policed: bool,
    /// An operator adds service groups and vaults: machine `grower`.
    pub(super) gains_groups: bool,
    /// Players also leave the world, and sign in again.
    pub(super) players_leave: bool,
    /// In this share of the seeds, players go from edge to edge without need, and in haste.
    pub(super) players_wander: f64,
    /// In this share of the seeds, players leave and sign in again all the time.
    pub(super) players_rush: f64,
    /// Who left stays out of the world for less than this.
    pub(super) players_away_max: Duration,
    /// An operator verifies the world now and then: machine `admin`.
    pub(super) verified: bool,
    /// In this share of the seeds, an operator moves the borders between the regions now and then: machine `admin`. Of
    /// four regions, where nobody verifies.
    pub(super) borders_move: f64,
    /// Disks say that they have synced, and have not.
    pub(super) lying_disks: bool,
    /// At some moment a bit flips in a replica's state.
    pub(super) one_goes_wrong: bool,
    /// In this share of the seeds, a node goes for good while everybody is out and everything rests.
    pub(super) one_goes_for_good: f64,
    /// How many regions its ground is cut into.
    pub(super) grid: GridConfig,
    /// What else the world is made of.
    pub(super) weather: fn(Seed) -> Weather,
    /// The nodes with replicas serve the players, as `marchland up` has it. There are no edge-only ones then.
    pub(super) nodes_serve: bool,
    /// A service manager starts again whatever ends, and an operator does what nodes ask for.
    pub(super) is_operated: bool,
    /// An operator gives the world the next edition of the demo's rules: machine `admin`.
    pub(super) is_upgraded: bool,
    /// Operators publish patches: machine `studio`.
    pub(super) is_published: bool,
    /// An operator splits, merges and moves regions: machine `admin`. In half of the seeds, nodes come and go too.
    pub(super) is_rebalanced: bool,
    /// The nodes of a world that is placed, or that its operator places: machine `admin`.
    pub(super) fleet: Option<Fleet>,
    /// A restored or cloned copy of the cluster starts once everyone is in the world: machines `t1`, `t2`, …
    pub(super) has_twin: bool,
    /// How long the run is.
    pub(super) phases: Phases,
}

/// The nodes that may host replicas, in place of the usual three.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fleet {
    /// Machines `n1`, `n2`, …
    pub(super) founders: u32,
    /// The machines after those, which wait to be added.
    pub(super) joiners: u32,
    /// The world has three replicas of each group from the start.
    pub(super) is_placed: bool,
}

/// How long the phases of a run are.
#[derive(Clone, Copy, Debug)]
pub(super) struct Phases {
    /// How long the plan has, from the moment at which everyone is in the world.
    pub(super) load_ms: u64,
    /// After the last fault's end everyone is looked at for so long.
    pub(super) quiet_ms: u64,
}

impl Phases {
    /// As long as short faults need.
    const SHORT: Self = Self { load_ms: LOAD_MS, quiet_ms: 5_000 };
}

impl Variation {
    /// One edge, four players who stay.
    pub(super) const SMALL: Self = Self {
        edges: 1,
        players: 4,
        strangers: 0,
        patrons: 0,
        is_policed: false,
        gains_groups: false,
        players_leave: false,
        players_wander: 0.0,
        players_rush: 0.0,
        players_away_max: AWAY_MAX,
        verified: false,
        borders_move: 0.0,
        lying_disks: false,
        one_goes_wrong: false,
        one_goes_for_good: 0.0,
        grid: ONE_REGION,
        weather: Weather::of_network,
        nodes_serve: false,
        is_operated: false,
        is_upgraded: false,
        is_published: false,
        is_rebalanced: false,
        fleet: None,
        has_twin: false,
        phases: Phases::SHORT,
    };

    fn doors(&self) -> Doors {
        match self.fleet {
            _ if self.nodes_serve => Doors::Nodes,
            Some(_) => Doors::FleetEdges(self.edges),
            None => Doors::Edges(self.edges),
        }
    }
}

/// How long players usually stay out of the world, at most.
pub(super) const AWAY_MAX: Duration = Duration::from_millis(1_500);
/// A world of one region.
pub(super) const ONE_REGION: GridConfig = GridConfig { columns: 1, rows: 1 };
/// The world's one region, or the first of several.
pub(super) const REGION: GroupId = region(1);
/// The world's directory.
pub(super) const DIRECTORY: GroupId = GroupId::directory(WORLD);
/// Nodes that host replicas: machines `n1` to `n3`.
pub(super) const SHARDS: u32 = 3;
/// A fourth machine, which waits to be added. The numbers between are those of edges.
const NEWCOMER: u32 = 9;
/// How long a plan of short faults has, from the moment at which everyone is in the world.
pub(super) const LOAD_MS: u64 = 9_000;

/// The region of this number, from 1.
pub(super) const fn region(number: u32) -> GroupId {
    GroupId::region(WORLD, RegionId(number))
}

/// Whether a game's world can be cut like this. A game that cannot be loaded says so when its nodes start.
pub(super) fn fits<S: Studio>(grid: GridConfig) -> bool {
    Watched::serve::<S>().is_ok_and(|served| AnyServed::<seams::SimSeams>::from(served).first_map(WORLD, grid).is_ok())
}

/// After so long a service manager starts a process again that has ended.
const RESTART_PAUSE: Duration = Duration::from_secs(1);
/// Between the end of an old build and the start of the new one.
const REPLACE_PAUSE: Duration = Duration::from_millis(200);

/// Runs a scenario on the demo world.
#[cfg(feature = "demo")]
pub(super) fn run(seed: Seed, plan: Plan, outcome: &mut Outcome, variation: &Variation) -> Result<(), Violation> {
    run_demo::<demo::Demo>(seed, plan, outcome, variation)
}

/// Runs a scenario on a world of a game.
pub(super) fn run_game<S: Studio>(
    seed: Seed,
    plan: Plan,
    outcome: &mut Outcome,
    variation: &Variation,
) -> Result<(), Violation> {
    let weather = (variation.weather)(seed);
    trace::world("weather", weather);
    let (fleet, kind) = (variation.fleet, WorldKind::current());
    let is_placed = fleet.map_or(kind.is_placed(), |fleet| fleet.is_placed);
    trace::world("kind", format_args!("{kind:?}"));
    outcome.sometimes.insert("worlds that began placed".into(), is_placed.into());
    let shards = fleet.map_or(SHARDS, |fleet| fleet.founders + fleet.joiners);
    trace::world("machines", format_args!("{shards} nodes, {} edges, {} players", variation.edges, variation.players));
    let latency_max = Duration::from_millis(weather.latency_max_ms);
    let mut world = World::new(seed, NetworkOptions { latency_min: Duration::from_millis(1), latency_max });
    if variation.lying_disks {
        world.plant_lying_disks();
    }
    let world_seed = seed.number("world");
    if variation.is_operated {
        world.restart_after(RESTART_PAUSE);
    }
    let awaits_rules = variation.is_upgraded;
    if awaits_rules {
        world.restart_after(REPLACE_PAUSE);
        rollout::begin_with(seed.stream("edition").random_range(1..=3));
    }
    let (grid, doors, is_operated) = (variation.grid, variation.doors(), variation.is_operated);
    let has_accounts = variation.patrons > 0 || kind.is_app();
    let is_published = variation.is_published;
    let plot = move |number| node::Plot {
        number,
        seed: world_seed,
        weather,
        grid,
        doors,
        is_operated,
        awaits_rules,
        is_published,
        fleet,
        is_placed,
        has_accounts,
    };
    let stage: Rc<Stage> = Rc::default();
    stage.is_placed.set(is_placed || fleet.is_some());
    let has_assets = || S::served().is_ok_and(|it| it.game.services().is_some_and(|it| it.has_assets()));
    stage.has_trade.set(S::PLAYERS_TRADE && has_assets());
    // The nodes of a placed world come and go in a fleet.
    let grows = variation.is_rebalanced && !is_placed && seed.stream("growth").random_bool(0.5);
    for number in (1..=shards).chain(grows.then_some(NEWCOMER)) {
        let stage = stage.clone();
        world.add(&format!("n{number}"), move |boot| node::run_shard::<S>(boot, plot(number), stage.clone()));
    }
    for number in 1..=variation.edges {
        let stage = stage.clone();
        world.add(&format!("e{number}"), move |boot| node::run_edge::<S>(boot, plot(number), stage.clone()));
    }
    let notes: Vec<Rc<Notes>> = (0..variation.players).map(|_| Rc::default()).collect();
    let rushes = seed.stream("rush").random_bool(variation.players_rush);
    let wanders = seed.stream("wandering").random_bool(variation.players_wander);
    for (person, notes) in (1..).zip(&notes) {
        let (notes, random) = (notes.clone(), seed.stream(&format!("player {person}")));
        let habits = player::Habits {
            doors,
            leaves: variation.players_leave,
            away_max: variation.players_away_max,
            rushes,
            wanders,
        };
        world.add(&format!("p{person}"), move |boot| {
            player::play::<S>(person, boot, notes.clone(), random.clone(), habits)
        });
    }
    for number in 1..=variation.strangers {
        let (notes, random) = (notes.clone(), seed.stream(&format!("stranger {number}")));
        world.add(&format!("s{number}"), move |boot| stranger::guess(boot, notes.clone(), doors, random.clone()));
    }
    if variation.is_policed {
        let stage = stage.clone();
        let players = variation.players;
        world.add("gm", move |boot| game_master::police(boot, stage.clone(), players, seed.stream("game master")));
    }
    if variation.gains_groups {
        let stage = stage.clone();
        world.add("grower", move |boot| growing::grow(boot, stage.clone(), seed.stream("growing")));
    }
    if variation.patrons > 0 {
        let (stage, count, random) = (stage.clone(), variation.patrons, seed.stream("patrons"));
        world.add("patrons", move |boot| patrons::visit(boot, stage.clone(), doors, count, random.clone()));
    }
    if variation.verified {
        let (stage, random) = (stage.clone(), seed.stream("operator"));
        world.add("admin", move |boot| operator::verify_now_and_then(boot, stage.clone(), random.clone()));
    }
    if seed.stream("surveyor").random_bool(variation.borders_move) {
        let (stage, random) = (stage.clone(), seed.stream("survey"));
        world.add("admin", move |boot| operator::move_borders_now_and_then(boot, stage.clone(), random.clone()));
    }
    if variation.is_upgraded {
        let (stage, random) = (stage.clone(), seed.stream("rollout"));
        world.add("admin", move |boot| rollout::roll_out(boot, stage.clone(), random.clone()));
    }
    if variation.is_published {
        let stage = stage.clone();
        world.add("studio", move |boot| publishing::publish(boot, stage.clone(), seed.stream("publishing")));
    }
    if variation.is_rebalanced {
        let (stage, random) = (stage.clone(), seed.stream("reshaping"));
        world.add("admin", move |boot| reshaping::reshape(boot, stage.clone(), random.clone(), grows));
    }
    if let Some(fleet) = fleet {
        let (stage, random) = (stage.clone(), seed.stream("placing"));
        world.add("admin", move |boot| placing::place(boot, stage.clone(), random.clone(), fleet));
    }
    for name in world.site() {
        let disk = world.hardware(&name).disk;
        trace::world(&format!("disk of {name}"), format_args!("a sync takes {} us", disk.latency().as_micros()));
    }
    let mut fired = BTreeMap::new();
    let wrong = variation.one_goes_wrong.then(|| drive::GoesWrong::draw(seed));
    let for_good = for_good::draw(seed, variation.one_goes_for_good);
    stage.has_twin.set(variation.has_twin);
    let result = drive::join(&mut world, &notes).and_then(|()| {
        if variation.has_twin {
            drive::await_founding(&mut world, &stage)?;
            twin::start::<S>(&mut world, seed, plot, &stage);
        }
        drive::drive(&mut world, plan, &stage, &notes, drive::Turns { wrong, for_good }, variation.phases, &mut fired)?;
        drive::conclude::<S>(&mut world, &stage)?;
        drive::count_goods::<S>(&mut world, &stage)
    });
    outcome.simulated_ms = world.elapsed().as_millis() as u64;
    outcome.fired = fired;
    tell_what_happened(&world, &stage, &notes, outcome);
    // Taking it all down in order is work, and nothing in it is under test.
    std::mem::forget(world);
    result
}

fn tell_what_happened(world: &World, stage: &Stage, notes: &[Rc<Notes>], outcome: &mut Outcome) {
    let sum = |of: fn(&Notes) -> u64| notes.iter().map(|n| of(n)).sum::<u64>();
    let blackout = notes.iter().map(|n| n.blackout.get()).max().unwrap_or_default();
    for (what, times) in [
        ("frames", sum(|n| n.frames.get())),
        ("sign-ins", sum(|n| n.sign_ins.get())),
        ("goodbyes", sum(|n| n.goodbyes.get())),
        ("resumed sessions", sum(|n| n.resumed.get())),
        ("resumed through another edge", sum(|n| n.moved.get())),
        ("items gathered", sum(|n| n.items.get())),
        ("strangers refused", sum(|n| n.strangers.get())),
        ("borders crossed", sum(|n| n.crossed.get())),
        ("blackouts over 1 s", u64::from(blackout > Duration::from_secs(1))),
        ("blackouts over 2 s", u64::from(blackout > Duration::from_secs(2))),
        ("regions that fell asleep", stage.slept.get()),
        ("regions that woke", stage.woke.get()),
        ("folders that were replaced", stage.replaced.get()),
        ("nodes that missed their world", stage.world_missed.get()),
        ("nodes that were told to rejoin", stage.rejoined.get()),
        ("nodes that said they were not ready", stage.not_ready.get()),
        ("nodes that went for good", stage.gone.get()),
        ("borders moved", stage.moved.get()),
        ("borders could not be moved", stage.unmoved.get()),
        ("upgrades", stage.upgrades.get()),
        ("upgrades ordered again", stage.ordered_again.get()),
        ("verified", stage.verified.get()),
        ("could not be verified", stage.unverified.get()),
    ] {
        *outcome.sometimes.entry(what.to_owned()).or_default() += times;
    }
    for (what, times) in stage.happened.borrow().iter() {
        *outcome.sometimes.entry((*what).to_owned()).or_default() += times;
    }
    for node in stage.realm_leaders.borrow().iter() {
        outcome.sometimes.insert(format!("realm led by n{node}"), 1);
    }
    for node in stage.owners.borrow().iter() {
        outcome.sometimes.insert(format!("region owned by n{node}"), 1);
    }
    for name in world.site() {
        let disk = world.hardware(&name).disk.counters();
        *outcome.sometimes.entry("writes lost".to_owned()).or_default() += disk.lost_writes;
        *outcome.sometimes.entry("writes torn".to_owned()).or_default() += disk.torn_writes;
    }
}
