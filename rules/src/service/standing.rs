//! What a service can read from the directory about a character and its account.

use marchland_proto::storage::{DirectoryAccount, DirectoryCharacter};
use marchland_region_core::hash;
use marchland_region_core::service::Query;
use prost::Message;

use crate::{CharacterId, OrRefuse, Result, ServiceCtx, Time};

/// A character as the directory has it now.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Standing {
    /// `None` if it was erased.
    pub name: Option<String>,
    /// Whether it is in its grace period.
    pub is_deleted: bool,
    /// The same for all characters of one account. Do not show it to players.
    pub account: u64,
    /// The account's other characters, including the deleted ones.
    pub siblings: Vec<CharacterId>,
    /// By the directory's clock.
    pub created: Time,
    pub(crate) has_entered: bool,
    pub(crate) is_account_deleted: bool,
}

/// A provider's account can be an email address, which services must not store.
pub(crate) fn account_number(account: &str) -> u64 {
    hash(0, account.as_bytes())
}

impl ServiceCtx<'_> {
    /// `None` if the directory has never had this character.
    pub fn standing(&self, id: CharacterId) -> Result<Option<Standing>> {
        Ok(self.read(Query::Standing(id))?.first().and_then(|(character, account)| {
            let character = DirectoryCharacter::decode(&character[..]).ok()?;
            let DirectoryAccount { characters, deleted, is_deleted, .. } = Message::decode(&account[..]).ok()?;
            Some(Standing {
                name: (character.erased_index == 0).then_some(character.name),
                created: Time::from_unix_ms(character.created_ms),
                has_entered: character.located_index != 0,
                is_account_deleted: is_deleted,
                is_deleted: character.erase_at_ms != 0,
                account: account_number(&character.account),
                siblings: characters.into_iter().chain(deleted).map(CharacterId).filter(|it| *it != id).collect(),
            })
        }))
    }

    /// The region in which the directory last saw a character. It can be a moment behind a crossing, and it does not
    /// show whether the character is online.
    pub fn region_of(&self, id: CharacterId) -> Result<Option<u32>> {
        let found = self.read(Query::Region(id))?.first().and_then(|(region, _)| region.first_chunk().copied());
        Ok(found.map(u32::from_be_bytes).filter(|region| *region != 0))
    }

    /// The character that the key of a command names, by its name or as `id:7`. An id also finds an erased one.
    pub fn named_character(&self) -> Result<CharacterId> {
        let found = match self.key().strip_prefix("id:").and_then(|id| id.parse().ok()).map(CharacterId) {
            Some(id) => self.standing(id)?.map(|_| id),
            None => self.find(self.key())?.map(|found| found.id),
        };
        found.or_refuse(format!("there is no character {:?}", self.key()))
    }

    /// Whether a character or its account is deleted or erased, so that nothing should be sold to it.
    pub fn is_deleted(&self, id: CharacterId) -> Result<bool> {
        Ok(self.standing(id)?.is_none_or(|it| it.name.is_none() || it.is_deleted || it.is_account_deleted))
    }

    /// A character's name for staff. An erased one is called by its id.
    pub fn display_name(&self, id: CharacterId) -> Result<String> {
        Ok(self.character(id)?.map_or_else(|| format!("id:{id}"), |found| found.name))
    }

    pub(crate) fn is_erased(&self, id: CharacterId) -> Result<bool> {
        Ok(self.standing(id)?.is_some_and(|it| it.name.is_none()))
    }
}
