//! Named changes in how Marchland's own rules behave.
//!
//! Old logs must replay to the same hashes, so a world gets a change only with a logged upgrade, which raises its
//! behaviour. Only this file knows which behaviour brings which change. A release adds at most one behaviour.

/// The behaviour that new worlds get.
pub const LATEST: u32 = 7;

/// A change that is in force from some behaviour on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// Entries, checkpoints and backups have formats that releases without behaviours refuse.
    VersionedFormats,
    /// Every message is handled, returned or kept.
    KeptMessages,
    /// A message is refused unless its handler is the one that the service has registered.
    CheckedHandlers,
    /// A region records its stored types in detail, and reads stored JSON leniently.
    DetailedSchema,
    /// After `lead_out`, a teleport chooses the place in the world.
    TeleportOnWayOut,
    /// Parties notice absent members. A member who leaves also leaves the party's queue and instance.
    PartyAttendance,

    /// The routes and commands that `App::extend` adds exist.
    Extensions,
    /// A command accepts `5.0` as an integer.
    WholeFloatsAsIntegers,
    /// Services track the characters that they store, for renames, exports and erasure.
    TrackedCharacters,
    /// Mutes, blocks and the word filter cover all of a player's text.
    ScreenedText,
    /// Blocks and `chat.mute` cover whole accounts.
    AccountBlocks,
    /// Local lines and whispers are kept as evidence for reports.
    ChatEvidence,
    /// Guilds and channels follow the rules for characters' names, and are indexed by name.
    GroupNames,
    /// The social plugins accept `id:7` in place of a name.
    IdsAsNames,
    /// A character that accepts an invitation leaves its previous party.
    PartySwitching,

    /// `set_speed` accepts more than 1.
    FasterSpeeds,
    /// The built-in plugins respect audiences.
    PluginAudiences,
    /// A region whose borders move in its first tick creates its objects under the first map.
    FirstTickRedraw,

    /// Game masters can restore components from a backup.
    RestoredComponents,

    /// `Ctx::check_unmuted` and the `player` commands cover `chat.mute`.
    UnifiedMutes,
    /// The demo's leaderboard counts only ore, instead of all items.
    DemoCountsOre,
    /// Regions record their content, and entities, areas and goods follow a patch of it.
    Patches,
    /// Doors lock portals of any shape, rules win over portals, and pending moves end with a journey.
    Journeys,
    /// Items carry their binding and more data, and the ledger records both. Waiting goods have priority.
    ItemDetails,
    /// The economy plugins check prices, walls and distances, and have hooks and further routes.
    FairEconomy,
    /// Game masters can find and confiscate goods wherever they are.
    Custody,
    /// Regions know the members of a character's party.
    PartyMembers,
    /// Any entity can have speed factors.
    EntitySpeeds,
    /// Every sender announces a new behaviour to the service groups before it sends anything else.
    OrderedAnnouncements,
    /// The ledger has a part in each service group, and keeps lines by age and class.
    LedgerParts,
    /// An empty, persistent instance can give up its region.
    ParkedInstances,
    /// Leaderboards and matchmaking take any number of characters.
    UncappedLists,
    /// A region's ids continue beyond 32 bits.
    WideIds,
    /// A tick stores only the changes of its ghosts.
    GhostChanges,
    /// Entities store their paths on a map too, and the searches of a tick share a budget.
    PathBudget,
    /// Friends learn of a crossing from one push.
    PushedCrossings,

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
}

impl Change {
    /// The first behaviour that has this change.
    #[must_use]
    pub const fn since(self) -> u32 {
        match self {
            Self::VersionedFormats
            | Self::KeptMessages
            | Self::CheckedHandlers
            | Self::DetailedSchema
            | Self::TeleportOnWayOut
            | Self::PartyAttendance => 2,
            Self::Extensions
            | Self::WholeFloatsAsIntegers
            | Self::TrackedCharacters
            | Self::ScreenedText
            | Self::AccountBlocks
            | Self::ChatEvidence
            | Self::GroupNames
            | Self::IdsAsNames
            | Self::PartySwitching => 3,
            Self::FasterSpeeds | Self::PluginAudiences | Self::FirstTickRedraw => 4,
            Self::RestoredComponents => 5,
            Self::UnifiedMutes
            | Self::DemoCountsOre
            | Self::Patches
            | Self::Journeys
            | Self::ItemDetails
            | Self::FairEconomy
            | Self::Custody
            | Self::PartyMembers
            | Self::EntitySpeeds
            | Self::OrderedAnnouncements
            | Self::LedgerParts
            | Self::ParkedInstances
            | Self::UncappedLists
            | Self::WideIds
            | Self::GhostChanges
            | Self::PathBudget
            | Self::PushedCrossings => 6,
            Self::SecretChance
            | Self::PausedDowntime
            | Self::MissedTurns
            | Self::BoundedQueries
            | Self::AllGhosts
            | Self::MergedResources
            | Self::RefundedFees
            | Self::AgreedPrices
            | Self::RequestSetters
            | Self::PrivateErrors
            | Self::AttestedTicks
            | Self::OwedWork
            | Self::CallerShares
            | Self::RealCosts
            | Self::RepeatedInputs
            | Self::LockedOut
            | Self::Shrinking
            | Self::LastingLimits
            | Self::FollowedRules
            | Self::FormerIds
            | Self::WaysOut
            | Self::AwaitedInstances
            | Self::CallShapes
            | Self::AwaitedClients
            | Self::PersonalKeys => 7,
        }
    }

    /// Whether a world with this behaviour has the change.
    #[must_use]
    pub const fn is_in(self, behaviour: u32) -> bool {
        behaviour >= self.since()
    }
}
