//! Changes and finds characters on a directory's leader, for the selection screen and for game masters.

use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::codes::Code;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{
    CharacterOrder, DirectoryAccount, DirectoryAnswer, DirectoryCharacter, DirectoryUpkeep, Maintenance,
    NameReservation,
};
use marchland_router_core::{Key, Name, excluding, fold, former_name_key, skeleton_hashes};
use marchland_storage::keyed::KeyedStore;
use marchland_types::CharacterId;
use marchland_types::seam::Clock;
use prost::Message;

use super::service::DirectoryService;
use crate::keyed::group::KeyedGroup;
use crate::keyed::orders::OrderError;
use crate::keyed::records::ReadError;

/// Matches of each kind that one search returns.
pub(crate) const SEARCH_MAX: usize = 20;

impl From<ReadError> for OrderError {
    fn from(error: ReadError) -> Self {
        Self::Fault(error.to_string())
    }
}

impl<G: KeyedGroup, K: KeyedStore, C: Clock> DirectoryService<G, K, C> {
    /// Commits an order, with the name in it checked and folded. Leaders only.
    pub async fn change_characters(&self, mut order: CharacterOrder) -> Result<DirectoryAnswer, OrderError> {
        if let Some(What::Create(new) | What::Rename(new)) = &mut order.what {
            let stored = self.stored_names.current(self.group(), self.view().records()).await?;
            match Name::parse(&new.name).and_then(|name| Ok((stored.find(&new.name)?.key, name))) {
                Ok((key, name)) => (new.name, new.folded_name) = (name.shown().to_owned(), key),
                Err(bad) => {
                    let reason = bad.to_string();
                    return Ok(DirectoryAnswer { code: Code::BadName as u32, reason, ..DirectoryAnswer::default() });
                }
            }
            new.skeletons = skeleton_hashes(&new.name);
        }
        let Some(_call) = self.orders.call().await else { return Err(OrderError::Busy("too many calls".into())) };
        self.order(Body::Characters(order)).await
    }

    /// The characters that a query finds, and the account of the first one or the one that it names. Leaders only.
    pub async fn find_characters(
        &self,
        query: Query,
    ) -> Result<(Vec<DirectoryCharacter>, DirectoryAccount), OrderError> {
        let (view, records) = (self.view(), self.view().records());
        let account_of = async |name: String| records.read::<DirectoryAccount>(Key::Account(name)).await;
        let all_of = |account: DirectoryAccount| account.characters.into_iter().chain(account.deleted);
        let (ids, owner): (Vec<u64>, _) = match query {
            Query::Account(owner) => {
                (account_of(owner.clone()).await?.into_iter().flat_map(all_of).collect(), Some(owner))
            }
            Query::Character(id) => (vec![id], None),
            Query::Name(typed) => {
                let stored = self.stored_names.current(self.group(), records).await?;
                let key = stored.find(&typed).map(|name| name.key).unwrap_or_default();
                (Vec::from_iter(view.character_named(&key).await?.map(|found| found.character)), None)
            }
            Query::FormerName(typed) => {
                let last = records.read::<NameReservation>(former_name_key(&fold(typed.trim()))).await?;
                (Vec::from_iter(last.map(|last| last.character)), None)
            }
            Query::Search(text) => {
                let named = records.search(&Key::Name(fold(&text)), SEARCH_MAX).await?.into_iter();
                let named = named.filter_map(|id| Some(u64::from_be_bytes(id[..].try_into().ok()?)));
                let accounts = records.search(&Key::Account(text), SEARCH_MAX).await?.into_iter();
                let owned = accounts.filter_map(|account| DirectoryAccount::decode(account).ok()).flat_map(all_of);
                let mut ids: Vec<_> = named.collect();
                ids.extend(Vec::from_iter(owned.filter(|id| !ids.contains(id)).take(SEARCH_MAX)));
                (ids, None)
            }
        };
        let mut characters = Vec::new();
        for id in ids {
            characters.extend(view.character(CharacterId(id)).await?.filter(|found| found.erased_index == 0));
        }
        let owner = owner.or_else(|| characters.first().map(|first| first.account.clone()));
        Ok((characters, account_of(owner.unwrap_or_default()).await?.unwrap_or_default()))
    }

    /// The progress of the leader's background work, as this replica knows it. `None` until the directory is raised.
    pub async fn upkeep(&self) -> Result<Option<DirectoryUpkeep>, ReadError> {
        self.view().records().read(Key::Upkeep).await
    }

    /// The world's maintenance, as this replica knows it.
    pub async fn maintenance(&self) -> Result<Option<Maintenance>, ReadError> {
        self.view().records().read(Key::Maintenance).await
    }

    /// The characters that are in the world. It reads the record of every character.
    pub async fn present(&self) -> Result<Vec<DirectoryCharacter>, ReadError> {
        let mut present = Vec::new();
        let keep = |_, character: DirectoryCharacter| present.extend(character.present.then_some(character));
        self.view().records().each(&Key::Character(CharacterId(0)), keep).await?;
        Ok(present)
    }

    /// The notice for an account that maintenance keeps out of the world now.
    pub async fn excluding(&self, account: &str) -> Result<Option<String>, ReadError> {
        let account = self.view().records().read(Key::Account(account.to_owned())).await?.unwrap_or_default();
        Ok(excluding(self.maintenance().await?, &account))
    }

    /// The orders that erase the first few characters whose grace period is over.
    pub async fn due_erasures(&self) -> Result<Vec<CharacterOrder>, ReadError> {
        let now_ms = self.orders.clock.wall_ms();
        let order = |(key, account): (Key, bytes::Bytes)| match key {
            Key::Doomed(due_ms, character) if due_ms <= now_ms => Some(CharacterOrder {
                // Whichever leader gives it, it is the same order.
                request_id: due_ms.rotate_left(24) ^ character.0,
                account: String::from_utf8_lossy(&account).into_owned(),
                character: character.0,
                what: Some(What::EraseDue(true)),
                ..CharacterOrder::default()
            }),
            _ => None,
        };
        let first = self.view().records().page(&Key::Doomed(0, CharacterId(0)), 64).await?;
        Ok(first.into_iter().filter_map(order).collect())
    }
}
