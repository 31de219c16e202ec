//! Hides the type of a game that [`App::wrap`](crate::App::wrap) runs, and the type of its ground.
//!
//! [`Rules`] is therefore not generic, and the engine is compiled once for all games instead of after every change.

use std::any::Any;

use bytes::Bytes;
use marchland_region_core::{
    Action, ActionName, BadParameters, CharacterId, Code, Context, Entrance, Game, Ground, GroupId, Guide, Letter,
    Order, Record, Refusal, Registry, RulesId, Spawn, StoredState, Timer, World,
};

use super::Rules;
use crate::Entity;

trait SomeGround: Ground + Any {}

impl<G: Ground> SomeGround for G {}

/// The ground of [`Rules`]: a map, an open square, or the ground of a wrapped game.
pub struct AnyGround(Box<dyn SomeGround>, Option<Box<dyn SomeGround>>);

impl AnyGround {
    pub(crate) fn new(ground: impl Ground) -> Self {
        Self(Box::new(ground), None)
    }

    /// An instance's ground. A wrapped game knows only its own type of ground, so its handlers still get the world's.
    pub(super) fn within(self, world: Option<Self>) -> Self {
        Self(self.0, world.map(|world| world.0))
    }

    /// In an instance of a wrapped game, the ground of the world.
    pub(crate) fn of_world(&self) -> Option<&dyn Ground> {
        Some(&**self.1.as_ref()?)
    }

    fn of<G: Game>(&self) -> &G::Ground {
        (&**self.1.as_ref().unwrap_or(&self.0) as &dyn Any).downcast_ref().expect("the wrapped game made the ground")
    }
}

impl Ground for AnyGround {
    fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        self.0.walk(from, by)
    }

    fn is_free(&self, at: [f32; 2]) -> bool {
        self.0.is_free(at)
    }

    fn height(&self, at: [f32; 2]) -> f32 {
        self.0.height(at)
    }

    fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        self.0.sight(from, to)
    }

    fn way(&self, from: [f32; 2], to: [f32; 2], within_m: f32) -> Option<[f32; 2]> {
        self.0.way(from, to, within_m)
    }

    fn bounds(&self) -> [[f32; 2]; 2] {
        self.0.bounds()
    }

    fn level(&self) -> Option<&marchland_region_core::level::Level> {
        self.0.level()
    }

    fn has_tile_paths(&self) -> bool {
        self.0.has_tile_paths()
    }

    fn tiles(&self) -> Option<&marchland_region_core::TileGround> {
        self.0.tiles()
    }
}

pub(crate) struct Wrapper<G>(pub(crate) G);

/// Declares the methods of [`Game`] that are forwarded as they are, and those whose context is converted first.
macro_rules! forward {
    (
        plain { $(fn $plain:ident($($argument:ident: $ty:ty),*) $(-> $output:ty)?;)* }
        with_context { $(fn $handler:ident($($value:ident: $value_ty:ty),*) $(-> $result:ty)?;)* }
    ) => {
        /// A [`Game`] of any type.
        pub(crate) trait Wrapped: Send + Sync {
            $(fn $plain(&self, $($argument: $ty),*) $(-> $output)?;)*
            $(fn $handler(&self, ctx: &mut Context<'_, Rules>, $($value: $value_ty),*) $(-> $result)?;)*
            fn rules_id(&self) -> RulesId;
            fn ground(&self, parameters: &[u8]) -> Result<AnyGround, BadParameters>;
            fn ticked(&self, world: &World, ground: &AnyGround);
            fn check(&self, world: &World, ground: &AnyGround) -> Result<(), String>;
        }

        impl<G: Game> Wrapped for Wrapper<G> {
            $(fn $plain(&self, $($argument: $ty),*) $(-> $output)? {
                self.0.$plain($($argument),*)
            })*

            $(fn $handler(&self, ctx: &mut Context<'_, Rules>, $($value: $value_ty),*) $(-> $result)? {
                let ground = ctx.ground().of::<G>();
                self.0.$handler(&mut ctx.lend_on(ground), $($value),*)
            })*

            fn rules_id(&self) -> RulesId {
                RulesId::of(&self.0)
            }

            fn ground(&self, parameters: &[u8]) -> Result<AnyGround, BadParameters> {
                self.0.ground(parameters).map(AnyGround::new)
            }

            fn ticked(&self, world: &World, ground: &AnyGround) {
                self.0.ticked(world, ground.of::<G>());
            }

            fn check(&self, world: &World, ground: &AnyGround) -> Result<(), String> {
                self.0.check(world, ground.of::<G>())
            }
        }
    };
}

forward! {
    plain {
        fn components(registry: &mut Registry);
        fn actions() -> &'static [ActionName];
        fn guide() -> Option<Guide>;
        fn describe(action: Action<'_>) -> Option<String>;
        fn describe_answer(action: u32, code: Code, body: &[u8]) -> Option<String>;
        fn resumes(state: StoredState<'_>) -> Result<(), String>;
        fn accepts(state: StoredState<'_>) -> Result<(), String>;
        fn check_merge(world: &World) -> Result<(), String>;
        fn may_cross(world: &World, who: Entity) -> bool;
        fn attached(world: &World, who: Entity) -> Vec<Entity>;
        fn carrier(world: &World, who: Entity) -> Option<Entity>;
        fn pinned(world: &World, who: Entity) -> Vec<Entity>;
        fn max_speed() -> f32;
        fn top_speed() -> f32;
        fn watches_movement() -> bool;
        fn speed(world: &World, who: Entity) -> f32;
        fn linger_ms() -> u64;
        fn entities_max() -> usize;
        fn check_character(name: &str, options: &str) -> Result<(), String>;
        fn summary(character: &Record) -> Option<String>;
        fn component_json(tag: u32, bytes: &[u8]) -> Option<String>;
    }
    with_context {
        fn genesis();
        fn upgraded(from: RulesId);
        fn redrawn(before: Option<[[f32; 2]; 2]>);
        fn enter(character: CharacterId, name: &str) -> Spawn;
        fn signed_in(who: Entity, account: &str);
        fn created(who: Entity, options: &str);
        fn entered(who: Entity, entrance: Entrance);
        fn leaving(who: Entity);
        fn command(who: Entity, action: Action<'_>) -> Result<Bytes, Refusal>;
        fn timer(timer: Timer);
        fn tick();
        fn moved(before: &[(Entity, [f32; 3])]);
        fn landed(who: Entity, speed: f32);
        fn fell_out(who: Entity);
        fn departing(who: Entity, to: GroupId);
        fn arrived(who: Entity, from: GroupId);
        fn returned(letter: Letter<'_>);
        fn letter(letter: Letter<'_>);
        fn order(order: Order<'_>) -> Result<Bytes, Refusal>;
    }
}
