//! The stored reason of a ban or a mute, which can name other players.
//!
//! Its player must read it as it was typed, and in a large world most ordinary words are somebody's name. So a name
//! stays in the text, marked with its character's id, until that character is erased.

use std::collections::BTreeSet;

use marchland_proto::storage::{DirectoryAccount, Sanction};

/// Encloses an id, a space and a name. A typed reason has no control characters.
const MARK: &str = "\u{1f}";
const ERASED: &str = "(erased)";

/// The part of a reason that is removed when this character is erased.
#[must_use]
pub fn marked(character: u64, name: &str) -> String {
    format!("{MARK}{character} {name}{MARK}")
}

/// The parts of a reason, each with the character that it names.
fn parts(reason: &str) -> impl Iterator<Item = (Option<u64>, &str)> {
    reason.split(MARK).enumerate().map(|(at, part)| match part.split_once(' ') {
        Some((id, name)) if at % 2 == 1 => (id.parse().ok(), name),
        Some(_) | None => (None, part),
    })
}

/// A reason for people.
#[must_use]
pub fn plain(reason: &str) -> String {
    parts(reason).map(|(_, text)| text).collect()
}

/// The characters whose names are in the reasons of an account's ban and mute.
pub fn named(account: &DirectoryAccount) -> impl Iterator<Item = u64> {
    account.ban.iter().chain(&account.mute).flat_map(|sanction| parts(&sanction.reason)).filter_map(|(id, _)| id)
}

/// The sanction with another reason, which its notice has too.
#[must_use]
pub fn reworded(sanction: &Sanction, reason: String) -> Sanction {
    let notice = match sanction.notice.strip_suffix(&plain(&sanction.reason)) {
        Some(start) => start.to_owned() + &plain(&reason),
        None => sanction.notice.clone(),
    };
    Sanction { until_ms: sanction.until_ms, reason, notice }
}

/// Removes the names of these characters from an account's ban and mute.
pub fn forget(account: &mut DirectoryAccount, erased: &BTreeSet<u64>) {
    for sanction in account.ban.iter_mut().chain(&mut account.mute) {
        let kept = parts(&sanction.reason).map(|(id, text)| match id {
            Some(id) if erased.contains(&id) => ERASED.to_owned(),
            Some(id) => marked(id, text),
            None => text.to_owned(),
        });
        *sanction = reworded(sanction, kept.collect());
    }
}
