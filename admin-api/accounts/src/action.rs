//! What a game master can ask for. The command line, the HTTP API and the nodes share these types.

use std::fmt;
use std::str::FromStr;

use clap::{Args, Subcommand, ValueEnum};
use jiff::{Span, SpanRelativeTo};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Problem, ProblemCode};

/// A game master's request, as nodes pass it on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Moderation {
    /// Random. Repeating a request with its id changes nothing again.
    pub id: u64,
    /// What is to be done.
    pub action: Action,
}

/// A character or an account. Exactly one field is set.
#[derive(Clone, Debug, Default, Args, Serialize, Deserialize, JsonSchema)]
#[group(required = true, multiple = false)]
#[serde(deny_unknown_fields)]
pub struct Target {
    /// The character's name.
    pub character: Option<String>,
    /// The character's id, instead of its name.
    #[arg(long)]
    pub id: Option<u64>,
    /// The username of a built-in account.
    #[arg(long, value_name = "USERNAME")]
    pub user: Option<String>,
    /// An account of any kind, as `find` shows it.
    #[arg(long)]
    pub account: Option<String>,
}

/// How long a ban or a mute lasts, such as `30m`, `7d` or `forever`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub enum Period {
    /// This many seconds.
    Seconds(u32),
    /// Until it is lifted.
    Forever,
}

const UNITS: [(char, u32); 4] = [('d', 86_400), ('h', 3600), ('m', 60), ('s', 1)];

/// The whole seconds of a duration such as `30m`, `7d` or `1h 30m`. A day has 24 hours.
#[must_use]
pub fn parse_seconds(text: &str) -> Option<u32> {
    let duration = text.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    // The library reads the comma of `1,000s` as a decimal point.
    if duration.subsec_nanos() != 0 || text.contains(',') {
        return None;
    }
    duration.as_secs().try_into().ok()
}

impl FromStr for Period {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text == "forever" {
            return Ok(Self::Forever);
        }
        let seconds = parse_seconds(text);
        seconds.map(Self::Seconds).ok_or("expected forever, or a duration such as 30m, 12h or 7d, of at most 36500d")
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::Seconds(all) = self else { return f.write_str("forever") };
        let (unit, seconds) = UNITS.into_iter().find(|(_, seconds)| all % seconds == 0).unwrap_or(('s', 1));
        write!(f, "{}{unit}", all / seconds)
    }
}

impl TryFrom<String> for Period {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Period> for String {
    fn from(period: Period) -> Self {
        period.to_string()
    }
}

/// A list of players.
#[derive(Clone, Copy, Debug, ValueEnum, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Which {
    /// Characters that are in the world.
    Online,
    /// The characters of banned accounts.
    Banned,
    /// The characters of muted accounts.
    Muted,
}

fn history_page() -> u32 {
    25
}

/// JSON has no other numbers.
fn metres(text: &str) -> Result<f32, &'static str> {
    text.parse().ok().filter(|metres: &f32| metres.is_finite()).ok_or("expected a number of metres")
}

