//! Limits that a world can approach by growing. `health` reports each one before it is reached.

/// What is limited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Limited {
    /// The entity ids or the item ids that one region has issued.
    Ids,
    /// The entities in one region.
    Entities,
    /// The timers in one region.
    Timers,
    /// The characters in one region.
    Sessions,
    /// The size of the explored land in one region.
    Land,
    /// The regions of a world, including those for instances.
    Regions,
    /// The nodes of a world.
    Nodes,
    /// The instances that have a region, or wait for their first one.
    Instances,
    /// Players' reports that no game master has closed.
    Reports,
}

impl Limited {
    /// As findings and the manual call it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ids => "ids",
            Self::Entities => "entities",
            Self::Timers => "timers",
            Self::Sessions => "players",
            Self::Land => "bytes of land",
            Self::Regions => "regions",
            Self::Nodes => "nodes",
            Self::Instances => "instances",
            Self::Reports => "open reports",
        }
    }

    /// A reading of this limit.
    #[must_use]
    pub const fn at(self, used: u64, limit: u64) -> Headroom {
        Headroom { what: self, used, limit }
    }
}

/// How much of a limit is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Headroom {
    /// What is counted.
    pub what: Limited,
    /// The count.
    pub used: u64,
    /// The count at which more is refused.
    pub limit: u64,
}

impl Headroom {
    /// Whether at least three quarters are used.
    #[must_use]
    pub const fn is_low(&self) -> bool {
        self.used > 0 && self.used >= self.limit - self.limit / 4
    }
}
