//! Measures durable, acknowledged transfers between accounts, by routes and by service calls. The baseline is
//! PostgreSQL with two quorum standbys. The sides run one after the other, each with the whole machine.

pub(super) mod game;
mod player;
mod postgres;
mod search;
mod world;

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use clap::{Args, ValueEnum, value_parser};
use marchland_types::output::{eprintln, println};
use marchland_up::ports::free_base_port;
use serde::Serialize;
use serde_json::json;

use self::game::{ACCOUNTS, OPENING};
use self::search::{HOT_ACCOUNTS, HOT_PERCENT, Peaks, Step};
use super::{Outcome, print_table};
use crate::site::Site;

const HELP: &str = "\
Fields of --json, for each side:
- uniform, hot: the best of the `steps`, with its clients, transfers a second and latency
- steady: the same at the fixed --rate. If `per_s` is lower, the side did not reach that rate
- cost: raft entries of all groups and of service groups, bytes written to disks, and CPU time,
  of all three nodes for one transfer of `steady`. `disk_bytes` counts the log twice, for its
  preallocation. `kernel_bytes` is the nodes' `write_bytes`: whole pages, and only the log
  segments that were preallocated during the run
- acknowledged, applied, sum: the run fails unless the first two are equal, and the sum of all
  balances is unchanged
- refused: transfers that had no effect, because a queue was full

Example: marchland bench transfers --json";

/// Arguments of `marchland bench transfers`.
#[derive(Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct TransfersArgs {
    /// What to measure.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "postgres,route,rows,keys")]
    sides: Vec<Side>,
    /// Measurement time for each number of clients, in seconds.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(1..=600))]
    seconds: u32,
    /// The most clients to try. An edge passes on 30 actions a second from each.
    #[arg(long, default_value_t = 4_000, value_parser = value_parser!(u32).range(10..=4_000))]
    clients_max: u32,
    /// Transfers a second at which latency and costs are measured.
    #[arg(long, default_value_t = 2_000, value_parser = value_parser!(u32).range(10..=3_000))]
    rate: u32,
    /// Measurement time at that rate, in seconds.
    #[arg(long, default_value_t = 6, value_parser = value_parser!(u32).range(1..=600))]
    steady_seconds: u32,
    /// First of 400 ports on loopback. [default: any free ones]
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1_024..=65_000))]
    base_port: Option<u16>,
}

impl TransfersArgs {
    fn base_port(&self) -> anyhow::Result<u16> {
        self.base_port.map_or_else(free_base_port, Ok)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "lowercase")]
enum Side {
    /// The baseline, if Debian's package `postgresql` is installed.
    Postgres,
    /// A route, with an entity for each account.
    Route,
    /// A service call, with a row for each account in one key.
    Rows,
    /// A service call, with a key for each account. It runs a handler in both keys.
    Keys,
}

impl Side {
    fn name(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Route => "route",
            Self::Rows => "rows",
            Self::Keys => "keys",
        }
    }
}

#[derive(Serialize)]
struct Figures {
    #[serde(flatten)]
    peaks: Peaks,
    steady: Step,
    #[serde(skip_serializing_if = "Option::is_none")]
    cost: Option<world::Cost>,
    #[serde(flatten)]
    totals: Totals,
}

/// Of all steps of one side.
#[derive(Serialize)]
struct Totals {
    acknowledged: u64,
    refused: u64,
    /// As the accounts have counted them.
    applied: u64,
    sum: u64,
}

impl Totals {
    fn check(&self) -> anyhow::Result<()> {
        let Self { acknowledged, applied, sum, .. } = *self;
        let opened = u64::from(ACCOUNTS) * OPENING.balance;
        ensure!(sum == opened, "the balances add up to {sum}, not {opened}");
        ensure!(applied == acknowledged, "{applied} transfers were applied, but {acknowledged} acknowledged");
        Ok(())
    }
}

