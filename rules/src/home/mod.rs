//! A character's home: the built-in key that knows where the character is, and keeps its letters.
//!
//! ```text
//! sender ─ letter ─▶ home: stores it as number 9 ─▶ the region of the last report: takes only the next number
//!                      ▲──── report: here, has 8 ──── after a sign-in, a handoff or a gap; the home sends 9 again
//!                      ▲──── report: confirmed 9 ──── the home deletes it
//! ```
//!
//! A letter that misses its character is simply dropped, because the next region reports. This one rule gives order
//! across borders, delivery after a sign-out, and presence. The messages are in `mail/home.rs`, and the region's half
//! is in `delivery/mailbox.rs` and `rules/letters.rs`.
//!
//! | File | Job |
//! |---|---|
//! | `erasure.rs`, `authors.rs` | follow the erasure or rename of the character, or of a letter's author |
//! | `chat_mutes.rs` | carries `chat.mute` over a restore |

mod authors;
pub(crate) mod chat_mutes;
mod erasure;

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_region_core::{Code, GroupId, mix};
use marchland_types::{RegionId, planted};

use self::erasure::erase;
use crate::limits::{LETTERS_MAX, ROWS_READ_MAX};
use crate::mail::home::{Home, LatePresence, Names, Numbered, OFFLINE, Presence, Report, Snapshot, WINDOW};
use crate::mail::{Address, Content, Draft, Fallback, Letter, Mail, Sender, outside};
use crate::service::Catalogue;
use crate::shipment::Shipment;
use crate::{CharacterChanged, CharacterId, Error, Forward, Message, Result, ServiceCtx, code_of};

const UNKNOWN: Error = Error::Undeliverable("there is no such character");

pub(crate) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(announce_late);
    catalogue.built_in(store).built_in(take_report).built_in(keep_snapshot).built_in(resolve).built_in(erase);
    catalogue.row::<Letter>().row::<Snapshot>();
    authors::register(catalogue);
    chat_mutes::register(catalogue);
}

fn resolve(cx: &mut ServiceCtx<'_>, _: &mut Names, letter: Letter) -> Result<Forward<()>> {
    let found = cx.find(cx.key())?.ok_or(Error::Undeliverable("there is no character with this name"))?;
    let mail = Mail::new::<Home, _>(found.id, &letter);
    Ok(Forward::to(Draft::Sealed(mail)))
}

/// Each type of message has a quota for each kind of sender, so that no flood can block anything else.
fn quota(letter: &Letter, owner: CharacterId, from: Option<&Sender>) -> u32 {
    let sender = match from {
        Some(Sender::Key { address }) => address.service,
        Some(Sender::Entity { address, .. }) => address.character.is_some_and(|other| other != owner).into(),
        None => 0,
    };
    let code = if let Content::Command { name, .. } = &letter.content { code_of(name) } else { letter.code };
    mix(mix(code.into(), sender.into()), matches!(letter.content, Content::Event).into()) as u32 | 1
}

fn store(cx: &mut ServiceCtx<'_>, home: &mut Home, mut letter: Letter) -> Result {
    if home.is_erased {
        return Err(UNKNOWN);
    }
    let character = cx.key_character()?;
    let mut fallback = cx.fallback();
    if letter.code == Shipment::CODE && home.report == 0 {
        cx.character(character)?.ok_or(UNKNOWN)?;
    }
    if letter.code == Shipment::CODE && home.region.is_none() {
        cx.note_pending(character, crate::stored::decode(&letter.body)?);
    }
    // The depot adds amounts up, so the sales of an absent seller take no more room.
    if letter.code == Shipment::CODE && home.region.is_none() && home.last - home.confirmed >= WINDOW {
        cx.post_always(&Shipment::for_depot(character, letter.body));
        return Ok(());
    }
    // These end something that the character began, so they are never refused.
    if !fallback.is_refund && !matches!(letter.content, Content::Reply { .. } | Content::Returned) {
        if home.report == 0 {
            cx.character(character)?.ok_or(UNKNOWN)?;
        }
        match (&letter.content, home.region) {
            (Content::Query { name, caller }, None) => return answer_from_snapshot(cx, home, name, caller),
            (_, None) if letter.is_transient => return Err(OFFLINE),
            (Content::Command { caller, .. }, None) => {
                fallback.is_unattended = true;
                cx.post_always(&outside::queued(caller));
            }
            _ => {}
        }
        letter.quota = quota(&letter, character, fallback.from.as_ref());
        let waiting = home.quotas.entry(letter.quota).or_default();
        *waiting += 1;
        if *waiting > LETTERS_MAX {
            return Err(Error::MailboxFull);
        }
    }
    // A call that ends with an event has succeeded once that is stored.
    letter.fallback = if letter.is_for_client() { None } else { Some(fallback) };
    if letter.fallback.is_some() {
        // The letter has them now.
        cx.moves.enclosed = Default::default();
    }
    if matches!(letter.content, Content::Event) && !letter.is_transient {
        letter.author = cx.caller().ok().map(|caller| caller.id).filter(|id| *id != character);
        if let Some(author) = letter.author {
            cx.track(author)?;
            if home.authors.len() < WINDOW as usize {
                home.authors.insert(author);
            }
        }
    }
    home.last += 1;
    cx.put_row(home.last, &letter)?;
    send_window(cx, home)
}

