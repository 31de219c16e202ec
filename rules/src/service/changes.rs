//! Finds the keys that know a character, and passes the directory's news of it on to them.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::storage::CharacterNews;
use marchland_region_core::GroupId;
use marchland_region_core::service::{Query, Space, subscriptions_key};

use super::{Catalogue, ServiceCtx};
use crate::limits::ROWS_READ_MAX;
use crate::mail::{Address, Mail};
use crate::stored::encode;
use crate::{Bytes, Change, CharacterId, Message, Result};

/// A character was renamed or erased. See [`App::on_character_changed`](crate::App::on_character_changed).
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandCharacterChanged")]
pub struct CharacterChanged {
    /// The character.
    pub id: CharacterId,
    /// Its new name. `None` if it is gone for good, so that whatever refers to it should be removed.
    pub name: Option<String>,
}

/// See [`App::on_character_event`](crate::App::on_character_event).
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandCharacterEvent")]
pub struct CharacterEvent {
    /// The character.
    pub id: CharacterId,
    /// What has happened to it.
    pub fate: Fate,
}

/// A change in a character's life.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandFate")]
pub enum Fate {
    /// Its grace period has begun. Hide its data, but keep it.
    Deleted,
    /// It is back before the end of its grace period.
    Undeleted,
    /// By its player or by a game master.
    Renamed {
        /// The previous name.
        from: String,
        /// The new one.
        to: String,
    },
    /// It is gone for good. Remove its name and whatever its player wrote.
    Erased {
        /// Whether its whole account was erased.
        with_account: bool,
    },
}

/// Has one stateless key in every group.
#[derive(Message, Default)]
#[message(name = "MarchlandNews")]
pub(super) struct News;

#[derive(Message)]
#[message(name = "MarchlandSpread")]
struct Spread {
    event: CharacterEvent,
    group: u64,
    after: Option<Address>,
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(spread);
}

fn tracked_key(id: CharacterId, address: &[u8]) -> Bytes {
    Space::Tracked.key(&[&id.0.to_be_bytes(), address])
}

/// Tells one page of keys. A group's messages to itself stay in order, so each key gets events in order.
fn spread(cx: &mut ServiceCtx<'_>, _: &mut News, Spread { event, group, after }: Spread) -> Result {
    let (watchers, is_erased) = (cx.watchers::<CharacterEvent>(), matches!(event.fate, Fate::Erased { .. }));
    let keys = cx.keys_knowing(GroupId(group), event.id, &watchers, after, ROWS_READ_MAX)?;
    for to in &keys {
        if is_erased {
            cx.write(tracked_key(event.id, &to.bytes()), None);
        }
        if watchers.contains(&to.service) {
            cx.post_always(&Mail::encoded(to.clone(), CharacterEvent::CODE, encode(&event).into()));
        }
    }
    if let Some(last) = keys.get(ROWS_READ_MAX - 1) {
        let rest = Mail::new::<News, _>("", &Spread { event, group, after: Some(last.clone()) });
        cx.out.posts.push((GroupId(group), rest.encode().into()));
    } else if is_erased {
        cx.write(subscriptions_key(event.id), None);
    }
    Ok(())
}

impl ServiceCtx<'_> {
    /// Notes that this key stores something about a character, such as its name or text. The key then gets the
    /// character's [events](crate::App::on_character_event), and is asked for its
    /// [export](crate::App::on_character_export). If the character is already erased, that event comes again.
    pub fn track(&mut self, id: CharacterId) -> Result {
        let key = tracked_key(id, &self.mail.to.bytes());
        if self.record(&key)?.is_some() {
            return Ok(());
        }
        if !self.is_erased(id)? {
            self.write(key, Some(Bytes::from_static(&[1])));
        } else if self.watchers::<CharacterEvent>().contains(&self.mail.to.service) {
            let event = CharacterEvent { id, fate: Fate::Erased { with_account: true } };
            self.post_always(&Mail::encoded(self.mail.to.clone(), CharacterEvent::CODE, encode(&event).into()));
        }
        Ok(())
    }

    /// Undoes [`ServiceCtx::track`]. An erasure does that by itself.
    pub fn untrack(&mut self, id: CharacterId) {
        self.write(tracked_key(id, &self.mail.to.bytes()), None);
    }

    /// The services that handle `M`.
    pub(crate) fn watchers<M: Message>(&self) -> BTreeSet<u32> {
        let handlers = self.rules.app.services.handlers.keys();
        handlers.filter(|it| it.message == M::CODE && !it.is_returned).map(|it| it.service).collect()
    }

    /// The keys of these services in the group `own` that are a character's id, or that it is subscribed to.
    pub(crate) fn keys_of(&self, own: GroupId, id: CharacterId, services: &BTreeSet<u32>) -> Result<Vec<Address>> {
        let by_id = services.iter().map(|&service| Address { service, key: id.to_string() });
        let mut keys: Vec<_> = by_id.filter(|to| self.group_of(to.hash()) == own).collect();
        for (topic, _) in self.subscriptions(id)?.topics.iter().filter_map(|topic| Address::split(topic)) {
            if services.contains(&topic.service) && !keys.contains(&topic) {
                keys.push(topic);
            }
        }
        Ok(keys)
    }

    /// One page of those keys, and of the keys of any service that track the character.
    pub(crate) fn keys_knowing(
        &self,
        own: GroupId,
        id: CharacterId,
        services: &BTreeSet<u32>,
        after: Option<Address>,
        limit: usize,
    ) -> Result<Vec<Address>> {
        let from = after.map(|after| [after.bytes(), vec![0]].concat()).unwrap_or_default();
        let (prefix, end) = (tracked_key(id, &[]).len(), tracked_key(id, &[u8::MAX; 5]));
        let tracked = self.read(Query::Range(tracked_key(id, &from), end, limit))?;
        let mut keys = self.keys_of(own, id, services)?;
        keys.extend(tracked.iter().filter_map(|(key, _)| Some(Address::split(&key[prefix..])?.0)));
        for (&service, names) in &self.rules.app.services.tracking_all {
            let all = names(self).into_iter().map(|key| Address { service, key });
            keys.extend(all.filter(|to| self.group_of(to.hash()) == own));
        }
        let mut ordered: BTreeMap<_, _> = keys.into_iter().map(|key| (key.bytes(), key)).collect();
        Ok(ordered.split_off(&from).into_values().take(limit).collect())
    }

    /// Every group gets the news, and tells its own keys.
    pub(crate) fn pass_on(&mut self, own: GroupId, news: &CharacterNews) -> Result {
        let (id, name) = (CharacterId(news.character), Some(news.name.clone()).filter(|name| !name.is_empty()));
        let fate = match name.clone() {
            None => Fate::Erased { with_account: !news.account_remains },
            Some(_) if news.deleted => Fate::Deleted,
            Some(_) if news.undeleted => Fate::Undeleted,
            Some(to) => Fate::Renamed { from: news.old_name.clone(), to },
        };
        let keys = self.keys_of(own, id, &self.watchers::<CharacterChanged>())?;
        spread(self, &mut News, Spread { event: CharacterEvent { id, fate }, group: own.0, after: None })?;
        let is_erased = name.is_none();
        let change = Bytes::from(encode(&CharacterChanged { id, name }));
        if !news.deleted && !news.undeleted {
            for to in keys {
                self.post_always(&Mail::encoded(to, CharacterChanged::CODE, change.clone()));
            }
        }
        // Last, so that the hooks still find the data.
        if is_erased && self.in_force(Change::PersonalKeys) {
            self.erase_personal_keys(id)?;
        }
        Ok(())
    }
}
