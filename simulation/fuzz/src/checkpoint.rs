//! States of regions, as checkpoints and peers have them. Checksums are put right first: they keep out what rots, not
//! what is wrong.

use marchland_region_core::InvariantViolation;

use crate::region::{STATE, decode, restores};

/// Before the first section: "MLRG", format, number of sections.
const HEAD_BYTES: usize = 10;
/// Before a section's bytes: tag, version, length, checksum.
const SECTION_HEAD_BYTES: usize = 22;

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    vec![STATE.clone()]
}

pub(crate) fn run(data: &[u8]) {
    let mut state = data.to_vec();
    put_right(&mut state);
    if let Some(region) = decode(&state) {
        // What a component's numbers mean is the game's matter. Only the checksums, forged here, protect that.
        let checked = region.check();
        assert!(matches!(checked, Ok(()) | Err(InvariantViolation::Game(_))), "{checked:?}");
        restores(&region);
    }
}

/// Gives every section the checksum of what it holds.
fn put_right(state: &mut [u8]) {
    let mut at = HEAD_BYTES;
    while let Some(section) = state.get_mut(at..).filter(|rest| rest.len() >= SECTION_HEAD_BYTES) {
        let (head, rest) = section.split_at_mut(SECTION_HEAD_BYTES);
        let length = u64::from_le_bytes(head[10..18].try_into().expect("eight bytes"));
        let Some(bytes) = usize::try_from(length).ok().and_then(|length| rest.get(..length)) else { return };
        let mut checksum = crc32fast::Hasher::new();
        checksum.update(&head[..18]);
        checksum.update(bytes);
        head[18..].copy_from_slice(&checksum.finalize().to_le_bytes());
        at += SECTION_HEAD_BYTES + bytes.len();
    }
}
