//! Compares a character with its state in a backup.
//!
//! The caller has the backup but not the game's rules, so it only finds the character's record. A node decodes that,
//! and only for a character that still exists.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use marchland_proto::storage::{ChannelMessage, DirectoryCharacter, RecordPage, VaultCharacter};
pub use marchland_region_core::RESTORE_COMMAND;
use marchland_region_core::{CharacterSearch, Dossier, Restorable};
use marchland_router_core::Key;
use marchland_types::CharacterId;
use prost::Message;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::moderation::shown;
use crate::{Api, Problem, ProblemCode};

/// Collects what a backup has of one character.
pub struct Search {
    id: CharacterId,
    /// The directory's entry.
    pub entry: Option<DirectoryCharacter>,
    /// The search for its record.
    pub record: CharacterSearch,
}

/// A character in a backup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Saved {
    pub(crate) backup: u32,
    /// With the account, this distinguishes the characters that have one id in different worlds or lineages.
    created_ms: u64,
    account: String,
    /// In base64.
    record: String,
}

impl Search {
    /// A search that has found nothing yet.
    #[must_use]
    pub fn new(id: CharacterId) -> Self {
        Self { id, entry: None, record: CharacterSearch::new(id) }
    }

    /// Searches a page of the directory or a vault.
    pub fn page(&mut self, RecordPage { keys, values, .. }: RecordPage) -> Result<(), prost::DecodeError> {
        for (key, value) in keys.iter().zip(values) {
            match Key::decode(key) {
                Ok(Key::Character(id)) if id == self.id => self.entry = Some(DirectoryCharacter::decode(value)?),
                Ok(Key::Kept(id)) if id == self.id => self.record.held = Some(VaultCharacter::decode(value)?.record),
                Ok(Key::Posted(..)) => self.record.message(&ChannelMessage::decode(value)?),
                _ => {}
            }
        }
        Ok(())
    }

    /// `None` if the backup with this number does not have the character, or it was erased by then.
    #[must_use]
    pub fn finish(self, backup: u32) -> Option<Saved> {
        let DirectoryCharacter { created_ms, account, .. } = self.entry.filter(|it| it.erased_index == 0)?;
        Some(Saved { backup, created_ms, account, record: STANDARD.encode(self.record.finish()?.put()) })
    }
}

/// A character in a backup and now.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Comparison {
    /// The character's id.
    pub id: u64,
    /// Its current name.
    pub name: String,
    /// Whether it is in its grace period now.
    pub deleted: bool,
    /// The game's own components by name, including the unchanged ones.
    pub components: BTreeMap<String, ComparedComponent>,
    /// The assets whose count differs.
    pub goods: BTreeMap<String, ComparedAsset>,
    /// The ids of the unique items that it no longer carries. As text, because JavaScript would round them.
    pub missing_items: Vec<String>,
}

/// Both values are in the form of the current rules, and `null` if the character lacks the component.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ComparedComponent {
    /// In the backup.
    pub then: Value,
    /// In the running world.
    pub now: Value,
    /// Why it cannot be restored.
    pub refusal: Option<String>,
    /// The value for [`RESTORE_COMMAND`].
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub stored: String,
}

/// How much of an asset a character has.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ComparedAsset {
    /// In the backup.
    pub then: u64,
    /// In the running world.
    pub now: u64,
}

impl Api {
    pub(crate) async fn compare(&self, character: &DirectoryCharacter, saved: Saved) -> Result<Comparison, Problem> {
        if character.erased_index != 0
            || (character.created_ms, &character.account) != (saved.created_ms, &saved.account)
        {
            return Err(
                ProblemCode::Refused.because("the backup is of another world, in which this id is another character")
            );
        }
        let then = self.backend.describe(STANDARD.decode(saved.record).unwrap_or_default()).await;
        let then =
            then.ok_or_else(|| ProblemCode::Refused.because("these rules cannot read the backup's character"))?;
        let now = self.backend.dossier(character).await;
        let now = now.ok_or_else(|| ProblemCode::Unavailable.because("the character cannot be read now"))?;
        let (id, name, deleted) = (character.character, character.name.clone(), character.erase_at_ms != 0);
        Ok(Comparison { id, name, deleted, ..differences(&then, &now) })
    }
}

fn differences(then: &Dossier, now: &Dossier) -> Comparison {
    let mut all = Comparison::default();
    for ((name, bytes, json), restorable) in then.components.iter().zip(&then.restorable) {
        let refusal = match restorable {
            Restorable::Internal => continue,
            Restorable::No(why) => Some((*why).to_owned()),
            Restorable::Yes => json.is_none().then(|| "these rules cannot read its value".to_owned()),
        };
        let component =
            ComparedComponent { then: shown(bytes, json), now: Value::Null, refusal, stored: hex::encode(bytes) };
        all.components.insert(name.clone(), component);
    }
    for ((name, bytes, json), restorable) in now.components.iter().zip(&now.restorable) {
        if *restorable != Restorable::Internal {
            let new = || ComparedComponent { refusal: Some("it is not in the backup".into()), ..Default::default() };
            all.components.entry(name.clone()).or_insert_with(new).now = shown(bytes, json);
        }
    }
    for (asset, _) in then.goods.iter().chain(&now.goods) {
        let count =
            |it: &Dossier| it.goods.iter().filter(|lot| lot.0 == *asset).map(|lot| lot.1).fold(0, u64::saturating_add);
        all.goods.insert(asset.clone(), ComparedAsset { then: count(then), now: count(now) });
    }
    all.goods.retain(|_, asset| asset.then != asset.now);
    let missing = then.items.iter().filter(|old| now.items.iter().all(|it| it.item != old.item));
    Comparison { missing_items: missing.map(|it| it.item.0.to_string()).collect(), ..all }
}
