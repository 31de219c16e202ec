//! A pipelined client: it sends requests at a set pace, without waiting for the replies to earlier ones.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use anyhow::{Context, ensure};
use marchland_proto::client::input::What;
use marchland_proto::client::{Action, Reply};
use marchland_rules::Message;
use rand::RngExt;
use rand::rngs::SmallRng;
use tokio::time::{Duration, Instant, timeout_at};

use super::game::{ACCOUNTS, Account, Lookup, Transfer};
use super::search::{AMOUNT_MAX, HOT_ACCOUNTS, HOT_PERCENT, Mix};
use crate::SETTLED_WITHIN;
use crate::login_client::Client;

/// The most requests of one client that have no reply yet.
pub(super) const WINDOW: usize = 12;
/// The pause after a refusal, so that a full queue is not flooded.
const BACK_OFF: Duration = Duration::from_millis(500);
/// An edge closes a client that only waits.
const PING_EVERY: Duration = Duration::from_secs(5);

#[derive(Clone, Copy)]
pub(super) struct Pace {
    pub(super) route: u32,
    /// Requests in one message.
    pub(super) burst: usize,
    pub(super) period: Duration,
    pub(super) first: Instant,
}

/// What one client sends, and what it keeps of the replies.
pub(super) trait Work: Send + 'static {
    type Request: Message;

    fn next(&mut self) -> Option<Self::Request>;

    fn has_more(&self) -> bool;

    fn answered(&mut self, request: Self::Request, sent: Instant, reply: Reply) -> anyhow::Result<()>;
}

/// Does the work, and drops `busy` when all of its requests have their replies. Returns when all clients have done so.
pub(super) async fn drive<W: Work>(client: &mut Client, pace: Pace, work: &mut W, busy: Arc<()>) -> anyhow::Result<()> {
    let anyone_busy = Arc::downgrade(&busy);
    let mut busy = Some(busy);
    let mut open = BTreeMap::new();
    let (mut due, mut ping_due) = (pace.first, Instant::now() + PING_EVERY);
    while anyone_busy.strong_count() > 0 {
        let now = Instant::now();
        if now >= due && open.len() + pace.burst <= WINDOW {
            for request in std::iter::from_fn(|| work.next()).take(pace.burst) {
                let action = Action { code: pace.route, body: request.encode().into() };
                open.insert(client.input(What::Action(action), 0)?, (request, now));
            }
            // This also acknowledges the replies so far.
            client.flush().await?;
            // A late client catches up by at most one message.
            due = now.max(due + pace.period);
        }
        if now >= ping_due {
            client.ping(0).await?;
            ping_due = now + PING_EVERY;
        }
        let wake = if open.len() + pace.burst <= WINDOW { due.min(ping_due) } else { ping_due };
        timeout_at(wake, client.next()).await.ok().transpose().context("a player was disconnected")?;
        // An event has no command.
        for reply in client.view.take_replies().into_iter().filter(|reply| reply.command_seq != 0) {
            let (request, sent) = open.remove(&reply.command_seq).context("a request was answered twice")?;
            if reply.code != 0 {
                due = due.max(now + BACK_OFF);
            }
            work.answered(request, sent, reply)?;
        }
        match open.values().next() {
            Some((_, sent)) => ensure!(now - *sent < SETTLED_WITHIN, "a request was not answered"),
            None if !work.has_more() => drop(busy.take()),
            None => {}
        }
    }
    Ok(())
}

/// Random transfers, until the end of `timed`.
pub(super) struct Transfers {
    pub(super) random: SmallRng,
    pub(super) mix: Mix,
    pub(super) timed: Range<Instant>,
    pub(super) acknowledged: Vec<Transfer>,
    pub(super) refused: u64,
    /// Of the acknowledgements that arrived within `timed`.
    pub(super) latency_us: Vec<u64>,
}

impl Work for Transfers {
    type Request = Transfer;

    fn next(&mut self) -> Option<Transfer> {
        let is_hot = self.mix == Mix::Hot && self.random.random_range(0..100) < HOT_PERCENT;
        let payee = ACCOUNTS - self.random.random_range(1..=if is_hot { HOT_ACCOUNTS } else { ACCOUNTS });
        let payer = (payee + self.random.random_range(1..ACCOUNTS)) % ACCOUNTS;
        let amount = self.random.random_range(1..=AMOUNT_MAX);
        self.has_more().then_some(Transfer { payer, payee, amount })
    }

    fn has_more(&self) -> bool {
        Instant::now() < self.timed.end
    }

    fn answered(&mut self, transfer: Transfer, sent: Instant, reply: Reply) -> anyhow::Result<()> {
        if reply.code != 0 {
            self.refused += 1;
            return Ok(());
        }
        self.acknowledged.push(transfer);
        let now = Instant::now();
        if self.timed.contains(&now) {
            self.latency_us.push((now - sent).as_micros() as u64);
        }
        Ok(())
    }
}

/// Opens or reads some accounts. A full queue refuses calls, so it repeats refused ones.
pub(super) struct Lookups {
    pub(super) left: Vec<u32>,
    pub(super) deadline: Instant,
    pub(super) found: Vec<(u32, Account)>,
}

impl Work for Lookups {
    type Request = Lookup;

    fn next(&mut self) -> Option<Lookup> {
        self.left.pop().map(|number| Lookup { number })
    }

    fn has_more(&self) -> bool {
        !self.left.is_empty()
    }

    fn answered(&mut self, Lookup { number }: Lookup, sent: Instant, reply: Reply) -> anyhow::Result<()> {
        if reply.code == 0 {
            self.found.push((number, Account::decode(&reply.body)?));
        } else {
            ensure!(sent < self.deadline, "account {number} was refused: {}", String::from_utf8_lossy(&reply.body));
            self.left.push(number);
        }
        Ok(())
    }
}
