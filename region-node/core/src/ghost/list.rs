//! A list of packed ghosts, in the order of their ids.
//!
//! It is validated on arrival, but decoded only when a rule looks at it. Most lists are replaced before that.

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

#[derive(Debug)]
pub(super) struct List {
    /// The other fields are derived from this one.
    pub(super) bytes: Bytes,
    pub(super) sum: u64,
    pub(super) count: usize,
    pub(super) is_lively: bool,
    pub(super) is_truncated: bool,
    pub(super) bounds: Bounds,
    /// Either all ghosts have details, or none has.
    decoded: OnceLock<(Vec<Ghost>, Vec<Details>)>,
    /// By component, and under `None` for all ghosts.
    places: OnceLock<BTreeMap<Option<u32>, Vec<Place>>>,
}

/// The corners of a bounding rectangle, as (east, south).
#[derive(Clone, Copy, Debug)]
pub(super) struct Bounds {
    low: [f32; 2],
    high: [f32; 2],
}

impl Bounds {
    pub(super) const EMPTY: Self = Self { low: [f32::MAX; 2], high: [f32::MIN; 2] };

    pub(super) fn union(self, other: Self) -> Self {
        Self {
            low: [0, 1].map(|axis| self.low[axis].exact_min(other.low[axis])),
            high: [0, 1].map(|axis| self.high[axis].exact_max(other.high[axis])),
        }
    }

    /// Whether any point in it may be within `radius_m` of a place.
    pub(super) fn may_reach(self, center: [f32; 3], radius_m: f32) -> bool {
        let near = |axis: usize, at: f32| self.low[axis] - radius_m <= at && at <= self.high[axis] + radius_m;
        near(0, center[0]) && near(1, center[2])
    }
}

/// A ghost and its position, as (east, south).
type Place = (EntityId, [f32; 2]);

/// A ghost that borrows from its list.
struct Packed<'a> {
    entity: EntityId,
    kind: u32,
    character: Option<CharacterId>,
    move_number: MoveNumber,
    body: Body,
    /// The name and the components.
    details: Option<(&'a str, &'a [u8])>,
    /// The bytes of the list that follow it.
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

impl Default for List {
    fn default() -> Self {
        Self::uncounted(Bytes::new())
    }
}

impl List {
    fn uncounted(bytes: Bytes) -> Self {
        Self {
            sum: hash(20, &bytes),
            bytes,
            count: 0,
            is_lively: false,
            is_truncated: false,
            bounds: Bounds::EMPTY,
            decoded: OnceLock::new(),
            places: OnceLock::new(),
        }
    }

    /// Copies the bytes, so that the list does not keep a whole message or checkpoint in memory.
    pub(super) fn read(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut list = Self::uncounted(Bytes::copy_from_slice(bytes));
        let mut previous = None;
        for ghost in unpack(bytes) {
            let Packed { entity, character, body, left, .. } = ghost?;
            list.is_truncated = left == TRUNCATED.len();
            if previous.replace(entity) >= Some(entity) {
                return Err(CodecError::Invalid("ghosts that are out of order"));
            }
            list.count += 1;
            list.is_lively |= super::is_lively(character, &body);
            let at = [body.position[0], body.position[2]];
            list.bounds = list.bounds.union(Bounds { low: at, high: at });
        }
        Ok(list)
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
            (ghosts, all_details)
        })
    }

    /// Most queries find no ghost in range, and then need nothing else decoded.
    fn places(&self) -> &BTreeMap<Option<u32>, Vec<Place>> {
        self.places.get_or_init(|| {
            let mut by_tag = BTreeMap::<_, Vec<_>>::new();
            for Packed { entity, body, details, .. } in unpack(&self.bytes).map_while(Result::ok) {
                for tag in components_in(details.unwrap_or_default().1).map(|(tag, _)| Some(tag)).chain([None]) {
                    by_tag.entry(tag).or_default().push((entity, [body.position[0], body.position[2]]));
                }
            }
            by_tag
        })
    }

    /// The components that any ghost has, and `None` if there is a ghost.
    pub(super) fn tags(&self) -> impl Iterator<Item = Option<u32>> {
        self.places().keys().copied()
    }

    /// The ghosts in range that have a component, or all in range, each with the square of its distance.
    pub(super) fn near(
        &self,
        tag: Option<u32>,
        center: [f32; 3],
        radius_m: f32,
    ) -> impl Iterator<Item = (EntityId, f32)> {
        let places = if self.bounds.may_reach(center, radius_m) { self.places().get(&tag) } else { None };
        places.into_iter().flatten().filter_map(move |&(entity, [x, z])| {
            let distance_sq = (x - center[0]) * (x - center[0]) + (z - center[2]) * (z - center[2]);
            (distance_sq <= radius_m * radius_m).then_some((entity, distance_sq))
        })
    }

    fn index_of(&self, entity: EntityId) -> Option<usize> {
        self.places().get(&None)?.binary_search_by_key(&entity, |(id, _)| *id).ok()
    }

    pub(super) fn has(&self, entity: EntityId) -> bool {
        self.index_of(entity).is_some()
    }

    pub(super) fn find(&self, entity: EntityId) -> Option<&Ghost> {
        self.index_of(entity).and_then(|at| self.decoded().0.get(at))
    }

    pub(super) fn details(&self, entity: EntityId) -> Option<&Details> {
        self.index_of(entity).and_then(|at| self.decoded().1.get(at))
    }
}
