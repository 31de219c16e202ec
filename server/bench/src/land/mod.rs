//! Measures how land reaches players: the time from `Welcome` to all chunks in view, and the frames of players who
//! sprint into land that nobody has explored. The same players then stand, as the baseline.

pub(super) mod game;

use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;
use marchland_admin::verify::verify;
use marchland_bots::{Target, Times, fetch_token, histogram};
use marchland_edge::client::{FrameInfo, Heard, Login};
use marchland_proto::client::Move;
use marchland_proto::client::input::What;
use marchland_types::limits::{TICK_MS, VIEW_RADIUS_M};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::Asked;
use marchland_up::ports::free_base_port;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::login_client::{Client, connect};
use super::{LAND_PROGRAM, Outcome, SETTLED_WITHIN, on_started, targets};
use crate::site::Site;

const FRAME_WITHIN: Duration = Duration::from_secs(10);

/// Arguments of `marchland bench land`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench land --players 10 --speed 10 --json")]
pub(super) struct LandArgs {
    /// Number of players. Each explores its own land.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=i64::from(game::LANES)))]
    players: u32,
    /// Number of players who sign in at once.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    together: u32,
    /// Speed of the sprint, in metres per second.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=game::SPEED_MAX as i64))]
    speed: u32,
    /// Duration of the sprint, and of the baseline, in seconds.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=1000))]
    seconds: u64,
}

/// What players saw while they sprinted or stood.
struct Frames {
    count: u64,
    bytes: u64,
    /// Ticks that had no frame.
    missed: u64,
    /// Frames after which a chunk in view was missing.
    incomplete: u64,
    metres: f32,
    gap_ms: Histogram<u64>,
}

impl Frames {
    fn new() -> Self {
        Self { count: 0, bytes: 0, missed: 0, incomplete: 0, metres: 0.0, gap_ms: histogram() }
    }

    fn add(&mut self, other: Self) -> anyhow::Result<()> {
        self.count += other.count;
        self.bytes += other.bytes;
        self.missed += other.missed;
        self.incomplete += other.incomplete;
        self.metres += other.metres;
        Ok(self.gap_ms.add(other.gap_ms)?)
    }

    fn report(&self, args: &LandArgs) -> Value {
        let player_seconds = f64::from(args.players) * args.seconds as f64;
        json!({
            "frames_per_s": self.count as f64 / player_seconds,
            "frames_missed": self.missed,
            "frames_without_all_chunks": self.incomplete,
            "gap_ms": Times::of(&self.gap_ms),
            "bytes_per_s": self.bytes as f64 / player_seconds,
            "speed": f64::from(self.metres) / player_seconds,
        })
    }
}

pub(super) async fn run(args: &LandArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let mut layout = dir.layout(Asked {
        data: dir.join("cluster"),
        nodes: Some(3),
        replicas: Some(3),
        base_port: Some(free_base_port()?),
        ..Asked::default()
    })?;
    layout.server = Some(crate::game::linked(dir, LAND_PROGRAM)?);
    on_started(LocalCluster::start(layout, None, None)?, async |servers| measure(args, servers).await).await
}

async fn measure(args: &LandArgs, servers: &LocalCluster) -> anyhow::Result<Outcome> {
    let targets = targets(servers)?;
    let (start, started) = watch::channel(false);
    let (mut players, mut view_ms) = (JoinSet::new(), histogram());
    let arrivals = (0..args.players as usize).map(|number| arrive(&targets[number % targets.len()], number));
    let mut arrivals = std::pin::pin!(futures::stream::iter(arrivals).buffer_unordered(args.together as usize));
    while let Some((client, took)) = arrivals.try_next().await? {
        view_ms.saturating_record(took.as_millis() as u64);
        players.spawn(play(client, args.clone(), started.clone()));
    }
    start.send_replace(true);
    let (mut sprinting, mut standing) = (Frames::new(), Frames::new());
    for player in players.join_all().await {
        let [sprinted, stood] = player?;
        sprinting.add(sprinted)?;
        standing.add(stood)?;
    }
    ensure!(verify(Cluster::of(&servers.ready())?.admin(), SETTLED_WITHIN).await?.sound(), "the world is not sound");
    let [sprinting_ms, standing_ms] = [&sprinting, &standing].map(|frames| Times::of(&frames.gap_ms).p99 as f64);
    Ok(Outcome {
        name: "land",
        params: json!({
            "players": args.players, "together": args.together, "speed": args.speed, "seconds": args.seconds,
            "nodes": 3, "fsync": true,
        }),
        results: json!({ "welcome_to_all_chunks_ms": Times::of(&view_ms), "sprinting": sprinting.report(args) }),
        baseline: json!({ "standing": standing.report(args) }),
        ratios: [("gap_p99_to_standing".to_owned(), sprinting_ms / standing_ms.max(1.0))].into(),
    })
}

/// Signs a new character in. Returns the time from `Welcome` to all chunks in view.
async fn arrive(target: &Target, number: usize) -> anyhow::Result<(Client, Duration)> {
    let character_name = format!("player-{number}");
    let token = fetch_token(&target.http, &character_name).await?;
    let mut client = connect(target, &Login::SignIn { token, character_name }).await?;
    let welcomed = Instant::now();
    while !has_all_chunks(&client) {
        ensure!(welcomed.elapsed() < SETTLED_WITHIN, "a player did not get the chunks around it");
        next_frame(&mut client).await?;
    }
    Ok((client, welcomed.elapsed()))
}

/// Waits for the other players, sprints east, and then stands.
async fn play(mut client: Client, args: LandArgs, started: watch::Receiver<bool>) -> anyhow::Result<[Frames; 2]> {
    while !*started.borrow() {
        next_frame(&mut client).await?;
    }
    let duration = Duration::from_secs(args.seconds);
    let sprint = Move { x: args.speed as f32 / game::SPEED_MAX, ..Move::default() };
    Ok([observe(&mut client, duration, Some(sprint)).await?, observe(&mut client, duration, None).await?])
}

async fn observe(client: &mut Client, duration: Duration, step: Option<Move>) -> anyhow::Result<Frames> {
    let mut frames = Frames::new();
    let mut last_tick = next_frame(client).await?.tick;
    let (began, from_m) = (Instant::now(), client.view.own().x);
    let mut last_at = began;
    while last_at - began < duration {
        if let Some(step) = step {
            client.input(What::Move(step), TICK_MS as u32)?;
        }
        let frame = next_frame(client).await?;
        let now = Instant::now();
        frames.count += 1;
        frames.bytes += frame.size_bytes as u64;
        frames.missed += frame.tick.saturating_sub(last_tick + 1);
        frames.incomplete += u64::from(!has_all_chunks(client));
        frames.gap_ms.saturating_record((now - last_at).as_millis() as u64);
        last_tick = frame.tick;
        last_at = now;
    }
    frames.metres = client.view.own().x - from_m;
    Ok(frames)
}

/// Sends the client's inputs, and waits for a frame.
async fn next_frame(client: &mut Client) -> anyhow::Result<FrameInfo> {
    client.keep_alive().await?;
    loop {
        if let Heard::Frame(frame) = timeout(FRAME_WITHIN, client.next()).await.context("frames have stopped")?? {
            return Ok(frame);
        }
    }
}

fn has_all_chunks(client: &Client) -> bool {
    let own = client.view.own();
    client.view.chunks().has_all_around([own.x, own.z], VIEW_RADIUS_M)
}
