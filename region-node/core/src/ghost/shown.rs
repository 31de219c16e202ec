//! One neighbour's newest batch of ghosts.
//!
//! It is validated on arrival, but decoded only when a rule looks at it. Most batches are replaced before that.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use marchland_types::exact::Exact;
use marchland_types::{CharacterId, EntityId, MoveNumber};

use super::details::{Details, components_in};
use super::{DETAILED, Ghost, TRUNCATED};
use crate::codec::{CodecError, Reader, Row as _};
use crate::entity::{Audience, Body, Identity};
use crate::hash::hash;

#[derive(Clone, Debug)]
pub(crate) struct Shown {
    /// The neighbour's tick.
    pub(super) tick: u64,
    /// This region's time when the batch arrived.
    pub(super) heard_ms: u64,
    /// The fields below are derived from this one.
    pub(super) bytes: Bytes,
    pub(super) sum: u64,
    pub(crate) count: usize,
    pub(super) is_lively: bool,
    pub(crate) is_truncated: bool,
    /// The corners of the bounding rectangle, as (east, south).
    low: [f32; 2],
    high: [f32; 2],
    /// In the order of their ids. Either all ghosts have details, or none has.
    decoded: OnceLock<Arc<(Vec<Ghost>, Vec<Details>)>>,
    /// By component, and under `None` for all ghosts.
    places: OnceLock<Arc<BTreeMap<Option<u32>, Vec<Place>>>>,
}

/// A ghost and its position, as (east, south).
type Place = (EntityId, [f32; 2]);

/// A ghost that borrows from its batch.
struct Packed<'a> {
    entity: EntityId,
    kind: u32,
    character: Option<CharacterId>,
    move_number: MoveNumber,
    body: Body,
    /// The name and the components.
    details: Option<(&'a str, &'a [u8])>,
    /// The bytes of the batch that follow it.
    left: usize,
}

fn unpack(bytes: &[u8]) -> impl Iterator<Item = Result<Packed<'_>, CodecError>> {
    let detailed = bytes.strip_prefix(&DETAILED);
    let mut input = Reader::new(detailed.unwrap_or(bytes));
    std::iter::from_fn(move || {
        (input.left() > TRUNCATED.len()).then(|| {
            Ok(Packed {
                entity: EntityId(input.u64()?),
                kind: input.u32()?,
                character: Some(CharacterId(input.u64()?)).filter(|character| character.0 != 0),
                move_number: MoveNumber(input.u64()?),
                body: Body::take(&mut input)?,
                details: if detailed.is_some() { Some((input.text()?, input.bytes()?)) } else { None },
                left: input.left(),
            })
        })
    })
}

impl Shown {
    /// With no ghost counted yet.
    pub(super) fn new(tick: u64, heard_ms: u64, bytes: Bytes) -> Self {
        let (sum, low, high) = (hash(20, &bytes), [f32::MAX; 2], [f32::MIN; 2]);
        Self {
            tick,
            heard_ms,
            bytes,
            sum,
            count: 0,
            is_lively: false,
            is_truncated: false,
            low,
            high,
            decoded: OnceLock::new(),
            places: OnceLock::new(),
        }
    }

    pub(super) fn read(tick: u64, heard_ms: u64, bytes: &[u8]) -> Result<Self, CodecError> {
        let (mut shown, mut previous) = (Self::new(tick, heard_ms, Bytes::copy_from_slice(bytes)), None);
        for ghost in unpack(bytes) {
            let Packed { entity, character, body, left, .. } = ghost?;
            shown.is_truncated = left == TRUNCATED.len();
            if previous.replace(entity) >= Some(entity) {
                return Err(CodecError::Invalid("ghosts that are out of order"));
            }
            shown.count += 1;
            shown.is_lively |= super::is_lively(character, &body);
            for (axis, at) in [body.position[0], body.position[2]].into_iter().enumerate() {
                shown.low[axis] = shown.low[axis].exact_min(at);
                shown.high[axis] = shown.high[axis].exact_max(at);
            }
        }
        Ok(shown)
    }

    fn decoded(&self) -> &(Vec<Ghost>, Vec<Details>) {
        self.decoded.get_or_init(|| {
            let (mut ghosts, mut all_details, no_name) = (Vec::with_capacity(self.count), Vec::new(), Arc::from(""));
            for packed in unpack(&self.bytes).map_while(Result::ok) {
                let Packed { entity, kind, character, move_number, body, details, .. } = packed;
                let name = match details {
                    Some((name, _)) if !name.is_empty() => name.into(),
                    _ => Arc::clone(&no_name),
                };
                let (look, audience) = (Bytes::new(), Audience::Public);
                let identity = Identity { entity, kind, character, name, look, priority: 0, audience, move_number };
                ghosts.push(Ghost { identity, body });
                all_details.extend(details.map(|(_, components)| Details::new(self.bytes.slice_ref(components))));
            }
            Arc::new((ghosts, all_details))
        })
    }

    pub(crate) fn ghosts(&self) -> &[Ghost] {
        &self.decoded().0
    }

    /// The ghosts that have a component, or all, in the order of their ids. Most queries find none of them in range,
    /// and then need nothing else decoded.
    pub(crate) fn places(&self, tag: Option<u32>) -> &[Place] {
        let by_tag = self.places.get_or_init(|| {
            let mut by_tag = BTreeMap::<_, Vec<_>>::new();
            for Packed { entity, body, details, .. } in unpack(&self.bytes).map_while(Result::ok) {
                for tag in components_in(details.unwrap_or_default().1).map(|(tag, _)| Some(tag)).chain([None]) {
                    by_tag.entry(tag).or_default().push((entity, [body.position[0], body.position[2]]));
                }
            }
            Arc::new(by_tag)
        });
        by_tag.get(&tag).map_or(&[], Vec::as_slice)
    }

    /// Whether any ghost may be within `radius_m` of a place.
    pub(crate) fn may_reach(&self, center: [f32; 3], radius_m: f32) -> bool {
        let near = |axis: usize, at: f32| self.low[axis] - radius_m <= at && at <= self.high[axis] + radius_m;
        self.count > 0 && near(0, center[0]) && near(1, center[2])
    }

    fn index_of(&self, entity: EntityId) -> Option<usize> {
        self.places(None).binary_search_by_key(&entity, |(id, _)| *id).ok()
    }

    pub(super) fn find(&self, entity: EntityId) -> Option<&Ghost> {
        self.index_of(entity).and_then(|at| self.ghosts().get(at))
    }

    pub(super) fn details(&self, entity: EntityId) -> Option<&Details> {
        self.decoded().1.get(self.index_of(entity)?)
    }
}
