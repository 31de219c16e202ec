//! Marchland's side: one way of storing the accounts, on a new cluster with default settings.

use std::sync::Arc;

use anyhow::ensure;
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use marchland_admin::verify::verify;
use marchland_bots::{fetch_token, histogram};
use marchland_rules::code_of;
use marchland_types::limits::ACTIONS_PER_S;
use marchland_types::{GroupId, GroupKind};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::Asked;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, sleep};

use super::game::{ACCOUNTS, Account, OPENING};
use super::player::{Lookups, Pace, Transfers, WINDOW, Work, drive};
use super::search::{Mix, Step, peaks};
use super::{Figures, Side, Totals, TransfersArgs};
use crate::game::{has_route, linked};
use crate::login_client::{Client, patient, session};
use crate::process::charged_bytes;
use crate::scale::{Usage, totals};
use crate::site::Site;
use crate::{SETTLED_WITHIN, TRANSFERS_PROGRAM, on_started, targets};

/// They can offer 3,000 transfers a second.
const STEADY_CLIENTS: u32 = 100;
const BURST: usize = WINDOW / 2;
const WARM_UP: Duration = Duration::from_millis(700);
const SIGN_INS_AT_ONCE: usize = 256;
/// Earlier players are silent meanwhile, so it must be shorter than an edge's idle timeout.
const SIGN_INS_WITHIN: Duration = Duration::from_secs(12);
/// Until then, a refused lookup is repeated. A development build on a busy machine needs minutes for all accounts.
const LOOKUPS_WITHIN: Duration = Duration::from_secs(240);

/// What one transfer costs all three nodes at the fixed rate.
#[derive(Serialize)]
pub(super) struct Cost {
    pub(super) raft_entries: f64,
    pub(super) service_entries: f64,
    pub(super) disk_bytes: f64,
    pub(super) kernel_bytes: f64,
    pub(super) cpu_us: f64,
}

pub(super) async fn measure(args: &TransfersArgs, side: Side, dir: &Site) -> anyhow::Result<Figures> {
    let dir = dir.below(side.name());
    std::fs::create_dir(&dir.path)?;
    let mut layout = dir.layout(Asked {
        data: dir.join("cluster"),
        nodes: Some(3),
        replicas: Some(3),
        base_port: Some(args.base_port()?),
        ..Asked::default()
    })?;
    let program = linked(&dir, TRANSFERS_PROGRAM)?;
    ensure!(has_route(&program, "rows.transfer")?, "--server is a build without this benchmark's game");
    layout.server = Some(program);
    on_started(LocalCluster::start(layout, None, None)?, async |servers| {
        let expected = vec![OPENING; ACCOUNTS as usize];
        Run { servers, side, clients: Vec::new(), invited: 0, expected, acknowledged: 0, refused: 0 }
            .measure(args)
            .await
    })
    .await
}

struct Run<'a> {
    servers: &'a LocalCluster,
    side: Side,
    clients: Vec<Client>,
    /// The number of clients that was last asked for.
    invited: u32,
    /// The accounts according to the acknowledged transfers.
    expected: Vec<Account>,
    acknowledged: u64,
    refused: u64,
}

