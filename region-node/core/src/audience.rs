//! Audiences by group, such as a team or a phase of a quest.
//!
//! An [`Audience`] names a group by an id that no character can have. It therefore needs no format of its own, and an
//! edge that knows nothing of groups shows such an entity to nobody.

use marchland_types::limits::GROUP_AUDIENCE;
use marchland_types::{CharacterId, EntityId};

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::context::Context;
use crate::entity::Audience;
use crate::game::Game;
use crate::hash::hash;
use crate::world::World;

/// The groups that one character can be in.
pub const GROUPS_MAX: usize = 64;

/// The groups of a character, ascending.
#[derive(Clone)]
pub(crate) struct Groups(Vec<u64>);

impl Component for Groups {
    const TAG: u32 = 1_000_006;
    const NAME: &'static str = "MarchlandAudiences";

    fn put(&self, out: &mut Writer) {
        self.0.iter().for_each(|group| out.u64(*group));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        (0..input.left() / 8).map(|_| input.u64()).collect::<Result<_, _>>().map(Self)
    }
}

fn id_of(group: &str) -> u64 {
    GROUP_AUDIENCE | hash(0, group.as_bytes())
}

impl Audience {
    /// The characters that are in the group of this name, now or later. There can be any number of them.
    #[must_use]
    pub fn group(name: &str) -> Self {
        Self::Named(vec![CharacterId(id_of(name))])
    }

    /// Everyone who is in either audience.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        match (&self, &other) {
            (Self::Public, _) | (_, Self::Public) => Self::Public,
            _ => Self::Named([self.characters(), other.characters()].concat()),
        }
    }
}

impl World {
    /// The ids of the [groups](Audience::group) that a character of this region is in.
    #[must_use]
    pub fn groups_of(&self, character: CharacterId) -> &[u64] {
        let table = self.state.components.typed::<Groups>().filter(|table| table.len() > 0);
        table.and_then(|table| table.get(self.slot_of_character(character)?)).map_or(&[], |row| &row.0.0)
    }

    /// Whether a character or its ghost is in an audience.
    #[must_use]
    pub fn is_in(&self, audience: &Audience, who: EntityId) -> bool {
        let groups = if self.slot_of(who).is_some() { self.get::<Groups>(who) } else { self.get_on_ghost(who) };
        let is_named =
            |id: &CharacterId| Some(*id) == self.character_of(who) || groups.is_some_and(|it| it.0.contains(&id.0));
        *audience == Audience::Public || audience.characters().iter().any(is_named)
    }

    /// Who may know of an entity: its audience, and its own player. A ghost shows its audience only in a game that
    /// [shows components](crate::Registry::add_on_ghosts) on ghosts.
    #[must_use]
    pub fn audience_of(&self, entity: EntityId) -> Audience {
        let own = self.own(entity).map(|view| view.identity.audience.clone());
        let audience = own.or_else(|| self.state.borders.ghosts.details(entity)?.audience()).unwrap_or_default();
        self.character_of(entity).into_iter().map(Audience::Owner).fold(audience, Audience::or)
    }
}

impl<G: Game> Context<'_, G> {
    /// Adds a character to a [group](Audience::group), or takes it out. Returns false if the character is not here, or
    /// would be in more than [`GROUPS_MAX`].
    #[must_use]
    pub fn set_in_group(&mut self, character: CharacterId, group: &str, is_member: bool) -> bool {
        let Some(slot) = self.slot_of_character(character) else { return false };
        let (id, mut groups) = (id_of(group), self.groups_of(character).to_vec());
        match (groups.binary_search(&id), is_member) {
            (Ok(_), true) | (Err(_), false) => return true,
            (Err(_), true) if groups.len() == GROUPS_MAX => return false,
            (Err(at), true) => groups.insert(at, id),
            (Ok(at), false) => _ = groups.remove(at),
        }
        self.world.put_component(slot, (!groups.is_empty()).then_some(Groups(groups)));
        self.world.reported.insert(slot);
        true
    }
}
