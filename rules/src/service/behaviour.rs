//! The version of the framework's behaviour in service groups.
//!
//! Regions get it from their logs, and announce it to every group. Each group stores it in a record of its own,
//! and passes it on. Channels keep their order, so no message reaches a group before its sender's behaviour.

use marchland_region_core::{Game, GroupId};
use marchland_types::behaviour::OLDEST;

use super::{Catalogue, ServiceCtx};
use crate::mail::{Address, Mail};
use crate::stored::decode;
use crate::{Bytes, Message, Result, Schedule};

#[derive(Message, Default)]
#[message(name = "MarchlandBehaviour")]
pub(crate) struct Behaviour {
    pub(crate) version: u32,
}

/// The content with which a group last began to empty the retired services. Every region announces each upgrade.
#[derive(Message, Default, PartialEq)]
#[message(name = "MarchlandEmptied")]
struct Emptied {
    content_hash: Option<u64>,
}

/// The same for the review of the ledger.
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

pub(crate) fn record_key() -> Bytes {
    Address::of::<Behaviour>("").state_key()
}

pub(crate) fn announcement(version: u32) -> Bytes {
    Mail::new::<Behaviour, _>("", &Behaviour { version }).encode().into()
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.rows.extend([Emptied::CODE, Reviewed::CODE]);
    catalogue.built_in(take_announcement).built_in(empty);
}

fn take_announcement(cx: &mut ServiceCtx<'_>, known: &mut Behaviour, announced: Behaviour) -> Result {
    let before = known.version;
    // An announcement can have waited in a channel since an older behaviour.
    known.version = before.max(announced.version).max(OLDEST);
    if known.version > before {
        let relayed = cx.announcements(known.version);
        cx.out.posts.extend(relayed);
    }
    if cx.rules.app.goods.is_on {
        begin_emptying(cx, known)?;
        let reviewed = Reviewed { content_hash: cx.rules.content_hash() };
        if cx.row(())?.as_ref() != Some(&reviewed) {
            cx.put_row((), &reviewed)?;
            cx.review_ledger();
        }
    }
    cx.add_missing_indexes(known, before)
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
    match cx.notify_retired_keys(&from)? {
        Some(from) => cx.start_timer(empty, "", Schedule::at(cx.now()), Empty { from }),
        None => Ok(()),
    }
}

impl ServiceCtx<'_> {
    /// The version in this group's record. It is 0 in a new world, and in one that was stored at behaviour 1.
    pub(crate) fn stored_behaviour(&self) -> u32 {
        let record = self.record(&record_key()).ok().flatten();
        record.and_then(|record| decode::<Behaviour>(&record).ok()).map_or(0, |stored| stored.version)
    }

    /// One for each service group, including this one.
    pub(crate) fn announcements(&self, version: u32) -> Vec<(GroupId, Bytes)> {
        let groups = (1..=self.layout().count()).map(|number| GroupId::service(self.conditions.world, number));
        groups.map(|group| (group, announcement(version))).collect()
    }
}
