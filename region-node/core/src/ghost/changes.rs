//! Encodes a list of ghosts as its changes against an earlier one, so that still entities take no space.
//!
//! The format is the base's hash, followed by edits. An edit has three varints: the bytes of the base to skip, the
//! bytes to copy, and the number of new bytes, which follow. Applying them restores the list exactly.

use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use prost::encoding::{decode_varint, encode_varint};

use super::{DETAILED, GHOST_BYTES};
use crate::codec::Reader;
use crate::hash::hash;

/// A shorter match would save no more than its edit costs.
const MATCH_MIN_BYTES: usize = 4;

/// The changes of a list, if they are smaller than it is.
pub(super) fn if_smaller(base: &[u8], list: &[u8]) -> Option<Vec<u8>> {
    if base.is_empty() {
        return None;
    }
    Some(between(base, list)).filter(|changes| changes.len() < list.len())
}

/// The size of the ghosts in a list that the base lacks.
pub(super) fn added_bytes(base: &[u8], list: &[u8]) -> usize {
    pairs(base, list).filter(|(old, _)| old.is_none()).map(|(_, new)| new.bytes.len()).sum()
}

/// `None` if the changes are against another base, or malformed.
pub(super) fn apply(changes: &[u8], mut base: &[u8]) -> Option<Vec<u8>> {
    let mut edits = changes.strip_prefix(&name_of(base))?;
    let mut whole = Vec::with_capacity(base.len() + edits.len());
    while !edits.is_empty() {
        let [skipped, copied, added] = [(); 3].map(|()| usize::try_from(decode_varint(&mut edits).ok()?).ok());
        base.split_off(..skipped?)?;
        whole.extend_from_slice(base.split_off(..copied?)?);
        whole.extend_from_slice(edits.split_off(..added?)?);
    }
    (whole.len() <= CLUSTER_MESSAGE_MAX_BYTES).then_some(whole)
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

/// Each ghost of a list, and the same entity in the base.
fn pairs<'a>(base: &'a [u8], list: &'a [u8]) -> impl Iterator<Item = (Option<Record<'a>>, Record<'a>)> {
    let mut earlier = records(base).peekable();
    records(list).map(move |new| {
        while earlier.next_if(|old| old.entity < new.entity).is_some() {}
        (earlier.next_if(|old| old.entity == new.entity), new)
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
    for (old, new) in pairs(base, batch) {
        let Some(old) = old else { continue };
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
    use bytes::Bytes;
    use marchland_proto::storage::GhostBatch;
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::*;
    use crate::codec::Writer;
    use crate::ghost::WholeBatch;
    use crate::ghost::tests::packed;

    fn whole(ghosts: &[u8]) -> WholeBatch {
        GhostBatch { ghosts: ghosts.to_vec().into(), ..GhostBatch::default() }.into()
    }

    fn shrunk(ghosts: &[u8], base: &[u8]) -> GhostBatch {
        whole(ghosts).encode(&whole(base))
    }

    fn whole_ghosts(batch: &GhostBatch, base: &[u8]) -> Option<Bytes> {
        WholeBatch::decode(batch, &whole(base)).map(|decoded| decoded.batch.ghosts)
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
