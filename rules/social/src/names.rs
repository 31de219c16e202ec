//! The names of guilds and channels. They follow the rules for characters' names.
//!
//! One key lists all guilds, and another all channels. A new group first takes its own key, so that its founder's next
//! call finds it. It then claims its name here, and is dissolved if that looks like another one.

use marchland::engine::hash;
use marchland::names::{Name, compose, fold, skeletons};
use marchland::prelude::*;

use crate::Chat;

pub(crate) const GUILDS: &str = "guild";
pub(crate) const CHANNELS: &str = "channel";
const NAME_MAX_BYTES: usize = 32;
/// The guilds in one reply of `guild.search`.
pub const SEARCH_PAGE: usize = 50;

/// The request of `guild.search`.
#[derive(Message, Clone, Debug, Default)]
#[message(name = "SocialGuildSearch")]
pub struct GuildSearch {
    /// The start of any word of the name, in any case. An empty text lists all guilds.
    pub text: String,
    /// `next` of the previous page.
    pub after: String,
}

/// The reply of `guild.search`.
#[derive(Message, Debug)]
#[message(name = "SocialGuildPage")]
pub struct GuildPage {
    /// Ordered by the part that matches.
    pub guilds: Vec<crate::ByName>,
    /// Empty on the last page.
    pub next: String,
}

#[derive(Message, Default)]
#[message(name = "SocialNames")]
pub(crate) struct Names;

#[derive(Message)]
#[message(name = "SocialClaim")]
pub(crate) struct Claim {
    pub(crate) key: String,
    pub(crate) name: String,
}

/// Lists an existing name without any check, or with `None` frees the name of this key.
#[derive(Message)]
#[message(name = "SocialRecordName")]
pub(crate) struct Record {
    pub(crate) key: String,
    pub(crate) name: Option<String>,
}

/// A name has one row for each term by which it is found, ordered by term and key.
#[derive(Message)]
#[message(name = "SocialNameEntry")]
struct Entry {
    term: String,
    key: String,
    name: String,
}

/// The first letter of a term.
#[derive(Clone, Copy)]
enum By {
    Key = b'k' as isize,
    Look = b'l' as isize,
    Name = b'n' as isize,
    Word = b'w' as isize,
}

impl By {
    fn term(self, text: impl std::fmt::Display) -> String {
        format!("{}{text}", self as u8 as char)
    }
}

pub(crate) fn register(app: &mut App) {
    app.serve(claim).serve(record).serve(search).rows::<Entry>();
}

/// The key for a name. Names that differ only in case have the same one.
pub(crate) fn key_of_name(ctx: &Ctx<'_>, prefix: &str, name: &str) -> Result<String> {
    let name = name.trim();
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "-_'".contains(c));
    if name.len() <= NAME_MAX_BYTES && name.split(' ').all(is_word) {
        return Ok(format!("{prefix}{}", name.to_lowercase()));
    }
    // The other rules depend on the version of Unicode, so regions, whose logs must replay, leave them to services.
    let name = compose(name);
    if ctx.in_force(marchland::Change::PlainRefusals) {
        (!name.is_empty()).or_refuse("the name is empty")?;
        (name.len() <= NAME_MAX_BYTES).or_refuse("the name is too long")?;
    }
    (1..=NAME_MAX_BYTES).contains(&name.len()).or_refuse(format!("a name must be 1 to {NAME_MAX_BYTES} bytes long"))?;
    Ok(format!("{prefix}{}", name.to_lowercase()))
}

/// Applies the rules for a new name and the word filter, and returns the name as it is shown.
pub(crate) fn check_new(cx: &ServiceCtx<'_>, typed: &str) -> Result<String> {
    let name = Name::parse(typed).or_else(|bad| refuse(bad.to_string()))?;
    name.check_new().or_else(|bad| refuse(bad.to_string()))?;
    cx.setting::<Chat>().map_or(Ok(()), |chat| chat.check_name(name.shown()))?;
    Ok(name.shown().to_owned())
}

