//! The realm's leader as the store of built-in accounts, and as the place where worlds see each other's status.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};

use marchland_proto::cluster::account_request::What;
use marchland_proto::cluster::{AccountReply, AccountRequest, Changes, WorldStatus};
use marchland_proto::codes::Code;
use marchland_proto::net::{PeerIdentity, Role};
use marchland_proto::storage::realm_entry::Body;
use marchland_proto::storage::{AccountCounters, RealmWorld, StoredAccount};
use marchland_router_core::{Key, NOTICE_HANDLE, RateLimit};
use marchland_storage::keyed::KeyedStore;
use marchland_types::WorldId;
use marchland_types::seam::Clock;
use prost::Message;

use super::service::RealmService;
use crate::directory::characters::SEARCH_MAX;
use crate::keyed::group::KeyedGroup;
use crate::keyed::orders::OrderError;

/// Wrong passwords for one username, from all addresses together: ten at once, and then two a minute.
const GUESSES: (u32, u64) = (10, 30_000);
/// A world that has not reported for this long is shown as offline.
const REPORT_KEPT_MS: u64 = 15_000;
/// Accounts in one reply. With all their logins, they still fit a message.
const PAGE: usize = 256;

/// What the leader keeps in memory only. The next leader starts without it.
pub(super) struct Volatile {
    guesses: RateLimit,
    worlds: BTreeMap<u32, (u64, WorldStatus)>,
}

impl Volatile {
    pub(super) fn new(salt: u64) -> Self {
        Self { guesses: RateLimit::new(GUESSES.0, GUESSES.1, salt), worlds: BTreeMap::new() }
    }
}

fn refusal(code: Code, reason: impl Into<String>) -> AccountReply {
    AccountReply { code: code as u32, reason: reason.into(), ..AccountReply::default() }
}

impl<G: KeyedGroup, K: KeyedStore, C: Clock> RealmService<G, K, C> {
    /// Reads or changes accounts, for a node of any world.
    pub async fn accounts(&self, peer: &PeerIdentity, request: AccountRequest) -> AccountReply {
        if !peer.roles.contains(&Role::Shard) {
            return refusal(Code::Forbidden, format!("{peer} may not read accounts"));
        }
        self.serve_accounts(peer, request).await.unwrap_or_else(|error| {
            let (code, leader) = error.reply();
            AccountReply { leader, ..refusal(code, error.to_string()) }
        })
    }

    fn volatile(&self) -> MutexGuard<'_, Volatile> {
        self.volatile.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn forgive(&self, handle: &str) {
        if !handle.is_empty() {
            self.volatile().guesses.refund(handle);
        }
    }

    async fn changed_since(&self, since: u64) -> Result<AccountReply, OrderError> {
        let Some(machine) = &self.machine else { return Ok(AccountReply::default()) };
        let (baseline, changed) = machine.track_from_now(since).await?;
        let changes = Some(Changes { is_delta: changed.is_some(), baseline });
        let of_accounts = changed.into_iter().flatten().filter(|(key, _)| matches!(Key::decode(key), Ok(Key::User(_))));
        let (keys, hashes): (Vec<_>, Vec<_>) = of_accounts.unzip();
        let values = machine.store().get_many(&keys).await.ok();
        // An erased account leaves an empty record, so none is missing. If one is, the backup reads them all.
        let accounts: Option<Vec<_>> =
            values.and_then(|all| all.into_iter().map(|value| StoredAccount::decode(value?).ok()).collect());
        let Some(accounts) = accounts else { return Ok(AccountReply::default()) };
        let added = accounts
            .iter()
            .zip(hashes)
            .map(|(now, before)| i64::from(!now.body.is_empty()) - i64::from(before != 0))
            .sum();
        Ok(AccountReply { accounts, changes, added, ..AccountReply::default() })
    }

    async fn serve_accounts(&self, peer: &PeerIdentity, request: AccountRequest) -> Result<AccountReply, OrderError> {
        let Some(what) = request.what else {
            self.forgive(&request.forgive);
            return Ok(AccountReply::default());
        };
        self.orders.leading()?;
        let (records, now_ms) = (self.view().records(), self.orders.clock.monotonic().as_millis() as u64);
        if let What::Guess(handle) = &what
            && let Err(wait_ms) = self.volatile().guesses.take(handle, now_ms)
        {
            let reason = "too many wrong passwords for this username";
            return Ok(AccountReply { retry_after_ms: wait_ms as u32, ..refusal(Code::TooMany, reason) });
        }
        let Some(_call) = self.orders.call().await else { return Err(OrderError::Busy("too many calls".into())) };
        // It also keeps a leader without a majority from proposing what it would commit much later. Reports of worlds
        // and their polls need none, and must not keep an idle realm awake.
        if !matches!(what, What::Worlds(_) | What::HandlesAfter(_)) {
            self.group().read_barrier().await.map_err(OrderError::of_read)?;
        }
        let numbers: Vec<u64> = match what {
            What::Worlds(own) => return self.worlds(peer, own, now_ms).await,
            What::RemoveWorld(world) => return self.remove_world(peer, WorldId(world)).await,
            What::Enable(_) | What::Put(_) => return self.store(what, &request.forgive, &request.notify).await,
            What::HandlesAfter(after) => return self.handles_after(&after).await,
            What::ChangedSince(baseline) => return self.changed_since(baseline).await,
            What::Get(number) => vec![number],
            // One scan: on a busy machine, a separate read of each account takes longer than the caller waits.
            What::Page(first) => {
                let page = records.decoded_page(&Key::User(first), PAGE).await?;
                let accounts = page.into_iter().map(|(_, account)| account).collect();
                return Ok(AccountReply { accounts, ..AccountReply::default() });
            }
            What::Find(handle) | What::Guess(handle) => Vec::from_iter(records.read(Key::Handle(handle)).await?),
            What::Search(prefix) => {
                let numbers = records.search(&Key::Handle(prefix), SEARCH_MAX).await?;
                numbers.into_iter().filter_map(|number| u64::decode(number).ok()).collect()
            }
        };
        let mut accounts = Vec::new();
        for number in numbers {
            accounts.extend(records.read::<StoredAccount>(Key::User(number)).await?);
        }
        Ok(AccountReply { accounts, ..AccountReply::default() })
    }

