//! Times purchases and searches next to the plain call of `bench calls`, with the same players and at the same rate.
//!
//! Each player buys single units of its neighbour's listing, so a purchase pays a real seller and writes to the ledger.

use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use frontier::social::TallyAdd;
use futures::future::try_join_all;
use marchland_admin::client::AdminCluster;
use marchland_admin::verify::{Total, verify};
use marchland_bots::{Times, histogram};
use marchland_economy::market::{MarketBuy, MarketListing, MarketPage, MarketSearch, MarketSell};
use marchland_proto::cluster::outside_call::Target;
use marchland_rules::goods::Lot;
use marchland_rules::{Message, code_of};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use serde_json::json;
use tokio::time::Instant;

use super::process::server_cpu_us;
use super::social::{Client, call, call_service, idle, join, world};
use super::{Outcome, SETTLED_WITHIN, on_cluster};
use crate::site::Site;

const SUPPLIED_AT_ONCE: u32 = 250;
/// Time for the ledger and the keyed store to finish the work of the previous step.
const SETTLE: Duration = Duration::from_secs(5);

/// Arguments of `marchland bench market`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench market --players 200 --listings 100000 --json")]
pub(super) struct MarketArgs {
    /// Number of players. Each makes one call per second.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(2..=1000))]
    players: u32,
    /// Measurement time for each kind of call, in seconds.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=100))]
    seconds: u32,
    /// Listings of one asset in the end. Purchases and the first searches meet a tenth of them.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1000..=1_000_000))]
    listings: u32,
}

#[derive(Clone, Copy)]
enum Work {
    Nothing,
    Call,
    Purchase,
    Search,
}

#[derive(Serialize)]
struct Cost {
    latency_ms: Times,
    /// Of all nodes, for each call. It includes the ticks and frames that idle players cause too.
    cpu_us: f64,
}

struct Player {
    client: Client,
    random: SmallRng,
    /// Another player's.
    listing: String,
}

pub(super) async fn run(args: &MarketArgs, dir: &Site) -> anyhow::Result<Outcome> {
    on_cluster(dir, world(dir)?, async |servers| measure(args, servers).await).await
}

async fn measure(args: &MarketArgs, servers: &LocalCluster) -> anyhow::Result<Outcome> {
    let (cluster, &MarketArgs { seconds, listings, .. }) = (Cluster::of(&servers.ready())?, args);
    let joined = join(servers, args.players as usize, open_stall).await?.join_all().await;
    let players = &mut joined.into_iter().collect::<anyhow::Result<Vec<_>>>()?;
    let last = players.last().context("there are no players")?.listing.clone();
    players.iter_mut().fold(last, |previous, player| std::mem::replace(&mut player.listing, previous));

    supply(players, cluster.admin(), listings / 10).await?;
    let rest = cost(players, servers, seconds, Work::Nothing).await?.cpu_us;
    let plain = cost(players, servers, seconds, Work::Call).await?;
    let small = cost(players, servers, seconds, Work::Search).await?;
    let purchase = cost(players, servers, seconds, Work::Purchase).await?;
    supply(players, cluster.admin(), listings - listings / 10).await?;
    let large = cost(players, servers, seconds, Work::Search).await?;

    let (began, found) = (Instant::now(), verify(cluster.admin(), SETTLED_WITHIN).await?);
    let planks = found.assets.iter().find(|it| it.asset == "plank").context("verify has counted no planks")?;
    ensure!(found.sound() && planks.held == Total::Number((10 * listings + 100 * args.players).into()), "{planks:?}");
    let ratios = |name: &str, cost: &Cost, base: &Cost| {
        let latency = cost.latency_ms.p50 as f64 / base.latency_ms.p50.max(1) as f64;
        [(format!("{name}_p50"), latency), (format!("{name}_added_cpu"), (cost.cpu_us - rest) / (base.cpu_us - rest))]
    };
    Ok(Outcome {
        name: "market",
        params: json!({ "players": args.players, "seconds": seconds, "listings": listings, "nodes": 3, "fsync": true }),
        results: json!({ "purchase": purchase, "search": large, "verify_ms": began.elapsed().as_millis() as u64 }),
        baseline: json!({ "call": plain, "search_in_a_tenth": small, "idle_cpu_us": rest }),
        ratios: ratios("purchase_to_call", &purchase, &plain)
            .into_iter()
            .chain(ratios("search_to_a_tenth", &large, &small))
            .collect(),
    })
}

