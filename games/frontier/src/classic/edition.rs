//! Later editions of the demo's rules: what a migration looks like. `marchland bench upgrade` and the simulator take
//! worlds from one to the next.
//!
//! From edition 2 on every character has a passport, and each edition stamps it. Each stores it in another number of
//! bytes than the one before, and edition 2 cannot read what later ones write.

use marchland_region_core::{CodecError, Component, Context, EntityId, Reader, Registry, RulesId, World, Writer};

use crate::classic::{Frontier, kind};

/// The version of the demo's rules, from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edition(pub u64);

/// A passport with so many empty pages.
#[derive(Clone, Debug, PartialEq)]
struct Passport<const PAGES: usize> {
    /// The character's id: no migration may lose it.
    holder: u64,
    /// The edition that saw it last.
    stamp: u64,
}

impl<const PAGES: usize> Component for Passport<PAGES> {
    const TAG: u32 = 5;
    const NAME: &'static str = "passport";

    fn put(&self, out: &mut Writer) {
        out.u64(self.holder);
        out.u64(self.stamp);
        (0..PAGES).for_each(|_| out.u8(0));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let passport = Self { holder: input.u64()?, stamp: input.u64()? };
        while PAGES > 0 && input.left() > 0 {
            input.u8()?;
        }
        Ok(passport)
    }
}

/// Calls a function for the passport of an edition, if it has one. A real game has one edition in a build.
macro_rules! with_passport {
    ($edition:expr, $function:ident($($argument:expr),*)) => {
        match $edition.0 {
            0 | 1 => None,
            2 => Some($function::<0>($($argument),*)),
            odd if odd % 2 == 1 => Some($function::<1>($($argument),*)),
            _ => Some($function::<2>($($argument),*)),
        }
    };
}

impl Edition {
    /// The rules that worlds have unless their map asks for others.
    pub const FIRST: Self = Self(1);

    pub(crate) fn components(self, registry: &mut Registry) {
        with_passport!(self, register(registry));
    }

    /// Migrates the characters that are in the region.
    pub(crate) fn upgraded(self, ctx: &mut Context<'_, Frontier>, from: RulesId) {
        for who in ctx.of_kind(kind::CHARACTER) {
            with_passport!(self, stamp(ctx, who, self, from.rules_version == Self::FIRST.0));
        }
    }

    /// Migrates a character that was logged out, or in a region that has another edition.
    pub(crate) fn welcome(self, ctx: &mut Context<'_, Frontier>, who: EntityId) {
        with_passport!(self, stamp(ctx, who, self, true));
    }

    /// Checks that every character was migrated.
    ///
    /// # Errors
    /// The first one that was not.
    pub fn check(self, world: &World) -> Result<(), String> {
        with_passport!(self, check(world, self)).unwrap_or(Ok(()))
    }
}

fn register<const PAGES: usize>(registry: &mut Registry) {
    registry.add::<Passport<PAGES>>();
}

fn stamp<const PAGES: usize>(ctx: &mut Context<'_, Frontier>, who: EntityId, edition: Edition, may_lack_one: bool) {
    let Some(character) = ctx.character_of(who) else { return };
    if ctx.change(who, |passport: &mut Passport<PAGES>| passport.stamp = edition.0).is_none() && may_lack_one {
        ctx.set(who, Passport::<PAGES> { holder: character.0, stamp: edition.0 });
    }
}

fn check<const PAGES: usize>(world: &World, edition: Edition) -> Result<(), String> {
    for view in world.entities() {
        let expected =
            view.identity.character.map(|character| Passport::<PAGES> { holder: character.0, stamp: edition.0 });
        let found = world.get(view.identity.entity);
        if found != expected.as_ref() {
            return Err(format!("{} has the passport {found:?}, not {expected:?}", view.identity.name));
        }
    }
    Ok(())
}
