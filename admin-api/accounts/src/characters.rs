//! The routes of the character selection screen. They take any token that `Hello` takes.

use futures::future::join_all;
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::codes::Code;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{CharacterName, CharacterOrder, DirectoryCharacter};
use marchland_region_core::Dossier;
use marchland_router_core::{Name, record_hash, slots_of};
use marchland_types::limits::CHARACTER_OPTIONS_MAX_BYTES;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::routes::Call;
use crate::sanctions::SanctionView;
use crate::{Api, Problem, ProblemCode, REPEAT_WITHIN_MS, millis};

type Answer<T> = Result<T, Problem>;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewCharacter {
    /// 1 to 32 bytes in any script, unique in the world.
    name: String,
    /// The game defines them, for example a class.
    #[serde(default)]
    options: Map<String, Value>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewName {
    name: String,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Character {
    id: u64,
    name: String,
    created_ms: u64,
    /// Whether it is in the world.
    online: bool,
    /// As they were given when it was created.
    options: Map<String, Value>,
    /// The game defines it. `null` if the game has none, the character has never played, or it cannot be read now.
    summary: Value,
    /// When a deleted character is erased for good. `null` unless it is deleted.
    erase_at_ms: Option<u64>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Characters {
    /// Oldest first.
    characters: Vec<Character>,
    /// Those that can still be undeleted.
    deleted: Vec<Character>,
    /// How many characters the account may have, without the deleted ones.
    slots: usize,
    ban: Option<SanctionView>,
    mute: Option<SanctionView>,
}

impl Character {
    pub(crate) fn of(character: &DirectoryCharacter, dossier: Option<&Dossier>) -> Self {
        Self {
            id: character.character,
            name: character.name.clone(),
            created_ms: character.created_ms,
            online: character.present,
            options: serde_json::from_str(&character.options).unwrap_or_default(),
            summary: dossier.and_then(|it| serde_json::from_str(it.summary.as_ref()?).ok()).unwrap_or_default(),
            erase_at_ms: (character.erase_at_ms != 0).then_some(character.erase_at_ms),
        }
    }
}

/// JSON has one kind of number, and some clients write every integer as `3.0`.
fn with_integers(value: Value) -> Value {
    const EXACT_MAX: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
    match (value.as_f64(), value) {
        (Some(number), _) if number.fract() == 0.0 && number.abs() < EXACT_MAX => (number as i64).into(),
        (_, Value::Array(all)) => all.into_iter().map(with_integers).collect(),
        (_, Value::Object(all)) => all.into_iter().map(|(name, value)| (name, with_integers(value))).collect(),
        (_, other) => other,
    }
}

impl Api {
    async fn view(&self, character: &DirectoryCharacter) -> Character {
        Character::of(character, self.backend.dossier(character).await.as_ref())
    }

    /// One of an account's characters. Those of other accounts do not seem to exist.
    async fn own(&self, account: &str, id: &str) -> Answer<DirectoryCharacter> {
        let found = self.backend.find(Query::Character(id.parse().unwrap_or(0))).await?.0.pop();
        found
            .filter(|it| it.account == account)
            .ok_or_else(|| ProblemCode::NotFound.because("the account has no such character"))
    }

    /// A name as it will be shown, once the game has accepted it. `present` need not meet the rules for new names.
    pub(crate) async fn checked_name(&self, typed: &str, present: &str, options: String) -> Answer<CharacterName> {
        let name = Name::parse(typed).map_err(|bad| ProblemCode::BadName.because(bad))?;
        if name.shown() != present {
            name.check_new().map_err(|bad| ProblemCode::BadName.because(bad))?;
        }
        self.backend.check_character(name.shown(), &options).await.map_err(|why| ProblemCode::Refused.because(why))?;
        Ok(CharacterName { name: name.shown().to_owned(), options, ..CharacterName::default() })
    }

    async fn order(&self, request: u64, account: String, character: u64, what: What) -> Answer<Character> {
        // An id that a client reuses for another change must not get the first one's answer.
        let mut change = Vec::new();
        what.encode(&mut change);
        let request_id =
            if request == 0 { self.backend.random() } else { record_hash(&request.to_le_bytes(), &change) };
        let (slots, what) = (self.rules.slots, Some(what));
        let order = CharacterOrder {
            request_id,
            account: account.clone(),
            character,
            slots,
            by_player: true,
            what,
            ..CharacterOrder::default()
        };
        let id = self.backend.change(order).await?;
        Ok(self.view(&self.own(&account, &id.to_string()).await?).await)
    }

    /// The caller's account, for a request that changes something.
    async fn changing(&self, token: &str) -> Answer<String> {
        let account = self
            .player_of(token)
            .await
            .map_err(|(code, why)| (if code == Code::NoCharacter { Code::Refused } else { code }, why))?
            .account;
        self.count_change(&account).map(|()| account)
    }
}

pub(crate) async fn list(Call { api, token, .. }: Call, (): ()) -> Answer<Characters> {
    let (all, mut account) = api.backend.find(Query::Account(api.account_of(&token).await?)).await?;
    api.hide_erased(vec![&mut account]).await?;
    let views = join_all(all.iter().map(|character| api.view(character))).await;
    let (characters, deleted) = views.into_iter().partition(|view| view.erase_at_ms.is_none());
    let [ban, mute] = [&account.ban, &account.mute].map(|sanction| SanctionView::of(sanction, api.backend.now_ms()));
    Ok(Characters { characters, deleted, slots: slots_of(&account, api.rules.slots), ban, mute })
}

pub(crate) async fn create(
    Call { api, token, request, .. }: Call,
    NewCharacter { name, options }: NewCharacter,
) -> Answer<Character> {
    let account = api.changing(&token).await?;
    let options = if options.is_empty() { String::new() } else { with_integers(options.into()).to_string() };
    if options.len() > CHARACTER_OPTIONS_MAX_BYTES {
        return Err(ProblemCode::Refused.because(format!("the options exceed {CHARACTER_OPTIONS_MAX_BYTES} bytes")));
    }
    let new = api.checked_name(&name, "", options).await?;
    match api.order(request, account.clone(), 0, What::Create(new.clone())).await {
        // Without an id, a repetition is recognised by its result.
        Err(taken) if taken.code == ProblemCode::NameTaken && request == 0 => {
            let is_result = |it: &DirectoryCharacter| {
                (&it.name, &it.options, it.epoch, it.erase_at_ms, it.renamed) == (&new.name, &new.options, 0, 0, false)
                    && api.backend.now_ms() < it.created_ms + REPEAT_WITHIN_MS
            };
            let own = api.backend.find(Query::Account(account)).await?.0;
            Ok(Character::of(&own.into_iter().find(is_result).ok_or(taken)?, None))
        }
        created => created,
    }
}

pub(crate) async fn show(Call { api, token, id, .. }: Call, (): ()) -> Answer<Character> {
    Ok(api.view(&api.own(&api.account_of(&token).await?, &id).await?).await)
}

pub(crate) async fn rename(Call { api, token, id, request, .. }: Call, NewName { name }: NewName) -> Answer<Character> {
    let old = api.own(&api.changing(&token).await?, &id).await?;
    if old.erase_at_ms != 0 {
        return Err(ProblemCode::Refused.because("the character is deleted: undelete it first"));
    }
    api.order(request, old.account, old.character, What::Rename(api.checked_name(&name, &old.name, old.options).await?))
        .await
}

pub(crate) async fn delete(Call { api, token, id, request, .. }: Call, (): ()) -> Answer<Character> {
    let old = api.own(&api.changing(&token).await?, &id).await?;
    api.order(request, old.account, old.character, What::Delete(millis(api.rules.grace))).await
}

pub(crate) async fn undelete(Call { api, token, id, request, .. }: Call, (): ()) -> Answer<Character> {
    let old = api.own(&api.changing(&token).await?, &id).await?;
    api.order(request, old.account, old.character, What::Undelete(true)).await
}