/// One action of a game master.
#[derive(Clone, Debug, Subcommand, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Moderation")]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
#[expect(missing_docs, reason = "the help of `Target` describes that field")]
pub enum Action {
    /// Find characters and accounts by the start of a character's name, a username or an account.
    Find {
        /// The start of the name.
        text: String,
    },
    /// List the players who are online, banned or muted, a page at a time.
    List {
        /// Which players.
        #[arg(default_value = "online")]
        which: Which,
        /// Continue the list, with the `next` of its previous page.
        #[arg(long, value_name = "NEXT")]
        after: Option<String>,
    },
    /// Show an account and its characters, online or not, with their place, components and items.
    ///
    /// CHARACTER can also be a former name, unless another character has that name now.
    Show {
        #[command(flatten)]
        target: Target,
    },
    /// List what staff have done to an account and its characters, newest first.
    ///
    /// CHARACTER can also be a former name, a username, or an id in the form id:42.
    History {
        #[command(flatten)]
        target: Target,
        /// Start at this operation instead of the newest.
        #[arg(long, value_name = "ID")]
        up_to: Option<u64>,
        /// Number of operations to list, at most 100.
        #[arg(long, default_value_t = history_page())]
        #[serde(default = "history_page")]
        count: u32,
    },
    /// The first step of a comparison: returns the id under which a backup has the character.
    #[command(skip)]
    #[schemars(skip)]
    Identify { target: Target },
    /// Compares a character with what the caller has found in a backup.
    #[command(skip)]
    #[schemars(skip)]
    Compare { target: Target, saved: crate::comparison::Saved },
    /// End the session of a character, or those of an account. The player can sign in again.
    Kick {
        #[command(flatten)]
        target: Target,
        /// Shown to the player.
        #[arg(long)]
        reason: String,
    },
    /// Keep all characters of an account from chatting in this world.
    Mute {
        #[command(flatten)]
        target: Target,
        /// Such as 30m, 7d or forever.
        #[arg(long = "for", value_name = "TIME")]
        #[serde(rename = "for")]
        period: Period,
        /// Shown to the player.
        #[arg(long)]
        reason: String,
    },
    /// Lift a mute.
    Unmute {
        #[command(flatten)]
        target: Target,
        /// For the player's history.
        #[arg(long, default_value = "", hide_default_value = true)]
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reason: String,
    },
    /// End an account's sessions, and keep it out of this world.
    Ban {
        #[command(flatten)]
        target: Target,
        /// Such as 30m, 7d or forever.
        #[arg(long = "for", value_name = "TIME")]
        #[serde(rename = "for")]
        period: Period,
        /// Shown to the player.
        #[arg(long)]
        reason: String,
    },
    /// Lift a ban.
    Unban {
        #[command(flatten)]
        target: Target,
        /// For the player's history.
        #[arg(long, default_value = "", hide_default_value = true)]
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reason: String,
    },
    /// Move a character to the nearest free place, at once or when it next enters.
    Move {
        #[command(flatten)]
        target: Target,
        /// Metres east.
        #[arg(long, allow_negative_numbers = true, value_parser = metres, requires = "z")]
        #[arg(required_unless_present = "map")]
        x: Option<f32>,
        /// Metres south.
        #[arg(long, allow_negative_numbers = true, value_parser = metres, requires = "x")]
        z: Option<f32>,
        /// Metres up, in a 3D level. The character lands on the floor below, or else on the nearest one. [default: 0]
        #[arg(long, allow_negative_numbers = true, value_parser = metres, requires = "x")]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        y: Option<f32>,
        /// One of the game's maps, or `world`. Without a position, its spawn point. [default: the character's map]
        #[arg(long, value_name = "NAME")]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        map: Option<String>,
        /// For the player's history.
        #[arg(long, default_value = "", hide_default_value = true)]
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reason: String,
    },
    /// Show a notice to every player in the world.
    Announce {
        /// One line.
        text: String,
    },
    /// Rename a character. This ends its session, and the player cannot undo it.
    Rename {
        #[command(flatten)]
        target: Target,
        /// The new name.
        #[arg(long, value_name = "NAME")]
        to: String,
        /// For the player's history.
        #[arg(long, default_value = "", hide_default_value = true)]
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reason: String,
    },
    /// Bring back a deleted character before its grace period ends.
    Undelete {
        #[command(flatten)]
        target: Target,
    },
    /// Set how many characters an account may have.
    Slots {
        #[command(flatten)]
        target: Target,
        /// 1 to 32, or 0 for the world's default.
        #[arg(long, value_name = "NUMBER")]
        to: u32,
    },
    /// Let an account play during `world maintenance`. Requires the admin role.
    Staff {
        #[command(flatten)]
        target: Target,
        /// Take that right away.
        #[arg(long)]
        #[serde(default)]
        revoke: bool,
    },
    /// Issue a code with which a player can set a new password once, within a day. Requires the admin role.
    #[serde(alias = "reset-code")]
    ResetCode {
        #[command(flatten)]
        target: Target,
    },
    /// Print an account's data and that of all its characters in this world, as JSON.
    Export {
        #[command(flatten)]
        target: Target,
    },
    /// Erase an account and its characters, in all worlds if the account is built in. This cannot be undone.
    Erase {
        #[command(flatten)]
        target: Target,
        /// The account, as `show` prints it. Without it, nothing is erased.
        #[arg(long, value_name = "ACCOUNT", default_value = "", hide_default_value = true)]
        #[serde(default)]
        confirm: String,
    },
}

