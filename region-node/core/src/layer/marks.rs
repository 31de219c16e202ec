//! One bit for each cell of a chunk, which its last change has set or cleared.
//!
//! A game marks the cells that players have changed, and so notices when its own rules overwrite one. A chunk without a
//! mark, such as one of generated land, stores nothing for them.

use marchland_types::limits::PLOT_SIDE_MAX;

use crate::codec::{CodecError, Reader, Writer};
use crate::hash::mix;

const BYTES: usize = ((PLOT_SIDE_MAX * PLOT_SIDE_MAX) as usize).div_ceil(8);

/// `None` while no cell is marked.
#[derive(Clone, Debug, Default)]
pub(super) struct Marks(Option<Box<Bitmap>>);

#[derive(Clone, Debug)]
struct Bitmap {
    bits: [u8; BYTES],
    /// The XOR of the hashes of the marked cells.
    hash: u64,
}

fn is_set(bits: &[u8], index: usize) -> bool {
    bits[index / 8] & (1 << (index % 8)) != 0
}

fn hash_of(index: usize) -> u64 {
    mix(index as u64, 0x6d61_726b)
}

impl Marks {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(super) fn get(&self, index: usize) -> bool {
        self.0.as_ref().is_some_and(|bitmap| is_set(&bitmap.bits, index))
    }

    pub(super) fn set(&mut self, index: usize, is_marked: bool) {
        if self.get(index) == is_marked {
            return;
        }
        let bitmap = self.0.get_or_insert_with(|| Box::new(Bitmap { bits: [0; BYTES], hash: 0 }));
        bitmap.bits[index / 8] ^= 1 << (index % 8);
        bitmap.hash ^= hash_of(index);
        if bitmap.bits == [0; BYTES] {
            self.0 = None;
        }
    }

    pub(super) fn size_bytes(&self) -> usize {
        if self.is_empty() { 0 } else { size_of::<Bitmap>() }
    }

    /// 0 without marks. `full` computes it from the bits.
    pub(super) fn hash(&self, full: bool) -> u64 {
        let Some(bitmap) = &self.0 else { return 0 };
        if !full {
            return bitmap.hash;
        }
        (0..8 * BYTES).filter(|index| self.get(*index)).fold(0, |hash, index| hash ^ hash_of(index))
    }

    /// Appends the bits of `len` cells, or nothing if none is marked.
    pub(super) fn put(&self, len: usize, out: &mut Writer) {
        if let Some(bitmap) = &self.0 {
            out.as_mut_vec().extend_from_slice(&bitmap.bits[..len.div_ceil(8)]);
        }
    }

    pub(super) fn take(len: usize, input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let bits = input.raw(len.div_ceil(8))?;
        let mut marks = Self::default();
        for index in 0..len {
            marks.set(index, is_set(bits, index));
        }
        Ok(marks)
    }
}
