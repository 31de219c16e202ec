//! Each cell's index into the palette of its chunk, packed into as few bits as the palette needs.

use crate::codec::{CodecError, Reader, Writer};

/// Lets every index be read and written through one unaligned word.
const PADDING: usize = size_of::<u32>() - 1;

/// Indexes of equal width, from the lowest bit of the first byte. With a width of 0, all are 0 and take no memory.
#[derive(Clone, Debug)]
pub(super) struct Indexes {
    bytes: Box<[u8]>,
    len: u16,
    bits: u8,
}

/// The width of an index into a palette of this length.
pub(super) fn bits_for(palette_len: usize) -> u8 {
    palette_len.next_power_of_two().trailing_zeros() as u8
}

/// The size of `len` indexes of this width.
pub(super) fn packed_bytes(len: usize, bits: u8) -> usize {
    (len * usize::from(bits)).div_ceil(8)
}

impl Indexes {
    pub(super) fn zeros(len: usize, bits: u8) -> Self {
        let size = if bits == 0 { 0 } else { packed_bytes(len, bits) + PADDING };
        Self { bytes: vec![0; size].into(), len: len as u16, bits }
    }

    /// Every index must fit into `bits`.
    pub(super) fn pack(indexes: impl ExactSizeIterator<Item = u16>, bits: u8) -> Self {
        let mut packed = Self::zeros(indexes.len(), bits);
        if bits == 0 {
            return packed;
        }
        let mut pending = 0_u32;
        let mut pending_bits = 0;
        let mut at = 0;
        for index in indexes {
            pending |= u32::from(index) << pending_bits;
            pending_bits += bits;
            while pending_bits >= 8 {
                packed.bytes[at] = pending as u8;
                at += 1;
                pending >>= 8;
                pending_bits -= 8;
            }
        }
        packed.bytes[at] = pending as u8;
        packed
    }

    pub(super) fn len(&self) -> usize {
        self.len.into()
    }

    pub(super) fn bits(&self) -> u8 {
        self.bits
    }

    #[inline]
    pub(super) fn get(&self, cell: usize) -> u16 {
        let bit = cell * usize::from(self.bits);
        match self.bytes[bit / 8..].first_chunk() {
            Some(word) => ((u32::from_le_bytes(*word) >> (bit % 8)) & self.mask()) as u16,
            None => 0,
        }
    }

    pub(super) fn set(&mut self, cell: usize, index: u16) {
        let bit = cell * usize::from(self.bits);
        let mask = self.mask();
        if let Some(word) = self.bytes[bit / 8..].first_chunk_mut() {
            let others = u32::from_le_bytes(*word) & !(mask << (bit % 8));
            *word = (others | (u32::from(index) << (bit % 8))).to_le_bytes();
        }
    }

    #[inline]
    fn mask(&self) -> u32 {
        (1 << self.bits) - 1
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = u16> {
        (0..self.len()).map(|cell| self.get(cell))
    }

    pub(super) fn put(&self, out: &mut Writer) {
        out.as_mut_vec().extend_from_slice(&self.bytes[..packed_bytes(self.len(), self.bits)]);
    }

    pub(super) fn take(len: usize, bits: u8, input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let bytes = input.raw(packed_bytes(len, bits))?;
        let mut indexes = Self::zeros(len, bits);
        indexes.bytes[..bytes.len()].copy_from_slice(bytes);
        Ok(indexes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_width_keeps_its_indexes_apart() {
        assert_eq!([1, 2, 3, 4, 5, 1024].map(bits_for), [0, 1, 2, 2, 3, 10]);
        for (bits, len) in (0..=10).flat_map(|bits| [(bits, 1), (bits, 4), (bits, 64)]) {
            let highest = (1_u16 << bits) - 1;
            let mut plain: Vec<u16> = (0..len).map(|cell| (cell * 397 + 5) & highest).collect();
            let mut packed = Indexes::pack(plain.iter().copied(), bits);
            for (cell, index) in [(0, highest), (plain.len() / 2, 0), (plain.len() - 1, highest)] {
                plain[cell] = index;
                packed.set(cell, index);
            }
            let mut out = Writer::new();
            packed.put(&mut out);
            let read = Indexes::take(plain.len(), bits, &mut Reader::new(out.as_slice())).unwrap();
            assert_eq!(Vec::from_iter(read.iter()), plain, "{bits} bits");
        }
    }
}