impl Run<'_> {
    async fn measure(mut self, args: &TransfersArgs) -> anyhow::Result<Figures> {
        let cluster = Cluster::of(&self.servers.ready())?;
        self.sign_in(STEADY_CLIENTS.min(args.clients_max)).await?;
        self.look_up("open").await?;

        let (usage, entries) = (self.usage().await?, log_lengths(&cluster).await?);
        let charged = self.charged_bytes();
        let period = Duration::from_secs(self.clients.len() as u64) / args.rate;
        let steady = self.transfer(Mix::Uniform, 1, period, args.steady_seconds).await?;
        let count = self.acknowledged as f64;
        let kernel_bytes = self.charged_bytes().saturating_sub(charged) as f64 / count;
        let each = self.usage().await?.since(usage, count);
        let now = log_lengths(&cluster).await?;
        let [raft_entries, service_entries] = [0, 1].map(|kind| (now[kind] - entries[kind]) / count);
        let cpu_us = each.pool_cpu_percent.total() * 1e4;
        let cost = Cost { raft_entries, service_entries, disk_bytes: each.disk_bytes_per_s, kernel_bytes, cpu_us };

        let first = if self.side == Side::Route { 5 * STEADY_CLIENTS } else { STEADY_CLIENTS };
        let peaks = peaks(first, 1.5, args.clients_max, async |clients, mix| {
            self.sign_in(clients).await?;
            self.transfer(mix, BURST, full_pace(), args.seconds).await
        })
        .await?;

        let mut totals = Totals { acknowledged: self.acknowledged, refused: self.refused, applied: 0, sum: 0 };
        for (number, found) in self.look_up("read").await? {
            let expected = self.expected[number as usize];
            ensure!(found == expected, "account {number} is {found:?}, but the acknowledgements make it {expected:?}");
            totals.applied += found.debits;
            totals.sum += found.balance;
        }
        ensure!(verify(cluster.admin(), SETTLED_WITHIN).await?.sound(), "the world is not sound");
        Ok(Figures { peaks, steady, cost: Some(cost), totals })
    }

    async fn usage(&self) -> anyhow::Result<Usage> {
        Ok(totals(self.servers).await?.into_iter().sum())
    }

    fn charged_bytes(&self) -> u64 {
        self.servers.ready().nodes.iter().map(|node| charged_bytes(node.pid)).sum()
    }

    /// Adds players until there are `count`. An overloaded world queues them, so there may be fewer.
    async fn sign_in(&mut self, count: u32) -> anyhow::Result<()> {
        let targets = targets(self.servers)?;
        let one = async |number: usize| {
            let name = format!("player-{count}-{number}");
            let token = fetch_token(&targets[number % targets.len()].http, &name).await?;
            let mut session = session(&targets, patient(), number, name);
            anyhow::Ok(session.connect(|_| std::future::ready(Ok(token.clone())), |_| ()).await?)
        };
        if self.invited < count {
            let all = futures::stream::iter(self.clients.len()..count as usize).map(one);
            let joined = all.buffer_unordered(SIGN_INS_AT_ONCE).take_until(sleep(SIGN_INS_WITHIN));
            self.clients.extend(joined.try_collect::<Vec<_>>().await?);
            self.invited = count;
        }
        ensure!(!self.clients.is_empty(), "no player has signed in within {SIGN_INS_WITHIN:?}");
        Ok(())
    }

    /// Calls `open` or `read` for every account.
    async fn look_up(&mut self, route: &str) -> anyhow::Result<Vec<(u32, Account)>> {
        let (clients, deadline) = (self.clients.len(), Instant::now() + LOOKUPS_WITHIN);
        let share =
            |client: u32| Lookups { left: (client..ACCOUNTS).step_by(clients).collect(), deadline, found: Vec::new() };
        Ok(self.on_all(route, BURST, full_pace(), share).await?.into_iter().flat_map(|work| work.found).collect())
    }

    async fn transfer(&mut self, mix: Mix, burst: usize, period: Duration, seconds: u32) -> anyhow::Result<Step> {
        let start = Instant::now() + WARM_UP;
        let (timed, seed) = (start..start + Duration::from_secs(seconds.into()), self.acknowledged << 16);
        let work = |client: u32| Transfers {
            random: SmallRng::seed_from_u64(seed + u64::from(client)),
            mix,
            timed: timed.clone(),
            acknowledged: Vec::new(),
            refused: 0,
            latency_us: Vec::new(),
        };
        let mut latency_us = histogram();
        for work in self.on_all("transfer", burst, period, work).await? {
            work.latency_us.iter().try_for_each(|us| latency_us.record(*us))?;
            self.refused += work.refused;
            self.acknowledged += work.acknowledged.len() as u64;
            for transfer in work.acknowledged {
                self.expected[transfer.payer as usize].debit(transfer.amount)?;
                self.expected[transfer.payee as usize].balance += transfer.amount;
            }
        }
        ensure!(self.acknowledged > 0, "no transfer was acknowledged, and {} were refused", self.refused);
        Ok(Step::new(self.clients.len() as u32, latency_us.len() as f64 / f64::from(seconds), &latency_us))
    }

    /// Gives each client its work. Their messages are spread evenly over the period.
    async fn on_all<W: Work>(
        &mut self,
        route: &str,
        burst: usize,
        period: Duration,
        work: impl Fn(u32) -> W,
    ) -> anyhow::Result<Vec<W>> {
        let route = code_of(&format!("{}.{route}", self.side.name()));
        let (began, count, mut tasks) = (Instant::now(), self.clients.len() as u32, JoinSet::new());
        let busy = Arc::new(());
        for (number, mut client) in (0..).zip(self.clients.drain(..)) {
            let (pace, mut work) =
                (Pace { route, burst, period, first: began + period * number / count }, work(number));
            let busy = busy.clone();
            tasks.spawn(async move { drive(&mut client, pace, &mut work, busy).await.map(|()| (client, work)) });
        }
        drop(busy);
        let mut done = Vec::new();
        while let Some(ended) = tasks.join_next().await {
            let (client, work) = ended??;
            self.clients.push(client);
            done.push(work);
        }
        Ok(done)
    }
}

/// The time between two bursts of a client that sends as many actions as an edge passes on.
fn full_pace() -> Duration {
    Duration::from_secs(BURST as u64) / ACTIONS_PER_S
}

/// The raft entries so far of all groups, and of the service groups.
async fn log_lengths(cluster: &Cluster) -> anyhow::Result<[f64; 2]> {
    let mut lengths = std::collections::BTreeMap::new();
    let statuses = try_join_all(cluster.admin().nodes.iter().map(|node| node.status())).await?;
    for replica in statuses.iter().flat_map(|status| &status.groups) {
        let length = lengths.entry(replica.group).or_insert(0);
        *length = replica.last_index.max(*length);
    }
    let services = lengths.iter().filter(|(group, _)| GroupId(**group).kind() == Some(GroupKind::Service));
    Ok([lengths.values().sum::<u64>() as f64, services.map(|(_, length)| length).sum::<u64>() as f64])
}
