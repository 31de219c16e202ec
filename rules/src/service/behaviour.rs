//! The version of the framework's behaviour in service groups.
//!
//! Regions get it from their logs, and announce it to every group. Each group stores it in a record of its own,
//! and passes it on. Channels keep their order, so no message reaches a group before its sender's behaviour.

use marchland_proto::storage::GameMessage;
use marchland_region_core::service::{MESSAGE_CODE, Query, Space};
use marchland_region_core::{Game, GroupId};

use super::mail::{Address, Mail};
use super::{Catalogue, ServiceCtx, decode, encode};
use crate::{Bytes, Change, Ctx, Message, Result};

#[derive(Message, Default)]
#[message(name = "MarchlandBehaviour")]
pub(super) struct Behaviour {
    version: u32,
}

/// For Marchland's own plugins: every key that has a state gets this when its world gains a change that adds an index.
#[doc(hidden)]
#[derive(Message)]
#[message(name = "MarchlandReindex")]
pub struct Reindex;

#[derive(Message)]
#[message(name = "MarchlandSweep")]
struct Sweep {
    from: Bytes,
}

/// The content with which a group last began to empty the retired services. Every region announces each upgrade.
#[derive(Message, Default, PartialEq)]
#[message(name = "MarchlandEmptied")]
struct Emptied {
    content_hash: Option<u64>,
}

/// The same for the ledger.
#[derive(Message, PartialEq)]
#[message(name = "MarchlandLedgerReviewed")]
struct Reviewed {
    content_hash: u64,
}

#[derive(Message)]
#[message(name = "MarchlandEmpty")]
struct Empty {
    from: Bytes,
}

#[derive(Message)]
#[message(name = "MarchlandIndexSlots")]
struct IndexSlots {
    from: Bytes,
}

/// The changes that must index existing keys.
const INDEXED: [Change; 2] = [Change::TrackedCharacters, Change::UnifiedMutes];
/// About a thousand keys a second in each group.
const REINDEXED_AT_ONCE: usize = 64;

pub(crate) fn record_key() -> Bytes {
    Address::of::<Behaviour>("").state_key()
}

fn announcement(version: u32) -> Bytes {
    Mail::new::<Behaviour, _>("", &Behaviour { version }).encode().into()
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.rows.extend([Emptied::CODE, Reviewed::CODE]);
    catalogue.built_in(index_slots).built_in(empty).built_in(reindex).built_in(
        |cx: &mut ServiceCtx<'_>, known: &mut Behaviour, Behaviour { version }| {
            let before = known.version;
            known.version = before.max(version);
            if version > before && Change::OrderedAnnouncements.is_in(version) {
                let groups = (1..=cx.layout().count()).map(|number| GroupId::service(cx.conditions.world, number));
                cx.out.posts.extend(groups.map(|group| (group, announcement(version))));
            }
            if Change::Patches.is_in(version) && cx.rules.app.goods.is_on {
                begin_emptying(cx, known)?;
            }
            if Change::LedgerParts.is_in(version) && cx.rules.app.goods.is_on {
                let reviewed = Reviewed { content_hash: cx.rules.content_hash() };
                if cx.row(())?.as_ref() != Some(&reviewed) {
                    cx.put_row((), &reviewed)?;
                    cx.review_ledger();
                }
            }
            let is_gained = |change: &Change| !change.is_in(before) && change.is_in(version);
            if is_gained(&Change::Custody) && cx.rules.app.goods.is_on {
                cx.out.errands.push((crate::CharacterId(0), Bytes::new()));
                index_slots(cx, known, IndexSlots { from: Bytes::new() })?;
            }
            if INDEXED.iter().any(is_gained) { reindex(cx, known, Sweep { from: Bytes::new() }) } else { Ok(()) }
        },
    );
}

fn begin_emptying(cx: &mut ServiceCtx<'_>, known: &mut Behaviour) -> Result {
    let retired =
        Emptied { content_hash: (!cx.rules.app.services.retired.is_empty()).then(|| cx.rules.content_hash()) };
    if cx.row::<Emptied>(())?.unwrap_or_default() == retired {
        return Ok(());
    }
    cx.put_row((), &retired)?;
    empty(cx, known, Empty { from: Bytes::new() })
}

fn empty(cx: &mut ServiceCtx<'_>, _: &mut Behaviour, Empty { from }: Empty) -> Result {
    cx.notify_retired_keys(&from)?.map_or(Ok(()), |from| cx.at(cx.now(), empty, Empty { from }))
}

fn index_slots(cx: &mut ServiceCtx<'_>, _: &mut Behaviour, IndexSlots { from }: IndexSlots) -> Result {
    cx.index_old_slots(from)?.map_or(Ok(()), |from| cx.at(cx.now(), index_slots, IndexSlots { from }))
}

/// Sends one page of [`Reindex`] messages. The timer paces the pages, and stays in this group.
fn reindex(cx: &mut ServiceCtx<'_>, _: &mut Behaviour, Sweep { from }: Sweep) -> Result {
    for service in cx.watchers::<Reindex>() {
        let [start, end] = [service, service + 1].map(|service| Space::State.key(&[&service.to_be_bytes()]));
        if from >= end {
            continue;
        }
        let page = cx.read(Query::Range(start.max(from.clone()), end, REINDEXED_AT_ONCE + 1))?;
        for (to, _) in page.iter().take(REINDEXED_AT_ONCE).filter_map(|(key, _)| Address::split(&key[1..])) {
            cx.post_always(&Mail::encoded(to, Reindex::CODE, encode(&Reindex).into()));
        }
        if let Some((next, _)) = page.get(REINDEXED_AT_ONCE) {
            return cx.at(cx.now(), reindex, Sweep { from: next.clone() });
        }
    }
    Ok(())
}

impl ServiceCtx<'_> {
    pub(super) fn read_behaviour(&self) -> u32 {
        let stored = self.record(&record_key()).ok().flatten().and_then(|record| decode::<Behaviour>(&record).ok());
        // Before behaviour 6, a message from an upgraded group can overtake the announcement.
        let implied = if self.mail.fallback.is_some() { Change::KeptMessages.since() } else { 1 };
        stored.map_or(implied, |stored| stored.version)
    }
}

impl Ctx<'_> {
    pub(crate) fn announce_behaviour(&mut self) {
        let version = self.behaviour();
        let body = announcement(version);
        for number in (1..=self.layout().count()).filter(|_| Change::KeptMessages.is_in(version)) {
            let message = GameMessage { code: MESSAGE_CODE, body: body.clone(), ..GameMessage::default() };
            // All other messages leave an eighth of the channel free.
            let _ = self.raw.post(GroupId::service(self.raw.world(), number), message);
        }
    }
}
