//! The shape of a call, by which a region knows that a client means the same by it.
//!
//! A client sends its route's shape before each request, as a protobuf field that a game cannot have:
//!
//! ```text
//! field 19000, length · the request's part · the reply's part
//! part:  length · the number of fields of each type, in the order of their first use · 4 bytes of hash
//! ```
//!
//! The hash covers the names, numbers and types of those fields. A server whose types have since gained fields leaves
//! them out and gets the same hash, so it needs no list of earlier clients.
//!
//! An enum with gaps can gain a member between two others. In place of its number of fields, it has 0, that number,
//! and the distance of each value from the one before.

use marchland_region_core::{hash, mix};

use super::{Field, Kind, Type, Types};
use crate::protobuf::{self, Input, Source, WireType};

/// Protobuf reserves it.
pub(crate) const SHAPE_FIELD: u32 = 19_000;
const HASH_BYTES: usize = 4;
/// A shape takes from the size of a request. A part that would be longer lists no values, and then its enums can gain
/// members only at the end.
const LISTING_PART_MAX_BYTES: usize = 96;

/// A request or a reply: the name of its type, among these types.
pub(crate) type Root<'a> = (&'a Types, &'a str);

/// The order in which the fields of a type count. Only the members of an enum can have negative numbers.
#[derive(Clone, Copy)]
enum Order {
    Ascending,
    /// It finds the shape that an enum had before it gained a member such as `NONE = -1`.
    NegativeLast,
}

struct Walk<'a, F> {
    types: &'a Types,
    order: Order,
    seen: Vec<&'a str>,
    select: F,
}

/// Gets the fields of a type, and keeps those that count. `None` ends the walk.
trait Select: FnMut(Kind, &mut Vec<&Field>) -> Option<()> {}

impl<F: FnMut(Kind, &mut Vec<&Field>) -> Option<()>> Select for F {}

impl<'a, F: Select> Walk<'a, F> {
    fn of_type(&mut self, ty: &'a Type) -> Option<u64> {
        Some(match ty {
            // An integer may get wider.
            Type::Scalar(scalar) => hash(0, Type::Scalar(scalar.widest()).to_string().as_bytes()),
            Type::Optional(ty) => mix(3, self.of_type(ty)?),
            Type::List(ty) => mix(4, self.of_type(ty)?),
            Type::Map(key, ty) => mix(mix(5, self.of_type(key)?), self.of_type(ty)?),
            Type::Named(name) => self.of_definition(name)?,
        })
    }

    fn of_definition(&mut self, name: &'a str) -> Option<u64> {
        if let Some(at) = self.seen.iter().position(|seen| *seen == name) {
            return Some(mix(6, at as u64));
        }
        self.seen.push(name);
        let definition = self.types.definitions.get(name)?;
        let mut fields = Vec::from_iter(&definition.fields);
        match self.order {
            Order::Ascending => fields.sort_by_key(|field| field.number),
            Order::NegativeLast => fields.sort_by_key(|field| field.number.cast_unsigned()),
        }
        // A further name for a member changes nothing that is sent.
        fields.dedup_by_key(|field| field.number);
        (self.select)(definition.kind, &mut fields)?;
        fields.iter().try_fold(definition.kind as u64, |sum, field| {
            Some(mix(hash(mix(sum, field.number.cast_unsigned()), field.name.as_bytes()), self.of_type(&field.ty)?))
        })
    }
}

fn walk((types, root): Root<'_>, order: Order, select: impl Select) -> Option<[u8; HASH_BYTES]> {
    Walk { types, order, seen: Vec::new(), select }.of_definition(root).map(|sum| (sum as u32).to_le_bytes())
}

pub(crate) fn part_of(root: Root<'_>) -> Vec<u8> {
    let part = write_part(root, true);
    if part.len() <= LISTING_PART_MAX_BYTES { part } else { write_part(root, false) }
}