    async fn handles_after(&self, after: &str) -> Result<AccountReply, OrderError> {
        let word = after.split(' ').next().unwrap_or_default();
        // `!` follows the space.
        let [from, to] = [format!("{after}\0"), format!("{word}!")].map(Key::Handle);
        let keys = self.view().records().keys(&from, &to, PAGE).await?.into_iter();
        let handles = keys.filter_map(|key| if let Key::Handle(handle) = key { Some(handle) } else { None }).collect();
        Ok(AccountReply { handles, ..AccountReply::default() })
    }

    async fn store(&self, mut what: What, forgive: &str, notify: &str) -> Result<AccountReply, OrderError> {
        let records = self.view().records();
        let mut turn = if notify.is_empty() { None } else { Some(self.notices.lock().await) };
        let counters = records.read::<AccountCounters>(Key::Users).await?;
        if let (What::Put(account), Some(count), Some(counters)) = (&mut what, turn.as_deref_mut(), counters) {
            // A restore starts another log, but raises the accounts' numbers. The count orders a notice behind one
            // whose outcome is still unknown.
            let (era, index) = (counters.last_number, records.applied().await?.index);
            *count += 1;
            account.handles.retain(|handle| !handle.starts_with(NOTICE_HANDLE));
            account.handles.push(format!("{NOTICE_HANDLE}{era:016x}{index:016x}{count:016x} {notify}"));
        }
        let (entry, stored) = match (what, counters.is_some()) {
            (What::Put(account), true) => (Body::Account(account.clone()), Some(account)),
            // The first entry about accounts creates their counters.
            (What::Put(_), false) => return Ok(refusal(Code::Unborn, "accounts are not enabled")),
            (_, true) => return Ok(AccountReply::default()),
            (_, false) => (Body::EnableAccounts(true), None),
        };
        let answer = self.order(entry).await?;
        if answer.code == 0 {
            self.forgive(forgive);
        }
        let accounts = Vec::from_iter(stored.map(|stored| StoredAccount { number: answer.account, ..stored }));
        Ok(AccountReply { code: answer.code, reason: answer.reason, accounts, ..AccountReply::default() })
    }

    async fn worlds(&self, peer: &PeerIdentity, own: WorldStatus, now_ms: u64) -> Result<AccountReply, OrderError> {
        let mut recorded = Vec::new();
        self.view().records().each(&Key::RealmWorld(WorldId(0)), |_, world: RealmWorld| recorded.push(world)).await?;
        let mut removed = Vec::new();
        self.view().records().each(&Key::RemovedWorld(WorldId(0)), |key, _: u64| removed.push(key)).await?;
        let reports = &mut self.volatile().worlds;
        if peer.may(Role::Shard, WorldId(own.world)) && recorded.iter().any(|world| world.world == own.world) {
            reports.insert(own.world, (now_ms, own));
        }
        let status = |RealmWorld { world, name, nodes, .. }| WorldStatus {
            removed: removed.contains(&Key::RemovedWorld(WorldId(world))),
            ..match reports.get(&world) {
                Some((at_ms, status)) if now_ms < at_ms + REPORT_KEPT_MS => status.clone(),
                _ => WorldStatus { world, name, nodes, ..WorldStatus::default() },
            }
        };
        Ok(AccountReply { worlds: recorded.into_iter().map(status).collect(), ..AccountReply::default() })
    }

    async fn remove_world(&self, peer: &PeerIdentity, world: WorldId) -> Result<AccountReply, OrderError> {
        let mut hosting = Vec::new();
        for host in self.group().voters() {
            let number = self.view().records().bytes(&Key::WorldOf(host.node())).await?.unwrap_or_default();
            hosting.extend(number[..].try_into().ok().map(u32::from_be_bytes).map(WorldId));
        }
        if hosting.contains(&world) {
            return Ok(refusal(Code::Refused, "its nodes host the realm and the accounts of all worlds"));
        }
        if !hosting.iter().any(|own| peer.may(Role::Shard, *own)) {
            return Ok(refusal(Code::Refused, "only a world whose nodes host the realm can remove another"));
        }
        let answer = self.order(Body::RemoveWorld(world.0)).await?;
        Ok(AccountReply { code: answer.code, reason: answer.reason, ..AccountReply::default() })
    }
}
