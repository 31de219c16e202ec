//! Passes the directory's news of a renamed or erased character on to the keys that may know it.

use std::collections::BTreeSet;

use marchland_proto::storage::CharacterNews;
use marchland_region_core::GroupId;
use marchland_region_core::service::subscriptions_key;

use super::mail::{Address, Mail};
use super::{ServiceCtx, encode};
use crate::{CharacterId, Message, Result};

/// A character was renamed or erased. See [`App::on_character_changed`](crate::App::on_character_changed).
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandCharacterChanged")]
pub struct CharacterChanged {
    /// The character.
    pub id: CharacterId,
    /// Its new name. `None` if it is gone for good, so that whatever refers to it should be removed.
    pub name: Option<String>,
}

impl ServiceCtx<'_> {
    /// Every group gets the news, and tells its own keys.
    pub(super) fn pass_on(&mut self, own: GroupId, news: &CharacterNews) -> Result {
        let id = CharacterId(news.character);
        let change = CharacterChanged { id, name: Some(news.name.clone()).filter(|name| !name.is_empty()) };
        let handlers = self.rules.app.services.handlers.keys();
        let watchers = handlers.filter(|it| it.message == CharacterChanged::CODE && !it.is_returned);
        let watchers: BTreeSet<_> = watchers.map(|it| it.service).collect();
        let by_id = watchers.iter().map(|&service| Address { service, key: id.to_string() });
        let mut keys: Vec<_> = by_id.filter(|to| self.rules.group_of(self.conditions.world, to) == own).collect();
        for (topic, _) in self.subscriptions(id)?.topics.iter().filter_map(|topic| Address::split(topic)) {
            if watchers.contains(&topic.service) && !keys.contains(&topic) {
                keys.push(topic);
            }
        }
        for to in keys {
            self.post_always(&Mail::encoded(to, CharacterChanged::CODE, encode(&change).into()));
        }
        if change.name.is_none() {
            self.write(subscriptions_key(id), None);
        }
        Ok(())
    }
}
