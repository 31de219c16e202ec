//! The rules for account names, an account's slots, and its sanctions.

use marchland_proto::storage::{DirectoryAccount, Maintenance, Sanction};
pub use marchland_types::limits::CHARACTERS_PER_ACCOUNT_MAX;

/// Longest name of an account, in bytes of UTF-8. Long enough for an address or another system's id.
pub const ACCOUNT_MAX_BYTES: usize = 64;

/// Starts the handle `notice POSITION ACCOUNT`, which tells all worlds to look at a built-in account again. Positions
/// sort in the order of their commits.
pub const NOTICE_HANDLE: &str = "notice ";

/// Why a text cannot be an account.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadAccount {
    /// Empty, or more than [`ACCOUNT_MAX_BYTES`].
    #[error("account of {found} bytes, 1 to {ACCOUNT_MAX_BYTES} expected")]
    Length {
        /// Bytes found.
        found: usize,
    },
    /// A control character.
    #[error("account contains the control character U+{0:04X}")]
    Control(u32),
}

/// Refuses what cannot be an account. Accounts are compared byte for byte.
pub fn check_account(account: &str) -> Result<(), BadAccount> {
    if account.is_empty() || account.len() > ACCOUNT_MAX_BYTES {
        return Err(BadAccount::Length { found: account.len() });
    }
    match account.chars().find(|c| c.is_control()) {
        Some(c) => Err(BadAccount::Control(c as u32)),
        None => Ok(()),
    }
}

/// How many live characters an account may have, in a world whose default is `default`. 0 stands for the most.
#[must_use]
pub fn slots_of(account: &DirectoryAccount, default: u32) -> usize {
    let set = [account.granted_slots, default].into_iter().find(|slots| *slots != 0);
    set.map_or(CHARACTERS_PER_ACCOUNT_MAX, |slots| CHARACTERS_PER_ACCOUNT_MAX.min(slots as usize))
}

/// Whether an account has more characters than it was allowed when it got the last one. Its slots may be fewer by now.
#[must_use]
pub fn exceeds_slots(account: &DirectoryAccount) -> bool {
    account.characters.len() > slots_of(&DirectoryAccount::default(), account.checked_slots)
}

/// A ban or a mute, unless it has expired.
#[must_use]
pub fn in_force(sanction: &Option<Sanction>, now_ms: u64) -> Option<&Sanction> {
    sanction.as_ref().filter(|sanction| now_ms < sanction.until_ms)
}

/// The notice for an account that may not play during this maintenance.
#[must_use]
pub fn excluding(maintenance: Option<Maintenance>, account: &DirectoryAccount) -> Option<String> {
    maintenance.filter(|it| it.is_closed || !account.staff).map(|it| it.notice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_and_control_characters_are_checked() {
        assert_eq!(check_account("anna@example.org"), Ok(()));
        assert_eq!(check_account(""), Err(BadAccount::Length { found: 0 }));
        assert_eq!(check_account(&"x".repeat(65)), Err(BadAccount::Length { found: 65 }));
        assert_eq!(check_account("a\nb"), Err(BadAccount::Control(10)));
    }
}
