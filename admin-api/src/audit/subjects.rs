//! Finds the players that an audit record is about, and puts their present names into its texts.
//!
//! A record has ids instead of names, because it outlasts renames and erasures. They are read from its text, so the
//! records of every release are understood.

use marchland_accounts::Target;
use marchland_proto::cluster::OperationFilter;
use marchland_proto::storage::{DirectoryCharacter, OperationOrder};

/// Begins the command of a record of a read. No command of a game can begin so.
pub(crate) const LOOKUP: &str = "(lookup) ";
/// The same for work that a node does on request, such as a backup.
pub(crate) const TASK: &str = "(task) ";
const READING_VERBS: [&str; 6] = ["find", "list", "show", "compare", "export", "history"];

/// A player whose history lists a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// By its id.
    Character(u64),
    /// By a hash of its id.
    Account(u64),
}

impl Subject {
    /// Those that a filter selects. None if it selects every player.
    #[must_use]
    pub fn selected_by(filter: &OperationFilter) -> Vec<Self> {
        let account = (!filter.account.is_empty()).then(|| Self::Account(account_hash(&filter.account)));
        filter.characters.iter().copied().map(Self::Character).chain(account).collect()
    }

    /// Those that a change has as its target, or as a whole argument. A mention in a reason does not count.
    #[must_use]
    pub fn of(order: &OperationOrder) -> Vec<Self> {
        if is_lookup(order) {
            return Vec::new();
        }
        let stored = order.progress.as_ref().map(|progress| progress.account).filter(|hash| *hash != 0);
        let accounts = stored.into_iter().chain(target_account(order).as_deref().map(account_hash));
        let is_subject = |it: &Mention<'_>| {
            let (before, after) = (it.before.trim_end_matches(' '), it.after);
            let is_target = before.split(' ').count() == 2 && (before.ends_with(" on") || before.ends_with(" for"));
            let is_argument = before.ends_with('"') && after.starts_with('"') && !before.ends_with(r#""reason":""#);
            is_target || is_argument
        };
        let characters = match PlayerCommand::parse(&order.command) {
            Some(command) => Vec::from_iter(command.target.id),
            None if order.command.starts_with("player ") || order.command.starts_with("world ") => Vec::new(),
            None => mentions(&order.command).filter(is_subject).map(|it| it.id).collect(),
        };
        characters.into_iter().map(Self::Character).chain(accounts.map(Self::Account)).collect()
    }
}

pub(crate) fn account_hash(account: &str) -> u64 {
    u64::from_le_bytes(crate::token::digest(account).as_chunks().0[0])
}

/// Whether a record is of a read, which has changed nothing.
#[must_use]
pub fn is_lookup(order: &OperationOrder) -> bool {
    let verb = order.command.strip_prefix("player ").and_then(|rest| rest.split(' ').next());
    order.command.starts_with(LOOKUP) || verb.is_some_and(|verb| READING_VERBS.contains(&verb))
}

/// The account that a game master's action names instead of a character.
#[must_use]
pub fn target_account(order: &OperationOrder) -> Option<String> {
    PlayerCommand::parse(&order.command)?.target.account
}

/// The ids of all characters in the texts of a record.
pub fn mentioned_characters(order: &OperationOrder) -> impl Iterator<Item = u64> {
    let note = order.progress.as_ref().map_or("", |progress| progress.note.as_str());
    [order.command.as_str(), order.reason.as_str(), note].into_iter().flat_map(mentions).map(|mention| mention.id)
}

/// A text for people. The ids of erased characters stay.
#[must_use]
pub fn with_names(text: &str, characters: &[DirectoryCharacter]) -> String {
    if let Some(PlayerCommand { verb, target: Target { account: Some(account), .. }, options }) =
        PlayerCommand::parse(text)
    {
        let names = Vec::from_iter(characters.iter().filter(|it| it.account == account).map(|it| it.name.as_str()));
        if !names.is_empty() {
            return format!("player {verb} the account of {}{options}", names.join(", "));
        }
    }
    let (mut named, mut done) = (String::new(), 0);
    for Mention { before, id, after } in mentions(text) {
        if let Some(character) = characters.iter().find(|it| it.character == id) {
            named += &before[done..];
            named += &character.name;
            done = text.len() - after.len();
        }
    }
    named + &text[done..]
}

/// `<id:7>`, `id:7` or `--id 7`, with all the text on either side.
struct Mention<'a> {
    before: &'a str,
    id: u64,
    after: &'a str,
}

