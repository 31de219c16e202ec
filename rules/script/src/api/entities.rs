//! Entities, their components, and who sees them.

use std::time::Duration;

use marchland::{Audience, CharacterId, Ctx, Entity, Error, Vec2, Vec3};
use marchland_gdscript::Value;

use super::convert::{Components, Lambda, MessageClass, NULL, Text};
use super::cost::{LISTED_STEPS, OBJECT_STEPS};
use super::space::flat;
use super::{Argument, Function};
use crate::families::{Family, codes};
use crate::game::Role;
use crate::limits::{REGION_ENTITIES_MAX, WORK_STEPS};
use crate::run::{Env, Outcome, misuse};

impl<'w> Env<'_, '_, 'w> {
    /// Like [`Env::region`], for a call that adds an entity.
    fn region_with_room(&mut self) -> Outcome<&mut Ctx<'w>> {
        let found = self.view()?.world().entity_count() + 1;
        if found > REGION_ENTITIES_MAX {
            let what = "the entities of this region".into();
            return Err(Error::Limit { what, found, limit: REGION_ENTITIES_MAX }.into());
        }
        self.region()
    }

    /// Charges for a search around an entity, and checks its result.
    fn nearest(
        &mut self,
        to: Entity,
        radius: f32,
        find: impl FnOnce(&mut Self, [f32; 3]) -> Outcome<Option<Entity>>,
    ) -> Outcome<Option<Entity>> {
        self.values.spend(WORK_STEPS)?;
        let Ok(centre) = self.view()?.position_3d(to) else { return Ok(None) };
        let found = find(self.charge_area(flat(centre), radius)?, centre.into())?;
        self.view()?.check_nearest(centre, radius, found)?;
        Ok(found)
    }

    /// The entities and ghosts that may have a member of a family, nearest first.
    fn candidates(&mut self, family: &Family, centre: [f32; 3], radius: f32) -> Outcome<Vec<Entity>> {
        const SORT_STEPS: usize = 2;
        let world = self.view()?.world();
        let found = match family {
            Family::One(class) => world.near_with_tag(class.ty.code, centre, radius),
            Family::Many(_) => {
                let mut all = Vec::new();
                world.each_near(centre, radius, |near| all.push((near.distance_sq, near.entity)));
                all.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
                all.into_iter().map(|(_, entity)| entity).collect()
            }
        };
        self.values.spend(SORT_STEPS * found.len())?;
        Ok(found)
    }

    /// The nearest other entity that has a member for which `is_wanted` is true.
    fn nearest_member(
        &mut self,
        to: Entity,
        radius: f32,
        family: &Family,
        is_wanted: impl Fn(&mut Self, Entity, &MessageClass) -> Outcome<bool>,
    ) -> Outcome<Option<Entity>> {
        self.nearest(to, radius, |e, centre| {
            for near in e.candidates(family, centre, radius)?.into_iter().filter(|near| *near != to) {
                let members = match family {
                    Family::One(class) => vec![class.clone()],
                    Family::Many(_) => e.charge_subclasses(family)?.members_on(near, family)?,
                };
                for class in members {
                    if is_wanted(e, near, &class)? {
                        return Ok(Some(near));
                    }
                }
            }
            Ok(None)
        })
    }

    fn nearest_with(&mut self, to: Entity, radius: f32, family: &Family) -> Outcome<Option<Entity>> {
        match family {
            Family::One(class) => self.nearest(to, radius, |e, centre| {
                Ok(e.view()?.world().nearest_with_tag(class.ty.code, centre, radius, |it| it != to))
            }),
            Family::Many(_) => self.nearest_member(to, radius, family, |_, _, _| Ok(true)),
        }
    }

    fn nearest_where(&mut self, to: Entity, radius: f32, test: Value) -> Outcome<Option<Entity>> {
        let family = self.tested_family(test)?;
        for class in family.members() {
            if !self.view()?.is_on_ghosts(&class.ty)? {
                let name = class.ty.name;
                return misuse(format!("a search reads across borders, so {name} needs `const ON_GHOSTS := true`"));
            }
        }
        self.nearest_member(to, radius, &family, |e, near, class| {
            let component = e.charge(OBJECT_STEPS)?.live(Some(near), class)?;
            e.passes(test, component)
        })
    }

    fn remove(&mut self, entity: Entity, family: &Family) -> Outcome<()> {
        let mut members = self.members_on(entity, family)?;
        if members.is_empty() {
            // It still fails for an entity that cannot be changed.
            members.extend(family.members().first().cloned());
        }
        for class in members {
            self.charge(WORK_STEPS)?.region()?.replace_encoded(entity, class.ty.code, class.ty.name, None)?;
            self.host.session.live.forget(entity, class.ty.code, None);
        }
        Ok(())
    }
}