fn write_part(root: Root<'_>, lists_values: bool) -> Vec<u8> {
    let mut part = Vec::new();
    let sum = walk(root, Order::Ascending, |kind: Kind, fields: &mut Vec<&Field>| {
        let has_gaps = kind == Kind::Enum && (0..).zip(fields.iter()).any(|(at, member)| member.number != at);
        let is_listed = lists_values && has_gaps;
        if is_listed {
            part.push(0);
        }
        protobuf::write_varint(fields.len() as u64, &mut part);
        if is_listed {
            let mut last = 0;
            for member in fields.iter() {
                protobuf::write_varint(member.number.wrapping_sub(last).cast_unsigned(), &mut part);
                last = member.number;
            }
        }
        Some(())
    });
    part.extend(sum.unwrap_or_default());
    part
}

/// The bytes that a client puts before each request.
pub(crate) fn shape_of(call: [Root<'_>; 2]) -> Vec<u8> {
    let mut shape = Vec::new();
    protobuf::write_nested(SHAPE_FIELD, &mut shape, |out| {
        for part in call.map(part_of) {
            protobuf::write_varint(part.len() as u64, out);
            out.extend(part);
        }
    });
    shape
}

/// The shape, which is empty for a client of release 0.2.0, and the request.
pub(crate) fn split_shape(body: &[u8]) -> (&[u8], &[u8]) {
    let mut input = Input::new(body, Source::Other);
    let has_shape = input.key().is_ok_and(|key| key.number == SHAPE_FIELD && key.wire == WireType::Length)
        && input.delimited().is_ok();
    body.split_at(if has_shape { body.len() - input.rest().len() } else { 0 })
}

#[derive(Debug, PartialEq)]
pub(crate) enum Part {
    Known,
    /// The client has more fields, so the hash cannot be compared.
    Longer,
    Other,
}

pub(crate) fn compare(root: Root<'_>, part: &[u8]) -> Part {
    match compare_in(Order::Ascending, root, part) {
        Part::Other => compare_in(Order::NegativeLast, root, part),
        found @ (Part::Known | Part::Longer) => found,
    }
}

fn compare_in(order: Order, root: Root<'_>, part: &[u8]) -> Part {
    let Some((counts, sum)) = part.split_last_chunk() else { return Part::Other };
    let (mut counts, mut is_longer) = (Input::new(counts, Source::Other), false);
    let own = walk(root, order, |kind: Kind, fields: &mut Vec<&Field>| {
        let first = counts.varint().ok()?;
        let is_listed = kind == Kind::Enum && first == 0;
        let count = usize::try_from(if is_listed { counts.varint().ok()? } else { first }).ok()?;
        is_longer = count > fields.len();
        if is_longer {
            return None;
        }
        if is_listed {
            *fields = listed(&mut counts, count, fields)?;
        }
        fields.truncate(count);
        Some(())
    });
    match own {
        Some(own) if own == *sum => Part::Known,
        None if is_longer => Part::Longer,
        Some(_) | None => Part::Other,
    }
}

/// The members whose values a part lists. `None` if the enum lacks one of them.
fn listed<'a>(part: &mut Input<'_>, count: usize, members: &[&'a Field]) -> Option<Vec<&'a Field>> {
    let mut value = 0_i64;
    let mut next = || {
        value = value.wrapping_add(part.varint().ok()?.cast_signed());
        members.iter().copied().find(|member| member.number == value)
    };
    (0..count).map(|_| next()).collect()
}

/// Whether a client with this shape means the same call. Its reply may have more fields, as it does after a world has
/// gone back. Its request may not, because an argument would be ignored.
pub(crate) fn takes([request, reply]: [Root<'_>; 2], shape: &[u8]) -> bool {
    let parts = || {
        let mut input = Input::new(shape, Source::Other);
        let mut parts = input.key().and_then(|_| input.delimited()).ok()?;
        Some([parts.delimited().ok()?.rest(), parts.delimited().ok()?.rest()])
    };
    parts().is_some_and(|parts| compare(request, parts[0]) == Part::Known && compare(reply, parts[1]) != Part::Other)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::Message;
    use crate::schema::{Definition, Scalar};

    macro_rules! messages {
        ($($name:ident { $($field:ident: $ty:ty),* })*) => {$(
            #[derive(Message)]
            struct $name { $($field: $ty),* }
        )*};
    }

    messages! {
        Bid { count: u32, price: u32 }
        Wider { count: u64, price: u32 }
        Longer { count: u32, price: u32, note: String }
        Swapped { price: u32, count: u32 }
        Signed { count: i32, price: u32 }
        Bids { all: Vec<Bid>, best: Bid }
        LongerBids { all: Vec<Longer>, best: Longer, at: Bid }
        SwappedBids { all: Vec<Swapped>, best: Swapped }
    }

    fn shape<Request: Message, Reply: Message>() -> Vec<u8> {
        shape_of([(&Types::of::<Request>(), Request::NAME), (&Types::of::<Reply>(), Reply::NAME)])
    }

    fn server<Request: Message, Reply: Message>(shape: &[u8]) -> bool {
        takes([(&Types::of::<Request>(), Request::NAME), (&Types::of::<Reply>(), Reply::NAME)], shape)
    }

    #[test]
    fn a_server_may_only_add_fields_and_widen_integers() {
        let old = shape::<Bid, ()>();
        assert!(server::<Bid, ()>(&old) && server::<Wider, ()>(&old) && server::<Longer, Bid>(&old));
        assert!(!server::<Swapped, ()>(&old) && !server::<Signed, ()>(&old) && !server::<(), ()>(&old));
        let nested = shape::<Bids, Bid>();
        assert!(server::<LongerBids, Longer>(&nested));
        assert!(!server::<SwappedBids, Bid>(&nested) && !server::<Bids, Swapped>(&nested));
    }

    #[test]
    fn a_client_may_know_more_of_a_reply_but_not_of_a_request() {
        assert!(server::<Bid, Bid>(&shape::<Bid, Longer>()));
        assert!(!server::<Bid, Bid>(&shape::<Longer, Bid>()));
    }

    fn with_members(members: &[(&str, i64)]) -> Types {
        let mut types = Types::default();
        let unit = Type::Scalar(Scalar::Unit);
        let fields = members.iter().map(|(name, value)| Field::new(name, *value, unit.clone())).collect();
        types.definitions.insert("E".into(), Definition { doc: String::new(), kind: Kind::Enum, fields });
        types
    }

    #[test]
    fn an_enum_can_gain_a_member_anywhere_but_keeps_its_values() {
        let old = [("None", -1), ("Fire", 10), ("Ice", 20)];
        let part = part_of((&with_members(&old), "E"));
        let judge = |members: &[(&str, i64)]| compare((&with_members(members), "E"), &part);
        for value in [i64::MIN, -2, 0, 15, 21] {
            assert_eq!(judge(&[&old[..], &[("New", value)]].concat()), Part::Known, "{value}");
        }
        assert_eq!(judge(&[("None", -1), ("Fire", 10), ("Ice", 21)]), Part::Other);
        assert_eq!(judge(&[("None", -1), ("Fire", 20), ("Ice", 10), ("New", 15)]), Part::Other);
        assert_eq!(judge(&old[..2]), Part::Longer);
    }

    #[test]
    fn a_large_enum_lists_no_values() {
        let members = Vec::from_iter((1..=100).map(|at| ("Ware", at * 10)));
        let part = part_of((&with_members(&members[..99]), "E"));
        assert_eq!((part.len(), compare((&with_members(&members), "E"), &part)), (1 + HASH_BYTES, Part::Known));
    }

    /// Released clients have them.
    #[test]
    fn a_shape_has_these_bytes() {
        assert_eq!(shape::<Bid, ()>(), [0xc2, 0xa3, 9, 12, 5, 2, 64, 85, 80, 122, 5, 0, 0, 0, 0, 0]);
    }

    proptest! {
        #[test]
        fn any_bytes_are_split_and_judged(rest: Vec<u8>) {
            let own = shape::<Bids, Bid>();
            let body = [&own[..], &rest].concat();
            prop_assert_eq!(split_shape(&body), (&own[..], &rest[..]));
            prop_assert!(!server::<Bids, Bid>(split_shape(&[&own[..3], &rest].concat()).0));
        }
    }
}
