//! Planted bugs: what they are, in which scenario they are looked for, and how many seeds that may take.
//!
//! Each is a line `planted!("name")` in the code of Marchland. A bug that is not found within its budget is a hole in
//! the instrument: a fault, a crash point or an invariant is missing. To add one: its line in the code, and a line in
//! [`ALL`].

pub mod search;

/// A planted bug.
#[derive(Clone, Copy, Debug)]
pub struct Bug {
    /// As in the code.
    pub name: &'static str,
    /// What somebody got wrong.
    pub mistake: &'static str,
    /// The scenario that is run.
    pub scenario: &'static str,
    /// Seeds within which it must be found, from whichever seed on.
    pub budget: u64,
}

const fn bug(name: &'static str, scenario: &'static str, budget: u64, mistake: &'static str) -> Bug {
    Bug { name, mistake, scenario, budget }
}

/// Every planted bug.
pub const ALL: &[Bug] = &[
    bug("ack-before-fsync", "counter", 200, "entries are acknowledged when they are written, not when they are synced"),
    bug("vote-not-synced", "counter", 1_000, "a vote is answered when it is written, not when it is synced"),
    bug(
        "vote-lost-with-segment",
        "counter",
        300,
        "a new segment of the log does not repeat the votes of the older ones",
    ),
    bug("leader-restored", "counter", 100, "a leader that restarts goes on in its own term"),
    bug(
        "log-cleared-id-kept",
        "counter",
        300,
        "a replica that lost its store clears its log, too, and goes on under its id",
    ),
    bug("unsynced-recovered", "counter", 300, "recovery reports what a killed process had written without syncing it"),
    bug("torn-tail-accepted", "counter", 300, "the checksum of a batch's payload is not compared"),
    bug("stale-read", "counter", 200, "whoever thinks that it leads answers reads without asking a majority"),
    bug("unknown-taken-for-done", "counter", 300, "a proposal whose outcome is unknown is acknowledged"),
    bug("command-applied-twice", "standard", 200, "an action that comes again after a failover is carried out again"),
    bug("command-gap-accepted", "standard", 500, "commands that an owner lost are passed over when later ones come"),
    bug(
        "gap-accepted",
        "standard",
        500,
        "a message that got no answer is passed over, by the sender and by the receiver",
    ),
    bug(
        "outbox-trimmed-early",
        "standard",
        300,
        "a channel is trimmed when messages are sent, not when they are taken",
    ),
    bug("counters-not-in-checkpoint", "standard", 50, "a checkpoint does not say which messages were taken"),
    bug(
        "reply-not-kept",
        "standard",
        200,
        "a reply is forgotten when it is published, not when the client acknowledged it",
    ),
    bug("late-frame", "standard", 500, "an edge shows a batch of an owner that was replaced"),
    bug("delayed-attach", "standard", 500, "an attach that a newer one has overtaken counts"),
    bug(
        "session-named-by-numbers",
        "strangers",
        50,
        "edge and region name a session by its numbers alone, which anybody can count to",
    ),
    bug("odd-leader-obeyed", "odd-replica", 50, "a replica whose state is not the one that the log names goes on"),
    bug(
        "majority-overrules-owner",
        "odd-replica",
        30,
        "an owner publishes at once, and the majority's state then wins",
    ),
    bug("published-unconfirmed", "odd-replica", 150, "an owner publishes at once, although replicas may diverge"),
    bug("new-owner-asks-nobody", "odd-replica", 300, "a new owner goes on from its own state, not the published one"),
    bug(
        "time-chases-clock",
        "standard",
        200,
        "region time follows the clock, up to twenty times as fast as time passes",
    ),
    bug(
        "refusal-taken-for-fault",
        "mishaps",
        50,
        "what a full disk refuses ends its node and stops its groups for good",
    ),
    bug(
        "store-refuses-for-good",
        "mishaps",
        50,
        "a keyed store that was refused a write refuses all others until it is reopened",
    ),
    bug(
        "stall-waits-for-itself",
        "mishaps",
        100,
        "a replica that applies nothing for half a minute waits for itself for ever",
    ),
    bug("world-founded-anew", "mishaps", 100, "nodes that find no disk after a reboot found an empty world"),
    bug("ready-without-majority", "mishaps", 50, "a node that has started says that it is ready, whomever it reaches"),
    bug("well-if-all-answer", "mishaps", 300, "health calls a world well if every node answers, whatever they report"),
    bug(
        "handoff-releases-after-activating",
        "borders",
        50,
        "an entity that is handed off goes on living in its old region",
    ),
    bug("handoff-forgets-session", "borders", 50, "a character is handed off without its session"),
    bug("stale-location-update", "borders", 500, "of two reports where a character is, the one that comes last counts"),
    bug(
        "sleep-not-in-checkpoint",
        "asleep",
        50,
        "a replica that restores a checkpoint does not know that its region sleeps",
    ),
    bug("stuck-leader-supported", "counter", 20, "followers wait for a silent leader while its node is alive"),
    bug("stalling-leader-supported", "stalls", 50, "each late pulse makes followers wait for a stalling leader again"),
    bug("rest-outlives-leader", "asleep", 50, "a group at rest does not wake when its leader's node is gone"),
    bug(
        "realm-issues-twice",
        "lost-folder",
        50,
        "a new folder is issued its node's newest incarnation, not the next one",
    ),
    bug("twin-admitted", "twin", 50, "any process with a node's certificate is believed to be that node"),
    bug("migration-skipped", "upgrade", 50, "new rules take a region over without their migration"),
    bug("rules-switched-late", "publish", 30, "a follower applies one more entry with the rules before a publish"),
    bug("spare-keeps-entities", "rebalance", 50, "a region that was merged hands nothing off"),
    bug("order-obeyed-twice", "rebalance", 50, "an order that is given again is taken for a new one"),
    bug("leaving-leader-stays", "rebalance", 50, "a node that is drained keeps the groups that it leads"),
    bug("drained-too-early", "rebalance", 100, "a node is called safe to stop while it still votes"),
    bug("vote-forgotten", "placement", 20, "a replica that leaves its group forgets its vote, and returns without it"),
    bug("retired-while-leaving", "placement", 20, "the old host closes its replica when the move begins"),
    bug("move-done-too-early", "placement", 20, "a move is recorded as done while the old host still votes"),
    bug("leaves-before-seated", "placement", 50, "the old host loses its vote before the new one has caught up"),
    bug("orphan-after-crash", "placement", 100, "a node does not delete what it stopped hosting before a crash"),
    bug("zombie-stays-open", "placement", 20, "a replica stays open after it has left its group"),
    bug("service-message-twice", "services", 100, "a service group handles a message again when it is sent again"),
    bug("stale-service-read", "services", 20, "a handler misses what earlier ones of its batch have written"),
    bug("letters-not-resent", "services", 100, "a home does not send a letter again that missed its character"),
    bug("calls-overtake", "services", 100, "a call is sent while an earlier one is on its way from another region"),
    bug("split-not-mirrored", "growth", 50, "a new service group misses the writes that follow its copy"),
    bug("split-not-drained", "relays", 50, "a key moves while its earlier messages are on their way"),
    bug("split-not-fenced", "relays", 50, "a message to a new service group overtakes a forwarded one"),
    bug("name-given-twice", "accounts", 20, "a character is created with a name that another one has"),
    bug("slots-not-checked", "accounts", 20, "an account gets more characters than it has slots"),
    bug("account-overwritten", "accounts", 20, "of two concurrent changes of an account, the last one wins"),
    bug("directive-not-resent", "accounts", 50, "a ban that misses a character at a border is not sent again"),
    bug("health-without-realm", "tolerance", 50, "`health` leaves the realm out of the failures that it allows"),
    bug("instance-not-cleared", "instances", 20, "a region keeps the entities of its previous instance"),
    bug("way-back-forgotten", "instances", 20, "a character returns at the position that it had in the instance"),
    bug("standby-given-twice", "instances", 50, "a region stays a standby after a waiting instance has got it"),
    bug("trade-duplicates", "economy", 30, "the goods of a completed trade are sent twice"),
    bug("trade-loses", "economy", 30, "the goods of a completed trade are never sent"),
    bug("mail-duplicates", "economy", 30, "the goods of a letter are sent twice"),
    bug("mail-loses", "economy", 30, "the goods of a letter are never sent"),
    bug("market-duplicates", "economy", 30, "the goods of a purchase are sent twice"),
    bug("market-loses", "economy", 30, "the goods of a purchase are never sent"),
    bug("panicking-entry", "standard", 50, "an entry panics while it is applied"),
    bug(
        "hash-map-order",
        "standard",
        50,
        "a step goes through a hash map, whose order is another one on every replica",
    ),
];

/// The bug of this name.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static Bug> {
    ALL.iter().find(|bug| bug.name == name)
}
