//! What a service can read from the directory about a character and its account.

use marchland_proto::storage::{DirectoryAccount, DirectoryCharacter};
use marchland_region_core::hash;
use marchland_region_core::service::Query;
use prost::Message;

use crate::{CharacterId, Result, ServiceCtx};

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
            let DirectoryAccount { characters, deleted, .. } = Message::decode(&account[..]).ok()?;
            Some(Standing {
                name: (character.erased_index == 0).then_some(character.name),
                is_deleted: character.erase_at_ms != 0,
                account: account_number(&character.account),
                siblings: characters.into_iter().chain(deleted).map(CharacterId).filter(|it| *it != id).collect(),
            })
        }))
    }

    pub(crate) fn is_erased(&self, id: CharacterId) -> Result<bool> {
        Ok(self.standing(id)?.is_some_and(|it| it.name.is_none()))
    }
}
