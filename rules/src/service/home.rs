//! A character's home: the built-in key that knows where the character is, and keeps its letters.
//!
//! ```text
//! sender ─ letter ─▶ home: stores it as number 9 ─▶ the region of the last report: takes only the next number
//!                      ▲──── report: here, has 8 ──── after a sign-in, a handoff or a gap; the home sends 9 again
//!                      ▲──── report: confirmed 9 ──── the home deletes it
//! ```
//!
//! A letter that misses its character is simply dropped, because the next region reports. This one rule gives order
//! across borders, delivery after a sign-out, and presence. The region's half is in `ctx/mailbox.rs`.

use bytes::Bytes;
use marchland_region_core::{GroupId, Refusal};
use marchland_types::{RegionId, planted};

use super::mail::{Address, Content, Draft, Letter, Mail, ReplyTo, returned};
use super::{Catalogue, CharacterChanged, Forward, ServiceCtx, outside};
use crate::limits::{LETTERS_MAX, ROWS_READ_MAX};
use crate::{CharacterId, Message, OrRefuse, Result};

/// Letters that are sent before the first of them is confirmed.
pub(crate) const WINDOW: u64 = 64;

#[derive(Message, Default)]
#[message(name = "MarchlandHome")]
pub(crate) struct Home {
    /// The number of the newest report.
    report: u64,
    /// `None` while the character is offline.
    region: Option<u32>,
    /// Letters up to this number are deleted.
    confirmed: u64,
    sent: u64,
    last: u64,
    /// Transient letters up to this number are from before the last sign-out.
    expired: u64,
    /// Messages that were on their way must not leave anything behind.
    is_erased: bool,
}

/// Has one stateless key for each name as it was typed.
#[derive(Message, Default)]
#[message(name = "MarchlandNames")]
pub(crate) struct Names;

/// From a character's region.
#[derive(Message, Clone)]
#[message(name = "MarchlandReport")]
pub(crate) struct Report {
    /// Counted by the character, because reports of different regions can overtake each other.
    pub(crate) number: u64,
    pub(crate) region: Option<u32>,
    pub(crate) received: u64,
    pub(crate) confirmed: u64,
}

/// The result of a query when the character last left the world.
#[derive(Message)]
#[message(name = "MarchlandSnapshot")]
pub(crate) struct Snapshot {
    pub(crate) query: String,
    pub(crate) report: u64,
    pub(crate) body: Bytes,
}

/// A letter on its way to a region.
#[derive(Message)]
pub(crate) struct Numbered {
    pub(crate) character: CharacterId,
    pub(crate) number: u64,
    pub(crate) letter: Letter,
}

/// A character has entered the world, changed its region or left. See [`App::on_presence`](crate::App::on_presence).
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
#[message(name = "MarchlandPresence")]
pub struct Presence {
    /// The number of its region, or `None` if it is offline.
    pub region: Option<u32>,
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(store).built_in(take_report).built_in(keep_snapshot).built_in(resolve).built_in(erase);
    catalogue.rows.extend([Letter::CODE, Snapshot::CODE]);
}

fn resolve(cx: &mut ServiceCtx<'_>, _: &mut Names, letter: Letter) -> Result<Forward<()>> {
    let found = cx.find(cx.key())?.or_refuse("there is no character with this name")?;
    let mail = Mail::new::<Home, _>(found.id, &letter);
    Ok(Forward::to(Draft::Sealed(mail)))
}

/// Returns the letters that will never be read, and refuses the calls among them.
fn erase(cx: &mut ServiceCtx<'_>, home: &mut Home, change: CharacterChanged) -> Result {
    if change.name.is_some() {
        return Ok(());
    }
    let letters = cx.rows::<Letter>(home.confirmed + 1, WINDOW as usize)?;
    for letter in &letters {
        home.confirmed += 1;
        cx.remove_row::<Letter>(home.confirmed)?;
        let answer = match (&letter.content, &letter.returns_to) {
            (Content::Command { caller, .. }, _) => {
                ReplyTo::Outside { key: caller.clone() }.mail(Err(Refusal::because("the character was deleted")))
            }
            // One that was sent may have had its effect, and returning it as well would double what it carries.
            (_, Some(sender)) if home.confirmed > home.sent.max(home.expired) => {
                Some(returned(sender.clone(), letter.code, letter.body.clone()))
            }
            _ => None,
        };
        answer.iter().for_each(|mail| cx.post_always(mail));
    }
    home.is_erased = true;
    if letters.len() == WINDOW as usize {
        cx.post_always(cx.mail);
        return Ok(());
    }
    *home = Home { is_erased: true, ..Home::default() };
    cx.rows::<Snapshot>((), ROWS_READ_MAX)?.iter().try_for_each(|snapshot| cx.remove_row::<Snapshot>(&snapshot.query))
}

