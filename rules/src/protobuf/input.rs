//! Reads protobuf. The input may be anything; decoding never panics or allocates for a declared length.

/// Why bytes are not a message of the expected type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum DecodeError {
    #[error("the input is not valid protobuf")]
    Invalid,
    #[error("field {0} has the wrong type")]
    WrongType(u32),
    #[error("field {0} is unknown")]
    UnknownField(u32),
    #[error("enum variant {0} is unknown")]
    UnknownVariant(u64),
    #[error("version {0} is unknown")]
    UnknownVersion(u8),
    #[error("its migration failed")]
    Migration,
    #[error("an integer is out of range")]
    OutOfRange,
    #[error("a number is infinite or NaN")]
    NotFinite,
    #[error("a string is not valid UTF-8")]
    NotUtf8,
    #[error("field {0} has the same key twice")]
    RepeatedKey(u32),
}

/// Where bytes come from, which decides how strictly they are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// Unknown fields are skipped, because the client may be newer. Infinity and NaN are refused, because they pass
    /// the comparisons with which rules check a request.
    Client,
    /// Unknown fields are refused, because dropping them would lose data that newer rules wrote.
    Storage,
    /// Unknown fields are skipped.
    Other,
}

/// How a field is encoded. Groups are not supported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "protobuf defines them")]
pub enum WireType {
    Varint = 0,
    Fixed64 = 1,
    Length = 2,
    Fixed32 = 5,
}

/// What precedes a field's value.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// The field number.
    pub number: u32,
    /// How the value is encoded.
    pub wire: WireType,
}

impl Key {
    /// Refuses a field of another wire type.
    #[inline]
    pub fn expect(self, wire: WireType) -> Result<(), DecodeError> {
        if self.wire == wire { Ok(()) } else { Err(DecodeError::WrongType(self.number)) }
    }
}

/// The bytes that remain to be read.
#[derive(Clone, Debug)]
pub struct Input<'a> {
    bytes: &'a [u8],
    source: Source,
}

impl<'a> Input<'a> {
    /// Starts at the first byte.
    #[inline]
    pub fn new(bytes: &'a [u8], source: Source) -> Self {
        Self { bytes, source }
    }

    /// What has not been read.
    #[inline]
    pub fn rest(&self) -> &'a [u8] {
        self.bytes
    }

    /// Reads a base-128 varint.
    #[inline]
    pub fn varint(&mut self) -> Result<u64, DecodeError> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let [byte] = self.array()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return if shift == 63 && byte > 1 { Err(DecodeError::Invalid) } else { Ok(value) };
            }
        }
        Err(DecodeError::Invalid)
    }

    #[inline]
    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (head, rest) = self.bytes.split_first_chunk().ok_or(DecodeError::Invalid)?;
        self.bytes = rest;
        Ok(*head)
    }

    pub(crate) fn check_finite(&self, is_finite: bool) -> Result<(), DecodeError> {
        if is_finite || self.source != Source::Client { Ok(()) } else { Err(DecodeError::NotFinite) }
    }

    /// Reads a length, and splits that many bytes off.
    pub fn delimited(&mut self) -> Result<Self, DecodeError> {
        let length = usize::try_from(self.varint()?).map_err(|_| DecodeError::Invalid)?;
        let (head, rest) = self.bytes.split_at_checked(length).ok_or(DecodeError::Invalid)?;
        self.bytes = rest;
        Ok(Self::new(head, self.source))
    }

    /// How strictly it is read.
    #[inline]
    #[must_use]
    pub fn source(&self) -> Source {
        self.source
    }

    /// Reads what precedes a field's value.
    pub fn key(&mut self) -> Result<Key, DecodeError> {
        let key = u32::try_from(self.varint()?).ok().filter(|key| key >> 3 != 0).ok_or(DecodeError::Invalid)?;
        let wire = match key & 7 {
            0 => WireType::Varint,
            1 => WireType::Fixed64,
            2 => WireType::Length,
            5 => WireType::Fixed32,
            _ => return Err(DecodeError::Invalid),
        };
        Ok(Key { number: key >> 3, wire })
    }

    /// Calls `read` for each field. It must consume the field's value.
    #[inline]
    pub fn fields(
        mut self,
        mut read: impl FnMut(Key, &mut Self) -> Result<(), DecodeError>,
    ) -> Result<(), DecodeError> {
        while !self.bytes.is_empty() {
            read(self.key()?, &mut self)?;
        }
        Ok(())
    }

    /// Calls `read` for each field of the message that is the value of `key`.
    pub fn nested(
        &mut self,
        key: Key,
        read: impl FnMut(Key, &mut Self) -> Result<(), DecodeError>,
    ) -> Result<(), DecodeError> {
        key.expect(WireType::Length)?;
        self.delimited()?.fields(read)
    }

    /// Handles a field that the type does not have.
    pub fn skip(&mut self, key: Key) -> Result<(), DecodeError> {
        let is_mark = (super::EMPTY_MARK..2 * super::EMPTY_MARK).contains(&key.number) && key.wire == WireType::Varint;
        if self.source == Source::Storage && !is_mark {
            Err(DecodeError::UnknownField(key.number))
        } else {
            self.pass_over(key)
        }
    }

    /// The same for a caller that keeps the field, which may therefore be a stored one.
    pub fn pass_over(&mut self, key: Key) -> Result<(), DecodeError> {
        match key.wire {
            WireType::Varint => self.varint().map(drop),
            WireType::Fixed64 => self.array::<8>().map(drop),
            WireType::Length => self.delimited().map(drop),
            WireType::Fixed32 => self.array::<4>().map(drop),
        }
    }
}
