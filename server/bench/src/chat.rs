//! Measures what a line of world chat costs all nodes together. Windows with one line in each tick alternate with
//! silent ones, and the difference is the cost of the lines. The baseline is a bare WebSocket server that sends a
//! message of the same size to as many silent clients.
//!
//! A line travels in a frame that is sent anyway. The report therefore also has the cost of a whole tick with a line.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use hdrhistogram::Histogram;
use marchland_bots::{Times, histogram};
use marchland_rules::{Message, code_of};
use marchland_social::chat::{ChatChannel, ChatLine, ChatSay};
use marchland_types::limits::TICK_MS;
use marchland_up::LocalCluster;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};

use super::crowd::baseline::{BareLoad, bare};
use super::process::{pin_apart, server_cpu_us};
use super::social::{Client, join, send, world};
use super::{Outcome, SETTLED_FOR};
use crate::site::Site;

const ROUNDS: u32 = 4;
const TEXT_BYTES: usize = 60;
/// A client that is silent for long is disconnected.
const PING_EVERY: Duration = Duration::from_secs(4);
/// After the last line of a window, for its delivery.
const DRAIN: Duration = Duration::from_millis(500);

/// Arguments of `marchland bench chat`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench chat --listeners 2000 --json")]
pub(super) struct ChatArgs {
    /// Number of players, who take turns to speak.
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u32).range(20..=8000))]
    listeners: u32,
    /// Length of each of the eight windows, in seconds.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
}

struct Room {
    began: Instant,
    is_talking: AtomicBool,
    said: AtomicU64,
    heard: AtomicU64,
    line_bytes: AtomicU64,
    /// From a line's send to a listener, for one listener in a hundred.
    delays_ms: Mutex<Histogram<u64>>,
}

pub(super) async fn run(args: &ChatArgs, dir: &Site) -> anyhow::Result<Outcome> {
    ensure!(u64::from(args.listeners) + 64 <= marchland_node::open_files::raise_limit()?, "raise the open file limit");
    let (servers_on, [said, heard, line_bytes]) = (pin_apart()?, Default::default());
    let (is_talking, delays_ms) = (AtomicBool::new(false), Mutex::new(histogram()));
    let room = Arc::new(Room { began: Instant::now(), is_talking, said, heard, line_bytes, delays_ms });
    let mut servers = LocalCluster::start(dir.layout(world(dir)?)?, None, servers_on)?;
    let measured = measure(args, &mut servers, &room).await;
    let is_clean = servers.stop().await;
    let [silent_us, talking_us] = measured?;
    ensure!(is_clean, "a node did not stop cleanly");
    let [lines, heard, line_bytes] = [&room.said, &room.heard, &room.line_bytes].map(|count| count.load(Relaxed));
    ensure!(heard == lines * u64::from(args.listeners), "{lines} lines were heard {heard} times");
    let load =
        BareLoad { players: args.listeners as usize, seconds: 2 * args.seconds, servers_on, send_commands: false };
    let bare_us = bare(load, dir, line_bytes as usize, false).await?.cpu_us_per_update * f64::from(args.listeners);
    let ticks = (Duration::from_secs(args.seconds) + DRAIN).as_millis() as f64 / TICK_MS as f64 * f64::from(ROUNDS);
    let line_us = (talking_us - silent_us) / lines as f64;
    let tick_us = silent_us / ticks + line_us;
    let delay_ms = Times::of(&room.delays_ms.lock().unwrap_or_else(PoisonError::into_inner));
    Ok(Outcome {
        name: "chat",
        params: json!({ "listeners": args.listeners, "line_bytes": line_bytes, "nodes": 3, "fsync": true }),
        results: json!({
            "lines": lines, "cpu_us_per_line": line_us, "cpu_us_per_tick_with_a_line": tick_us, "delay_ms": delay_ms,
        }),
        baseline: json!({ "cpu_us_per_broadcast": bare_us }),
        ratios: [
            ("line_to_bare".to_owned(), line_us / bare_us),
            ("tick_with_a_line_to_bare".to_owned(), tick_us / bare_us),
        ]
        .into(),
    })
}

/// The processor time of all silent windows, and of all others.
async fn measure(args: &ChatArgs, servers: &mut LocalCluster, room: &Arc<Room>) -> anyhow::Result<[f64; 2]> {
    servers.until_ready().await?;
    let (count, pids) = (args.listeners, servers.pids());
    let mut players =
        join(servers, count as usize, |at, client| listen(at as u32, count, client, room.clone())).await?;
    sleep(2 * SETTLED_FOR).await;
    let cpu_us = || pids.iter().map(|pid| Ok(server_cpu_us(*pid)?.0)).sum::<anyhow::Result<f64>>();
    let mut spent_us = [0.0; 2];
    for is_talking in (0..2 * ROUNDS).map(|window| window % 2 == 1) {
        let before = cpu_us()?;
        room.is_talking.store(is_talking, Relaxed);
        sleep(Duration::from_secs(args.seconds)).await;
        room.is_talking.store(false, Relaxed);
        sleep(DRAIN).await;
        spent_us[usize::from(is_talking)] += cpu_us()? - before;
    }
    sleep(SETTLED_FOR).await;
    players.try_join_next().map_or(Ok(spent_us), |ended| ended?.context("a listener has failed").map(|()| spent_us))
}

async fn listen(number: u32, count: u32, mut client: Client, room: Arc<Room>) -> anyhow::Result<()> {
    let tick = Duration::from_millis(TICK_MS);
    let (mut turn, mut ping) = (room.began + tick * number, Instant::now());
    loop {
        let Some(_) = timeout_at(turn.min(ping), client.next()).await.ok().transpose()? else {
            if Instant::now() >= ping {
                ping = Instant::now() + PING_EVERY;
                client.ping(0).await?;
                continue;
            }
            turn += tick * count;
            if room.is_talking.load(Relaxed) {
                let text = format!("{:0TEXT_BYTES$}", room.began.elapsed().as_millis());
                let line = ChatSay { channel: ChatChannel::World, to: String::new(), text };
                send(&mut client, code_of("chat.say"), line.encode()).await?;
                room.said.fetch_add(1, Relaxed);
            }
            continue;
        };
        for push in client.view.take_pushes() {
            room.heard.fetch_add(1, Relaxed);
            if number.is_multiple_of(100) {
                room.line_bytes.store(push.body.len() as u64, Relaxed);
                let delay_ms =
                    room.began.elapsed().as_millis() as u64 - ChatLine::decode(&push.body)?.text.parse::<u64>()?;
                let _ = room.delays_ms.lock().unwrap_or_else(PoisonError::into_inner).record(delay_ms);
            }
        }
    }
}
