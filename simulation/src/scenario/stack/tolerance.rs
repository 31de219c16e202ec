//! Checks `health` against the truth, in two worlds that share their accounts.
//!
//! Machines lose power while the first world spreads over its zones. Then an operator asks how many nodes may fail, and
//! that many do. Players must still sign up, sign in and play. The operator prefers the hosts of the realm, and may ask
//! only the second world, which has no replica of it.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_admin::client::{AdminCluster, AdminEndpoint, ask_all};
use marchland_edge::client::{ClientOptions, Login, PlayerClient, auth_request};
use marchland_node::{Member, Node, NodeSettings};
use marchland_proto::client::Move;
use marchland_proto::client::input::What;
use marchland_proto::net::{ClusterSecurity, PeerIdentity, Role};
use marchland_types::{GroupId, NodeId, ReplicaId, WorldId};
use rand::RngExt;
use rand::seq::SliceRandom;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use super::demo::Demo;
use super::doors::Doors;
use super::node::{ADMIN_TOKEN, OPERATOR, Plot, security, settings};
use super::seams::SimSeams;
use super::{ONE_REGION, Weather, drive};
use crate::director::Director;
use crate::fault::{Fault, PowerLoss};
use crate::oracle::{self, Violation};
use crate::plan::{Plan, Planned, Target, When};
use crate::scenario::{Expected, Outcome, Scenario};
use crate::seed::Seed;
use crate::studio::Studio;
use crate::trace_line;
use crate::world::{Boot, NetworkOptions, World};

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "tolerance",
    purpose: "full stack: two worlds with zones and accounts lose as many nodes as `health` allows",
    draw,
    run,
    expects: || EXPECTED.map(|name| Expected { name: name.to_owned(), after_seeds: 60 }).into(),
};

const EXPECTED: [&str; 4] = ["two failures survived", "zones lost", "second world asked alone", "asked while degraded"];
const FAULTS_MS: u64 = 4_000;
const RUN_MAX_MS: u64 = 120_000;
/// Longer than the planner pauses, and than a world takes to notice a change in the realm.
const STEADY_FOR: Duration = Duration::from_millis(3_500);
/// Several elections in a row, each after a silent connection has timed out.
const SERVED_WITHIN: Duration = Duration::from_secs(20);
const ATTEMPT_WITHIN: Duration = Duration::from_secs(4);
const AGAIN: Duration = Duration::from_millis(250);

/// One world. Its nodes are numbered zone by zone, so that the first ones fail together.
#[derive(Clone, Copy, Debug)]
struct Shape {
    id: u32,
    nodes: u32,
    replicas: Option<u32>,
}

impl Shape {
    fn both(seed: Seed) -> [Self; 2] {
        let mut random = seed.stream("shapes");
        let first = [(3, Some(3)), (5, None), (5, Some(5)), (6, Some(3)), (6, Some(5))][random.random_range(0..5)];
        let second = [(3, Some(3)), (5, Some(5)), (5, Some(5))][random.random_range(0..3)];
        [(1, first), (2, second)].map(|(id, (nodes, replicas))| Self { id, nodes, replicas })
    }

    fn numbers(self) -> impl Iterator<Item = u32> {
        (1..=self.nodes).map(move |at| (self.id - 1) * 10 + at)
    }

    fn zone(self, node: u32) -> u32 {
        (node % 10 - 1) * 3 / self.nodes
    }

    fn settings(self, seed: Seed, number: u32) -> NodeSettings {
        let plot = Plot {
            number,
            seed: seed.number("world"),
            weather: Weather::of_network(seed),
            grid: ONE_REGION,
            doors: Doors::Nodes,
            is_operated: false,
            awaits_rules: false,
            is_published: false,
            fleet: None,
            is_placed: self.replicas.is_some(),
            has_accounts: true,
        };
        let member =
            |n| (NodeId(n), Member { grpc: format!("n{n}:7100"), ws: format!("n{n}:7300"), http: String::new() });
        NodeSettings {
            node: NodeId(number),
            world: WorldId(self.id),
            world_name: format!("world {}", self.id),
            members: self.numbers().map(member).collect(),
            zone: format!("zone {}", self.zone(number)),
            replicas: self.replicas,
            vaults: 1,
            ..settings(NodeId(1), plot)
        }
    }
}