impl Action {
    /// Whom it is about.
    #[must_use]
    pub fn target(&self) -> Option<&Target> {
        match self {
            Self::Find { .. } | Self::List { .. } | Self::Announce { .. } => None,
            Self::Show { target }
            | Self::History { target, .. }
            | Self::Identify { target }
            | Self::Compare { target, .. }
            | Self::Kick { target, .. }
            | Self::Mute { target, .. }
            | Self::Unmute { target, .. }
            | Self::Ban { target, .. }
            | Self::Unban { target, .. }
            | Self::Move { target, .. }
            | Self::Rename { target, .. }
            | Self::Undelete { target }
            | Self::Slots { target, .. }
            | Self::Staff { target, .. }
            | Self::ResetCode { target }
            | Self::Export { target }
            | Self::Erase { target, .. } => Some(target),
        }
    }

    /// Whether it only reads.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        matches!(
            self,
            Self::Find { .. }
                | Self::List { .. }
                | Self::Show { .. }
                | Self::History { .. }
                | Self::Identify { .. }
                | Self::Compare { .. }
                | Self::Export { .. }
        )
    }

    /// The reason that the game master gave, if the action takes one.
    #[must_use]
    pub fn reason(&self) -> &str {
        if let Self::Kick { reason, .. }
        | Self::Mute { reason, .. }
        | Self::Unmute { reason, .. }
        | Self::Ban { reason, .. }
        | Self::Unban { reason, .. }
        | Self::Move { reason, .. }
        | Self::Rename { reason, .. } = self
        {
            reason
        } else {
            ""
        }
    }
}

impl Target {
    /// The refusal of a target that names no player.
    #[must_use]
    pub fn not_found(&self) -> Problem {
        let hint = "`find` searches characters, usernames and accounts";
        ProblemCode::NotFound.because(format!("there is no such character or account: {self}; {hint}"))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.character.iter().try_for_each(|name| write!(f, "{name:?}"))?;
        self.id.iter().try_for_each(|id| write!(f, "--id {id}"))?;
        self.user.iter().try_for_each(|user| write!(f, "--user {user:?}"))?;
        self.account.iter().try_for_each(|account| write!(f, "--account {account:?}"))
    }
}

impl Action {
    /// As it stands in the audit log, which outlasts an erasure. So `target` has only an id, and no name is added.
    #[must_use]
    pub fn recorded(&self, target: &Target) -> String {
        fmt::from_fn(|f| self.write_record(target, f)).to_string().trim_end().to_owned()
    }

    fn write_record(&self, target: &Target, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Find { .. } => write!(f, "find"),
            Self::List { which, .. } => write!(f, "list {}", format!("{which:?}").to_lowercase()),
            Self::Show { .. } => write!(f, "show {target}"),
            Self::History { .. } => write!(f, "history {target}"),
            Self::Identify { .. } => write!(f, "compare {target}"),
            Self::Compare { saved, .. } => write!(f, "compare {target} --backup {}", saved.backup),
            Self::Kick { .. } => write!(f, "kick {target}"),
            Self::Mute { period, .. } => write!(f, "mute {target} --for {period}"),
            Self::Unmute { .. } => write!(f, "unmute {target}"),
            Self::Ban { period, .. } => write!(f, "ban {target} --for {period}"),
            Self::Unban { .. } => write!(f, "unban {target}"),
            Self::Move { x, y, z, map, .. } => {
                write!(f, "move {target}")?;
                map.iter().try_for_each(|map| write!(f, " --map {map:?}"))?;
                x.zip(*z).map_or(Ok(()), |(x, z)| write!(f, " --x {x} --z {z}"))?;
                y.map_or(Ok(()), |y| write!(f, " --y {y}"))
            }
            Self::Announce { .. } => write!(f, "announce"),
            Self::Rename { .. } => write!(f, "rename {target}"),
            Self::Undelete { .. } => write!(f, "undelete {target}"),
            Self::Slots { to, .. } => write!(f, "slots {target} --to {to}"),
            Self::Staff { revoke, .. } => write!(f, "staff {target}{}", if *revoke { " --revoke" } else { "" }),
            Self::ResetCode { .. } => write!(f, "reset-code {target}"),
            Self::Export { .. } => write!(f, "export {target}"),
            Self::Erase { .. } => write!(f, "erase {target}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_is_a_whole_number_of_seconds() {
        let valid = ["0s", "30m", "1h 30m", "7d", "36500d", "4294967295s"].map(|text| parse_seconds(text).unwrap());
        assert_eq!(valid, [0, 1800, 5400, 604_800, 3_153_600_000, u32::MAX]);
        for text in ["", "7", "-1s", "1.5s", "1,000s", "1mo", "4294967296s", "soon"] {
            assert_eq!(parse_seconds(text), None, "{text:?}");
        }
    }
}