fn answer_from_snapshot(cx: &mut ServiceCtx<'_>, home: &Home, query: &str, caller: &str) -> Result {
    let missing = (Code::Refused, "the character has not played since this query was added".into());
    let (code, body) = cx.row::<Snapshot>(query)?.map_or(missing, |snapshot| (Code::Ok, snapshot.body));
    cx.post_always(&outside::finished(caller, code, body, home.names.clone()));
    Ok(())
}

fn keep_snapshot(cx: &mut ServiceCtx<'_>, home: &mut Home, new: Snapshot) -> Result {
    let is_newer = !home.is_erased && cx.row::<Snapshot>(&new.query)?.is_none_or(|old| old.report < new.report);
    if is_newer { cx.put_row(&new.query, &new) } else { Ok(()) }
}

impl Letter {
    fn is_for_client(&self) -> bool {
        matches!(self.content, Content::Event | Content::Reply { .. })
    }
}

/// Deletes the letters after `after` and up to `last` that `is_done` selects. Returns how far one page has come.
fn delete(
    cx: &mut ServiceCtx<'_>,
    home: &mut Home,
    after: u64,
    last: u64,
    is_done: fn(&Letter) -> bool,
) -> Result<u64> {
    let limit = (last.saturating_sub(after) as usize).min(ROWS_READ_MAX);
    let letters = if limit == 0 { return Ok(after) } else { cx.numbered_rows::<Letter>(after + 1, limit)? };
    for (number, letter) in letters.iter().filter(|(number, letter)| *number <= last && is_done(letter)) {
        cx.remove_row::<Letter>(*number)?;
        home.quotas.entry(letter.quota).and_modify(|count| *count = count.saturating_sub(1));
    }
    home.quotas.retain(|_, count| *count > 0);
    Ok(letters.get(limit - 1).map_or(last, |(number, _)| last.min(*number)))
}

fn take_report(cx: &mut ServiceCtx<'_>, home: &mut Home, report: Report) -> Result {
    if home.is_erased && home.region.is_none() {
        return Ok(());
    }
    if report.confirmed == home.last && home.last - home.confirmed <= WINDOW {
        // The usual case, which needs no read.
        (home.confirmed + 1..=home.last).try_for_each(|number| cx.remove_row::<Letter>(number))?;
        (home.confirmed, home.quotas) = (home.last, BTreeMap::new());
    }
    home.confirmed = delete(cx, home, home.confirmed, report.confirmed, |_| true)?;
    if home.confirmed == home.last {
        std::mem::take(&mut home.authors).into_iter().for_each(|author| cx.untrack(author));
    }
    if home.confirmed < report.confirmed {
        cx.post_always(cx.mail);
    }
    if report.number >= home.report {
        // A client that acknowledges nothing must not use up the quotas of messages that were handled long ago.
        let after = home.confirmed.max(home.applied.unwrap_or(0));
        home.applied =
            report.applied.map(|last| delete(cx, home, after, last, |it| !it.is_for_client())).transpose()?;
        let earlier = if report.number == home.report { home.received } else { 0 };
        home.received = report.applied.map_or(0, |_| report.received.max(earlier));
    }
    // After a recovery from several nodes, the character may be ahead of its home.
    home.last = home.last.max(report.received).max(report.applied.unwrap_or(0));
    home.sent = home.sent.max(home.confirmed);
    if report.number > home.report {
        if home.region != report.region && !home.is_erased {
            announce(cx, Presence { region: report.region });
        }
        if home.region.is_none() && report.region.is_some() {
            home.names.clear();
        }
        (home.report, home.region) = (report.number, report.region);
        // Planted: a letter that was sent to the character's previous region counts as delivered.
        if !planted!("letters-not-resent") {
            home.sent = report.received.max(home.confirmed);
        }
        if report.region.is_none() {
            home.expired = home.last;
            answer_missed_calls(cx, home)?;
            if home.is_erased {
                return erase(cx, home, CharacterChanged { id: cx.key_character()?, name: None });
            }
        }
    }
    send_window(cx, home)
}

