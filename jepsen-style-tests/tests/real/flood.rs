//! One address holds as many silent connections as it can and sends rubbish besides: players from other addresses come
//! in, come back and play as before.
//!
//! All of it stays on loopback, whose network has addresses enough: each player has one of its own.

use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_edge::client::{ClientOptions, Login, PlayerClient};
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_proto::client::{Move, input::What};
use marchland_proto::net::{TokioTransport, Transport};
use marchland_server::bots::fetch_token;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use crate::attempt::Client;
use crate::scene::{Outcome, Scene};
use marchland_jepsen::host::limit_open_files;

const FLOODER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 66);
const SILENT: usize = 2_000;
/// Of those, so many are there at any time: the server sends them away after some seconds, and each comes back.
const HELD: usize = SILENT * 9 / 10;
const RUBBISH_PER_S: usize = 200;
const PLAYERS: usize = 100;
/// Players who are on their way in at a time.
const AT_ONCE: usize = 10;
/// The timeout of every action of a player, who would assume after it that the game is down.
const PATIENCE: Duration = Duration::from_secs(5);
/// Sockets of the players, and what the runtime and the cluster's pages need.
const OTHER_DESCRIPTORS: usize = 512;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let wanted = (SILENT + RUBBISH_PER_S + OTHER_DESCRIPTORS) as libc::rlim_t;
    if limit_open_files(std::process::id(), wanted).is_err() {
        return Ok(Outcome::Skipped(format!("this process may not have {wanted} files open: ulimit -Hn")));
    }
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    let node = cluster.ready()?.nodes.first().context("a node")?.clone();
    let before = crowd(&cluster, "before").await.context("before the flood")?;

    let flood = Flood::start(node.players().to_owned()).await?;
    let meanwhile = crowd(&cluster, "meanwhile").await.context("during the flood")?;
    ensure!(web::get(&node.http, "/readyz").await?.0 == 200, "the node says that it serves nobody");
    let (silent, rubbish_per_s) = flood.stop();
    ensure!(silent >= HELD, "only {silent} silent connections were held on average");
    ensure!(rubbish_per_s >= RUBBISH_PER_S as f64 * 0.8, "rubbish was sent only {rubbish_per_s:.0} times a second");
    cluster.unharmed()?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!(
        "{PLAYERS} players; before: {before}; beside {silent} silent connections and rubbish \
         {rubbish_per_s:.0} times a second: {meanwhile}"
    )))
}

/// How long players waited.
struct Waits {
    join: Vec<Duration>,
    resume: Vec<Duration>,
    command: Vec<Duration>,
}

impl std::fmt::Display for Waits {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let both = |waits: &[Duration]| {
            let mut waits = waits.to_vec();
            waits.sort_unstable();
            let [half, most] = [waits.len() / 2, waits.len() - 1].map(|at| waits[at].as_millis());
            format!("{half} ms, at most {most} ms")
        };
        write!(f, "join {}; resume {}; command {}", both(&self.join), both(&self.resume), both(&self.command))
    }
}

/// Players who come in, walk, lose their connection, come back and walk on. All are in the world at the end.
async fn crowd(cluster: &Cluster, name: &'static str) -> anyhow::Result<Waits> {
    let node = cluster.ready()?.nodes.first().context("a node")?;
    let (mut waits, mut under_way, mut there) =
        (Waits { join: Vec::new(), resume: Vec::new(), command: Vec::new() }, JoinSet::new(), Vec::new());
    for number in 0..PLAYERS {
        let (http, players) = (node.http.clone(), node.players().to_owned());
        under_way.spawn(async move { play(&http, &players, &format!("{name}-{number:03}"), number as u8).await });
        let is_last = number + 1 == PLAYERS;
        while (is_last || under_way.len() >= AT_ONCE)
            && let Some(ended) = under_way.join_next().await
        {
            let (client, [join, resume, first, second]) = ended??;
            there.push(client);
            waits.join.push(join);
            waits.resume.push(resume);
            waits.command.extend([first, second]);
        }
    }
    ensure!(there.len() == PLAYERS, "{} of {PLAYERS} players were there", there.len());
    Ok(waits)
}

async fn play(http: &str, players: &str, name: &str, number: u8) -> anyhow::Result<(Client, [Duration; 4])> {
    let transport = Via(Ipv4Addr::new(127, 0, 1, number + 1));
    let login = Login::SignIn { token: fetch_token(http, name).await?, character_name: name.to_owned() };
    let (mut client, join) = arrive(&transport, players, &login).await.with_context(|| format!("{name} joins"))?;
    let first = walk(&mut client).await.with_context(|| format!("{name} walks"))?;
    let login = Login::Resume(client.resume_key());
    drop(client);
    let (mut client, resume) = arrive(&transport, players, &login).await.with_context(|| format!("{name} resumes"))?;
    let second = walk(&mut client).await.with_context(|| format!("{name} walks on"))?;
    Ok((client, [join, resume, first, second]))
}

