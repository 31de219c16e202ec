//! The ledger. One key has the totals, and each service group has a part with the lines of some holders and items.
//! `docs/design/goods.md` explains the design.
//!
//! | File | Job |
//! |---|---|
//! | `class.rs` | which lines are kept for how long |
//! | `filing.rs` | a sender divides its lines among the parts |
//! | `part.rs` | a part takes lines, and finds those of a subject |
//! | `run.rs` | sorted and compressed blocks of lines |
//! | `upkeep.rs` | merges and deletes runs |
//! | `holders.rs` | where each item is |

pub(super) mod class;
pub(crate) mod filing;
mod holders;
mod part;
mod run;
mod upkeep;

use self::filing::{Filing, Subject};
pub(crate) use self::part::{Part, divide};
pub(crate) use self::run::Position;
use super::line::Append;
use super::{statement, supply};
use crate::mail::Draft;
use crate::shipment::Line;
use crate::{App, Forward, ItemId, Message, OrRefuse, Result, ServiceCtx};

pub(crate) use self::holders::Holder;

#[derive(Message, Default)]
#[message(name = "MarchlandLedger")]
pub(crate) struct Ledger {
    /// The number of lines that this key stored itself before behaviour 6, and of those that it deleted.
    last: u64,
    deleted: u64,
    /// Unused. It keeps the numbers of the later fields.
    trims: u64,
    /// See [`Line::is_burn_outside`].
    pub(crate) burned_outside: u64,
}

/// The commands take their subject as the key, and pass themselves on.
#[derive(Message, Default)]
#[message(name = "MarchlandLedgerDesk")]
pub(super) struct Desk;

pub(super) fn register(app: &mut App) {
    app.services.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Ledger, Append { lines }| {
        filing::mails(cx.rules, cx.layout(), lines).iter().for_each(|mail| cx.post_always(mail));
        Ok(())
    });
    app.add_ledger_migration().plugin(part::register).plugin(statement::register).plugin(supply::register);
}

/// Whether discarding a message would leave a gap in the ledger.
pub(crate) fn is_needed(code: u32) -> bool {
    [Append::CODE, Filing::CODE, supply::Totals::CODE].contains(&code)
}

pub(super) fn pass_on<R: Message>(request: &impl Message) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::to_key::<Ledger, _>("", request)))
}

/// A request for the lines of one holder or item.
pub(super) trait Inquiry: Message {
    type Reply: Message;

    fn subject(&self) -> &str;

    /// The key that it passes has deleted some lines.
    fn note_trimmed(&mut self);

    fn answer(self, cx: &mut ServiceCtx<'_>) -> Result<Forward<Self::Reply>>;
}

/// Every inquiry passes the ledger's own key, which first sends the part all that it still has about the subject.
pub(super) fn serve<I: Inquiry>(app: &mut App) {
    app.services.built_in(|cx: &mut ServiceCtx<'_>, ledger: &mut Ledger, mut inquiry: I| {
        if ledger.deleted > 0 {
            inquiry.note_trimmed();
        }
        if ledger.last > 0 && cx.migrate_ledger_subject(inquiry.subject())? {
            cx.reset_hops();
            return pass_on::<I::Reply>(&inquiry);
        }
        Ok(Forward::to(Draft::Sealed(Part::mail(cx.layout(), Subject::named(inquiry.subject()).hash(), &inquiry))))
    });
    app.services.built_in(|cx: &mut ServiceCtx<'_>, part: &mut Part, mut inquiry: I| {
        if part.is_trimmed {
            inquiry.note_trimmed();
        }
        inquiry.answer(cx)
    });
}

impl ServiceCtx<'_> {
    /// The world has new rules, which may keep lines for less time, or be the first to have parts.
    pub(crate) fn review_ledger(&mut self) {
        self.start_ledger_migration();
        upkeep::request_step(self);
    }

    /// This part's lines of a holder or an item, newest first, each with the cursor at which it comes first.
    pub(super) fn lines_of(&self, subject: &str, cursor: Option<&str>, limit: usize) -> Result<Vec<(String, Line)>> {
        let parse = |text: &str| text.split_once('-').and_then(|(a, b)| a.parse().ok().zip(b.parse().ok()));
        let (order, number) =
            cursor.map_or(Some((u64::MAX, u64::MAX)), parse).or_refuse("`before` is not from a page")?;
        let lines = part::lines(self, Position { subject: Subject::named(subject).0, order, number }, limit)?;
        Ok(lines.into_iter().map(|(at, line)| (format!("{}-{}", at.order, at.number), line)).collect())
    }

    /// `None` for an unknown item, and for a burned one whose last line is deleted.
    pub(super) fn holder_of(&self, item: ItemId) -> Result<Option<Holder>> {
        holders::find(self, item)
    }
}
