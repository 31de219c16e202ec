//! Replaces the names and addresses in an operator's text, before it goes into the audit log or a node's log.
//!
//! Neither log is changed when a player is erased, so neither may get a name in the first place. An id leads to
//! the player until then. The reason of a ban or a mute [marks](reason) them instead, because a player reads it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use futures::{StreamExt, TryStreamExt, stream};
use marchland_proto::cluster::account_request::What as Ask;
use marchland_proto::cluster::character_query::What as Query;
use marchland_router_core::reason;
use marchland_types::names::fold;
use unicode_normalization::UnicodeNormalization;

use crate::steam::HANDLE as STEAM_HANDLE;
use crate::store::username_handle;
use crate::{Api, Problem};

/// Leaves room for the requests of players.
pub(crate) const LOOKUPS_AT_ONCE: usize = 8;
/// Those of every individual account in Steam's public universe.
const STEAM_ID_HIGH_BITS: u64 = 0x0110_0001;

/// Names that may belong to no player any more, in their folded form. Each has its character's id, if that is known.
pub type FormerNames = BTreeMap<String, Option<u64>>;

/// A part of a text, and what it is.
type Mention = (Range<usize>, Named);

enum Named {
    Character(u64),
    /// By its username.
    Account(String),
    /// Its character is not known.
    FormerName,
    Address,
    SteamId,
}

/// As the audit log has it.
impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Character(id) => write!(f, "<id:{id}>"),
            Self::Account(account) => write!(f, "<{account}>"),
            Self::FormerName => f.write_str("<a former name>"),
            Self::Address => f.write_str("<address>"),
            Self::SteamId => f.write_str("<Steam ID>"),
        }
    }
}

impl Api {
    /// The text with `<id:7>` for each character's name, `<ACCOUNT>` for each username, and otherwise
    /// [`without_addresses`]. It takes about two lookups for each word.
    pub async fn without_names(&self, text: &str, former: &FormerNames) -> Result<String, Problem> {
        // A separate accent would end its word.
        let text = &String::from_iter(text.nfc());
        Ok(with_ids(text, self.mentions(text, former).await?))
    }

    /// The text with a [mark](reason::marked) on each name or address of a player who has a character in this world.
    pub(crate) async fn with_marks(&self, text: &str) -> Result<String, Problem> {
        let text = &String::from_iter(text.nfc());
        let mut names = Vec::new();
        for (range, named) in self.mentions(text, &FormerNames::new()).await? {
            if let Some(character) = self.character_of(named, &text[range.clone()]).await? {
                names.push((range, character));
            }
        }
        Ok(replace(text, names, |character, name, _| reason::marked(character, name)))
    }

    /// Any character stands for its account, whose erasure erases them all.
    async fn character_of(&self, named: Named, typed: &str) -> Result<Option<u64>, Problem> {
        let account = match named {
            Named::Character(id) => return Ok(Some(id)),
            Named::Account(account) => Some(account),
            // A provider's account can be an email address.
            Named::Address => Some(typed.to_owned()),
            Named::SteamId if self.built_in.is_some() => {
                self.user(Ask::Find(format!("{STEAM_HANDLE}{typed}"))).await?.map(|user| user.account())
            }
            Named::SteamId | Named::FormerName => None,
        };
        let Some(account) = account else { return Ok(None) };
        Ok(self.backend.find(Query::Account(account)).await?.0.first().map(|first| first.character))
    }

    async fn mentions(&self, text: &str, former: &FormerNames) -> Result<Vec<Mention>, Problem> {
        let bounds = word_bounds(text);
        let mut lookups = Vec::new();
        for (index, &start) in bounds.iter().enumerate() {
            if text[start..].starts_with(|next: char| !next.is_whitespace()) {
                lookups.push(self.longest_name(text, start, &bounds[index + 1..], former));
            }
        }
        let names: Vec<_> = stream::iter(lookups).buffered(LOOKUPS_AT_ONCE).try_collect().await?;
        Ok(names.into_iter().flatten().chain(addresses(text)).collect())
    }

