//! The limits of programs. Those at run time decide which calls fail, so changing one changes results.

/// Of all source files together.
pub const SOURCE_MAX_BYTES: usize = 4 << 20;
/// Of an encoded program.
pub const PROGRAM_MAX_BYTES: usize = 256 << 20;
/// Blocks, expressions and declarations that contain or depend on each other.
pub const NESTING_MAX: u32 = 128;
/// The length of a chain of base classes.
pub const INHERITANCE_MAX: usize = 32;
/// The variables of one function, including those that the compiler adds.
pub const LOCALS_MAX: u32 = 4096;

/// A step is one operation, one element of a container, or [`BYTES_PER_STEP`] of text.
pub const STEPS_MAX: u64 = 5_000_000;
/// See [`STEPS_MAX`].
pub const BYTES_PER_STEP: usize = 8;
/// Of all values that were created since the last reset. Sizes are nominal, and the same on every platform.
pub const MEMORY_MAX_BYTES: usize = 64 << 20;
/// The sum of the heights of all running functions. A simple function can call itself about 200 times.
pub const DEPTH_MAX: u32 = 1600;
/// Containers within containers, when they are compared, copied or printed.
pub const VALUE_NESTING_MAX: u32 = 64;
/// Of one `.tres` file.
pub const RESOURCE_MAX_BYTES: usize = 16 << 20;
/// For loading all resource files, with the scripts that run for them.
pub const RESOURCES_STEPS_MAX: u64 = 200_000_000;
/// See [`RESOURCES_STEPS_MAX`].
pub const RESOURCES_MEMORY_MAX_BYTES: usize = 256 << 20;
/// The native stack that compiling or running needs at most, even without optimisation.
pub const STACK_BYTES: usize = 2 << 20;
