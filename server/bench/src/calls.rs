//! Times calls of a service from the client's send to its reply. The same players also time an action that their region
//! answers itself. Then the benchmark creates many keys, and compares the nodes' memory.

use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use frontier::action::INVENTORY;
use frontier::social::TallyAdd;
use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;
use marchland_admin::client::AdminCluster;
use marchland_admin::verify::verify;
use marchland_bots::{Times, histogram};
use marchland_proto::cluster::outside_call::Target;
use marchland_rules::{Message, code_of};
use marchland_types::limits::TICK_MS;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::process::{rss_bytes, server_cpu_us};
use super::social::{Client, call, call_service, idle, join, world};
use super::{Outcome, SETTLED_WITHIN, on_cluster};
use crate::site::Site;

const WARM_UP: Duration = Duration::from_secs(4);
/// Time for nodes to make durable what was written, and to give back what they do not need.
const SETTLE: Duration = Duration::from_secs(10);
const KEYS_AT_ONCE: u32 = 250;

/// Arguments of `marchland bench calls`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench calls --players 200 --keys 100000 --json")]
pub(super) struct CallsArgs {
    /// Number of players. Each makes about one call and one action per second.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=2000))]
    players: u32,
    /// Measurement time in seconds.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// Number of keys to create afterwards, twice over.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(..=10_000_000))]
    keys: u32,
}

pub(super) async fn run(args: &CallsArgs, dir: &Site) -> anyhow::Result<Outcome> {
    on_cluster(dir, world(dir)?, async |servers| measure(args, servers).await).await
}

async fn measure(args: &CallsArgs, servers: &LocalCluster) -> anyhow::Result<Outcome> {
    let (pids, cluster) = (servers.pids(), Cluster::of(&servers.ready())?);
    let cpu_us = || pids.iter().map(|pid| Ok(server_cpu_us(*pid)?.0)).sum::<anyhow::Result<f64>>();
    let start = Instant::now() + WARM_UP + Duration::from_millis(5) * args.players;
    let end = start + Duration::from_secs(args.seconds);
    let players = join(servers, args.players as usize, |number, client| play(number, client, start..end)).await?;
    tokio::time::sleep_until(start).await;
    let (before_us, mut times) = (cpu_us()?, [histogram(), histogram()]);
    for own in players.join_all().await {
        times.iter_mut().zip(own?).try_for_each(|(all, own)| all.add(own))?;
    }
    let cpu_percent = (cpu_us()? - before_us) / start.elapsed().as_secs_f64() / 10_000.0;
    let calls_per_cpu_s = times[0].len() as f64 / args.seconds as f64 / cpu_percent * 100.0;
    let [call_ms, action_ms] = times.each_ref().map(Times::of);
    // The first round also fills buffers and the cache. The second shows what further keys cost.
    let mut rss = Vec::new();
    for round in 0..3 {
        seed(cluster.admin(), round, if round == 0 { 0 } else { args.keys }).await?;
        sleep(SETTLE).await;
        rss.push(pids.iter().map(|pid| rss_bytes(*pid)).try_fold(0, |most, rss| rss.map(|rss| rss.max(most)))?);
    }
    ensure!(verify(cluster.admin(), SETTLED_WITHIN).await?.sound(), "the world is not sound");
    let cache_bytes = servers.layout.nodes[0].1.storage.keyed_cache_mb << 20;
    Ok(Outcome {
        name: "calls",
        params: json!({
            "players": args.players, "seconds": args.seconds, "keys": args.keys, "nodes": 3, "fsync": true,
        }),
        results: json!({
            "call_ms": call_ms,
            "cpu_percent": cpu_percent,
            "calls_per_cpu_s": calls_per_cpu_s,
            "rss_growth_bytes_per_node": rss[1].saturating_sub(rss[0]),
            "rss_growth_bytes_per_node_second_round": rss[2].saturating_sub(rss[1]),
        }),
        baseline: json!({ "action_ms": action_ms, "rss_bytes_per_node": rss[0], "keyed_cache_bytes": cache_bytes }),
        ratios: [
            ("call_p99_in_ticks".to_owned(), call_ms.p99 as f64 / TICK_MS as f64),
            ("call_p99_to_action".to_owned(), call_ms.p99 as f64 / action_ms.p99.max(1) as f64),
            ("rss_growth_to_cache".to_owned(), rss[1].saturating_sub(rss[0]) as f64 / cache_bytes as f64),
        ]
        .into(),
    })
}

/// Calls and actions in turn, at random moments. Returns the times of each in milliseconds.
async fn play(
    number: usize,
    mut client: Client,
    timed: std::ops::Range<Instant>,
) -> anyhow::Result<[Histogram<u64>; 2]> {
    let (mut random, mut times) = (SmallRng::seed_from_u64(number as u64), [histogram(), histogram()]);
    for turn in 0.. {
        if Instant::now() >= timed.end {
            break;
        }
        idle(&mut client, Instant::now() + Duration::from_micros(random.random_range(0..800_000))).await?;
        let (sent, kind) = (Instant::now(), turn as usize % 2);
        let (code, body) =
            [(code_of("tally.add"), TallyAdd { number: turn }.encode()), (INVENTORY, Vec::new())][kind].clone();
        call(&mut client, code, body).await?;
        if timed.contains(&sent) {
            let _ = times[kind].record(sent.elapsed().as_millis() as u64);
        }
    }
    client.goodbye().await?;
    Ok(times)
}

async fn seed(admin: &AdminCluster, round: u32, keys: u32) -> anyhow::Result<()> {
    let part = async |first: u32| {
        let key = format!("seed {round} {first}");
        let arguments = json!({ "keys": KEYS_AT_ONCE.min(keys - first) });
        call_service(admin, "tally.seed", Target::Key(key), arguments).await.map(drop)
    };
    let parts = futures::stream::iter((0..keys).step_by(KEYS_AT_ONCE as usize));
    parts.map(part).buffer_unordered(4).try_collect().await
}
