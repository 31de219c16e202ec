//! The components that a class stands for in a query: itself and its subclasses, as with `is`.

use std::sync::Arc;

use marchland_gdscript::ClassId;
use rustc_hash::FxHashMap;

use crate::game::{Class, Game};
use crate::names::keep;

/// A class of components that is abstract, or has subclasses.
pub(crate) struct Base {
    pub(crate) name: &'static str,
    pub(crate) is_abstract: bool,
    /// Its own component if it has one, and then its subclasses by their stored names. That order does not depend on
    /// where they are declared.
    pub(crate) members: Vec<Arc<Class>>,
}

/// What a query finds.
#[derive(Clone)]
pub(crate) enum Family {
    One(Arc<Class>),
    Many(Arc<Base>),
}

impl Family {
    pub(crate) fn members(&self) -> &[Arc<Class>] {
        match self {
            Self::One(class) => std::slice::from_ref(class),
            Self::Many(base) => &base.members,
        }
    }

    /// `None` for an abstract class.
    pub(crate) fn own(&self) -> Option<&Arc<Class>> {
        match self {
            Self::Many(base) if base.is_abstract => None,
            Self::One(_) | Self::Many(_) => self.members().first(),
        }
    }

    pub(crate) fn subclasses(&self) -> &[Arc<Class>] {
        &self.members()[self.own().iter().len()..]
    }

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::One(class) => class.ty.name,
            Self::Many(base) => base.name,
        }
    }

    /// The first member for which there is a value.
    pub(crate) fn find<T>(&self, mut value_of: impl FnMut(u32) -> Option<T>) -> Option<(Arc<Class>, T)> {
        self.members().iter().find_map(|class| value_of(class.ty.code).map(|value| (class.clone(), value)))
    }
}

pub(crate) fn codes(classes: &[Arc<Class>]) -> Vec<u32> {
    classes.iter().map(|class| class.ty.code).collect()
}

impl Game {
    pub(crate) fn find_bases(&self) -> FxHashMap<ClassId, Arc<Base>> {
        let mut subclasses = FxHashMap::<ClassId, Vec<Arc<Class>>>::default();
        for id in self.own_classes().filter(|id| self.extends(*id, "Component")) {
            let Some(class) = self.class(id) else {
                subclasses.entry(id).or_default();
                continue;
            };
            for base in self.program.lineage(id).skip(1).take_while(|base| self.extends(*base, "Component")) {
                subclasses.entry(base).or_default().push(class.clone());
            }
        }
        let base = |(id, mut subclasses): (ClassId, Vec<Arc<Class>>)| {
            subclasses.sort_by_key(|class| class.ty.name);
            let own = self.class(id).cloned();
            let name = keep(self.program.class(id).name);
            let base = Base { name, is_abstract: own.is_none(), members: own.into_iter().chain(subclasses).collect() };
            (id, Arc::new(base))
        };
        subclasses.into_iter().map(base).collect()
    }
}
