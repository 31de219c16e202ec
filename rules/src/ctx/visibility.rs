//! Which players see an entity.

use bytes::Bytes;
use marchland_region_core::{AUDIENCE_MAX, GROUPS_MAX};
use marchland_types::limits::PRIORITY_ALWAYS;

use super::Ctx;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::limits::PINNED_MAX;
use crate::map::wall::HIDDEN_WALL;
use crate::{Audience, Entity, Error, Message, Result, Wall};

#[derive(Message)]
#[message(name = "MarchlandPinned")]
pub(crate) struct Pinned {
    pub(crate) entities: Vec<Entity>,
}

impl Ctx<'_> {
    /// Limits which players see an entity, and get the events [near](crate::To::near) it. Rules still find it, so
    /// check [`Ctx::can_see`] where a player names or searches for an entity.
    pub fn show_to(&mut self, entity: Entity, audience: Audience) -> Result {
        self.local(entity)?;
        Error::check_limit(audience.characters().len(), AUDIENCE_MAX, || "the characters of an audience".into())?;
        if audience != Audience::Public && self.raw.get::<Stored<Wall>>(entity).is_some() {
            return Err(HIDDEN_WALL);
        }
        self.raw.set_audience(entity, audience);
        Ok(())
    }

    /// Adds a character to the audience [`Audience::group`] of this name, such as a team or a phase of a quest. It
    /// stays a member across borders, maps and sign-ins.
    pub fn join_audience(&mut self, character: Entity, group: &str) -> Result {
        self.set_in_audience(character, group, true)
    }

    /// The reverse of [`Ctx::join_audience`].
    pub fn leave_audience(&mut self, character: Entity, group: &str) -> Result {
        self.set_in_audience(character, group, false)
    }

    fn set_in_audience(&mut self, character: Entity, group: &str, is_member: bool) -> Result {
        let is_full = !self.raw.set_in_group(self.character(character)?.id, group, is_member);
        Error::check_limit(GROUPS_MAX + usize::from(is_full), GROUPS_MAX, || "the audiences of a character".into())
    }

    /// Whether an entity exists, and a character is in its audience. Distance and walls do not count.
    #[must_use]
    pub fn can_see(&self, character: Entity, entity: Entity) -> bool {
        self.exists(entity) && self.raw.is_in(&self.raw.audience_of(entity), character)
    }

    /// Sets whether every player in range sees an entity, however crowded it is. See also [`Ctx::pin`].
    pub fn keep_in_view(&mut self, entity: Entity, is_kept: bool) -> Result {
        self.local(entity)?;
        self.raw.set_priority(entity, if is_kept { PRIORITY_ALWAYS } else { 0 });
        Ok(())
    }

    /// Keeps these entities in a player's view whenever they are in range, however crowded it is. It replaces the
    /// earlier list.
    pub fn pin(&mut self, character: Entity, entities: Vec<Entity>) -> Result {
        self.rules.require_services("pinning")?;
        Error::check_limit(entities.len(), PINNED_MAX, || "the entities that are pinned for a character".into())?;
        let id = self.character(character)?.id;
        self.raw.set(character, Stored(Pinned { entities }));
        // The list travels with any event. A client that is far behind gets it with a later one.
        let _ = self.raw.tell(id, FRAMEWORK_CODE, Bytes::new());
        Ok(())
    }
}
