//! What a service group does when regions announce their behaviour, as they do after every upgrade.

use marchland_region_core::Game;
use marchland_types::behaviour::OLDEST;

use crate::service::Catalogue;
use crate::service::behaviour::Behaviour;
use crate::{Bytes, Message, Result, Schedule, ServiceCtx};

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

pub(crate) fn register(catalogue: &mut Catalogue) {
    catalogue.row::<Emptied>().row::<Reviewed>();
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
