//! How the servers in `broken-rules/` and `broken-services/` are told to fail.

/// A player who says this makes the handler of their command panic.
pub const SAY_PANIC: &str = "let it panic";
/// A file beside a node's configuration that says how many milliseconds a tick takes there.
pub const SLOW_FILE: &str = "slow-ms";
/// A file beside a node's configuration that says which version the rules have there.
pub const RULES_FILE: &str = "rules-version";
/// Rules of this version cannot take over a world that had others.
pub const RULES_THAT_REFUSE: u64 = 13;
/// A letter whose handler panics.
pub const LETTER_PANICS: u32 = 1;
/// A letter whose handler does not return.
pub const LETTER_LOOPS: u32 = 2;
/// A letter after which the game's tick panics once.
pub const TICK_PANICS: u32 = 3;
/// A letter after which the game's tick does not return.
pub const TICK_LOOPS: u32 = 4;
/// An admin command that returns its body and the operator's name.
pub const ORDER_ECHO: u32 = 7;
/// The environment variable that makes `marchland-broken-services` run another game.
pub const GAME_VARIABLE: &str = "TEST_GAME";
/// The environment variable that patches the game `patched`: `rule`, `setting` or `dependency`.
pub const PATCH_VARIABLE: &str = "TEST_PATCH";
/// The environment variable that gives the game of gifts its corrected rules.
pub const FIXED_VARIABLE: &str = "TEST_FIXED";
