//! The components that a ghost carries. Each is a tag, a flag, and, if the flag is set, a length and a value.

use std::any::Any;
use std::sync::OnceLock;

use bytes::Bytes;

use crate::codec::{Reader, Writer};
use crate::component::{OnGhosts, Registry};
use crate::entity::Audience;
use crate::world::EntityView;

/// A hidden entity's audience travels like a component with this tag.
const AUDIENCE_TAG: u32 = 1_000_007;

type Row = Box<dyn Any + Send + Sync>;

/// Stops at malformed input.
pub(super) fn components_in(bytes: &[u8]) -> impl Iterator<Item = (u32, Option<&[u8]>)> {
    let mut input = Reader::new(bytes);
    std::iter::from_fn(move || {
        let tag = input.u32().ok()?;
        Some((tag, if input.bool().ok()? { Some(input.bytes().ok()?) } else { None }))
    })
}

#[derive(Debug)]
pub(crate) struct Details {
    bytes: Bytes,
    /// Decoded on first use, because rules read few of the ghosts that they receive.
    values: OnceLock<Vec<(u32, Row)>>,
}

impl Details {
    pub(super) fn new(bytes: Bytes) -> Self {
        Self { bytes, values: OnceLock::new() }
    }

    pub(super) fn put(components: &Registry, view: &EntityView<'_>, with_values: bool, out: &mut Writer) {
        let slot = view.slot;
        if view.is_hidden() {
            out.u32(AUDIENCE_TAG);
            out.bool(true);
            // In a full batch, it is hidden from everyone.
            let nobody = Audience::Named(Vec::new());
            out.nested(|out| if with_values { &view.identity.audience } else { &nobody }.put(out));
        }
        for (tag, shown) in &components.on_ghosts {
            let Some(column) = components.columns.get(tag).filter(|column| column.has_row(slot)) else { continue };
            let with_value = with_values
                && *shown == OnGhosts::Value
                && components.values_from.get(tag).is_none_or(|from| components.behaviour() >= *from);
            out.u32(*tag);
            out.bool(with_value);
            if with_value {
                out.nested(|out| _ = column.put_row(slot, out));
            }
        }
    }

    fn components(&self) -> impl Iterator<Item = (u32, Option<&[u8]>)> {
        components_in(&self.bytes)
    }

    pub(crate) fn audience(&self) -> Option<Audience> {
        Audience::take(&mut Reader::new(self.components().find(|(tag, _)| *tag == AUDIENCE_TAG)?.1?)).ok()
    }

    pub(crate) fn encoded(&self, tag: u32) -> Option<&[u8]> {
        self.components().find(|(shown, _)| *shown == tag)?.1
    }

    pub(crate) fn has(&self, tag: u32) -> bool {
        self.components().any(|(shown, _)| shown == tag)
    }

    /// `None` also if the neighbour has other rules, whose value this build cannot decode.
    pub(crate) fn value(&self, tag: u32, components: &Registry) -> Option<&Row> {
        let decode =
            |(tag, bytes): (u32, Option<&[u8]>)| Some((tag, components.columns.get(&tag)?.decode_row(bytes?)?));
        let values = self.values.get_or_init(|| self.components().filter_map(decode).collect());
        values.iter().find(|(shown, _)| *shown == tag).map(|(_, row)| row)
    }
}
