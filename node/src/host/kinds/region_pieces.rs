//! Cuts a region's encoded state into the chunks of a backup, so that the next backup can reuse most of them.

use bytes::Bytes;
use marchland_region_core::mix;

/// A region that has slept since the last backup differs only in its cut, near the start of its state.
const FIRST_BYTES: usize = 256;
/// The size of a small state's chunks, and the mean size of a large one's.
const CHUNK_BYTES: usize = 64 * 1024;
/// A larger state is mostly land that seldom changes, but that shifts whenever something before it grows.
const SMALL_STATE_MAX_BYTES: usize = 1024 * 1024;

/// The chunks of a state, in order.
pub(super) fn split(mut state: Bytes) -> impl Iterator<Item = Bytes> {
    let is_small = state.len() <= SMALL_STATE_MAX_BYTES;
    let first = state.split_to(state.len().min(FIRST_BYTES));
    let rest = std::iter::from_fn(move || {
        let len = if is_small { state.len().min(CHUNK_BYTES) } else { len_by_content(&state) };
        (len > 0).then(|| state.split_to(len))
    });
    std::iter::once(first).chain(rest)
}

/// Ends a chunk where a hash of the last 64 bytes is small, so the same content gets the same ends at any offset.
fn len_by_content(bytes: &[u8]) -> usize {
    let longest = bytes.len().min(4 * CHUNK_BYTES);
    let mut hash = 0_u64;
    for (at, byte) in bytes[..longest].iter().enumerate().skip(CHUNK_BYTES / 2) {
        hash = (hash << 1).wrapping_add(mix(u64::from(*byte), 0));
        if hash < u64::MAX / (CHUNK_BYTES as u64 / 2) {
            return at + 1;
        }
    }
    longest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn noise(len: u64) -> Vec<u8> {
        (0..len / 8).flat_map(|word| mix(word, 1).to_le_bytes()).collect()
    }

    #[test]
    fn a_small_state_has_chunks_of_one_size() {
        assert_eq!(Vec::from_iter(split(noise(140_000).into()).map(|chunk| chunk.len())), [256, 65_536, 65_536, 8_672]);
    }

    #[test]
    fn an_insertion_into_a_large_state_changes_only_the_chunks_near_it() {
        let mut state = noise(2_000_000);
        let before = Vec::from_iter(split(state.clone().into()));
        state.splice(300_000..300_000, [1, 2, 3]);
        let after = Vec::from_iter(split(state.clone().into()));
        assert_eq!(after.concat(), state);
        assert!((20..50).contains(&after.len()), "{} chunks", after.len());
        assert_eq!(after.iter().filter(|chunk| !before.contains(chunk)).count(), 1);
    }
}
