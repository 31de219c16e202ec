//! Rows: the part of a key's data that is too large for its state. A handler reads only the rows that it needs.

use std::cmp::Reverse;
use std::ops::Range;

use bytes::Bytes;
use marchland_region_core::service::{Pairs, Query, Space};

use super::ServiceCtx;
use crate::limits::{ROW_KEY_MAX_BYTES, ROWS_READ_MAX, STATE_MAX_BYTES};
use crate::mail::Address;
use crate::stored::{decode, encode};
use crate::{CharacterId, Error, Message, Result, Time};

/// Orders the rows of one type: a number, an id, a time, a string, a [`Reverse`] of one, or a tuple of them.
pub trait RowKey {
    /// Appends bytes that sort as the value does, and of which none is a prefix of another.
    fn write(&self, out: &mut Vec<u8>);
}

macro_rules! numbers {
    ($($ty:ty => $unsigned:expr),*) => {$(
        impl RowKey for $ty {
            fn write(&self, out: &mut Vec<u8>) {
                let unsigned: fn($ty) -> u64 = $unsigned;
                out.extend(unsigned(*self).to_be_bytes());
            }
        }
    )*};
}

numbers!(u64 => |n| n, u32 => u64::from, i64 => |n| n as u64 ^ 1 << 63);
numbers!(CharacterId => |id| id.0, Time => Time::unix_ms);

impl RowKey for str {
    fn write(&self, out: &mut Vec<u8>) {
        // UTF-8 has no byte above 0xf4, so shifting leaves zero free for the end.
        out.extend(self.bytes().map(|byte| byte + 1).chain([0]));
    }
}

impl RowKey for String {
    fn write(&self, out: &mut Vec<u8>) {
        self.as_str().write(out);
    }
}

/// As the start of [`ServiceCtx::rows`], it comes before every row.
impl RowKey for () {
    fn write(&self, _: &mut Vec<u8>) {}
}

impl<K: RowKey + ?Sized> RowKey for &K {
    fn write(&self, out: &mut Vec<u8>) {
        K::write(self, out);
    }
}

impl<K: RowKey> RowKey for Reverse<K> {
    fn write(&self, out: &mut Vec<u8>) {
        let start = out.len();
        self.0.write(out);
        out[start..].iter_mut().for_each(|byte| *byte = !*byte);
    }
}

impl<A: RowKey, B: RowKey> RowKey for (A, B) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }
}

impl<A: RowKey, B: RowKey, C: RowKey> RowKey for (A, B, C) {
    fn write(&self, out: &mut Vec<u8>) {
        ((&self.0, &self.1), &self.2).write(out);
    }
}

fn bytes_of(key: impl RowKey) -> Vec<u8> {
    let mut bytes = Vec::new();
    key.write(&mut bytes);
    bytes
}

/// The records of all of a key's rows of one type.
pub(crate) fn row_keys(of: &Address, code: u32) -> Range<Bytes> {
    let start = |code: u32| Space::Row.key(&[&of.bytes(), &code.to_be_bytes()]);
    start(code)..start(code + 1)
}

impl ServiceCtx<'_> {
    pub(crate) fn row_key<R: Message>(&self, at: impl RowKey) -> Result<Bytes> {
        self.key_of_row(R::CODE, R::NAME, &bytes_of(at))
    }

    pub(crate) fn key_of_row(&self, code: u32, name: &'static str, at: &[u8]) -> Result<Bytes> {
        if !self.rules.app.services.rows.contains(&code) {
            return Err(Error::NotRegistered { name, method: "rows" });
        }
        Error::check_limit(at.len(), ROW_KEY_MAX_BYTES, || format!("the bytes of the key of a row of {name}"))?;
        Ok(Space::Row.key(&[&self.mail.to.bytes(), &code.to_be_bytes(), at]))
    }

    /// Adds or replaces a row, or with `None` removes it.
    pub(crate) fn replace_row(&mut self, code: u32, name: &'static str, at: &[u8], row: Option<Bytes>) -> Result {
        if let Some(row) = &row
            && !self.is_ledger_part()
        {
            Error::check_limit(row.len(), STATE_MAX_BYTES, || format!("the bytes of a row of {name}"))?;
        }
        self.write(self.key_of_row(code, name, at)?, row);
        Ok(())
    }

    /// One of this key's rows.
    pub fn row<R: Message>(&self, at: impl RowKey) -> Result<Option<R>> {
        self.record(&self.row_key::<R>(at)?)?.map(|bytes| decode(&bytes)).transpose()
    }

    /// This key's first `limit` rows of a type, in order, starting at `from`. Pass `()` to start at the first one.
    pub fn rows<R: Message>(&self, from: impl RowKey, limit: usize) -> Result<Vec<R>> {
        self.records::<R>(from, limit)?.iter().map(|(_, bytes)| decode(bytes)).collect()
    }

    /// For rows whose key is a number.
    pub(crate) fn numbered_rows<R: Message>(&self, from: u64, limit: usize) -> Result<Vec<(u64, R)>> {
        let number = |key: &Bytes| key.last_chunk().map_or(0, |number| u64::from_be_bytes(*number));
        self.records::<R>(from, limit)?.iter().map(|(key, bytes)| Ok((number(key), decode(bytes)?))).collect()
    }

    fn records<R: Message>(&self, from: impl RowKey, limit: usize) -> Result<Pairs> {
        self.records_of(R::CODE, R::NAME, &bytes_of(from), limit)
    }

    pub(crate) fn records_of(&self, code: u32, name: &'static str, from: &[u8], limit: usize) -> Result<Pairs> {
        Error::check_limit(limit, ROWS_READ_MAX, || "the rows of one read".into())?;
        let from = self.key_of_row(code, name, from)?;
        let to = row_keys(&self.mail.to, code).end;
        let writes = &self.out.writes;
        let stored = self.read(Query::Range(from.clone(), to.clone(), writes.widen(&from..&to, limit)))?;
        Ok(writes.merge(&from..&to, limit, stored.clone()))
    }

    /// Adds or replaces a row. Reads return only rows, so a row should contain the values that it is ordered by.
    pub fn put_row<R: Message>(&mut self, at: impl RowKey, row: &R) -> Result {
        self.replace_row(R::CODE, R::NAME, &bytes_of(at), Some(encode(row).into()))
    }

    /// Removes a row, if it exists.
    pub fn remove_row<R: Message>(&mut self, at: impl RowKey) -> Result {
        self.write(self.row_key::<R>(at)?, None);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn keys_sort_like_values(keys in prop::array::uniform2(("[\0aé😀]{0,2}", "[\0ab]{0,2}", -2i64..2))) {
            let [a, b] = keys.map(|(first, second, number)| (first, Reverse(second), number));
            prop_assert_eq!(bytes_of(&a).cmp(&bytes_of(&b)), a.cmp(&b));
        }
    }
}
