//! The components that a ghost carries. Each is a tag, a flag, and, if the flag is set, a length and a value.

use std::any::Any;
use std::sync::OnceLock;

use bytes::Bytes;

use crate::codec::{Reader, Writer};
use crate::component::{OnGhosts, Registry};

type Row = Box<dyn Any + Send + Sync>;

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

    pub(super) fn put(components: &Registry, slot: u32, with_values: bool, out: &mut Writer) {
        for (tag, shown) in &components.on_ghosts {
            let Some(column) = components.columns.get(tag).filter(|column| column.has_row(slot)) else { continue };
            let with_value = with_values && *shown == OnGhosts::Value;
            out.u32(*tag);
            out.bool(with_value);
            if with_value {
                out.nested(|out| _ = column.put_row(slot, out));
            }
        }
    }

    /// Stops at malformed input.
    fn components(&self) -> impl Iterator<Item = (u32, Option<&[u8]>)> {
        let mut input = Reader::new(&self.bytes);
        std::iter::from_fn(move || {
            let tag = input.u32().ok()?;
            Some((tag, if input.bool().ok()? { Some(input.bytes().ok()?) } else { None }))
        })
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
