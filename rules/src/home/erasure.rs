//! Empties the home of an erased character. Its unread letters are returned or kept.

use std::time::Duration;

use marchland_types::planted;

use crate::delivery::Carrier;
use crate::delivery::kept::{Kept, KeptState};
use crate::limits::ROWS_READ_MAX;
use crate::mail::home::{Home, Snapshot, WINDOW};
use crate::mail::{Content, Letter, Mail};
use crate::{CharacterChanged, Error, Result, Schedule, ServiceCtx};

/// How long a home waits for the last report of a character that was online. Only that tells which letters it took.
const LAST_REPORT_WITHIN: Duration = Duration::from_secs(600);
const DELETED: Error = Error::Undeliverable("the character was deleted");
const UNCERTAIN: Error =
    Error::Undeliverable("the character was deleted, and may have handled the message; a retry returns it");

pub(super) fn erase(cx: &mut ServiceCtx<'_>, home: &mut Home, change: CharacterChanged) -> Result {
    if change.name.is_some() {
        return Ok(());
    }
    if !std::mem::replace(&mut home.is_erased, true) && home.region.is_some() {
        return cx.start_timer(erase, "", Schedule::at(cx.now() + LAST_REPORT_WITHIN), change);
    }
    let letters = cx.numbered_rows::<Letter>(home.confirmed + 1, WINDOW as usize)?;
    let is_done = letters.len() < WINDOW as usize;
    for (number, letter) in letters {
        home.confirmed = number;
        cx.remove_row::<Letter>(number)?;
        // Returning a message that had its effect would double what it carries.
        let is_unread = number > home.sent.max(home.expired) || home.region.is_none() && home.applied.is_some();
        let is_message = matches!(letter.content, Content::Message | Content::Returned);
        // Planted: the letters are deleted with their character.
        if planted!("erasure-not-returned") {
            continue;
        } else if is_message && is_unread || matches!(letter.content, Content::Command { .. }) {
            cx.fail(letter.resent(change.id), &DELETED);
        } else if is_message {
            cx.keep(Kept::new(cx.rules, letter.resent(change.id).into(), KeptState::Failed, &UNCERTAIN, cx.now()));
        }
    }
    if !is_done {
        cx.post_always(&Mail::new::<Home, _>(change.id, &change));
        return Ok(());
    }
    *home = Home::default();
    home.is_erased = true;
    cx.stop_timer::<CharacterChanged>("")?;
    cx.rows::<Snapshot>((), ROWS_READ_MAX)?.iter().try_for_each(|snapshot| cx.remove_row::<Snapshot>(&snapshot.query))
}
