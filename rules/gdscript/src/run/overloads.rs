//! The library's functions and methods by name and receiver, so that a call finds its own without a search.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::convert::Target;
use crate::library::{self, Builtin};
use crate::types::{KINDS, Kind};

/// A built-in function or method with what a call needs to convert its arguments.
pub(crate) struct Overload {
    pub(super) builtin: &'static Builtin,
    pub(super) parameters: Box<[Target]>,
}

/// The function and the methods that have one name.
#[derive(Clone, Copy)]
pub(crate) struct Overloads {
    pub(crate) function: Option<&'static Overload>,
    /// By [`Kind::ordinal`].
    methods: [Option<&'static Overload>; KINDS.len()],
}

static ALL: LazyLock<Vec<Overload>> = LazyLock::new(|| {
    let targets = |builtin: &Builtin| builtin.parameters.iter().copied().map(Target::new).collect();
    library::ALL.iter().map(|builtin| Overload { builtin, parameters: targets(builtin) }).collect()
});

static BY_NAME: LazyLock<BTreeMap<&str, Box<Overloads>>> = LazyLock::new(|| {
    let mut by_name = BTreeMap::new();
    for overload in ALL.iter() {
        let overloads = by_name.entry(overload.builtin.name).or_insert_with(|| Box::new(Overloads::NONE));
        // As in `library::find`, the first of two with the same receiver counts.
        match overload.builtin.receiver {
            Some(kind) => overloads.methods[kind.ordinal()].get_or_insert(overload),
            None => overloads.function.get_or_insert(overload),
        };
    }
    by_name
});

impl Overloads {
    const NONE: Self = Self { function: None, methods: [None; KINDS.len()] };

    pub(crate) fn named(name: &str) -> &'static Self {
        BY_NAME.get(name).map_or(&Self::NONE, |overloads| overloads)
    }

    #[inline]
    pub(super) fn method_of(&self, receiver: Kind) -> Option<&'static Overload> {
        self.methods[receiver.ordinal()]
    }
}
