//! The planted bugs, each with the scenario that must find it and a budget of seeds.
//!
//! A bug is guarded by `planted!("name")` in the production code. If the simulator misses it, a fault, a crash point or
//! an invariant is missing. To add a bug, guard it in the code and list it in [`ALL`].

pub mod search;

/// A planted bug.
#[derive(Clone, Copy, Debug)]
pub struct Bug {
    /// The argument of its `planted!`.
    pub name: &'static str,
    /// The mistake, as `planted --list` prints it.
    pub mistake: &'static str,
    /// The scenario that must find it.
    pub scenario: &'static str,
    /// The number of consecutive seeds within which it must be found, from any first seed.
    pub budget: u64,
}

const fn bug(name: &'static str, scenario: &'static str, budget: u64, mistake: &'static str) -> Bug {
    Bug { name, mistake, scenario, budget }
}

/// Every planted bug.
pub const ALL: &[Bug] = &[
    bug("ack-before-fsync", "counter", 200, "entries are acknowledged after the write instead of after the sync"),
    bug("vote-not-synced", "counter", 1_000, "a vote is granted after the write instead of after the sync"),
    bug("vote-lost-with-segment", "counter", 300, "a new log segment does not repeat the votes from older segments"),
    bug("leader-restored", "counter", 100, "a restarted leader resumes its own term"),
    bug("log-cleared-id-kept", "counter", 300, "a replica that lost its store also clears its log, but keeps its id"),
    bug(
        "unsynced-recovered",
        "counter",
        300,
        "recovery returns data that a killed process wrote, without syncing it first",
    ),
    bug("torn-tail-accepted", "counter", 300, "the checksum of a batch's payload is not verified"),
    bug(
        "stale-read",
        "counter",
        200,
        "a replica that believes it is the leader serves reads without confirming with a majority",
    ),
    bug("unknown-taken-for-done", "counter", 300, "a proposal with an unknown outcome is acknowledged"),
    bug("command-applied-twice", "standard", 200, "an action that is resent after a failover runs again"),
    bug("command-gap-accepted", "standard", 500, "commands that an owner lost are skipped when later ones arrive"),
    bug("gap-accepted", "standard", 500, "both sender and receiver skip a message that got no response"),
    bug(
        "outbox-trimmed-early",
        "standard",
        300,
        "messages leave the outbox when they are sent instead of when they are accepted",
    ),
    bug("counters-not-in-checkpoint", "standard", 50, "a checkpoint does not record which messages were accepted"),
    bug(
        "reply-not-kept",
        "standard",
        200,
        "a reply is discarded when it is published instead of when the client acknowledges it",
    ),
    bug("late-frame", "standard", 500, "an edge shows a batch from a deposed owner"),
    bug("delayed-attach", "standard", 500, "an attach is accepted after a newer one has overtaken it"),
    bug(
        "session-named-by-numbers",
        "strangers",
        50,
        "edges and regions identify a session only by its guessable numbers",
    ),
    bug("odd-leader-obeyed", "odd-replica", 50, "a diverged replica keeps running"),
    bug(
        "majority-overrules-owner",
        "odd-replica",
        30,
        "an owner publishes at once, and followers that agree keep their own state",
    ),
    bug("published-unconfirmed", "odd-replica", 150, "an owner publishes at once, although replicas may diverge"),
    bug(
        "new-owner-asks-nobody",
        "odd-replica",
        300,
        "a new owner continues from its own state, not from the published one",
    ),
    bug(
        "time-chases-clock",
        "standard",
        200,
        "region time catches up with the clock at up to twenty times normal speed",
    ),
    bug(
        "refusal-taken-for-fault",
        "mishaps",
        50,
        "a write that fails on a full disk stops the node and its groups permanently",
    ),
    bug(
        "store-refuses-for-good",
        "mishaps",
        50,
        "after one refused write, a keyed store refuses all writes until it is reopened",
    ),
    bug("stall-waits-for-itself", "mishaps", 100, "a replica that applies nothing for 30 seconds deadlocks"),
    bug("world-founded-anew", "mishaps", 100, "nodes whose disks are missing after a reboot bootstrap an empty world"),
    bug(
        "ready-without-majority",
        "mishaps",
        50,
        "a node reports ready once it has started, even if it cannot reach a majority",
    ),
    bug("well-if-all-answer", "mishaps", 300, "`health` says `well` if every node answers, whatever the nodes report"),
    bug("handoff-releases-after-activating", "borders", 50, "an entity stays in its old region after a handoff"),
    bug("handoff-forgets-session", "borders", 50, "a character is handed off without its session"),
    bug("stale-location-update", "borders", 500, "the last location report to arrive wins, even if it is outdated"),
    bug("sleep-not-in-checkpoint", "asleep", 50, "a checkpoint does not record that the region is asleep"),
    bug(
        "stuck-leader-supported",
        "counter",
        20,
        "followers wait for a silent leader for as long as its node answers pulses",
    ),
    bug("stalling-leader-supported", "stalls", 50, "each late pulse makes followers wait for a stalling leader again"),
    bug("rest-outlives-leader", "asleep", 50, "a quiescent group does not wake when its leader's node fails"),
    bug(
        "realm-issues-twice",
        "lost-folder",
        50,
        "a new data folder gets its node's latest incarnation instead of the next one",
    ),
    bug("twin-admitted", "twin", 50, "any process with a node's certificate is accepted as that node"),
    bug("migration-skipped", "upgrade", 50, "new rules take over a region without running their migration"),
    bug("rules-switched-late", "publish", 30, "a follower applies one more entry with the rules before a publish"),
    bug("spare-keeps-entities", "rebalance", 50, "a merged region does not hand off its entities"),
    bug("chunk-generated-again", "layers", 20, "a split leaves a region's chunks behind, so they are generated again"),
    bug("order-obeyed-twice", "rebalance", 50, "a repeated admin command is treated as a new one"),
    bug(
        "leaving-leader-stays",
        "rebalance",
        50,
        "a leader on a draining node keeps leading, and waits for another leader to remove it",
    ),
    bug("drained-too-early", "rebalance", 100, "a draining node is reported as safe to stop while it is still a voter"),
    bug("vote-forgotten", "placement", 20, "a replica that leaves its group forgets its vote, and returns without it"),
    bug("retired-while-leaving", "placement", 20, "the old host closes its replica when the move begins"),
    bug("move-done-too-early", "placement", 20, "a move is recorded as done while the old host still votes"),
    bug("leaves-before-seated", "placement", 50, "the old host loses its vote before the new one has caught up"),
    bug(
        "orphan-after-crash",
        "placement",
        100,
        "a node does not delete the state that it stopped hosting before a crash",
    ),
    bug("zombie-stays-open", "placement", 20, "a replica stays open after it has left its group"),
    bug("service-message-twice", "services", 100, "a service group handles a message again when its sender retries"),
    bug("stale-service-read", "services", 20, "a service's handler misses what earlier ones of its batch have written"),
    bug(
        "letters-not-resent",
        "services",
        100,
        "a character's home does not resend the letters that went to the character's previous region",
    ),
    bug("calls-overtake", "services", 100, "a call does not wait for those that its character made in another region"),
    bug("split-not-mirrored", "growth", 50, "a new service group misses the writes that follow its copy"),
    bug("split-not-drained", "relays", 50, "a key moves while its earlier messages are on their way"),
    bug("split-not-fenced", "relays", 50, "a message to a new service group overtakes a forwarded one"),
    bug("name-given-twice", "accounts", 20, "the directory creates a character with a name that another one has"),
    bug("slots-not-checked", "accounts", 20, "an account gets more characters than it has slots"),
    bug(
        "account-overwritten",
        "accounts",
        20,
        "of two concurrent changes of an account, the realm keeps only the last",
    ),
    bug("directive-not-resent", "accounts", 50, "a ban that misses its character at a border is not sent again"),
    bug(
        "health-without-realm",
        "tolerance",
        50,
        "`health` leaves the realm out of the number of failures that it allows",
    ),
    bug("instance-not-cleared", "instances", 20, "a region keeps the entities of its previous instance"),
    bug(
        "way-back-forgotten",
        "instances",
        20,
        "a character returns to the world at the position that it had in the instance",
    ),
    bug("standby-given-twice", "instances", 50, "a region stays a standby after a waiting instance has got it"),
    bug("trade-duplicates", "economy", 30, "the goods of a completed trade are sent twice"),
    bug("trade-loses", "economy", 30, "the goods of a completed trade are never sent"),
    bug("mail-duplicates", "economy", 30, "the goods of a letter are sent twice"),
    bug("mail-loses", "economy", 30, "the goods of a letter are never sent"),
    bug("market-duplicates", "economy", 30, "the goods of a purchase are sent twice"),
    bug("market-loses", "economy", 30, "the goods of a purchase are never sent"),
    bug("panicking-entry", "standard", 50, "applying an entry panics"),
    bug("hash-map-order", "standard", 50, "a step iterates over a hash map, whose order differs between replicas"),
];

/// The bug of this name.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static Bug> {
    ALL.iter().find(|bug| bug.name == name)
}