fn store(cx: &mut ServiceCtx<'_>, home: &mut Home, letter: Letter) -> Result {
    (!home.is_erased).or_refuse("there is no such character")?;
    // These end something that the character began, so they are never refused.
    if !matches!(letter.content, Content::Reply { .. } | Content::Returned) {
        if home.report == 0 {
            cx.character(cx.key_character()?)?.or_refuse("there is no such character")?;
        }
        match (&letter.content, home.region) {
            (Content::Query { name, caller }, None) => return answer_from_snapshot(cx, name, caller),
            (_, None) if letter.is_transient => return crate::refuse("the character is offline"),
            (Content::Command { caller, .. }, None) => cx.post_always(&outside::queued(caller)),
            _ => {}
        }
        (home.last - home.confirmed < LETTERS_MAX).or_refuse("the character has too many unread messages")?;
    }
    home.last += 1;
    cx.put_row(home.last, &letter)?;
    send_window(cx, home)
}

fn answer_from_snapshot(cx: &mut ServiceCtx<'_>, query: &str, caller: &str) -> Result {
    let snapshot = cx.row::<Snapshot>(query)?.or_refuse("the character has not played since this query was added");
    let result = snapshot.map(|snapshot| snapshot.body).map_err(Into::into);
    ReplyTo::Outside { key: caller.to_owned() }.mail(result).iter().for_each(|mail| cx.post_always(mail));
    Ok(())
}

fn keep_snapshot(cx: &mut ServiceCtx<'_>, home: &mut Home, new: Snapshot) -> Result {
    let is_newer = !home.is_erased && cx.row::<Snapshot>(&new.query)?.is_none_or(|old| old.report < new.report);
    if is_newer { cx.put_row(&new.query, &new) } else { Ok(()) }
}

fn take_report(cx: &mut ServiceCtx<'_>, home: &mut Home, report: Report) -> Result {
    if home.is_erased {
        return Ok(());
    }
    for number in home.confirmed + 1..=report.confirmed.min(home.last) {
        cx.remove_row::<Letter>(number)?;
    }
    home.confirmed = home.confirmed.max(report.confirmed);
    // After a recovery from several nodes, the character may be ahead of its home.
    home.last = home.last.max(report.received);
    home.sent = home.sent.max(home.confirmed);
    if report.number > home.report {
        if home.region != report.region {
            announce(cx, Presence { region: report.region });
        }
        (home.report, home.region) = (report.number, report.region);
        // Planted: a letter that was sent to the character's previous region counts as delivered.
        if !planted!("letters-not-resent") {
            home.sent = report.received.max(home.confirmed);
        }
        if report.region.is_none() {
            home.expired = home.last;
            answer_missed_calls(cx, home)?;
        }
    }
    send_window(cx, home)
}

/// Calls from outside that were on their way when the character left are treated like those that come afterwards.
fn answer_missed_calls(cx: &mut ServiceCtx<'_>, home: &Home) -> Result {
    let count = (home.last - home.confirmed).min(WINDOW) as usize;
    for letter in if count == 0 { Vec::new() } else { cx.rows::<Letter>(home.confirmed + 1, count)? } {
        match &letter.content {
            Content::Query { name, caller } => answer_from_snapshot(cx, name, caller)?,
            Content::Command { caller, .. } => cx.post_always(&outside::queued(caller)),
            _ => {}
        }
    }
    Ok(())
}

fn announce(cx: &mut ServiceCtx<'_>, presence: Presence) {
    let watchers = cx.rules.app.services.handlers.keys().filter(|it| it.message == Presence::CODE && !it.is_returned);
    for watcher in watchers {
        let to = Address { service: watcher.service, key: cx.key().to_owned() };
        cx.post_always(&Mail::encoded(to, Presence::CODE, presence.encode().into()));
    }
}

fn send_window(cx: &mut ServiceCtx<'_>, home: &mut Home) -> Result {
    let (Some(region), character) = (home.region, cx.key_character()?) else { return Ok(()) };
    let (region, end) =
        (GroupId::region(cx.conditions.world, RegionId(region)), home.last.min(home.confirmed + WINDOW));
    let letters = match end.saturating_sub(home.sent) {
        0 => return Ok(()),
        // Usually the one that was just written, which needs no read.
        1 => Vec::from_iter(cx.row::<Letter>(end)?),
        count => cx.rows(home.sent + 1, count as usize)?,
    };
    for (number, letter) in (home.sent + 1..).zip(letters) {
        let has_expired = letter.is_transient && number <= home.expired;
        // Only the character knows whether it took the letter before it left, so it is the one to return it.
        let letter = if has_expired { Letter { content: Content::Expired, ..letter } } else { letter };
        cx.out.posts.push((region, Numbered { character, number, letter }.encode().into()));
    }
    home.sent = end;
    Ok(())
}
