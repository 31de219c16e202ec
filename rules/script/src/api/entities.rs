//! Entities, their components, and who sees them.

use std::time::Duration;

use marchland::{Audience, CharacterId, Ctx, Entity, Error, Vec2, Vec3};
use marchland_gdscript::Value;

use super::convert::{ComponentClass, Components, Lambda, MessageClass, NULL, Text};
use super::cost::OBJECT_STEPS;
use super::space::flat;
use super::{Argument, Function};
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

    fn nearest_where(&mut self, to: Entity, radius: f32, test: Value) -> Outcome<Option<Entity>> {
        const SORT_STEPS: usize = 2;
        let class = self.tested_class(test)?;
        if !self.view()?.is_on_ghosts(&class.ty)? {
            let name = class.ty.name;
            return misuse(format!("a search reads across borders, so {name} needs `const ON_GHOSTS := true`"));
        }
        self.nearest(to, radius, |e, centre| {
            let found = e.view()?.world().near_with_tag(class.ty.code, centre, radius);
            e.values.spend(SORT_STEPS * found.len())?;
            for near in found.into_iter().filter(|near| *near != to) {
                let component = e.charge(OBJECT_STEPS)?.live(Some(near), &class)?;
                if e.passes(test, component)? {
                    return Ok(Some(near));
                }
            }
            Ok(None)
        })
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
    /// Takes a component off an entity, if it has one.
    fn remove(e, entity: Entity, r#type: ComponentClass) {
        let ty = &r#type.0.ty;
        e.charge(WORK_STEPS)?.region()?.replace_encoded(entity, ty.code, ty.name, None)?;
        e.host.session.live.forget(entity, ty.code, None);
    }
    /// Whether an entity or a ghost has a component.
    fn has(e, entity: Option<Entity>, r#type: ComponentClass) -> bool {
        let world = e.view()?.world();
        entity.is_some_and(|entity| world.has_component(entity, r#type.0.ty.code))
    }
    /// An entity's component, which you can change. The handler fails if the entity lacks it.
    fn component(e, entity: Entity, r#type: ComponentClass) -> Value { e.live(Some(entity), &r#type.0)? }
    /// This region's entities that have a component, without ghosts.
    fn all(e, r#type: ComponentClass) -> Vec<Entity> {
        e.charge(WORK_STEPS)?.view()?.world().with_tag(r#type.0.ty.code)
    }
    /// This region's object of a class that extends `RegionResource`, which you can change.
    fn resource(e, r#type: MessageClass) -> Value {
        if !matches!(r#type.role, Role::Resource(_)) {
            return misuse(format!("{} must extend `RegionResource`", r#type.ty.name));
        }
        e.live(None, &r#type)?
    }
    /// The nearest other entity or ghost within a radius that has a component, or null.
    fn nearest_with(e, to: Entity, radius: f32, r#type: ComponentClass) -> Option<Entity> {
        let tag = r#type.0.ty.code;
        e.nearest(to, radius, |e, centre| Ok(e.view()?.world().nearest_with_tag(tag, centre, radius, |it| it != to)))?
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
    /// The component that a test takes.
    pub(super) fn tested_class(&mut self, test: Value) -> Outcome<MessageClass> {
        let class = self.values.function(test).and_then(|it| self.class_of(it.parameters.first()?));
        let missing = || misuse("the parameter of the test needs a component as its type, as in `func(it: Well)`");
        class.filter(|class| class.is_component()).map_or_else(missing, Ok)
    }

    pub(super) fn passes(&mut self, test: Value, component: Value) -> Outcome<bool> {
        let result = self.call(test, &[component])?;
        bool::take(self, result).map_err(|failure| failure.about("the result of the test"))
    }
}
