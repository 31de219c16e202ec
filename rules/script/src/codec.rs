//! Converts between a script's values and protobuf. Equal values give the bytes that the derives in Rust give.

use marchland::Change;
use marchland::schema::values::Part;
use marchland::schema::{Kind, Scalar};
use marchland::wire::{self, DecodeError, Input, Key, Source, WireType, write_key, write_varint};
use marchland_gdscript::limits::BYTES_PER_STEP;
use marchland_gdscript::{self as gd, Packed, Value};
use smallvec::SmallVec;

use crate::game::Id;
use crate::layout::{Field, Form, Item, Layout, Migration, ValueLayout, value_type};
use crate::run::{Env, Failure, Outcome, misuse};

/// A value for each field of a layout.
pub(crate) type Fields = SmallVec<Value, FIELDS_INLINE>;
const FIELDS_INLINE: usize = 6;

/// Enough to read the zero of any item.
const ZEROS: [u8; 8] = [0; 8];

fn wire_type(item: &Item) -> WireType {
    match item {
        Item::Scalar(Scalar::F32) => WireType::Fixed32,
        Item::Scalar(Scalar::F64) => WireType::Fixed64,
        Item::Scalar(Scalar::String | Scalar::Bytes) | Item::Vector(_) | Item::Message(_) => WireType::Length,
        Item::Scalar(_) | Item::Enum(_) => WireType::Varint,
    }
}

/// The values of an integer type.
fn range(scalar: Scalar) -> std::ops::RangeInclusive<i64> {
    match scalar {
        Scalar::U8 => 0..=u8::MAX.into(),
        Scalar::U16 => 0..=u16::MAX.into(),
        Scalar::U32 => 0..=u32::MAX.into(),
        Scalar::U64 => 0..=i64::MAX,
        Scalar::I8 => i8::MIN.into()..=i8::MAX.into(),
        Scalar::I16 => i16::MIN.into()..=i16::MAX.into(),
        Scalar::I32 => i32::MIN.into()..=i32::MAX.into(),
        _ => i64::MIN..=i64::MAX,
    }
}

/// A negative time counts as zero, as the difference of two times does in Rust.
pub(crate) fn to_millis(seconds: f64) -> Outcome<u64> {
    /// Beyond this, seconds do not convert back to the same milliseconds. It is about 35,000 years.
    const MILLIS_MAX: u64 = 1 << 50;
    if seconds.is_nan() { misuse("a time is NAN") } else { Ok(((seconds * 1000.0 + 0.5) as u64).min(MILLIS_MAX)) }
}

pub(crate) fn to_seconds(millis: u64) -> f64 {
    millis as f64 / 1000.0
}

fn read<T: wire::Value>(input: &mut Input<'_>) -> Result<T, DecodeError> {
    let mut value = T::zero();
    value.read(input).map(|()| value)
}

fn parts(vector: Value) -> Fields {
    match vector {
        Value::Vector2(parts) => parts.iter().map(|it| Value::Float((*it).into())).collect(),
        Value::Vector3(parts) => parts.iter().map(|it| Value::Float((*it).into())).collect(),
        Value::Vector2i(parts) => parts.iter().map(|it| Value::Int((*it).into())).collect(),
        Value::Vector3i(parts) => parts.iter().map(|it| Value::Int((*it).into())).collect(),
        _ => Fields::new(),
    }
}

fn vector(parts: &[Value]) -> Value {
    match *parts {
        [Value::Float(x), Value::Float(y)] => Value::Vector2([x as f32, y as f32]),
        [Value::Float(x), Value::Float(y), Value::Float(z)] => Value::Vector3([x as f32, y as f32, z as f32]),
        [Value::Int(x), Value::Int(y)] => Value::Vector2i([x as i32, y as i32]),
        [Value::Int(x), Value::Int(y), Value::Int(z)] => Value::Vector3i([x as i32, y as i32, z as i32]),
        _ => Value::Null,
    }
}

/// The order of a map's keys in Rust.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum MapKey {
    Number(i128),
    Text(std::sync::Arc<str>),
    /// Of a float or a vector, each as [`ordered`] gives it.
    Components(Vec<i64>),
}

