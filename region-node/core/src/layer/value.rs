//! The values of cells, which all chunks of a region share.
//!
//! The table of values only saves work and memory. It is no part of the state: a result is the same whether or not
//! the table had the value.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use marchland_types::limits::CELL_VALUE_MAX_BYTES;

use super::{BLOCKS_ALL, CellError, CellValue, Layer, guarded};
use crate::hash::hash;

const SEED: u64 = 0x6365_6c6c;
/// A table with fewer entries than this is never swept.
const SWEEP_MIN: usize = 64;

/// A shared value. Two are equal if their stored bytes are.
#[derive(Clone, Debug)]
pub(crate) struct Value(Arc<Loaded>);

#[derive(Debug)]
struct Loaded {
    value: CellValue,
    hash: u64,
    is_unreadable: bool,
}

impl Value {
    fn new(value: CellValue, is_unreadable: bool) -> Self {
        Self(Arc::new(Loaded { hash: hash(SEED, &value.stored), value, is_unreadable }))
    }

    /// A value that the rules cannot load, kept as its bytes.
    fn opaque(stored: &[u8], blocks: u16, is_unreadable: bool) -> Self {
        Self::new(CellValue { stored: Bytes::copy_from_slice(stored), blocks, ..CellValue::default() }, is_unreadable)
    }

    pub(super) fn hash(&self) -> u64 {
        self.0.hash
    }

    /// Whether it has come from a region with other rules, and these rules reject it.
    pub(super) fn is_unreadable(&self) -> bool {
        self.0.is_unreadable
    }

    /// Whether clients cannot tell the two values apart.
    pub(super) fn looks_like(&self, other: &Self) -> bool {
        self.blocks == other.blocks && self.shown == other.shown
    }
}

impl Deref for Value {
    type Target = CellValue;

    #[inline]
    fn deref(&self) -> &CellValue {
        &self.0.value
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.hash() == other.hash() && self.stored == other.stored
    }
}

/// The values in use, by layer and by the bytes that they were loaded from.
#[derive(Default)]
pub(super) struct Values {
    layers: BTreeMap<u32, Table>,
}

#[derive(Default)]
struct Table {
    by_bytes: BTreeMap<Box<[u8]>, Weak<Loaded>>,
    /// The number of entries that the last sweep has left.
    swept_len: usize,
}

impl Table {
    fn get(&self, bytes: &[u8]) -> Option<Value> {
        self.by_bytes.get(bytes)?.upgrade().map(Value)
    }

    /// Forgets the values that no cell has, whenever the table has doubled.
    fn insert(&mut self, bytes: &[u8], value: Value) -> Value {
        if self.by_bytes.len() >= SWEEP_MIN.max(2 * self.swept_len) {
            self.by_bytes.retain(|_, value| value.strong_count() > 0);
            self.swept_len = self.by_bytes.len();
        }
        self.by_bytes.insert(bytes.into(), Arc::downgrade(&value.0));
        value
    }
}

impl Values {
    /// The value with these stored bytes, in the form that the rules write.
    pub(super) fn load(&mut self, layer: &Layer, bytes: &[u8]) -> Result<Value, CellError> {
        let table = self.layers.entry(layer.code).or_default();
        if let Some(known) = table.get(bytes).filter(|known| !known.is_unreadable()) {
            return Ok(known);
        }
        check_size(layer, bytes)?;
        let value = guarded(|| (layer.load)(bytes));
        let value = value.map_err(|reason| CellError::BadValue { layer: layer.name, reason })?;
        check_size(layer, &value.stored)?;
        Ok(table.insert(bytes, Value::new(value, false)))
    }

    /// Like [`Values::load`], but a value that the rules reject is kept. It blocks everything until they can read it.
    pub(super) fn load_or_keep(&mut self, layer: &Layer, bytes: &[u8]) -> Value {
        if let Some(known) = self.layers.get(&layer.code).and_then(|table| table.get(bytes)) {
            return known;
        }
        self.load(layer, bytes).unwrap_or_else(|_| {
            self.layers.entry(layer.code).or_default().insert(bytes, Value::opaque(bytes, BLOCKS_ALL, true))
        })
    }

    /// A value of a layer that the rules do not have. It blocks nothing, and keeps its mark for rules that do.
    pub(super) fn keep(&mut self, layer: u32, bytes: &[u8], is_unreadable: bool) -> Value {
        let table = self.layers.entry(layer).or_default();
        let known = table.get(bytes).filter(|known| known.is_unreadable() == is_unreadable);
        known.unwrap_or_else(|| table.insert(bytes, Value::opaque(bytes, 0, is_unreadable)))
    }
}

fn check_size(layer: &Layer, bytes: &[u8]) -> Result<(), CellError> {
    if bytes.len() > CELL_VALUE_MAX_BYTES {
        return Err(CellError::TooLarge { layer: layer.name, bytes: bytes.len() });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    /// A layer that accepts everything except `[0]`, with the number of calls of its loader.
    fn counting_layer() -> (Layer, Arc<AtomicUsize>) {
        let calls = Arc::new(AtomicUsize::new(0));
        let counter = calls.clone();
        let load = Arc::new(move |bytes: &[u8]| {
            counter.fetch_add(1, Ordering::Relaxed);
            if bytes == [0] {
                return Err("zero".to_owned());
            }
            Ok(CellValue { stored: Bytes::copy_from_slice(bytes), ..CellValue::default() })
        });
        (Layer { code: 1, name: "counted", initial: Bytes::new(), load, generate: None }, calls)
    }

    #[test]
    fn a_value_in_use_is_loaded_once_and_the_others_are_forgotten() {
        let (layer, calls) = counting_layer();
        let mut values = Values::default();
        let _in_use = values.load(&layer, b"rock").unwrap();
        for number in 0..1000_u32 {
            values.load(&layer, &number.to_be_bytes()).unwrap();
            values.load(&layer, b"rock").unwrap();
        }
        assert_eq!(calls.load(Ordering::Relaxed), 1001);
        assert!(values.layers[&1].by_bytes.len() <= SWEEP_MIN);
    }

    #[test]
    fn a_value_that_was_kept_is_still_refused_to_a_handler() {
        let (layer, _) = counting_layer();
        let mut values = Values::default();
        let kept = values.load_or_keep(&layer, &[0]);
        assert_eq!((kept.is_unreadable(), kept.blocks, &kept.stored[..]), (true, BLOCKS_ALL, &[0][..]));
        assert_eq!(values.load(&layer, &[0]), Err(CellError::BadValue { layer: "counted", reason: "zero".into() }));
    }
}