/// Hashed, because a skeleton can be longer than a row's key.
fn looks(name: &str) -> [String; 2] {
    skeletons(name).map(|skeleton| By::Look.term(hash(0, skeleton.as_bytes())))
}

fn terms(key: &str, name: &str) -> Vec<String> {
    let folded = fold(name);
    let starts = [0].into_iter().chain(folded.match_indices(' ').map(|(at, _)| at + 1));
    let words = starts.map(|at| By::Word.term(&folded[at..]));
    words.chain(looks(name)).chain([By::Key.term(key), By::Name.term(&folded)]).collect()
}

/// A few names from before the rule can share a term.
fn with_term(cx: &ServiceCtx<'_>, term: &str) -> Result<Vec<Entry>> {
    Ok(cx.rows::<Entry>(term, 4)?.into_iter().filter(|entry| entry.term == term).collect())
}

/// The key of the guild with this name. A renamed guild keeps its key.
pub(crate) fn resolve(cx: &ServiceCtx<'_>, name: &str) -> Result<String> {
    let name = name.trim();
    let found = if name.len() > 2 * NAME_MAX_BYTES { Vec::new() } else { with_term(cx, &By::Name.term(fold(name)))? };
    let best = found.into_iter().max_by_key(|entry| entry.name == name);
    best.map(|entry| entry.key).or_refuse("there is no guild with this name")
}

pub(crate) fn claim(cx: &mut ServiceCtx<'_>, names: &mut Names, Claim { key, name }: Claim) -> Result {
    if cx.row::<Entry>((By::Key.term(&key), &key))?.is_some_and(|known| known.name == name) {
        return Ok(());
    }
    for look in looks(&name) {
        let is_free = with_term(cx, &look)?.iter().all(|other| other.key == key);
        is_free.or_refuse(format!("this name looks too much like that of another {}", cx.key()))?;
    }
    record(cx, names, Record { key, name: Some(name) })
}

pub(crate) fn record(cx: &mut ServiceCtx<'_>, _: &mut Names, Record { key, name }: Record) -> Result {
    if let Some(old) = cx.row::<Entry>((By::Key.term(&key), &key))? {
        terms(&key, &old.name).iter().try_for_each(|term| cx.remove_row::<Entry>((term, &key)))?;
    }
    let Some(name) = name else { return Ok(()) };
    let mut entries = terms(&key, &name).into_iter().map(|term| Entry { term, key: key.clone(), name: name.clone() });
    entries.try_for_each(|entry| cx.put_row((&entry.term, &entry.key), &entry))
}

/// Tells a list the present name of the current key.
pub(crate) fn announce(cx: &mut ServiceCtx<'_>, list: &str, name: Option<&str>) -> Result {
    let news = Record { key: cx.key().to_owned(), name: name.map(str::to_owned) };
    cx.send(To::key(record, list), news)
}

pub(crate) fn search(
    cx: &mut ServiceCtx<'_>,
    _: &mut Names,
    GuildSearch { text, after }: GuildSearch,
) -> Result<GuildPage> {
    (text.len() <= 2 * NAME_MAX_BYTES && after.len() <= 200).or_refuse("the text is too long")?;
    let prefix = if text.trim().is_empty() { By::Name } else { By::Word }.term(fold(text.trim()));
    let mut found = cx.rows::<Entry>(after.split_once('\n').unwrap_or((&prefix, "")), SEARCH_PAGE + 1)?;
    found.retain(|entry| entry.term.starts_with(&prefix));
    let next = found.get(SEARCH_PAGE).map(|first| format!("{}\n{}", first.term, first.key)).unwrap_or_default();
    found.truncate(SEARCH_PAGE);
    // Several words of one name can match.
    found.retain(|it| terms(&it.key, &it.name).iter().find(|term| term.starts_with(&prefix)) == Some(&it.term));
    Ok(GuildPage { guilds: found.into_iter().map(|entry| crate::ByName { name: entry.name }).collect(), next })
}
