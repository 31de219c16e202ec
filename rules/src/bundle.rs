//! The components with which an entity is spawned.

use crate::stored::encode;
use crate::{App, Component, Ctx, Entity, Result};

/// A component, or a tuple of up to eight. The first one is the kind of a new entity, by which clients choose how to
/// draw it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a component or a tuple of components",
    label = "add `#[derive(Component)]` to each type"
)]
pub trait Bundle: Send + Sync + 'static {
    #[doc(hidden)]
    const CODES: &'static [u32];
    #[doc(hidden)]
    fn register(app: &mut App);
    #[doc(hidden)]
    fn put(self, ctx: &mut Ctx<'_>, entity: Entity) -> Result;
    #[doc(hidden)]
    fn copy(&self) -> Self;
    #[doc(hidden)]
    fn stored(&self) -> Vec<Vec<u8>>;
}

#[diagnostic::do_not_recommend]
impl<C: Component> Bundle for C {
    const CODES: &'static [u32] = &[C::CODE];

    fn register(app: &mut App) {
        app.component::<C>();
    }

    fn put(self, ctx: &mut Ctx<'_>, entity: Entity) -> Result {
        ctx.put(entity, self)
    }

    fn copy(&self) -> Self {
        self.duplicate()
    }

    fn stored(&self) -> Vec<Vec<u8>> {
        vec![encode(self)]
    }
}

macro_rules! tuples {
    ($(($($component:ident $at:tt),+))*) => {$(
        #[diagnostic::do_not_recommend]
        impl<$($component: Component),+> Bundle for ($($component,)+) {
            const CODES: &'static [u32] = &[$($component::CODE),+];

            fn register(app: &mut App) {
                $(app.component::<$component>();)+
            }

            fn put(self, ctx: &mut Ctx<'_>, entity: Entity) -> Result {
                $(ctx.put(entity, self.$at)?;)+
                Ok(())
            }

            fn copy(&self) -> Self {
                ($(self.$at.duplicate(),)+)
            }

            fn stored(&self) -> Vec<Vec<u8>> {
                vec![$(encode(&self.$at)),+]
            }
        }
    )*};
}

tuples! {
    (A 0) (A 0, B 1) (A 0, B 1, C 2) (A 0, B 1, C 2, D 3) (A 0, B 1, C 2, D 3, E 4) (A 0, B 1, C 2, D 3, E 4, F 5)
    (A 0, B 1, C 2, D 3, E 4, F 5, G 6) (A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7)
}
