//! Who a character is.

use super::Ctx;
use crate::data::Stored;
use crate::{Change, Character, CharacterId, Entity, Error, Message, Result};

/// The account with which a character has signed in.
#[derive(Message)]
#[message(name = "MarchlandAccount")]
pub(crate) struct Account {
    pub(crate) id: String,
}

impl Ctx<'_> {
    /// A character's name. Other entities have an empty one.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// assert_eq!(ctx.name(who)?, "Ada");
    /// # Ok(()) });
    /// ```
    pub fn name(&self, entity: Entity) -> Result<&str> {
        Ok(&self.raw.entity(entity).ok_or(Error::NoEntity(entity))?.identity.name)
    }

    /// The id of the character that an entity is, if it is one.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// assert!(ctx.character_id(who).is_some());
    /// assert!(ctx.character_id(wolf).is_none());
    /// # Ok(()) });
    /// ```
    #[must_use]
    pub fn character_id(&self, entity: Entity) -> Option<CharacterId> {
        self.raw.character_of(entity)
    }

    /// The id and name of a character in this region.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// // Unlike an entity, an id reaches a character that is far away or offline.
    /// let id = ctx.character(who)?.id;
    /// ctx.send(id, Heal)?;
    /// # Ok(()) });
    /// ```
    pub fn character(&self, entity: Entity) -> Result<Character> {
        self.local(entity)?;
        let id = self.character_id(entity).ok_or(Error::NotACharacter(entity))?;
        Ok(Character { id, name: self.name(entity)?.to_owned() })
    }

    /// The account with which a character's player signed in: the subject of the sign-in token.
    pub fn account(&self, character: Entity) -> Result<&str> {
        self.local(character)?;
        let account = self.raw.get::<Stored<Account>>(character).ok_or(Error::NotACharacter(character))?;
        Ok(&account.0.id)
    }

    /// Refuses with the reason if a character's account is muted, by `player mute` or `chat.mute`. A route that shows a
    /// player's text to others should call it.
    pub fn check_unmuted(&self, character: Entity) -> Result {
        if let Some(notice) = self.raw.muted(character) {
            return crate::refuse(notice.to_owned());
        }
        self.rules.app.mute_checks.iter().try_for_each(|check| check(self, character))
    }

    /// Whether a character has a component of [`App::every_character`](crate::App::every_character), or a
    /// subclass in its place. A subclass that every character gets too is a component in its own right.
    pub(crate) fn has_common(&self, who: Entity, code: u32) -> bool {
        let app = &self.rules.app;
        let mut subclasses = app.hooks.substitutes.get(&code).into_iter().flatten();
        self.raw.has_component(who, code)
            || self.in_force(Change::Subclasses)
                && subclasses.any(|it| !app.common.contains_key(it) && self.raw.has_component(who, *it))
    }
}