async fn open_stall(number: usize, mut client: Client) -> anyhow::Result<Player> {
    call(&mut client, code_of("kit.claim"), Vec::new()).await?;
    call(&mut client, code_of("market.terms"), Vec::new()).await?;
    let sell = MarketSell { lot: Lot::new("plank", 100), price: 5 };
    let listing = MarketListing::decode(&call(&mut client, code_of("market.sell"), sell.encode()).await?)?.id;
    Ok(Player { client, random: SmallRng::seed_from_u64(number as u64), listing })
}

/// Adds listings while the players stay connected.
async fn supply(players: &mut [Player], admin: &AdminCluster, listings: u32) -> anyhow::Result<()> {
    let work = async {
        for first in (0..listings).step_by(SUPPLIED_AT_ONCE as usize) {
            let arguments = json!({ "listings": SUPPLIED_AT_ONCE.min(listings - first) });
            call_service(admin, "market.supply", Target::Character("player-0".into()), arguments).await?;
        }
        tokio::time::sleep(SETTLE).await;
        Ok(())
    };
    let stay = try_join_all(players.iter_mut().map(|player| player.play(u32::MAX, Work::Nothing)));
    tokio::select! {
        result = work => result,
        result = stay => result.map(drop),
    }
}

async fn cost(players: &mut [Player], servers: &LocalCluster, seconds: u32, work: Work) -> anyhow::Result<Cost> {
    let cpu_us = || servers.pids().iter().map(|pid| Ok(server_cpu_us(*pid)?.0)).sum::<anyhow::Result<f64>>();
    let (before_us, mut times) = (cpu_us()?, histogram());
    let all = try_join_all(players.iter_mut().map(|player| player.play(seconds, work))).await?;
    all.into_iter().flatten().try_for_each(|time_ms| times.record(time_ms))?;
    Ok(Cost {
        latency_ms: Times::of(&times),
        cpu_us: (cpu_us()? - before_us) / (players.len() as f64 * f64::from(seconds)),
    })
}

impl Player {
    /// One call at a random moment of each second, and then a second for what they have set off.
    async fn play(&mut self, seconds: u32, work: Work) -> anyhow::Result<Vec<u64>> {
        let (began, mut times_ms) = (Instant::now(), Vec::new());
        for second in 0..u64::from(seconds) {
            idle(&mut self.client, began + Duration::from_millis(1000 * second + self.random.random_range(0..1000)))
                .await?;
            // A page anywhere in the book, because the first one would always be in the cache.
            let from = format!("plank/{}/0/0", self.random.random_range(0..700));
            let (route, body) = match work {
                Work::Nothing => {
                    self.client.view.take_replies();
                    self.client.keep_alive().await?;
                    continue;
                }
                Work::Call => ("tally.add", TallyAdd { number: second }.encode()),
                Work::Purchase => ("market.buy", MarketBuy { listing: self.listing.clone(), count: 1 }.encode()),
                Work::Search => {
                    ("market.search", MarketSearch { asset: "plank".into(), price_max: None, from }.encode())
                }
            };
            let (sent, reply) = (Instant::now(), call(&mut self.client, code_of(route), body).await?);
            times_ms.push(sent.elapsed().as_millis() as u64);
            ensure!(
                !matches!(work, Work::Search) || !MarketPage::decode(&reply)?.listings.is_empty(),
                "a search found nothing"
            );
        }
        idle(&mut self.client, began + Duration::from_secs(u64::from(seconds) + 1)).await.map(|()| times_ms)
    }
}