/// An integer with the order of [`f64::total_cmp`]. As for a dictionary, all NaNs are equal.
fn ordered(float: f64) -> i64 {
    let bits = if float.is_nan() { i64::MAX } else { float.to_bits().cast_signed() };
    if bits < 0 { bits ^ i64::MAX } else { bits }
}

/// Whether an object has a container's items, or the mark that it has none.
fn mentions(stored: &[u8], number: u32) -> Result<bool, DecodeError> {
    let mut input = Input::new(stored, Source::Storage);
    while !input.rest().is_empty() {
        let key = input.key()?;
        if key.number % wire::EMPTY_MARK == number {
            return Ok(true);
        }
        input.pass_over(key)?;
    }
    Ok(false)
}

impl Env<'_, '_, '_> {
    /// The stored form of an object, which starts with its version if that is above 1.
    pub(crate) fn encode(&mut self, layout: &Layout, object: Value) -> Outcome<Vec<u8>> {
        let mut out = if layout.version > 1 { vec![wire::VERSIONED, layout.version] } else { Vec::new() };
        self.write_object(layout, object, &mut out).map(|()| out)
    }

    pub(crate) fn encode_item(&mut self, item: &Item, value: Value) -> Outcome<Vec<u8>> {
        let mut out = Vec::new();
        self.write_item(item, false, value, &mut out).map(|()| out)
    }

    fn write_object(&mut self, layout: &Layout, object: Value, out: &mut Vec<u8>) -> Outcome<()> {
        if let Some(base) = layout.resource_base {
            self.check_resource(base, object)?;
        }
        if !matches!(object, Value::Object(class, _) if Some(class) == layout.class) {
            let hint = match object {
                Value::Null => "; only a variable without an initial value can store null",
                Value::Object(..) => "; a subclass cannot be stored as its base, so give it a variable of its own",
                _ => "",
            };
            return misuse(format!("expected an object of {}, found {}{hint}", layout.name, self.describe(object)));
        }
        self.watch(object);
        let values = layout.indexes().map(|at| self.values.field(object, at));
        let values = values.collect::<Result<Fields, _>>()?;
        self.write_fields(layout, &values, out)?;
        self.write_unknown(object, out)
    }

    pub(crate) fn write_fields(&mut self, layout: &Layout, values: &[Value], out: &mut Vec<u8>) -> Outcome<()> {
        self.values.spend(1 + values.len())?;
        if layout.kind == Kind::Oneof && values.iter().filter(|it| **it != Value::Null).count() != 1 {
            return misuse(format!("exactly one field of a {} must be set", layout.name));
        }
        for &at in &layout.order {
            let field = &layout.fields[at];
            let start = out.len();
            self.write_field(field, layout.wraps_integers, values[at], out)
                .map_err(|failure| failure.about(&format!("`{}.{}`", layout.name, field.name)))?;
            if out.len() == start && field.marks_empty.get().is_some() {
                wire::write_empty_mark(field.number, out);
            }
        }
        Ok(())
    }

    pub(crate) fn write_field(&mut self, field: &Field, wraps: bool, value: Value, out: &mut Vec<u8>) -> Outcome<()> {
        let number = field.number;
        match &field.form {
            Form::One(item) => self.write_keyed(number, item, wraps, field.default.is_some(), value, out),
            Form::Optional(_) if value == Value::Null => Ok(()),
            Form::Optional(item) => self.write_keyed(number, item, wraps, true, value, out),
            Form::List(item) => {
                self.watch(value);
                let items = self.values.items(value)?;
                if wire_type(item) == WireType::Length || items.is_empty() {
                    return items.into_iter().try_for_each(|it| self.write_keyed(number, item, wraps, true, it, out));
                }
                let start = wire::begin_nested(number, out);
                items.into_iter().try_for_each(|it| self.write_item(item, wraps, it, out))?;
                wire::end_nested(start, out);
                Ok(())
            }
            Form::Map(key_type, item) => {
                self.watch(value);
                let entries = self.values.entries(value)?.into_iter().map(|entry| Ok((self.map_key(entry[0])?, entry)));
                let mut entries = entries.collect::<Outcome<Vec<_>>>()?;
                entries.sort_by(|a, b| a.0.cmp(&b.0));
                for (_, [key, value]) in entries {
                    let start = wire::begin_nested(number, out);
                    self.write_keyed(1, key_type, wraps, false, key, out)?;
                    self.write_keyed(2, item, wraps, false, value, out)?;
                    wire::end_nested(start, out);
                }
                Ok(())
            }
        }
    }

    fn map_key(&mut self, key: Value) -> Outcome<MapKey> {
        Ok(match key {
            Value::Null => MapKey::Number(0),
            Value::Bool(it) => MapKey::Number(it.into()),
            Value::Int(it) => MapKey::Number(it.into()),
            Value::Float(it) => MapKey::Components(vec![ordered(it)]),
            Value::Object(..) => MapKey::Number(self.id_number(key)?.into()),
            _ if key.kind().components() > 0 => {
                MapKey::Components(self.values.components(key)?.into_iter().map(ordered).collect())
            }
            _ => MapKey::Text(self.values.text(key)?),
        })
    }

    /// A zero is left out unless `always` is set. Messages are always written.
    fn write_keyed(
        &mut self,
        number: u32,
        item: &Item,
        wraps: bool,
        always: bool,
        value: Value,
        out: &mut Vec<u8>,
    ) -> Outcome<()> {
        let before = out.len();
        write_key(number, wire_type(item), out);
        let start = out.len();
        self.write_item(item, wraps, value, out)?;
        if !always && matches!(item, Item::Scalar(_) | Item::Enum(_)) && out[start..].iter().all(|byte| *byte == 0) {
            out.truncate(before);
        }
        Ok(())
    }

    fn write_item(&mut self, item: &Item, wraps: bool, value: Value, out: &mut Vec<u8>) -> Outcome<()> {
        match (item, value) {
            (Item::Scalar(scalar), _) => return self.write_scalar(*scalar, wraps, value, out),
            (Item::Enum(it), Value::Int(number))
                if it.holds(number) || it.combines(number) && self.host.scope.in_force(Change::ScriptValues) =>
            {
                write_varint(number as u64, out);
                return Ok(());
            }
            (Item::Enum(it), _) => return misuse(format!("{} is not a value of {}", self.describe(value), it.name)),
            (Item::Vector(_) | Item::Message(_), _) => out.push(0),
        }
        let start = out.len();
        if let Item::Message(layout) = item {
            self.write_object(layout, value, out)?;
        } else if let Item::Vector(kind) = item {
            let vector = self.values.convert((*kind).into(), value)?;
            let fields = self.take_apart(vector)?;
            self.write_fields(&value_type(*kind).layout, &fields, out)?;
        }
        wire::end_nested(start, out);
        Ok(())
    }

    /// The fields of a value type, such as the position and the size of a rectangle.
    fn take_apart(&mut self, value: Value) -> Outcome<Fields> {
        let Value::Compound(..) = value else { return Ok(parts(value)) };
        let ValueLayout { described, layout, .. } = value_type(value.kind());
        let mut components = self.values.components(value)?;
        described.transpose(&mut components);
        let mut rest = &mut components[..];
        let mut fields = Fields::new();
        for (field, (_, _, part)) in layout.fields.iter().zip(described.fields) {
            let own = rest.split_off_mut(..part.components()).unwrap_or_default();
            fields.push(match (field.form.item(), part) {
                (Item::Vector(kind), Part::Of(it)) => {
                    it.transpose(own);
                    self.values.with_components(*kind, own)?
                }
                (_, Part::Int) => Value::Int(own[0] as i64),
                (_, Part::Float | Part::Of(_)) => Value::Float(own[0]),
            });
        }
        Ok(fields)
    }

    /// The reverse of [`Self::take_apart`].
    fn put_together(&mut self, kind: gd::Kind, fields: &[Value]) -> Outcome<Value> {
        let gd::Kind::Compound(_) = kind else { return Ok(vector(fields)) };
        let mut components = Vec::new();
        for field in fields {
            match *field {
                Value::Int(it) => components.push(it as f64),
                Value::Float(it) => components.push(it),
                part => {
                    let mut own = self.values.components(part)?;
                    value_type(part.kind()).described.transpose(&mut own);
                    components.extend(own);
                }
            }
        }
        value_type(kind).described.transpose(&mut components);
        Ok(self.values.with_components(kind, &components)?)
    }

    fn write_scalar(&mut self, scalar: Scalar, wraps: bool, value: Value, out: &mut Vec<u8>) -> Outcome<()> {
        use Scalar::*;
        use wire::Value as _;
        match (scalar, value) {
            (Bool, Value::Bool(it)) => it.write(out),
            (U64, Value::Int(it)) if wraps => write_varint(it as u64, out),
            (U8 | U16 | U32 | U64 | I8 | I16 | I32, Value::Int(it)) if !range(scalar).contains(&it) => {
                return misuse(format!("{it} is not between {} and {}", range(scalar).start(), range(scalar).end()));
            }
            (U8 | U16 | U32 | U64, Value::Int(it)) => write_varint(it as u64, out),
            (I8 | I16 | I32 | I64, Value::Int(it)) => it.write(out),
            (F32 | F64 | Time | Duration, Value::Int(it)) => {
                return self.write_scalar(scalar, wraps, Value::Float(it as f64), out);
            }
            (F32, Value::Float(it)) => (it as f32).write(out),
            (F64, Value::Float(it)) => it.write(out),
            (Time | Duration, Value::Float(it)) => write_varint(to_millis(it)?, out),
            (String, Value::String(_) | Value::StringName(_)) => {
                let text = self.values.text(value)?;
                write_varint(text.len() as u64, out);
                out.extend_from_slice(text.as_bytes());
            }
            (Bytes, Value::Packed(Packed::Byte, _)) => {
                self.watch(value);
                let items = self.values.items(value)?;
                write_varint(items.len() as u64, out);
                out.extend(items.iter().map(|it| if let Value::Int(byte) = it { *byte as u8 } else { 0 }));
            }
            (Entity | Character | Item, Value::Null) => out.push(0),
            (Entity | Character | Item, Value::Object(class, _))
                if self.host.game.api.id_of(class).map(Id::scalar) == Some(scalar) =>
            {
                write_varint(self.id_number(value)?, out);
            }
            _ => {
                let expected = marchland::schema::Type::Scalar(scalar);
                return misuse(format!("expected {expected}, found {}", self.describe(value)));
            }
        }
        Ok(())
    }

    /// Decodes a stored value, and migrates it if it has an earlier version.
    pub(crate) fn decode(&mut self, layout: &Layout, stored: &[u8]) -> Outcome<Value> {
        let (version, bytes) = wire::split_stored(stored);
        let object = match &layout.migration {
            _ if version == layout.version => self.read_object(layout, Input::new(bytes, Source::Storage)),
            Some(Migration { previous, class, .. }) if version < layout.version => {
                self.decode(previous, stored).and_then(|old| {
                    let migrate = self.values.member(Value::Class(*class), "migrate")?;
                    let outer = self.host.session.migrating.replace(*class);
                    let migrated = self.call(migrate, &[old]);
                    self.host.session.migrating = outer;
                    migrated
                })
            }
            _ => Err(DecodeError::UnknownVersion(version).into()),
        };
        object.map_err(|failure| match failure {
            Failure::Decode(error) => marchland::Error::Unreadable { name: layout.name, error }.into(),
            other => other,
        })
    }

    /// Gives an object that a migration creates the initial values that its class had first. Otherwise the result would
    /// depend on when a character returns.
    pub(crate) fn set_blanks(&mut self, layout: &Layout, object: Value) -> Outcome<()> {
        for (at, field) in layout.indexes().zip(&layout.fields) {
            if let Some(blank) = field.blank.get() {
                let value = self.read_blank(field, blank)?;
                let value = self.values.convert(field.ty, value)?;
                self.values.set_field(object, at, value)?;
            }
        }
        Ok(())
    }

    fn read_blank(&mut self, field: &Field, blank: &[u8]) -> Outcome<Value> {
        if let Form::One(item) = &field.form {
            if blank.is_empty() {
                return self.read_absent(item, false, Source::Storage);
            }
            return self.read_item(item, false, &mut Input::new(blank, Source::Storage));
        }
        let (mut input, mut items) = (Input::new(blank, Source::Storage), Vec::new());
        self.values.spend(blank.len() / BYTES_PER_STEP)?;
        while !input.rest().is_empty() {
            let key = input.key()?;
            self.read_repeated(&field.form, false, key, &mut input, &mut items)?;
        }
        match field.form {
            Form::One(_) | Form::Optional(_) => Ok(items.pop().unwrap_or(Value::Null)),
            Form::List(_) | Form::Map(..) => self.container(field, items),
        }
    }

    /// The value of a variable without an initial one. That of a color or a transform is not all zeros.
    fn read_absent(&mut self, item: &Item, wraps: bool, source: Source) -> Outcome<Value> {
        let Item::Vector(kind @ gd::Kind::Compound(compound)) = item else {
            return self.read_item(item, wraps, &mut Input::new(&ZEROS, source));
        };
        let components = Vec::from_iter(compound.default_components().iter().copied().map(f64::from));
        Ok(self.values.with_components(*kind, &components)?)
    }

    /// Of a list's items, or of a map's keys and values.
    fn container(&mut self, field: &Field, items: Vec<Value>) -> Outcome<Value> {
        let container = match field.form {
            Form::Map(..) => self.values.dictionary(field.ty, items.as_chunks().0)?,
            Form::One(_) | Form::Optional(_) | Form::List(_) => self.values.list(field.ty, items)?,
        };
        self.watch(container);
        Ok(container)
    }

    /// The stored form of the current version, with the same bytes for equal values.
    pub(crate) fn reencode(&mut self, layout: &Layout, stored: &[u8]) -> Outcome<Vec<u8>> {
        if layout.class.is_some() {
            return self.decode(layout, stored).and_then(|object| self.encode(layout, object));
        }
        let values = self.read_fields(layout, Input::new(stored, Source::Storage))?;
        let mut out = Vec::new();
        self.write_fields(layout, &values, &mut out).map(|()| out)
    }

    /// Decodes plain protobuf, which has no version.
    pub(crate) fn decode_plain(&mut self, layout: &Layout, bytes: &[u8]) -> Outcome<Value> {
        self.read_object(layout, Input::new(bytes, Source::Other))
    }

    pub(crate) fn read_object(&mut self, layout: &Layout, input: Input<'_>) -> Outcome<Value> {
        let unknown = self.unknown_fields(layout, &input)?;
        let values = self.read_fields(layout, input)?;
        let Some(class) = layout.class else { return misuse(format!("these scripts have no class {}", layout.name)) };
        if self.host.session.calls_setters && layout.fields.iter().any(|field| field.has_setter) {
            return self.assign_all(layout, class, &values);
        }
        let object = self.values.allocate(class)?;
        self.keep_unknown(object, unknown);
        self.initialise_resource(layout, object)?;
        self.fill(layout, object, &values).map(|()| object)
    }

    /// Runs `read` for input that no script has made. Stored values have passed through their setters before.
    pub(crate) fn through_setters<T>(&mut self, read: impl FnOnce(&mut Self) -> Outcome<T>) -> Outcome<T> {
        let is_in_force = self.host.scope.region().is_none_or(|ctx| ctx.in_force(Change::RequestSetters));
        let outer = std::mem::replace(&mut self.host.session.calls_setters, is_in_force);
        let result = read(self);
        self.host.session.calls_setters = outer;
        result
    }

    /// As when Godot loads a resource, a setter finds the initial value of its variable. Setters run last, so that the
    /// input cannot overwrite what they derive.
    fn assign_all(&mut self, layout: &Layout, class: gd::ClassId, values: &[Value]) -> Outcome<Value> {
        let object = self.values.with_initial_values(self.host, class)?;
        for ((at, field), value) in layout.indexes().zip(&layout.fields).zip(values) {
            if !field.has_setter {
                self.values.set_field(object, at, *value)?;
            }
        }
        for (field, value) in layout.fields.iter().zip(values) {
            if field.has_setter {
                self.values.assign(self.host, object, &field.name, *value)?;
            }
        }
        Ok(object)
    }

    pub(crate) fn fill(&mut self, layout: &Layout, object: Value, values: &[Value]) -> Outcome<()> {
        layout.indexes().zip(values).try_for_each(|(at, value)| self.values.set_field(object, at, *value))?;
        self.watch(object);
        Ok(())
    }

    pub(crate) fn read_fields(&mut self, layout: &Layout, mut input: Input<'_>) -> Outcome<Fields> {
        self.values.spend(1 + input.rest().len() / BYTES_PER_STEP)?;
        let source = input.source();
        let stored = input.rest();
        let wraps = layout.wraps_integers;
        let mut values = match layout.fields.len() {
            count @ ..=FIELDS_INLINE => Fields::inline_with_length([Value::Null; FIELDS_INLINE], count),
            count => std::iter::repeat_n(Value::Null, count).collect(),
        };
        // The items of lists, and the keys and values of maps.
        let mut lists: Vec<Vec<Value>> = Vec::new();
        while !input.rest().is_empty() {
            let key = input.key()?;
            let Ok(at) = layout.order.binary_search_by_key(&key.number, |at| layout.fields[*at].number) else {
                let is_kept = layout.class.is_some() && self.host.game.keeps_unknown.get().is_some();
                if is_kept {
                    input.pass_over(key)?
                } else {
                    input.skip(key)?
                }
                continue;
            };
            let at = layout.order[at];
            match &layout.fields[at].form {
                Form::One(item) | Form::Optional(item) => {
                    key.expect(wire_type(item))?;
                    values[at] = self.read_item(item, wraps, &mut input)?;
                }
                form @ (Form::List(_) | Form::Map(..)) => {
                    lists.resize(values.len(), Vec::new());
                    self.read_repeated(form, wraps, key, &mut input, &mut lists[at])?;
                }
            }
        }
        for (at, field) in layout.fields.iter().enumerate() {
            let mut items = || lists.get_mut(at).map(std::mem::take).unwrap_or_default();
            values[at] = match &field.form {
                Form::One(item) => {
                    // A variable that was never set may hold no member of its enum. A parameter must.
                    let is_variable = matches!(item, Item::Enum(_)) && layout.class.is_some();
                    let own = if is_variable { Source::Other } else { source };
                    let value = match values[at] {
                        // An id of 0 is null too, but it is absent unless the field has a default.
                        Value::Null
                            if source == Source::Storage
                                && let Some(blank) = field.blank.get() =>
                        {
                            self.read_blank(field, blank)?
                        }
                        Value::Null if let Some(default) = &field.default => {
                            self.read_item(item, wraps, &mut Input::new(default, own))?
                        }
                        Value::Null => self.read_absent(item, wraps, own)?,
                        value => value,
                    };
                    if let Value::String(_) = value { self.values.convert(field.ty, value)? } else { value }
                }
                Form::Optional(_) | Form::List(_) | Form::Map(..)
                    if source == Source::Storage
                        && let Some(blank) = field.blank.get()
                        && !mentions(stored, field.number)? =>
                {
                    self.read_blank(field, blank)?
                }
                Form::Optional(_) => values[at],
                Form::Map(..) if source == Source::Client => self.requested_map(field, items())?,
                Form::List(_) | Form::Map(..) => self.container(field, items())?,
            };
        }
        Ok(values)
    }

    /// A repeated key is refused, because one of its values would be ignored.
    fn requested_map(&mut self, field: &Field, items: Vec<Value>) -> Outcome<Value> {
        let entries = items.len() / 2;
        let map = self.container(field, items)?;
        if self.values.size(map)? < entries && self.host.scope.in_force(Change::ScriptValues) {
            return Err(DecodeError::RepeatedKey(field.number).into());
        }
        Ok(map)
    }

    fn read_repeated(
        &mut self,
        form: &Form,
        wraps: bool,
        key: Key,
        input: &mut Input<'_>,
        items: &mut Vec<Value>,
    ) -> Outcome<()> {
        let item = form.item();
        if let Form::Map(key_type, _) = form {
            key.expect(WireType::Length)?;
            let mut entry = input.delimited()?;
            let parts = [key_type, item];
            let mut pair = [None; 2];
            while !entry.rest().is_empty() {
                let key = entry.key()?;
                match parts.get(key.number as usize - 1) {
                    Some(part) => {
                        key.expect(wire_type(part))?;
                        pair[key.number as usize - 1] = Some(self.read_item(part, wraps, &mut entry)?);
                    }
                    None => entry.skip(key)?,
                }
            }
            for (found, part) in pair.into_iter().zip(parts) {
                items.push(found.map_or_else(|| self.read_absent(part, wraps, input.source()), Ok)?);
            }
        } else if key.wire == wire_type(item) {
            items.push(self.read_item(item, wraps, input)?);
        } else {
            key.expect(WireType::Length)?;
            let mut packed = input.delimited()?;
            while !packed.rest().is_empty() {
                items.push(self.read_item(item, wraps, &mut packed)?);
            }
        }
        Ok(())
    }

    fn read_item(&mut self, item: &Item, wraps: bool, input: &mut Input<'_>) -> Outcome<Value> {
        match item {
            Item::Scalar(scalar) => self.read_scalar(*scalar, wraps, input),
            Item::Enum(it) => {
                let number = input.varint()?;
                let value = number.cast_signed();
                let is_valid = match input.source() {
                    Source::Client => it.has(value),
                    Source::Storage | Source::Other => it.holds(value) || it.combines(value),
                };
                if is_valid { Ok(Value::Int(value)) } else { Err(DecodeError::UnknownVariant(number).into()) }
            }
            Item::Vector(gd::Kind::Vector2) => self.read_vector2(input.delimited()?),
            Item::Vector(kind) => {
                let fields = self.read_fields(&value_type(*kind).layout, input.delimited()?)?;
                self.put_together(*kind, &fields)
            }
            Item::Message(layout) => self.read_object(layout, input.delimited()?),
        }
    }

    /// The most common nested value, without its layout. It costs the same steps.
    fn read_vector2(&mut self, mut input: Input<'_>) -> Outcome<Value> {
        self.values.spend(1 + input.rest().len() / BYTES_PER_STEP)?;
        let mut parts = [0.0; 2];
        while !input.rest().is_empty() {
            let key = input.key()?;
            match parts.get_mut(key.number as usize - 1) {
                Some(part) => *part = key.expect(WireType::Fixed32).and_then(|()| read(&mut input))?,
                None => input.skip(key)?,
            }
        }
        Ok(Value::Vector2(parts))
    }

    fn read_scalar(&mut self, scalar: Scalar, wraps: bool, input: &mut Input<'_>) -> Outcome<Value> {
        use Scalar::*;
        let in_range =
            |number: Option<i64>| number.filter(|it| range(scalar).contains(it)).ok_or(DecodeError::OutOfRange);
        // A handler gets an id that finds nothing instead of null, so that no client can make it fail.
        let mut id = |this: &mut Self, id| match input.varint()? {
            0 if input.source() != Source::Client => Ok(Value::Null),
            number => this.id(id, number),
        };
        Ok(match scalar {
            Entity => return id(self, Id::Entity),
            Character => return id(self, Id::Character),
            Item => return id(self, Id::Item),
            Bool => Value::Bool(read(input)?),
            U64 if wraps => Value::Int(input.varint()? as i64),
            U8 | U16 | U32 | U64 | Unit => Value::Int(in_range(input.varint()?.try_into().ok())?),
            I8 | I16 | I32 | I64 => Value::Int(in_range(Some(read(input)?))?),
            F32 => Value::Float(read::<f32>(input)?.into()),
            F64 => Value::Float(read(input)?),
            Time | Duration => Value::Float(to_seconds(input.varint()?)),
            String => {
                self.values.string(str::from_utf8(input.delimited()?.rest()).map_err(|_| DecodeError::NotUtf8)?)?
            }
            Bytes => {
                let bytes = input.delimited()?.rest().iter().map(|byte| Value::Int((*byte).into())).collect();
                let list = self.values.list(gd::Kind::Packed(Packed::Byte).into(), bytes)?;
                self.watch(list);
                list
            }
        })
    }
}
