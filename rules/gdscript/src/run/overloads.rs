//! The library's functions and methods by name and receiver, so that a call finds its own without a search.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use super::convert::Target;
use crate::library::{self, Body, Builtin};
use crate::types::{KINDS, Kind};

/// What a call needs of a built-in function or method.
pub(crate) struct Overload {
    pub(super) name: &'static str,
    pub(super) arity: RangeInclusive<usize>,
    pub(super) run: Body,
    pub(super) parameters: Box<[Target]>,
}

/// The function and the methods that have one name.
#[derive(Clone, Copy)]
pub(crate) struct Overloads {
    pub(crate) function: Option<&'static Overload>,
    /// By [`Kind::ordinal`].
    methods: [Option<&'static Overload>; KINDS.len()],
}

impl Overload {
    fn new(builtin: &Builtin) -> Self {
        let parameters = builtin.parameters.iter().copied().map(Target::new).collect();
        Self { name: builtin.name, arity: builtin.arity.clone(), run: builtin.run, parameters }
    }
}

static ALL: LazyLock<Vec<Overload>> = LazyLock::new(|| library::ALL.iter().map(Overload::new).collect());

static BY_NAME: LazyLock<BTreeMap<&str, Box<Overloads>>> = LazyLock::new(|| {
    let mut by_name = BTreeMap::new();
    for (builtin, overload) in library::ALL.iter().zip(ALL.iter()) {
        let overloads = by_name.entry(builtin.name).or_insert_with(|| Box::new(Overloads::NONE));
        // As in `library::find`, the first of two with the same receiver counts.
        match builtin.receiver {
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