pub(super) const CTX: &[Function] = functions! {
    /// Creates an entity with a component, or with an array of them.
    fn spawn(e, at: Vec2, components: Components) -> Entity {
        let ctx = e.region_with_room()?;
        ctx.spawn_encoded(ctx.ground_at(at)?, &components.0)?
    }
    /// Like `spawn`, in a 3D level.
    fn spawn_3d(e, at: Vec3, components: Components) -> Entity {
        e.region_with_room()?.spawn_encoded(at, &components.0)?
    }
    /// Removes an entity with its components and timers.
    fn despawn(e, entity: Entity) { e.charge(3 * WORK_STEPS)?.region()?.despawn(entity)?; }
    /// Adds or replaces a component, or an array of them. The entity gets copies, so use `component` to change them.
    fn insert(e, entity: Entity, components: Components) {
        e.region()?.insert_encoded(entity, &components.0)?;
        components.0.iter().for_each(|it| e.host.session.live.forget(entity, it.code(), Some(it.stored())));
    }
    /// Takes a component and all its subclasses off an entity, if it has any.
    fn remove(e, entity: Entity, r#type: Family) { e.remove(entity, &r#type)?; }
    /// Whether an entity or a ghost has a component, or a subclass of it.
    fn has(e, entity: Option<Entity>, r#type: Family) -> bool {
        let world = e.view()?.world();
        entity.is_some_and(|entity| r#type.members().iter().any(|class| world.has_component(entity, class.ty.code)))
    }
    /// An entity's component, or else the first of its subclasses by name, which you can change. The handler fails if
    /// the entity has none.
    fn component(e, entity: Entity, r#type: Family) -> Value { e.live_member(entity, &r#type)? }
    /// This region's entities that have a component or a subclass of it, without ghosts.
    fn all(e, r#type: Family) -> Vec<Entity> {
        if let Family::Many(base) = &r#type {
            // They are merged, and an entity can have several.
            let world = e.view()?.world();
            let rows: usize = base.members.iter().map(|class| world.with_tag(class.ty.code).len()).sum();
            e.values.spend(LISTED_STEPS * rows)?;
        }
        e.charge(WORK_STEPS)?.view()?.all_with_any(&codes(r#type.members()))
    }
    /// This region's object of a class that extends `RegionResource`, which you can change.
    fn resource(e, r#type: MessageClass) -> Value {
        if !matches!(r#type.role, Role::Resource(_)) {
            return misuse(format!("{} must extend `RegionResource`", r#type.ty.name));
        }
        e.live(None, &r#type)?
    }
    /// The nearest other entity or ghost within a radius that has a component or a subclass of it, or null.
    fn nearest_with(e, to: Entity, radius: f32, r#type: Family) -> Option<Entity> {
        e.nearest_with(to, radius, &r#type)?
    }
    /// The nearest one whose component passes a test such as `func(it: Well) -> bool: return it.gold > 0`, or null.
    fn nearest_where(e, to: Entity, radius: f32, test: Lambda) -> Option<Entity> {
        e.nearest_where(to, radius, test.0)?
    }
    /// Runs `work` as a nested transaction. If it is refused, its changes are undone and the reason is returned.
    /// Otherwise the result is empty.
    fn attempt(e, work: Lambda) -> String {
        let failure = e.attempt(work.0)?;
        // An error and its rollback cost more than a commit.
        let ctx = e.charge(if failure.is_some() { WORK_STEPS } else { 0 })?.view()?;
        let reason = failure.map(|error| ctx.text_for_player(error));
        reason.map(|reason| if reason.is_empty() { "refused".into() } else { reason }).unwrap_or_default()
    }
    /// The seconds since the previous tick: normally 0.05, and at most 1.
    fn delta(e) -> Duration { e.view()?.delta() }
    /// Whether an entity is in this region or near it.
    fn exists(e, entity: Option<Entity>) -> bool {
        let ctx = e.view()?;
        entity.is_some_and(|entity| ctx.exists(entity))
    }
    /// Whether an entity is a ghost: a copy of one that is across a border.
    fn is_ghost(e, entity: Entity) -> bool { e.view()?.is_ghost(entity) }
    /// A character's name.
    fn name(e, character: Entity) -> String { e.view()?.name(character)?.to_owned() }
    /// The id of the character that an entity is, or null.
    fn character_id(e, entity: Entity) -> Option<CharacterId> { e.view()?.character_id(entity) }
    /// The account with which a character's player has signed in.
    fn account(e, character: Entity) -> String { e.view()?.account(character)?.to_owned() }
    /// Refuses if a character's account is muted.
    fn check_unmuted(e, character: Entity) { e.search()?.check_unmuted(character)?; }
    /// Shows an entity only to these characters and to the members of this audience. With neither, nobody sees it.
    fn show_to(e, entity: Entity, characters: Vec<CharacterId>, audience: Option<Text> = NULL) {
        let characters = Audience::Named(characters);
        e.region()?.show_to(entity, audience.map_or(characters.clone(), |name| characters.or(Audience::group(&name))))?;
    }
    /// Shows an entity to all players in range again.
    fn show_to_everyone(e, entity: Entity) { e.region()?.show_to(entity, Audience::Public)?; }
    /// Adds a character to an audience, such as a team or a phase of a quest.
    fn join_audience(e, character: Entity, audience: Text) { e.region()?.join_audience(character, &audience)?; }
    /// Takes a character out of an audience.
    fn leave_audience(e, character: Entity, audience: Text) { e.region()?.leave_audience(character, &audience)?; }
    /// Whether an entity exists, and is shown to a character.
    fn can_see(e, character: Entity, entity: Entity) -> bool { e.view()?.can_see(character, entity) }
    /// Sets whether every player in range sees an entity, however crowded it is.
    fn keep_in_view(e, entity: Entity, is_kept: bool) { e.region()?.keep_in_view(entity, is_kept)?; }
    /// Keeps these entities in one player's view whenever they are in range.
    fn pin(e, character: Entity, entities: Vec<Entity>) { e.region()?.pin(character, entities)?; }
};

impl Env<'_, '_, '_> {
    pub(super) fn passes(&mut self, test: Value, component: Value) -> Outcome<bool> {
        let result = self.call(test, &[component])?;
        bool::take(self, result).map_err(|failure| failure.about("the result of the test"))
    }
}
