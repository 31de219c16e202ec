//! Encodes a batch of ghosts as its changes against an earlier one, so that still entities take no space.
//!
//! The format is the base's hash, followed by edits. An edit has three varints: the bytes of the base to skip, the
//! bytes to copy, and the number of new bytes, which follow. Applying them restores the batch exactly.

use bytes::Bytes;
use marchland_proto::storage::GhostBatch;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use prost::encoding::{decode_varint, encode_varint};

use super::{DETAILED, GHOST_BYTES};
use crate::codec::Reader;
use crate::hash::hash;

/// A shorter match would save no more than its edit costs.
const MATCH_MIN_BYTES: usize = 4;

/// Replaces a batch's ghosts by their changes, if those are smaller.
pub fn shrink_ghosts(batch: &mut GhostBatch, base: &[u8]) {
    let changes = between(base, &batch.ghosts);
    if changes.len() < batch.ghosts.len() {
        batch.changes = changes.into();
        batch.ghosts = Bytes::new();
    }
}

/// All ghosts of a batch. `None` if it has changes against another base, or malformed ones.
#[must_use]
pub fn whole_ghosts(batch: &GhostBatch, mut base: &[u8]) -> Option<Bytes> {
    if batch.changes.is_empty() {
        return Some(batch.ghosts.clone());
    }
    let mut edits = batch.changes.strip_prefix(&name_of(base))?;
    let mut whole = Vec::with_capacity(base.len() + edits.len());
    while !edits.is_empty() {
        let [skipped, copied, added] = [(); 3].map(|()| usize::try_from(decode_varint(&mut edits).ok()?).ok());
        base.split_off(..skipped?)?;
        whole.extend_from_slice(base.split_off(..copied?)?);
        whole.extend_from_slice(edits.split_off(..added?)?);
    }
    (whole.len() <= CLUSTER_MESSAGE_MAX_BYTES).then(|| whole.into())
}

fn name_of(base: &[u8]) -> [u8; 8] {
    hash(20, base).to_le_bytes()
}

struct Record<'a> {
    entity: u64,
    offset: usize,
    bytes: &'a [u8],
}

/// Stops at malformed input.
fn records(batch: &[u8]) -> impl Iterator<Item = Record<'_>> {
    let detailed = batch.strip_prefix(&DETAILED);
    let mut input = Reader::new(detailed.unwrap_or(batch));
    std::iter::from_fn(move || {
        let offset = batch.len() - input.left();
        let entity = u64::from_le_bytes(*input.raw(GHOST_BYTES).ok()?.first_chunk()?);
        if detailed.is_some() {
            input.bytes().and_then(|_name| input.bytes()).ok()?;
        }
        Some(Record { entity, offset, bytes: &batch[offset..batch.len() - input.left()] })
    })
}

/// Bytes that both batches have, by their offsets.
#[derive(Clone, Copy, Default)]
struct Match {
    old: usize,
    new: usize,
    length: usize,
}

/// In order. The first one is at the start of both, and may be empty.
fn matches(base: &[u8], batch: &[u8]) -> Vec<Match> {
    let mut found = vec![Match::default()];
    let mut add = |old, new, length| match found.last_mut() {
        Some(last) if last.old + last.length == old && last.new + last.length == new => last.length += length,
        _ => found.extend((length >= MATCH_MIN_BYTES).then_some(Match { old, new, length })),
    };
    if base.starts_with(&DETAILED) && batch.starts_with(&DETAILED) {
        add(0, 0, DETAILED.len());
    }
    let mut earlier = records(base).peekable();
    for new in records(batch) {
        while earlier.next_if(|old| old.entity < new.entity).is_some() {}
        let Some(old) = earlier.next_if(|old| old.entity == new.entity) else { continue };
        if old.bytes == new.bytes {
            add(old.offset, new.offset, new.bytes.len());
            continue;
        }
        let mut at = 0;
        while at < old.bytes.len().min(new.bytes.len()) {
            let length = old.bytes[at..].iter().zip(&new.bytes[at..]).take_while(|(a, b)| a == b).count();
            add(old.offset + at, new.offset + at, length);
            at += length + 1;
        }
    }
    found
}

fn between(base: &[u8], batch: &[u8]) -> Vec<u8> {
    let matches = matches(base, batch);
    let ends = matches.iter().skip(1).map(|next| next.new).chain([batch.len()]);
    let mut out = name_of(base).to_vec();
    let mut used = 0;
    for (&Match { old, new, length }, end) in matches.iter().zip(ends) {
        let added = &batch[new + length..end];
        [old - used, length, added.len()].into_iter().for_each(|count| encode_varint(count as u64, &mut out));
        out.extend_from_slice(added);
        used = old + length;
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::*;
    use crate::codec::Writer;
    use crate::ghost::tests::packed;

    fn shrunk(ghosts: &[u8], base: &[u8]) -> GhostBatch {
        let mut batch = GhostBatch { ghosts: ghosts.to_vec().into(), ..GhostBatch::default() };
        shrink_ghosts(&mut batch, base);
        batch
    }

    /// Plain or detailed, and sometimes with a malformed end.
    fn batches() -> impl Strategy<Value = Vec<u8>> {
        let ghosts = btree_map(1..12_u64, (0..3_u8, vec(0..2_u8, 0..3)), 0..10);
        (any::<bool>(), ghosts, vec(any::<u8>(), 0..2)).prop_map(|(is_detailed, ghosts, end)| {
            let mut out = Writer::new();
            if is_detailed {
                out.as_mut_vec().extend(DETAILED.iter());
            }
            for (entity, (x, details)) in ghosts {
                out.as_mut_vec().extend(packed(&[(entity, x.into(), 1)]));
                if is_detailed {
                    out.bytes(b"name");
                    out.bytes(&details);
                }
            }
            [out.into_vec(), end].concat()
        })
    }

    #[test]
    fn only_the_changed_bytes_are_stored() {
        let base = packed(&Vec::from_iter((1..=300).map(|entity| (entity, 2.0, 1))));
        let moved = packed(&Vec::from_iter((2..=300).map(|entity| (entity, if entity == 3 { 3.0 } else { 2.0 }, 1))));
        let batch = shrunk(&moved, &base);
        // Logs contain this format. The edits skip a ghost, and replace one byte.
        assert_eq!(batch.changes[8..], [0, 0, 0, 59, 89, 1, 0x40, 1, 143, 137, 1, 0]);
        assert_eq!(whole_ghosts(&batch, &moved), None, "another base");
    }

    proptest! {
        #[test]
        fn changes_restore_any_batch(base in batches(), next in batches()) {
            prop_assert_eq!(whole_ghosts(&shrunk(&next, &base), &base), Some(next.into()));
        }

        #[test]
        fn malformed_edits_are_harmless(base in batches(), edits in vec(prop_oneof![0..3_u8, any::<u8>()], 0..9)) {
            let batch = GhostBatch { changes: [&name_of(&base), &edits[..]].concat().into(), ..GhostBatch::default() };
            prop_assert!(whole_ghosts(&batch, &base).is_none_or(|whole| whole.len() <= base.len() + edits.len()));
        }
    }
}
