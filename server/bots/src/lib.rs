//! Headless players: the load of `up --bots`, and a check of what players are told.

mod demo_protocol;
mod game;
mod player;
mod report;
mod scripts;
mod services;
mod social;
mod tls;
mod token;
mod trade;
mod truth;
mod walk;
mod ways;

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock, PoisonError};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::ValueEnum;
use futures::future::OptionFuture;
use marchland_edge::client::{ClientError, ClientOptions, Policy, Retry};
use marchland_node::seams::SystemClock;
use marchland_types::seam::Clock;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

pub use self::game::{Audit, Drilled, observe, step_or_jump, step_towards};
use self::player::Player;
pub use self::report::{Counters, Report, Times, Window};
use self::report::{LongestGap, Shared, times_in};
pub use self::services::ServiceStates;
pub use self::social::SocialReport;
use self::social::{Chatter, Ledger};
pub use self::tls::player_tls;
pub use self::token::{fetch as fetch_token, fetch_page};
pub use self::trade::TradeReport;
pub use self::truth::histogram;

/// How long players may take to ask their last questions and leave.
const STOP_WITHIN: Duration = Duration::from_secs(12);

/// Most players of one process: more than one machine has the ports or the processors for.
const PLAYERS_MAX: u64 = 100_000;
/// Open files that the process needs besides the players' sockets.
const OTHER_FILES: u64 = 32;

/// What players do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Behaviour {
    /// Walk around.
    Wander,
    /// Walk from vein to vein and gather ore.
    Gather,
    /// Play the game's own bots. If it has none, every fourth player, up to eight, strolls where it entered, and the
    /// others look for the demo's ore.
    Populate,
    /// Walk in the pattern used by the crowd benchmark.
    Crowd,
    /// Walk back and forth across the nearest region border.
    Cross,
    /// Cross borders, call services and whisper, and check that nothing is lost, doubled or reordered.
    Social,
    /// Cross borders, and use the demo's bag, vendor, trade, mail, market and guild banks.
    Trade,
}

/// An edge, and where its tokens come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// `host:port` of the edge.
    pub address: String,
    /// Whether it speaks TLS.
    pub tls: bool,
    /// `http://host:port` of the pages.
    pub http: String,
}

impl Target {
    /// The retry state of player `number`, who may use these edges.
    #[must_use]
    pub fn retry(targets: &[Self], policy: Policy, number: usize) -> Retry {
        Retry::new(policy, targets.iter().map(|target| target.address.clone()).collect(), number)
    }

    /// A development token for `account`. A failure counts as a lost connection, because the node may be down.
    pub async fn token(&self, account: &str) -> Result<String, ClientError> {
        fetch_token(&self.http, account).await.map_err(|error| ClientError::Lost(error.to_string()))
    }

    /// From `ws://host:port` or `wss://host:port`.
    pub fn parse(url: &str, http: Option<&str>) -> anyhow::Result<Self> {
        let (tls, address) = match (url.strip_prefix("ws://"), url.strip_prefix("wss://")) {
            (Some(address), _) => (false, address),
            (_, Some(address)) => (true, address),
            _ => bail!("{url:?} is neither ws://host:port nor wss://host:port"),
        };
        let address = address.trim_end_matches('/').to_owned();
        let http = match http {
            Some(http) => http.trim_end_matches('/').to_owned(),
            None => {
                let (host, port) = address.rsplit_once(':').with_context(|| format!("{url:?} has no valid port"))?;
                let port: u16 = port.parse().with_context(|| format!("{url:?} has no valid port"))?;
                format!("http://{host}:{}", port.checked_sub(100).context("edge port is below 100: specify --http")?)
            }
        };
        Ok(Self { address, tls, http })
    }
}

/// What a run of players is made from.
#[derive(Clone, Debug)]
pub struct BotOptions {
    /// Number of players.
    pub count: usize,
    /// Edges; player k begins at the k-th, round and round.
    pub targets: Vec<Target>,
    /// Certificate that edges with TLS are checked against, PEM file.
    pub authority: Option<PathBuf>,
    /// What they do.
    pub behaviour: Behaviour,
    /// Beginning of their names.
    pub name: String,
}

impl Default for BotOptions {
    fn default() -> Self {
        Self { count: 0, targets: Vec::new(), authority: None, behaviour: Behaviour::Gather, name: "bot".into() }
    }
}

/// Players that are playing.
pub struct Bots {
    shared: Arc<Shared>,
    clock: SystemClock,
    count: usize,
    ledger: Option<Ledger>,
    stop: watch::Sender<bool>,
    running: tokio::task::JoinHandle<()>,
}

impl Bots {
    /// Refuses more players than this process can connect.
    pub fn check_count(count: usize) -> anyhow::Result<()> {
        ensure!(count as u64 <= PLAYERS_MAX, "cannot run {count} bots in one process: the maximum is {PLAYERS_MAX}");
        let open_files = marchland_node::open_files::raise_limit().unwrap_or(u64::MAX);
        ensure!(
            count as u64 <= open_files.saturating_sub(OTHER_FILES),
            "cannot run {count} bots with a limit of {open_files} open files: each needs a socket. Run fewer, or raise \
             the limit (ulimit -n)"
        );
        Ok(())
    }