pub(super) async fn run(args: &TransfersArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let (mut sides, mut version) = (BTreeMap::new(), None);
    for &side in Side::value_variants().iter().filter(|side| args.sides.contains(side)) {
        let measured = if side != Side::Postgres {
            world::measure(args, side, dir).await
        } else if let Some(programs) = postgres::find() {
            postgres::measure(args, programs, dir).await.map(|(found, figures)| {
                version = Some(found);
                figures
            })
        } else {
            eprintln!("PostgreSQL is not in {}, so there is no baseline: apt install postgresql", postgres::VERSIONS);
            continue;
        };
        let checked = measured.and_then(|figures| figures.totals.check().map(|()| figures));
        sides.insert(side, checked.with_context(|| format!("side `{}`", side.name()))?);
    }
    ensure!(!sides.is_empty(), "nothing was measured");
    if talk {
        print(args, &sides);
    }
    let ratios = ratios(&sides);
    Ok(Outcome {
        name: "transfers",
        params: json!({
            "accounts": ACCOUNTS, "hot_accounts": HOT_ACCOUNTS, "hot_percent": HOT_PERCENT, "seconds": args.seconds,
            "clients_max": args.clients_max, "rate": args.rate, "steady_seconds": args.steady_seconds,
            "postgres_version": version, "nodes": 3, "fsync": true,
        }),
        baseline: json!({ "postgres": sides.remove(&Side::Postgres) }),
        results: json!(sides),
        ratios,
    })
}

fn ratios(sides: &BTreeMap<Side, Figures>) -> BTreeMap<String, f64> {
    let mut ratios = BTreeMap::new();
    for (side, Figures { peaks, steady, .. }) in sides.range(Side::Route..) {
        let mut add = |name: &str, ratio: f64| ratios.insert(format!("{}_{name}", side.name()), ratio);
        if let Some(postgres) = sides.get(&Side::Postgres) {
            add("uniform_to_postgres", peaks.uniform.best.per_s / postgres.peaks.uniform.best.per_s);
            add("hot_to_postgres", peaks.hot.best.per_s / postgres.peaks.hot.best.per_s);
        }
        if let Some(route) = sides.get(&Side::Route)
            && *side != Side::Route
        {
            add("steady_p50_to_route", steady.p50_ms / route.steady.p50_ms);
        }
    }
    ratios
}

fn print(args: &TransfersArgs, sides: &BTreeMap<Side, Figures>) {
    let cells = |side: Side, load: String, step: &Step| {
        let [per_s, p50, p99] = [(step.per_s, 0), (step.p50_ms, 1), (step.p99_ms, 1)].map(|(n, p)| format!("{n:.p$}"));
        vec![side.name().to_owned(), load, step.clients.to_string(), per_s, p50, p99]
    };
    let (mut rates, mut costs) = (Vec::new(), Vec::new());
    for (&side, Figures { peaks, steady, cost, totals }) in sides {
        let is_reached = steady.per_s >= 0.95 * f64::from(args.rate);
        let load = format!("{} a second{}", args.rate, if is_reached { "" } else { ", not reached" });
        rates.push(cells(side, "peak, uniform".into(), &peaks.uniform.best));
        rates.push(cells(side, "peak, hot".into(), &peaks.hot.best));
        rates.push(cells(side, load, steady));
        costs.extend(cost.iter().map(|cost| {
            let entries = [cost.raft_entries, cost.service_entries].map(|entries| format!("{entries:.3}"));
            let rounded =
                [cost.disk_bytes, cost.kernel_bytes, cost.cpu_us, steady.per_s].map(|figure| format!("{figure:.0}"));
            [side.name().to_owned()].into_iter().chain(entries).chain(rounded).collect::<Vec<_>>()
        }));
        let Totals { applied, refused, .. } = totals;
        println!("{}: the sum is unchanged; {applied} applied and acknowledged, {refused} refused", side.name());
    }
    print_table("\nTransfers", &["Side", "Load", "Clients", "A second", "p50, ms", "p99, ms"], rates);
    let header = ["Side", "Raft entries", "Of services", "Bytes to disks", "By the kernel", "CPU, µs", "At a rate of"];
    print_table("One transfer, on all nodes", &header, costs);
    let ratios = ratios(sides).into_iter().map(|(name, ratio)| vec![name, format!("{ratio:.2}")]);
    print_table("Ratios", &["Name", "Ratio"], ratios);
}
