//! The versions of how Marchland's own rules behave.
//!
//! A log must replay to the same hashes, so a world gets a change only with a logged upgrade, which raises its
//! behaviour. An `App` runs the behaviours of this release and of the previous one. Older states are migrated.

/// The behaviour that new worlds get.
pub const LATEST: u32 = 7;
/// The behaviour of the previous release, and the oldest whose logs an `App` can apply.
pub const OLDEST: u32 = 6;
/// The behaviour of a game that implements the engine's trait directly, without an `App`. It never changes.
pub const BARE: u32 = 1;

/// Whether this is the behaviour of a game without an `App`.
#[must_use]
pub const fn is_bare(behaviour: u32) -> bool {
    behaviour <= BARE
}

/// A difference between [`OLDEST`] and [`LATEST`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// Random numbers come from a secret key, and stay drawn when their handler fails.
    SecretChance,
    /// Delays pause during an outage in sleeping regions and parked instances too.
    PausedDowntime,
    /// A periodic system that has missed its turn runs once when it can.
    MissedTurns,
    /// A query fails if its result could depend on the borders.
    BoundedQueries,
    /// A neighbour is shown every entity near the border, however many there are.
    AllGhosts,
    /// A merge keeps the resources of both regions, and a message can go to every region.
    MergedResources,
    /// A forwarded call that is refused returns the goods that its route burned.
    RefundedFees,
    /// A price is charged only if the request names it or the server has shown it.
    AgreedPrices,
    /// Requests and table rows pass through the setters of their script classes.
    RequestSetters,
    /// Players are not sent the text of an internal error.
    PrivateErrors,
    /// Where a game's own Rust runs, a majority stores each tick's state hash before its effects are published.
    AttestedTicks,
    /// Timers, messages, map objects and hooks wait for steps instead of failing, and failed ones run after a patch.
    OwedWork,
    /// Each caller has a share of the tick, and a call that fails counts against rate limits.
    CallerShares,
    /// A script pays for the timers, bags and lists that a call copies, and for the runs that a service's reads repeat.
    RealCosts,
    /// Inputs that follow a lost one are ignored until the edge repeats them, instead of ending the attach.
    RepeatedInputs,
    /// A region records the characters that it cannot load, and tells their players so.
    LockedOut,
    /// An entity or a resource that is over its limit can be changed, as long as it does not grow.
    Shrinking,
    /// Running cooldowns and rate limits survive a change of their numbers.
    LastingLimits,
    /// Entities follow a change of their `map_object` call, and keep the values that the game has changed. A patch
    /// cannot take one over its limit of size.
    FollowedRules,
    /// A character in a new wall moves to a place from which it can leave.
    WaysOut,
    /// A patch waits until the parked instances have run the hooks of the previous one.
    AwaitedInstances,
    /// A call from a client that would misunderstand its route is refused.
    CallShapes,
    /// A short linger time does not end a session before its client has first attached.
    AwaitedClients,
    /// In scripts, the methods of `Goods` take the former id of an asset.
    FormerIds,
    /// What services and instances store under a character's id is exported and erased without hooks.
    PersonalKeys,
    /// A character that goes to its vault leaves its mute behind. Each sign-in brings it again.
    DroppedMutes,
    /// In scripts, queries, searches and systems for a class of components include its subclasses.
    Subclasses,
    /// A new character looks in the direction of its spawn point.
    SpawnFacing,
    /// The limits of players' text count characters instead of bytes.
    CountedCharacters,
    /// Refusals that a player can cause from a form name no fields and no internal limits.
    PlainRefusals,
    /// In the demo, a reward waits for room, a defeat is announced, and an equipped item cannot be dropped.
    DemoLosses,
    /// The plugins keep what a client has missed, and have routes that list it.
    PendingLists,
    /// Commands take the values of scripts as scripts write them, an enum of flags can hold a combination, and a
    /// request cannot repeat a key of a dictionary.
    ScriptValues,
    /// Scripts give Godot's results in the rare cases where release 0.2.0 did not, as for overridden static functions.
    GodotResults,
    /// A service's reply can go straight to the calling region, and not through the character's home.
    DirectReplies,
    /// A service group's batch also trims its channels.
    TrimsInBatches,
}

impl Change {
    /// Whether a world with this behaviour has the change.
    #[must_use]
    pub const fn is_in(self, behaviour: u32) -> bool {
        behaviour >= LATEST
    }
}
