//! The limits of scripts, in addition to [those of the language](marchland_gdscript::limits). They decide which
//! handlers fail, so changing one changes how logs replay.

use marchland_gdscript::limits::STEPS_MAX;

/// A service's handler runs again after each read that misses its cache. These are the steps that it has taken before
/// each of its reads, in sum.
pub const REPEATED_STEPS_MAX: u64 = 10 * STEPS_MAX;
/// The steps of a call that searches or changes the world.
pub const WORK_STEPS: usize = 100;
/// The steps of one script's `plugin`.
pub const SETUP_STEPS_MAX: u64 = 20 * STEPS_MAX;
/// The calls of `App` and `Template` that those steps pay for. A map object costs less.
pub const DECLARATIONS_MAX: usize = 10_000;
/// A script cannot spawn more. Each entity has a limited size, so this bounds what a runaway system can allocate.
pub const REGION_ENTITIES_MAX: usize = 32_768;
/// A region with this many entities sends objects from its neighbours back, where they count against `spawn`. It leaves
/// room for a merge of two full regions.
pub const ARRIVED_ENTITIES_MAX: usize = 2 * REGION_ENTITIES_MAX;
/// The steps of a test, without those of the handlers that it causes.
pub const TEST_STEPS_MAX: u64 = 100 * STEPS_MAX;
/// The steps of a test of what a cell blocks. A handler or a generator pays them once for each distinct value that it
/// writes. No handler pays when a region loads a checkpoint, which is why they are few.
pub const CELL_TEST_STEPS_MAX: u64 = 2_000;
/// Stored classes within stored classes, and the versions of one class.
pub const CLASS_NESTING_MAX: usize = 32;
/// The lines that one run of a handler prints. Further ones are dropped.
pub const PRINTED_LINES_MAX: usize = 100;
/// What all scripts of a node print in a second, on average. Further lines are dropped and counted.
pub const PRINTED_BYTES_PER_SECOND: usize = 16 * 1024;
/// What they can print at once after a pause.
pub const PRINTED_BURST_BYTES: usize = 1024 * 1024;
/// A longer line is cut.
pub const PRINTED_LINE_MAX_BYTES: usize = 4096;
/// A compiled game with its maps and tables.
pub const PACK_MAX_BYTES: usize = 512 << 20;
/// The variables and members of enums that all stored and sent types have. Each type is described and recorded with
/// its parts, so those count once for each type that contains them.
pub const DESCRIBED_FIELDS_MAX: usize = 200_000;
