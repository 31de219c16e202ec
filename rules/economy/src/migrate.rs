//! Reads what worlds stored before behaviour 6: their listings are missing from the index of `market.browse`.

use marchland::Reindex;
use marchland::prelude::*;

use crate::book::{self, Book, Stall};

pub(crate) fn reindex_book(cx: &mut ServiceCtx<'_>, _: &mut Book, _: Reindex) -> Result {
    book::report_price(cx)
}

/// A migration finds only keys that have a state, which most books lack.
pub(crate) fn reindex_stall(cx: &mut ServiceCtx<'_>, stall: &mut Stall, _: Reindex) -> Result {
    stall.books().into_iter().try_for_each(|book| cx.send(To::key(reindex_book, book), Reindex))
}
