//! A player who walks on while the region changes its owner is behind only for a moment, whatever the client does.

use std::collections::VecDeque;
use std::time::Duration;

use marchland_edge::client::{ClientOptions, Login, PlayerClient};
use marchland_proto::client::{Move, input::What};
use marchland_proto::net::TokioTransport;
use marchland_server::up::ready::ReadyNode;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};

use crate::replay::{Cluster, wait};
use crate::waits::get;

const STEP: Duration = Duration::from_millis(50);
/// Movement that always waits: that of the next two ticks.
const USUAL_MS: u32 = 100;
/// For a busy machine.
const WITHIN: Duration = Duration::from_secs(60);

fn page(http: &str, path: &str) -> Option<Value> {
    let answer = get(http.strip_prefix("http://")?, path)?;
    serde_json::from_str(answer.split_once("\r\n\r\n")?.1).ok()
}

fn owns_a_region(http: &str) -> Option<bool> {
    let status = page(http, "/status.json")?;
    let mut groups = status["groups"].as_array()?.iter();
    Some(
        groups.any(|group| {
            group["group"].as_str().is_some_and(|name| name.starts_with("region")) && group["owner"] == true
        }),
    )
}

/// A player who walks all the time, at the pace of the clock.
struct Walker {
    client: PlayerClient<TcpStream>,
    moves: VecDeque<(u64, u32)>,
    walked_at: Instant,
}

impl Walker {
    async fn enter(node: &ReadyNode) -> Self {
        let token = page(node.http.as_str(), "/play/token?name=walker").expect("a token");
        let token = token["token"].as_str().expect("a token").to_owned();
        let address = node.players();
        let login = Login::SignIn { token, character_name: "Walker".into() };
        let client =
            PlayerClient::connect(&TokioTransport, address, &ClientOptions::default(), &login).await.expect("enters");
        Self { client, moves: VecDeque::new(), walked_at: Instant::now() }
    }

    async fn send_move(&mut self, walked_ms: u32) {
        // With all that may be on their way, a player stands.
        if let Ok(seq) = self.client.input(What::Move(Move { x: 0.5, z: 0.5, yaw: 0 }), walked_ms) {
            self.moves.push_back((seq, walked_ms));
            self.client.flush().await.expect("sent");
        }
    }

    /// Walks for a step, and says how much movement waits in the region.
    async fn step(&mut self) -> u32 {
        let until = self.walked_at + STEP;
        while let Ok(heard) = timeout_at(until, self.client.next()).await {
            heard.expect("the connection stays");
        }
        let passed = self.walked_at.elapsed().min(Duration::from_millis(250)).as_millis() as u32;
        self.walked_at = Instant::now();
        self.send_move(passed * self.client.view.time_rate() / 100).await;
        let (own, applied) = (self.client.view.own(), self.client.view.applied_seq());
        while self.moves.front().is_some_and(|(seq, _)| *seq <= own.move_seq) {
            self.moves.pop_front();
        }
        own.move_left_ms + self.moves.iter().take_while(|(seq, _)| *seq <= applied).map(|(_, ms)| ms).sum::<u32>()
    }

    /// Walks until that much waits, and says for how long.
    async fn until(&mut self, what: &str, is_so: impl Fn(u32) -> bool) -> Duration {
        let began = Instant::now();
        while !is_so(self.step().await) {
            let (rate, moves) = (self.client.view.time_rate(), &self.moves);
            assert!(began.elapsed() < WITHIN, "not within {WITHIN:?}: {what}; time rate {rate}, unfinished {moves:?}");
        }
        began.elapsed()
    }
}

#[tokio::test]
async fn a_character_catches_up_after_its_region_changed_its_owner() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut cluster = Cluster::start_with(folder.path(), &["--bots", "0"]);
    let ready = cluster.ready().expect("ready");
    let nodes = ready.nodes;
    let is_owner = |node: &ReadyNode| owns_a_region(node.http.as_str());
    let owner = wait("a node owns the region", || nodes.iter().position(|node| is_owner(node) == Some(true)));
    let mut walker = Walker::enter(&nodes[(owner + 1) % nodes.len()]).await;
    walker.until("it walks", |waits_ms| waits_ms > 0).await;
    for _ in 0..40 {
        walker.step().await;
    }
    // The backlog depends on the election's length and on the region's time rate, so add a known amount.
    cluster.signal(owner + 1, libc::SIGSTOP);
    for _ in 0..3 {
        walker.send_move(250).await;
    }
    walker.until("its moves pile up", |waits_ms| waits_ms > 4 * USUAL_MS).await;
    cluster.kill(owner + 1);
    let mut most_ms = 0;
    for _ in 0..10 {
        most_ms = most_ms.max(walker.step().await);
    }
    let took = walker.until("it has caught up", |waits_ms| waits_ms <= USUAL_MS).await;
    println!("{most_ms} ms of movement waited; caught up after {:.1} s", took.as_secs_f32());
    assert_eq!(walker.client.view.faults(), []);
    cluster.stop();
}