/// Calls from outside that were on their way when the character left are treated like those that come afterwards.
fn answer_missed_calls(cx: &mut ServiceCtx<'_>, home: &Home) -> Result {
    let count = (home.last - home.confirmed).min(WINDOW) as usize;
    for letter in if count == 0 { Vec::new() } else { cx.rows::<Letter>(home.confirmed + 1, count)? } {
        match &letter.content {
            Content::Query { name, caller } => answer_from_snapshot(cx, home, name, caller)?,
            Content::Command { caller, .. } => cx.post_always(&outside::queued(caller)),
            _ => {}
        }
    }
    Ok(())
}

/// The service may have heard of later changes, so it ends with the present state.
fn announce_late(cx: &mut ServiceCtx<'_>, home: &mut Home, LatePresence { mail }: LatePresence) -> Result {
    if home.is_erased {
        return Ok(());
    }
    cx.post_always(&mail);
    let present = Presence { region: home.region }.encode();
    if mail.body != present {
        cx.post_always(&Mail::encoded(mail.to, Presence::CODE, present.into()));
    }
    Ok(())
}

fn announce(cx: &mut ServiceCtx<'_>, presence: Presence) {
    for service in cx.watchers::<Presence>() {
        let to = Address { service, key: cx.key().to_owned() };
        let is_personal = cx.rules.takes_personal_keys(service, cx.behaviour());
        cx.post_always(&Mail { is_personal, ..Mail::encoded(to, Presence::CODE, presence.encode().into()) });
    }
}

fn send_window(cx: &mut ServiceCtx<'_>, home: &mut Home) -> Result {
    let (Some(region), character) = (home.region, cx.key_character()?) else { return Ok(()) };
    let region = GroupId::region(cx.conditions.world, RegionId(region));
    let end = home.last.min(home.confirmed.max(home.received) + WINDOW);
    let mut letters = match end.saturating_sub(home.sent) {
        0 => return Ok(()),
        // Usually the one that was just written, which needs no read.
        1 => BTreeMap::from_iter(cx.row::<Letter>(end)?.map(|letter| (end, letter))),
        count => BTreeMap::from_iter(cx.numbered_rows(home.sent + 1, count as usize)?),
    };
    for number in home.sent + 1..=end {
        // A letter that was handled is deleted, but the region must see its number.
        let blank = || Letter { is_transient: true, ..Letter::new(Content::Expired, 0, Bytes::new()) };
        let mut letter = letters.remove(&number).unwrap_or_else(blank);
        if matches!(letter.content, Content::Command { .. }) {
            // It has none if it was queued at behaviour 1.
            letter.fallback.get_or_insert_with(Fallback::unattended);
        }
        if number <= home.expired {
            letter.fallback.iter_mut().for_each(|fallback| fallback.is_unattended = true);
            // Only the character knows whether it took the letter before it left, so it is the one to return it.
            letter.content = if letter.is_transient { Content::Expired } else { letter.content };
        }
        cx.out.posts.push((region, Numbered { character, number, letter, report: home.report }.encode().into()));
        home.sent = number;
    }
    Ok(())
}
