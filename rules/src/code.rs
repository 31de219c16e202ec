//! The numbers that stand for the names of types, routes and commands.

/// The code of a name: its FNV-1a hash, within the range of protobuf field numbers. It is stored, so it cannot change.
#[must_use]
pub const fn code_of(name: &str) -> u32 {
    const RANGE: std::ops::Range<u32> = 1 << 20..1 << 28;
    let (mut hash, mut at) = (0x811c_9dc5_u32, 0);
    while at < name.len() {
        hash = (hash ^ name.as_bytes()[at] as u32).wrapping_mul(0x0100_0193);
        at += 1;
    }
    RANGE.start + hash % (RANGE.end - RANGE.start)
}
