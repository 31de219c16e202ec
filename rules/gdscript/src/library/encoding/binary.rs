//! The format of `var_to_bytes`. A value starts with a word that has its type and flags, and fills whole words.

use super::bytes::{flatten, item_bytes, read_components, unflatten, write_components};
use super::{NESTING_HEIGHT, content_kind, double_bits, numbered_kind, refuse_object, single_bits, text};
use crate::run::{Error, Evaluator, Outcome, Value, deeper};
use crate::types::{Kind, Packed, Plain, Type};

pub(super) const MALFORMED: Error = Error::Invalid("the bytes are not a value as `var_to_bytes` writes it");

const WORD_BYTES: usize = 4;
const KIND_MASK: u32 = 0xff;
/// Numbers have 64 bits.
const IS_WIDE: u32 = 1 << 16;
/// Two bits tell whether the type of a container's content follows. A dictionary has them twice.
const CONTENT_SHIFTS: [u32; 2] = [16, 18];
const CONTENT_MASK: u32 = 0b11;
const CONTENT_IS_BUILT_IN: u32 = 1;
/// Godot 3 had a flag in the highest bit of a count.
const COUNT_MASK: u32 = u32::MAX >> 1;
const VALUE_STEPS: usize = 2;

pub(in crate::library) fn encode(e: &mut Evaluator<'_>, value: Value) -> Outcome<Vec<u8>> {
    let mut writer = Writer::default();
    writer.value(e, value, 0).map(|()| writer.out)
}

/// The value at the start, and its length.
pub(in crate::library) fn decode(e: &mut Evaluator<'_>, bytes: &[u8]) -> Outcome<(Value, usize)> {
    let mut reader = Reader { rest: bytes };
    reader.value(e, 0).map(|value| (value, bytes.len() - reader.rest.len()))
}

#[derive(Default)]
struct Writer {
    out: Vec<u8>,
}

impl Writer {
    fn words(&mut self, words: &[u32]) {
        self.out.extend(words.iter().flat_map(|word| word.to_le_bytes()));
    }

    fn wide(&mut self, header: u32, bits: u64) {
        self.words(&[header | IS_WIDE, bits as u32, (bits >> u32::BITS) as u32]);
    }

    fn counted(&mut self, count: usize, bytes: &[u8]) {
        self.words(&[count as u32]);
        self.out.extend(bytes);
        self.out.resize(self.out.len().next_multiple_of(WORD_BYTES), 0);
    }

    fn value(&mut self, e: &mut Evaluator<'_>, value: Value, depth: u32) -> Outcome<()> {
        e.spend(VALUE_STEPS)?;
        let header = value.kind().number() as u32;
        let ty = e.type_of(value);
        let values = match value {
            Value::Array(_) => self.start(header, &[ty.item]).and_then(|()| e.items(value))?,
            Value::Dictionary(_) => {
                self.start(header, &[ty.key, ty.item]).and_then(|()| e.entries(value))?.into_flattened()
            }
            _ => return self.single(e, header, value),
        };
        self.words(&[e.size(value)? as u32]);
        e.descend(NESTING_HEIGHT, |e| values.into_iter().try_for_each(|value| self.value(e, value, deeper(depth)?)))
    }

    fn start(&mut self, header: u32, contents: &[Plain]) -> Outcome<()> {
        let mut words = vec![header];
        for (content, shift) in contents.iter().zip(CONTENT_SHIFTS) {
            if let Some(kind) = content_kind(*content)? {
                words[0] |= CONTENT_IS_BUILT_IN << shift;
                words.push(kind.number() as u32);
            }
        }
        self.words(&words);
        Ok(())
    }

    fn single(&mut self, e: &mut Evaluator<'_>, header: u32, value: Value) -> Outcome<()> {
        match value {
            Value::Null => self.words(&[header]),
            Value::Bool(it) => self.words(&[header, it.into()]),
            Value::Int(it) if i32::try_from(it).is_ok() => self.words(&[header, it as u32]),
            Value::Int(it) => self.wide(header, it as u64),
            Value::Float(it) if f64::from(it as f32) == it => self.words(&[header, single_bits(it)]),
            Value::Float(it) => self.wide(header, double_bits(it)),
            Value::String(_) | Value::StringName(_) => {
                let text = e.text(value)?;
                self.words(&[header]);
                self.counted(text.len(), text.as_bytes());
            }
            Value::Packed(Packed::String, _) => {
                self.words(&[header, e.size(value)? as u32]);
                for item in e.items(value)? {
                    let ended = [e.text(item)?.as_bytes(), &[0]].concat();
                    self.counted(ended.len(), &ended);
                }
            }
            Value::Packed(..) => {
                self.words(&[header]);
                self.counted(e.size(value)?, &flatten(e, value)?);
            }
            _ if value.kind().components() > 0 => {
                self.words(&[header]);
                write_components(e, &mut self.out, value)?;
            }
            _ => return refuse_object(),
        }
        Ok(())
    }
}

struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    fn bytes(&mut self, length: usize) -> Outcome<&'a [u8]> {
        let padded = length.checked_next_multiple_of(WORD_BYTES).and_then(|padded| self.rest.split_off(..padded));
        Ok(&padded.ok_or(MALFORMED)?[..length])
    }

    fn array<const N: usize>(&mut self) -> Outcome<[u8; N]> {
        Ok(*self.bytes(N)?.first_chunk().ok_or(MALFORMED)?)
    }

    fn word(&mut self) -> Outcome<u32> {
        self.array().map(u32::from_le_bytes)
    }

    fn kind(number: u32) -> Outcome<Kind> {
        match numbered_kind(number.into()) {
            Ok(Kind::Object | Kind::Callable) | Err(_) => Err(MALFORMED.into()),
            supported => supported,
        }
    }

    fn content(&mut self, header: u32, shift: u32) -> Outcome<Plain> {
        match header >> shift & CONTENT_MASK {
            0 => Ok(Plain::Any),
            CONTENT_IS_BUILT_IN => self
                .word()
                .and_then(Self::kind)
                .map(|kind| if kind == Kind::Nil { Plain::Any } else { Plain::Of(kind) }),
            _ => Err(MALFORMED.into()),
        }
    }

    fn value(&mut self, e: &mut Evaluator<'_>, depth: u32) -> Outcome {
        e.spend(VALUE_STEPS)?;
        let header = self.word()?;
        let kind = Self::kind(header & KIND_MASK)?;
        let mut ty = Type::from(kind);
        match kind {
            Kind::Array => ty.item = self.content(header, CONTENT_SHIFTS[0])?,
            Kind::Dictionary => {
                ty.key = self.content(header, CONTENT_SHIFTS[0])?;
                ty.item = self.content(header, CONTENT_SHIFTS[1])?;
            }
            _ => return self.single(e, kind, header & IS_WIDE != 0),
        }
        let count = (self.word()? & COUNT_MASK) * if kind == Kind::Array { 1 } else { 2 };
        let mut values = Vec::new();
        for _ in 0..count {
            values.push(e.descend(NESTING_HEIGHT, |e| self.value(e, deeper(depth)?))?);
        }
        let made = if kind == Kind::Array { e.list(ty, values) } else { e.map(ty, values.as_chunks().0) };
        made.map_err(|fault| if matches!(fault.error, Error::Mismatch { .. }) { MALFORMED.into() } else { fault })
    }

    fn string(&mut self, e: &mut Evaluator<'_>) -> Outcome {
        let length = self.word()? as usize;
        e.string(text::utf8(self.bytes(length)?).ok_or(MALFORMED)?)
    }

    fn single(&mut self, e: &mut Evaluator<'_>, kind: Kind, is_wide: bool) -> Outcome {
        Ok(match kind {
            Kind::Nil => Value::Null,
            Kind::Bool => Value::Bool(self.word()? != 0),
            Kind::Int if is_wide => Value::Int(i64::from_le_bytes(self.array()?)),
            Kind::Int => Value::Int(i32::from_le_bytes(self.array()?).into()),
            Kind::Float if is_wide => Value::Float(f64::from_le_bytes(self.array()?)),
            Kind::Float => Value::Float(f32::from_le_bytes(self.array()?).into()),
            Kind::String | Kind::StringName => self.string(e).and_then(|text| e.coerce(kind, text))?,
            _ if is_wide => {
                return Err(Error::Invalid("the bytes come from a build of Godot with double precision").into());
            }
            Kind::Packed(Packed::String) => {
                let items = (0..self.word()?).map(|_| self.string(e)).collect::<Outcome<_>>()?;
                e.list(kind.into(), items)?
            }
            Kind::Packed(packed) => {
                let length = (self.word()? as usize).saturating_mul(item_bytes(packed));
                unflatten(e, packed, self.bytes(length)?)?
            }
            _ => read_components(e, kind, self.bytes(kind.components() * WORD_BYTES)?)?,
        })
    }
}
