//! Lists the players who are online, banned or muted. It scans, because an index would cost every sign-in a write.

use marchland_proto::cluster::{ListedPlayer, PlayerFilter, PlayerPage, PlayerQuery};
use marchland_proto::storage::{DirectoryAccount, DirectoryCharacter};
use marchland_router_core::{Key, in_force, reason};
use marchland_storage::keyed::KeyedStore;
use marchland_types::CharacterId;
use marchland_types::seam::Clock;

use super::service::DirectoryService;
use crate::keyed::group::KeyedGroup;
use crate::keyed::records::ReadError;

/// Records that one call reads.
const SCANNED_MAX: usize = 4096;
/// A page ends once it has this many.
const LISTED: usize = 100;
/// Accounts that one search for outdated sanctions reads.
const SWEPT_MAX: usize = 1024;

impl<G: KeyedGroup, K: KeyedStore, C: Clock> DirectoryService<G, K, C> {
    /// Online characters in the order of their ids, or the characters of sanctioned accounts in that of the accounts.
    pub async fn players(&self, query: &PlayerQuery) -> Result<PlayerPage, ReadError> {
        let (records, now_ms, mut page) = (self.view().records(), self.orders.clock.wall_ms(), PlayerPage::default());
        if query.filter() == PlayerFilter::Online {
            let first = Key::Character(CharacterId(query.after.parse().unwrap_or(0)));
            for (at, (_, it)) in
                records.decoded_page::<DirectoryCharacter>(&first, SCANNED_MAX + 1).await?.into_iter().enumerate()
            {
                if at == SCANNED_MAX || page.players.len() >= LISTED {
                    return Ok(PlayerPage { next: it.character.to_string(), ..page });
                }
                if it.present && it.erased_index == 0 {
                    let account = records.read(Key::Account(it.account.clone())).await?;
                    page.players.push(ListedPlayer { character: Some(it), account });
                }
            }
            return Ok(page);
        }
        let accounts =
            records.decoded_page::<DirectoryAccount>(&Key::Account(query.after.clone()), SCANNED_MAX + 1).await?;
        for (at, (key, account)) in accounts.into_iter().enumerate() {
            let Key::Account(owner) = key else { continue };
            if at == SCANNED_MAX || page.players.len() >= LISTED {
                return Ok(PlayerPage { next: owner, ..page });
            }
            let sanction = if query.filter() == PlayerFilter::Banned { &account.ban } else { &account.mute };
            if in_force(sanction, now_ms).is_none() {
                continue;
            }
            let mut list = |character| page.players.push(ListedPlayer { character, account: Some(account.clone()) });
            for id in &account.characters {
                list(self.view().character(CharacterId(*id)).await?);
            }
            if account.characters.is_empty() {
                list(Some(DirectoryCharacter { account: owner, ..DirectoryCharacter::default() }));
            }
        }
        Ok(page)
    }

    /// The accounts with a ban or a mute that has ended or names an erased character, in the page that begins at
    /// `first`. Also returns where the next page begins, which is empty after the last one.
    pub async fn outdated_sanctions(&self, first: String) -> Result<(Vec<String>, String), ReadError> {
        let (records, now_ms) = (self.view().records(), self.orders.clock.wall_ms());
        let accounts = records.decoded_page::<DirectoryAccount>(&Key::Account(first), SWEPT_MAX + 1).await?;
        let mut outdated = Vec::new();
        for (at, (key, account)) in accounts.into_iter().enumerate() {
            let Key::Account(owner) = key else { continue };
            if at == SWEPT_MAX || outdated.len() >= LISTED {
                return Ok((outdated, owner));
            }
            let has_ended = account.ban.iter().chain(&account.mute).any(|sanction| sanction.until_ms <= now_ms);
            if has_ended || self.names_erased_character(&account).await? {
                outdated.push(owner);
            }
        }
        Ok((outdated, String::new()))
    }

    async fn names_erased_character(&self, account: &DirectoryAccount) -> Result<bool, ReadError> {
        for id in Vec::from_iter(reason::named(account)) {
            if self.view().character(CharacterId(id)).await?.is_none_or(|character| character.erased_index != 0) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