    /// A name can have several words, so the search continues for as long as some name begins with them.
    async fn longest_name(
        &self,
        text: &str,
        start: usize,
        ends: &[usize],
        former: &FormerNames,
    ) -> Result<Option<Mention>, Problem> {
        let mut longest = None;
        for &end in ends {
            let words = &text[start..end];
            // A number is an id or an amount.
            if words.ends_with(char::is_whitespace) || !words.contains(char::is_alphabetic) {
                continue;
            }
            let (folded, mut candidates) = (fold(words), self.names_beginning(words).await?);
            if let Some((name, id)) = former.range(folded.clone()..).next() {
                candidates.push((name.clone(), id.map_or(Named::FormerName, Named::Character)));
            }
            if !candidates.iter().any(|(name, _)| name.starts_with(&folded)) {
                break;
            }
            if let Some((_, named)) = candidates.into_iter().find(|(name, _)| *name == folded) {
                longest = Some((start..end, named));
            }
        }
        Ok(longest)
    }

    /// Some folded names, each with its owner. A name that equals the prefix sorts first, so it is always among them.
    async fn names_beginning(&self, prefix: &str) -> Result<Vec<(String, Named)>, Problem> {
        let [present, former] = [Query::Search, Query::FormerName].map(|by| self.backend.find(by(prefix.to_owned())));
        let (present, former) = futures::join!(present, former);
        let characters = present?.0;
        let mut names = Vec::from_iter(characters.iter().map(|it| (fold(&it.name), Named::Character(it.character))));
        if self.built_in.is_some() {
            for user in self.users(Ask::Search(username_handle(prefix))).await? {
                names.extend(user.username().map(|name| (fold(&name), Named::Account(user.account()))));
            }
        }
        // A directory of release 0.2.0 refuses this query.
        let renamed = former.unwrap_or_default().0;
        names.extend(renamed.iter().map(|it| (fold(prefix), Named::Character(it.character))));
        Ok(names)
    }
}

/// The offsets at which a name can begin or end.
fn word_bounds(text: &str) -> Vec<usize> {
    // Thai, Lao, Myanmar, Khmer and the scripts of East Asia put no space after a name.
    let is_unspaced = |c: char| matches!(c, '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{2e80}'..);
    let is_in_word = |c: char| c.is_alphanumeric() && !is_unspaced(c);
    let mut bounds = Vec::new();
    for (at, next) in text.char_indices() {
        if !is_in_word(next) || !text[..at].ends_with(is_in_word) {
            bounds.push(at);
        }
    }
    bounds.push(text.len());
    bounds
}

/// The text with `<address>` for each email address, and `<Steam ID>` for each of those. It needs no lookup.
#[must_use]
pub fn without_addresses(text: &str) -> String {
    with_ids(text, addresses(text))
}

/// An address or a Steam ID identifies a person even if no account has it.
fn addresses(text: &str) -> Vec<Mention> {
    let is_outside = |c: char| c.is_whitespace() || "\"<>()[],;".contains(c);
    let mut found = Vec::new();
    for (at, _) in text.match_indices('@') {
        let local = text[..at].rsplit(is_outside).next().unwrap_or_default();
        let domain = text[at + 1..].split(is_outside).next().unwrap_or_default().trim_end_matches('.');
        if !local.is_empty() && !domain.is_empty() {
            found.push((at - local.len()..at + 1 + domain.len(), Named::Address));
        }
    }
    let mut at = 0;
    for part in text.split_inclusive(|c: char| !c.is_ascii_digit()) {
        let digits = part.trim_end_matches(|c: char| !c.is_ascii_digit());
        if digits.parse::<u64>().is_ok_and(|number| number >> 32 == STEAM_ID_HIGH_BITS) {
            found.push((at..at + digits.len(), Named::SteamId));
        }
        at += part.len();
    }
    found
}

/// Mentions that overlap become one.
fn with_ids(text: &str, mentions: Vec<Mention>) -> String {
    replace(text, mentions, |named, _, is_whole| if is_whole { named.to_string() } else { String::new() })
}

/// `by` gets the part of each mention that no earlier one covers, and whether that is all of it.
fn replace<T>(text: &str, mut mentions: Vec<(Range<usize>, T)>, by: impl Fn(T, &str, bool) -> String) -> String {
    mentions.sort_by_key(|(range, _)| (range.start, Reverse(range.end)));
    let (mut replaced, mut done) = (String::new(), 0);
    for (range, named) in mentions {
        if range.end > done {
            let start = range.start.max(done);
            replaced += &text[done..start];
            replaced += &by(named, &text[start..range.end], start == range.start);
            done = range.end;
        }
    }
    replaced + &text[done..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_steam_ids_are_replaced_but_other_numbers_stay() {
        let text = "a@example.com, é76561198000000022/ 12345678901234567 76561198000000023";
        assert_eq!(without_addresses(text), "<address>, é<Steam ID>/ 12345678901234567 <Steam ID>");
    }
}