    /// Starts players, a few at a time.
    pub fn start(options: BotOptions) -> anyhow::Result<Self> {
        Self::start_game(options, None)
    }

    /// The same, with a game whose bots play [`Behaviour::Populate`].
    pub fn start_game(options: BotOptions, game: Option<Box<dyn Drilled>>) -> anyhow::Result<Self> {
        Self::check_count(options.count)?;
        if options.targets.is_empty() {
            bail!("no edge was specified");
        }
        let shared = Arc::new(Shared::default());
        let clock = SystemClock::start();
        let (stop, stopped) = watch::channel(false);
        let targets: Arc<[Target]> = options.targets.clone().into();
        let tls = match (targets.iter().any(|t| t.tls), &options.authority) {
            (false, _) => None,
            (true, Some(authority)) => Some(player_tls(authority)?),
            (true, None) => bail!("an edge uses TLS, but no certificate authority was specified"),
        };
        let ways = Arc::default();
        let ledger = (options.behaviour == Behaviour::Social).then(|| social::ledger(clock.wall_ms())).transpose()?;
        let name_of = |number: usize| format!("{}-{}", options.name, number % options.count);
        let (traders, report) = (options.behaviour == Behaviour::Trade).then(trade::game).transpose()?.unzip();
        *shared.trade() = report;
        let game = if options.behaviour == Behaviour::Populate { game } else { traders };
        let mut scripts = game.map(|game| scripts::start(game, options.count)).transpose()?.into_iter().flatten();
        let players = (0..options.count).map(|number| Player {
            number,
            name: name_of(number),
            chatter: ledger.clone().map(|ledger| Chatter::new(ledger, name_of(number), name_of(number + 1))),
            script: scripts.next(),
            targets: targets.clone(),
            options: ClientOptions { tls: tls.clone(), client_name: "marchland bots".into() },
            behaviour: options.behaviour,
            clock,
            shared: shared.clone(),
            stop: stopped.clone(),
            longest_gap: LongestGap::default(),
            ways: Arc::clone(&ways),
            home: OnceLock::new(),
        });
        let players: Vec<_> = players.collect();
        let running = tokio::spawn(async move {
            let mut tasks = JoinSet::new();
            player::start_all(players, &mut tasks).await;
            while let Some(ended) = tasks.join_next().await {
                if let Err(error) = ended {
                    tracing::error!(%error, "a player's task failed");
                }
            }
        });
        Ok(Self { shared, clock, count: options.count, ledger, stop, running })
    }

    /// Live figures.
    pub fn counters(&self) -> Counters {
        Counters::new(self.shared.clone(), self.clock)
    }

    /// Waits until all of them are connected.
    pub async fn until_here(&self, within: Duration) -> anyhow::Result<()> {
        let (counters, began) = (self.counters(), Instant::now());
        while counters.here() < self.count as u64 {
            if began.elapsed() > within {
                bail!("not all {} players joined within {} s: {}", self.count, within.as_secs(), counters.line());
            }
            sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }

    /// Measures from here on, until the next window begins, how long each player waits for a frame at most.
    pub fn begin_window(&self, window: Window) {
        self.shared.begin_window(window);
    }

    /// What was measured in all windows of a kind that have ended, in milliseconds.
    pub fn gaps(&self, window: Window) -> Times {
        times_in(&self.shared.gaps, window)
    }

    /// The longest gap of any player since the last call. Call it once for each window.
    pub fn take_longest_gap_ms(&self) -> u64 {
        self.shared.longest_gap_ms.swap(0, Ordering::Relaxed)
    }

    /// From tick to client, of all frames in windows of a kind.
    pub fn delays(&self, window: Window) -> Times {
        times_in(&self.shared.delays, window)
    }

    /// Connections that an edge ended because it stops or is drained.
    pub fn sent_away(&self) -> u64 {
        self.shared.sent_away.load(Ordering::Relaxed)
    }

    /// Has each player walk to a place, by its number, and stay near it.
    pub fn send_to(&self, place: impl FnMut(usize) -> [f32; 2]) {
        *self.shared.goals.lock().unwrap_or_else(PoisonError::into_inner) = (0..self.count).map(place).collect();
    }

    /// Lets every player ask its last question and leave.
    pub async fn stop(self) -> Report {
        let social = OptionFuture::from(self.ledger.as_ref().map(SocialReport::of)).await;
        self.stop.send_replace(true);
        if tokio::time::timeout(STOP_WITHIN, self.running).await.is_err() {
            tracing::warn!("some players did not disconnect in time; their results are missing from the report");
        }
        let trade = self.shared.trade().take();
        Report { social, trade, ..self.shared.report(self.count) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_find_their_pages() {
        let target = Target::parse("ws://127.0.0.1:7302", None).unwrap();
        assert_eq!((target.address.as_str(), target.http.as_str()), ("127.0.0.1:7302", "http://127.0.0.1:7202"));
        assert!(Target::parse("wss://h:1/", Some("http://h:2")).unwrap().tls);
        assert!(Target::parse("http://127.0.0.1:7302", None).is_err());
        assert!(Target::parse("ws://127.0.0.1", None).is_err());
    }
}