async fn arrive(transport: &Via, players: &str, login: &Login) -> anyhow::Result<(Client, Duration)> {
    let begun = Instant::now();
    let options = ClientOptions::default();
    let client = timeout(PATIENCE, PlayerClient::connect(transport, players, &options, login)).await;
    Ok((client.with_context(|| format!("no answer within {PATIENCE:?}"))??, begun.elapsed()))
}

/// One step, until the world says that it was taken.
async fn walk(client: &mut Client) -> anyhow::Result<Duration> {
    let begun = Instant::now();
    client.input(What::Move(Move { x: 1.0, z: 0.0, yaw: 0 }), 50)?;
    client.flush().await?;
    let taken = async {
        while client.unacked() > 0 {
            client.next().await?;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, taken).await.with_context(|| format!("no answer within {PATIENCE:?}"))??;
    Ok(begun.elapsed())
}

/// TCP from one address of this machine.
#[derive(Clone, Copy)]
struct Via(Ipv4Addr);

impl Transport for Via {
    type Stream = TcpStream;
    type Listener = TcpListener;

    async fn connect(&self, address: &str) -> io::Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.0, 0).into())?;
        socket.connect(address.parse().map_err(io::Error::other)?).await
    }

    async fn listen(&self, address: &str) -> io::Result<TcpListener> {
        TokioTransport.listen(address).await
    }
}

/// What one address does to a port.
struct Flood {
    tasks: JoinSet<()>,
    /// Silent connections that there were, looked at again and again.
    silent: Arc<Mutex<Vec<usize>>>,
    rubbish: Arc<AtomicUsize>,
    begun: Instant,
}

impl Flood {
    /// Returns when the silent connections are there.
    async fn start(address: String) -> anyhow::Result<Self> {
        let (silent, rubbish) = (Arc::<AtomicUsize>::default(), Arc::<AtomicUsize>::default());
        let mut tasks = JoinSet::new();
        for number in 0..SILENT {
            let (address, silent) = (address.clone(), silent.clone());
            tasks.spawn(async move {
                // One after the other, or all would be sent away at the same moment.
                sleep(Duration::from_millis(2 * number as u64)).await;
                stay_silent(address, silent).await;
            });
        }
        let all_there = async {
            while silent.load(Relaxed) < HELD {
                sleep(Duration::from_millis(10)).await;
            }
        };
        let there = timeout(Duration::from_secs(20), all_there).await;
        ensure!(there.is_ok(), "only {} of {SILENT} silent connections could be made", silent.load(Relaxed));
        tasks.spawn(send_rubbish(address, rubbish.clone()));
        let looks = Arc::<Mutex<Vec<usize>>>::default();
        let seen = looks.clone();
        tasks.spawn(async move {
            loop {
                seen.lock().unwrap_or_else(PoisonError::into_inner).push(silent.load(Relaxed));
                sleep(Duration::from_millis(20)).await;
            }
        });
        Ok(Self { tasks, silent: looks, rubbish, begun: Instant::now() })
    }

    /// Returns how many silent connections there were on average, and how often a second rubbish was sent.
    fn stop(mut self) -> (usize, f64) {
        let rate = self.rubbish.load(Relaxed) as f64 / self.begun.elapsed().as_secs_f64();
        self.tasks.abort_all();
        let looks = self.silent.lock().unwrap_or_else(PoisonError::into_inner);
        (looks.iter().sum::<usize>() / looks.len().max(1), rate)
    }
}

/// Connects again whenever it is sent away.
async fn stay_silent(address: String, count: Arc<AtomicUsize>) {
    loop {
        if let Ok(mut stream) = Via(FLOODER).connect(&address).await {
            count.fetch_add(1, Relaxed);
            // Until the server has enough of it.
            while let Ok(1..) = stream.read(&mut [0; 64]).await {}
            count.fetch_sub(1, Relaxed);
        }
        sleep(Duration::from_millis(20)).await;
    }
}

async fn send_rubbish(address: String, count: Arc<AtomicUsize>) {
    let mut beat = interval(Duration::from_secs(1) / RUBBISH_PER_S as u32);
    beat.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let mut under_way = JoinSet::new();
    loop {
        beat.tick().await;
        while under_way.try_join_next().is_some() {}
        let (address, count) = (address.clone(), count.clone());
        under_way.spawn(async move {
            let Ok(mut stream) = Via(FLOODER).connect(&address).await else { return };
            if stream.write_all(b"\x16\x03\x01rubbish\r\n\r\n").await.is_ok() {
                count.fetch_add(1, Relaxed);
            }
            let _ = timeout(Duration::from_millis(500), stream.read(&mut [0; 64])).await;
        });
    }
}