fn mentions(text: &str) -> impl Iterator<Item = Mention<'_>> {
    text.match_indices("id").filter_map(|(at, _)| {
        let (before, rest) = (&text[..at], &text[at + 2..]);
        let (before, number) = match before.strip_suffix("--") {
            Some(before) => (before, rest.strip_prefix(' ')?),
            None if before.ends_with(char::is_alphanumeric) => return None,
            None => (before, rest.strip_prefix(':')?),
        };
        let after = number.trim_start_matches(|c: char| c.is_ascii_digit());
        let id = number[..number.len() - after.len()].parse().ok()?;
        let (before, after) = before.strip_suffix('<').zip(after.strip_prefix('>')).unwrap_or((before, after));
        Some(Mention { before, id, after })
    })
}

/// A game master's action on a target, such as `player mute "Ada" --for 1h`.
pub(crate) struct PlayerCommand<'a> {
    pub(crate) verb: &'a str,
    pub(crate) target: Target,
    pub(crate) options: &'a str,
}

impl<'a> PlayerCommand<'a> {
    pub(crate) fn parse(command: &'a str) -> Option<Self> {
        let (verb, rest) = command.strip_prefix("player ")?.split_once(' ')?;
        if matches!(verb, "find" | "announce") {
            return None;
        }
        let (target, options) = if let Some(rest) = rest.strip_prefix("--id ") {
            let (id, options) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
            (Target { id: Some(id.parse().ok()?), ..Target::default() }, options)
        } else if let Some(rest) = rest.strip_prefix("--user ") {
            let (user, options) = unquote(rest)?;
            (Target { user: Some(user), ..Target::default() }, options)
        } else if let Some(rest) = rest.strip_prefix("--account ") {
            let (account, options) = unquote(rest)?;
            (Target { account: Some(account), ..Target::default() }, options)
        } else {
            let (character, options) = unquote(rest)?;
            (Target { character: Some(character), ..Target::default() }, options)
        };
        Some(Self { verb, target, options })
    }
}

/// Reads a string as `{:?}` writes it, and returns it with the rest. The record's limit may have cut off its end.
pub(crate) fn unquote(text: &str) -> Option<(String, &str)> {
    let mut chars = text.strip_prefix('"')?.chars();
    let mut unquoted = String::new();
    while let Some(next) = chars.next() {
        match next {
            '"' => break,
            '\\' => match chars.next() {
                Some('u') => {
                    let digits = String::from_iter(chars.by_ref().skip(1).take_while(|digit| *digit != '}'));
                    unquoted.extend(u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32));
                }
                Some('n' | 'r' | 't' | '0') => unquoted.push(' '),
                escaped => unquoted.extend(escaped),
            },
            plain => unquoted.push(plain),
        }
    }
    Some((unquoted, chars.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(command: &str) -> OperationOrder {
        OperationOrder { command: command.into(), reason: "for <id:9>".into(), ..OperationOrder::default() }
    }

    #[test]
    fn a_record_belongs_to_its_target_but_not_to_a_player_in_its_reason() {
        let cases: [(&str, &[u64]); 10] = [
            ("player ban --id 12 --for 7d", &[12]),
            ("player show --id 12", &[]),
            (r#"player announce "<id:12>""#, &[]),
            (r#"goods.grant on id:3 {"asset":"coin","reason":"<id:4>"}"#, &[3]),
            (r#"goods.cancel on <id:3> {"id":5}"#, &[3]),
            (r#"goods.hand_out on 8 {"id":8,"to":"<id:6>"}"#, &[6]),
            (r#"gift for id:2 {"text":"a gift for <id:5>"}"#, &[2]),
            (r#"bid on auction {"lot":"grid:7"}"#, &[]),
            ("lookup on id:2", &[2]),
            ("(lookup) entity show on id:2", &[]),
        ];
        for (command, ids) in cases {
            let expected = Vec::from_iter(ids.iter().copied().map(Subject::Character));
            assert_eq!(Subject::of(&record(command)), expected, "{command}");
        }
        let by_account = record(r#"player mute --account "a\"b" --for 1h"#);
        assert_eq!(Subject::of(&by_account), [Subject::Account(account_hash("a\"b"))]);
    }

    #[test]
    fn ids_become_names_once_and_unknown_ones_stay() {
        let character = |character, name: &str| DirectoryCharacter {
            character,
            name: name.into(),
            account: "a1".into(),
            ..DirectoryCharacter::default()
        };
        let all = [character(1, "id:12"), character(12, "Ада")];
        let cases = [
            ("player ban --id 12 --for 7d", "player ban Ада --for 7d"),
            ("<id:1> and id:12, not <id:123> or paid:12", "id:12 and Ада, not <id:123> or paid:12"),
            (r#"player unban --account "a1""#, "player unban the account of id:12, Ада"),
            (r#"player unban --account "b2""#, r#"player unban --account "b2""#),
        ];
        for (text, named) in cases {
            assert_eq!(with_names(text, &all), named);
        }
    }
}
