//! Which kind of world a seed runs. Most run the one that `marchland init` deploys.

use std::cell::Cell;

use rand::RngExt;

use crate::seed::Seed;

/// A scenario that needs placement or services has them in every kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum WorldKind {
    /// A placed App with services, goods and accounts, as `init` deploys it.
    Shipped,
    /// The same without placement, as `up --unplaced` creates it.
    Unplaced,
    /// A placed world of the bare Game trait.
    Bare,
    /// The bare Game trait without placement, as in the first release.
    Classic,
}

thread_local! {
    static CURRENT: Cell<WorldKind> = const { Cell::new(WorldKind::Shipped) };
}

impl WorldKind {
    pub(crate) fn draw(seed: Seed) -> Self {
        let older = [Self::Unplaced, Self::Bare, Self::Classic];
        older.get(seed.stream("kind of world").random_range(0..10)).copied().unwrap_or(Self::Shipped)
    }

    /// Starts this thread's run.
    pub(crate) fn begin(self) {
        CURRENT.set(self);
    }

    pub(crate) fn current() -> Self {
        CURRENT.get()
    }

    pub(crate) fn is_placed(self) -> bool {
        matches!(self, Self::Shipped | Self::Bare)
    }

    pub(crate) fn is_app(self) -> bool {
        matches!(self, Self::Shipped | Self::Unplaced)
    }
}