/// What the operator and the driver tell each other.
#[derive(Default)]
struct Desk {
    to_fail: RefCell<Vec<u32>>,
    happened: RefCell<Vec<&'static str>>,
    is_done: Cell<bool>,
}

fn draw(seed: Seed, faults: Option<usize>) -> Plan {
    let (mut random, [first, _]) = (seed.stream("faults"), Shape::both(seed));
    let faults = (0..faults.unwrap_or(2)).map(|_| Planned {
        when: When::AtMs(random.random_range(1_000..FAULTS_MS)),
        target: Target::Machine(format!("n{}", random.random_range(1..=first.nodes))),
        fault: Fault::PowerLoss(PowerLoss),
        lasts_ms: random.random_range(100..1_000),
    });
    Plan(faults.collect())
}

fn run(seed: Seed, plan: Plan, outcome: &mut Outcome) -> Result<(), Violation> {
    let latency_max = Duration::from_millis(Weather::of_network(seed).latency_max_ms);
    let mut world = World::new(seed, NetworkOptions { latency_min: Duration::from_millis(1), latency_max });
    crate::trace::world("worlds", format_args!("{:?}", Shape::both(seed)));
    for shape in Shape::both(seed) {
        shape.numbers().for_each(|n| world.add(&format!("n{n}"), move |boot| run_node(boot, shape.settings(seed, n))));
    }
    let desk = Rc::<Desk>::default();
    let result = direct(&mut world, plan, &desk, outcome);
    outcome.simulated_ms = world.elapsed().as_millis() as u64;
    outcome.sometimes.extend(desk.happened.take().into_iter().map(|name| (name.to_owned(), 1)));
    // Stopping the nodes is not under test.
    std::mem::forget(world);
    result
}

fn direct(world: &mut World, plan: Plan, desk: &Rc<Desk>, outcome: &mut Outcome) -> Result<(), Violation> {
    let mut director = Director::new(world, plan);
    director.run(world, FAULTS_MS)?;
    director.calm(world)?;
    outcome.fired.clone_from(director.fired());
    let (seed, shared) = (world.seed(), desk.clone());
    world.add("admin", move |boot| Operator { boot, seed, desk: shared.clone(), down: Vec::new() }.run());
    while !desk.is_done.get() {
        let stuck = || Violation::new("health-is-true", "the worlds never became well and steady".to_owned());
        drive::until(world, RUN_MAX_MS, || desk.is_done.get() || !desk.to_fail.borrow().is_empty(), stuck)?;
        for node in desk.to_fail.take() {
            assert!(world.cut_power(&format!("n{node}").as_str().into()), "node {node} was not running");
        }
    }
    Ok(())
}

fn identity(node: NodeId, roles: &[Role], world: Option<WorldId>) -> ClusterSecurity {
    let worlds = world.map(|world| [world].into());
    ClusterSecurity::simulated(PeerIdentity { worlds, ..security(node, roles).identity().clone() })
}

async fn run_node(boot: Boot, settings: NodeSettings) -> anyhow::Result<()> {
    let security = identity(settings.node, &[Role::Shard, Role::Edge], Some(settings.world));
    let node = Node::start(SimSeams::new(&boot), settings, Demo::served()?, security).await?;
    anyhow::bail!("{}", node.fatal().await)
}

struct Operator {
    boot: Boot,
    seed: Seed,
    desk: Rc<Desk>,
    down: Vec<u32>,
}

impl Operator {
    async fn run(mut self) -> anyhow::Result<()> {
        let (mut random, shapes) = (self.seed.stream("operator"), Shape::both(self.seed));
        let realm = self.until_steady(shapes).await?;
        let mut victims = Vec::from_iter(shapes.into_iter().flat_map(Shape::numbers));
        victims.shuffle(&mut random);
        if random.random_bool(0.75) {
            victims.sort_by_key(|node| realm.contains(node));
        }
        let asked = &shapes[random.random_range(0..2)..];
        self.note("second world asked alone", asked.len() == 1);
        self.play(asked, "Early").await;
        if shapes[0].replicas.is_some() && random.random_bool(0.25) {
            let zone = random.random_range(0..3);
            self.note("zones lost", true);
            self.fail(shapes.into_iter().flat_map(|it| it.numbers().filter(move |node| it.zone(*node) == zone))).await;
        } else {
            if random.random_bool(0.3) {
                self.note("asked while degraded", true);
                self.fail(victims.pop()).await;
                sleep(3 * STEADY_FOR).await;
            }
            let health = ask_all(&self.connect(asked)?).await.health();
            trace_line!("{} ({} may fail)", health.line, health.may_fail);
            // A `health` that always says 0 would pass otherwise.
            let is_wide = shapes.iter().all(|shape| shape.replicas == Some(5));
            ensure!(health.may_fail + self.down.len() > usize::from(is_wide), "too few may fail: {}", health.line);
            self.fail(victims.into_iter().rev().take(health.may_fail)).await;
            self.note("two failures survived", self.down.len() == 2);
        }
        self.play(asked, "Early").await;
        self.play(asked, "Late").await;
        self.desk.is_done.set(true);
        std::future::pending().await
    }

