//! The types and test worlds behind the examples in this crate's rustdoc. Games must not use them.
//!
//! The examples cannot derive types of their own. A derive refers to `::marchland`, and declaring that name in an
//! example would keep rustdoc from merging all of them into one binary.

#![allow(missing_docs)]

use crate::Content;
pub use crate::prelude::*;

#[derive(Component, Default)]
pub struct Health {
    pub left: u32,
}

#[derive(Component)]
pub struct Wolf;

#[derive(Message)]
pub struct Bite {
    pub damage: u32,
}

#[derive(Message)]
pub struct Heal;

#[derive(Message)]
pub struct Howl;

#[derive(Message, Default)]
pub struct Board {
    pub posted: u64,
}

#[derive(Message)]
pub struct Notice {
    pub text: String,
}

#[derive(Message)]
pub struct FullMoon;

#[derive(Resource, Default)]
pub struct Jackpot {
    pub gold: u64,
}

#[derive(Message)]
pub struct Difficulty {
    pub damage: u32,
}

#[derive(Message, Default)]
pub struct Soil {
    pub is_rock: bool,
}

// Both functions are inline, so that a game's build generates no code for them.

/// Runs an example of [`App`], and plays the result for a second.
#[inline]
pub fn with_app(example: fn(&mut App)) {
    let mut world = TestWorld::new(|app: &mut App| {
        app.component::<Health>().component::<Wolf>().plugin(example);
    });
    world.join("Ada");
    world.advance(Duration::from_secs(1));
}

/// Runs an example of [`Ctx`]. It gets a character with 50 gold, and a wolf next to it.
#[inline]
pub fn with_ctx(example: fn(&mut Ctx<'_>, Entity, Entity) -> Result) {
    let mut world = TestWorld::new(|app: &mut App| {
        app.assets(Content { path: "assets.csv", bytes: b"id,form\ngold,currency\n" });
        app.every_character::<Health>().component::<Wolf>().event::<Howl>().setting(Difficulty { damage: 10 });
        app.on(|_, _, _: Bite| Ok(())).on(|_, _, _: Heal| Ok(()));
        app.layer::<Soil>("soil");
    });
    let who = world.join("Ada");
    let wolf = world.spawn(world.position(who) + Vec2::X, (Wolf, Health { left: 30 }));
    world.mint(who, ("gold", 50));
    world.run(who, move |ctx| example(ctx, who, wolf)).expect("the example succeeds");
}