    fn note(&self, what: &'static str, has_happened: bool) {
        self.desk.happened.borrow_mut().extend(has_happened.then_some(what));
    }

    fn connect(&self, shapes: &[Shape]) -> anyhow::Result<AdminCluster> {
        let addresses = shapes.iter().flat_map(|shape| shape.numbers()).map(|n| format!("n{n}:7100")).collect();
        let (security, token) = (identity(OPERATOR, &[Role::Admin], None), ADMIN_TOKEN.to_owned());
        Ok(AdminEndpoint { addresses, security, token }.connect(&self.boot.transport)?)
    }

    /// Waits until all is well and no replica moves. Returns the hosts of the realm.
    async fn until_steady(&self, shapes: [Shape; 2]) -> anyhow::Result<Vec<u32>> {
        let (cluster, mut since) = (self.connect(&shapes)?, Instant::now());
        loop {
            sleep(AGAIN).await;
            let said = futures::future::join_all(cluster.nodes.iter().map(|node| node.status())).await;
            let mut entries = said.iter().flatten().flat_map(|it| &it.placement).flat_map(|table| &table.groups);
            let health = ask_all(&cluster).await.health();
            if !health.well || entries.any(|entry| entry.moving) {
                trace_line!("waiting: {}", health.line);
                since = Instant::now();
            } else if since.elapsed() >= STEADY_FOR {
                let realm = said.iter().flatten().flat_map(|it| &it.groups).filter(|it| it.group == GroupId::realm().0);
                return Ok(realm.map(|replica| ReplicaId(replica.replica).node().0).collect());
            }
        }
    }

    async fn fail(&mut self, nodes: impl IntoIterator<Item = u32>) {
        self.desk.to_fail.borrow_mut().extend(nodes);
        self.down.extend(self.desk.to_fail.borrow().iter());
        sleep(AGAIN).await;
    }

    /// One account enters each of these worlds.
    async fn play(&self, shapes: &[Shape], name: &str) {
        for shape in shapes {
            let nodes = Vec::from_iter(shape.numbers().filter(|node| !self.down.contains(node)));
            let end = Instant::now() + SERVED_WITHIN;
            for node in nodes.into_iter().cycle() {
                match timeout(ATTEMPT_WITHIN, self.visit(&format!("n{node}:7300"), name)).await {
                    Ok(Ok(())) => break,
                    failed if Instant::now() > end => {
                        let what =
                            format!("without nodes {:?}, {name} cannot play in {shape:?}: {failed:?}", self.down);
                        return oracle::report(Violation::new("health-is-true", what));
                    }
                    _ => sleep(AGAIN).await,
                }
            }
        }
    }

    async fn visit(&self, edge: &str, name: &str) -> anyhow::Result<()> {
        let (transport, options) = (&self.boot.transport, ClientOptions::default());
        let credentials = json!({ "username": name, "password": "a password" }).to_string();
        let (status, body) = auth_request((transport, edge, &options), "POST /sign-up", "", &credentials).await?;
        ensure!(status < 300 || status == 409, "{body}");
        let (_, body) = auth_request((transport, edge, &options), "POST /sign-in", "", &credentials).await?;
        let token = serde_json::from_str::<Value>(&body)?["token"].as_str().context(body)?.to_owned();
        let login = Login::SignIn { token, character_name: name.to_owned() };
        let mut client = PlayerClient::connect(transport, edge, &options, &login).await?;
        client.input(What::Move(Move::default()), 50)?;
        client.flush().await?;
        while client.unacked() > 0 {
            client.next().await?;
        }
        Ok(client.goodbye().await?)
    }
}
