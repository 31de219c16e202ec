//! The traits of a game's data: messages, components and resources.
//!
//! [`Outgoing`] and [`Goods`] are here too, because they and [`Message`] are defined by each other: every message can
//! [enclose](Message::enclose) goods, and a description of goods is a message.
//!
//! | File | Job |
//! |---|---|
//! | `codec.rs` | encodes, decodes and describes a whole message |
//! | `built_in.rs` | `()` and the vectors as messages |
//! | `outgoing.rs` | a message with the terms on which it is sent |
//! | `lot.rs` | descriptions of goods |

mod built_in;
pub(crate) mod codec;
mod lot;
mod outgoing;

use marchland_region_core::{self as engine, CodecError, Reader, Writer};

pub(crate) use self::lot::without_amount_max;
pub use self::lot::{Goods, Lot, Place};
pub(crate) use self::outgoing::Terms;
pub use self::outgoing::{Encoded, Outgoing, Sendable};
use crate::schema::seen_by::SeenBy;
use crate::schema::{Shape, Type, Types};
use crate::wire::{DecodeError, Input, Key, Source};
use crate::{Result, code_of};

/// Data with a protobuf encoding: a request, a reply, an event, a message to an entity, a row of a table, or a part of
/// another message. Derive it for a struct or an enum.
///
/// | Attribute | Effect |
/// |---|---|
/// | `#[message(name = "Old")]` | Keeps the stored name after the type is renamed |
/// | `#[message(from = Old)]` | Migrates stored values with `From<Old>` |
/// | `#[field(number = 4)]` | Sets the field's number; by default it is the previous number plus one |
/// | `#[field(default = 100)]` | The field's value in data that was stored before it was added; by default zero |
/// | `#[field(bar = 100)]` | `/play` shows the field as a bar that is full at this value |
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a message",
    label = "expected a struct with `#[derive(Message)]`, or `()`",
    note = "wrap a number, a string, a list or an enum without data in a struct"
)]
pub trait Message: Sized + Send + Sync + 'static {
    /// Identifies the type in stored data and for clients.
    const NAME: &'static str;
    /// Stands for [`Message::NAME`] on the wire.
    const CODE: u32 = code_of(Self::NAME);
    /// 1, plus the number of migrations that lead to this type.
    const VERSION: u8 = 1;
    #[doc(hidden)]
    const FIXED_SIZE: bool;
    #[doc(hidden)]
    const LOSSY: bool = false;

    /// The protobuf encoding.
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write_fields(&mut out);
        out
    }

    /// Decodes protobuf, and skips unknown fields.
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        codec::decode(bytes, Source::Other)
    }

    /// Attaches a refund: `ctx.send(to, gift.or_undo(Refund { gold }))`. If the message cannot be handled, the sending
    /// entity gets `refund` in its [`on`](crate::App::on) handler, or the sending key in its
    /// [`serve`](crate::App::serve) handler. A refund that is refused waits, and is tried again.
    fn or_undo(self, refund: impl Message) -> Outgoing<Self> {
        Outgoing { message: self, terms: Terms { refunds: vec![Encoded::of(&refund)], ..Terms::default() } }
    }

    /// Marks a message that carries nothing of value, such as a hit. If it cannot be handled, it is not kept.
    fn or_drop(self) -> Outgoing<Self> {
        Outgoing { message: self, terms: Terms { may_drop: true, ..Terms::default() } }
    }

    /// Takes goods from a place, and sends them along. The receiver finds them [enclosed](crate::goods::Enclosed).
    /// Whatever it does not keep goes back to that place, also after a failure.
    fn enclose(self, from: impl Into<Place>, goods: impl Into<Goods>) -> Outgoing<Self> {
        Outgoing { message: self, terms: Terms::default() }.enclose(from, goods)
    }

    #[doc(hidden)]
    fn zero() -> Self;
    #[doc(hidden)]
    fn duplicate(&self) -> Self;
    #[doc(hidden)]
    fn write_fields(&self, out: &mut Vec<u8>);
    #[doc(hidden)]
    fn read_field(&mut self, key: Key, input: &mut Input<'_>) -> Result<(), DecodeError>;
    #[doc(hidden)]
    fn describe(types: &mut Types) -> Type;

    #[doc(hidden)]
    fn migrate(version: u8, _bytes: &[u8]) -> Result<Self, DecodeError> {
        Err(DecodeError::UnknownVersion(version))
    }

    #[doc(hidden)]
    fn earlier_versions() -> Vec<Shape> {
        Vec::new()
    }
}

/// Data on an entity. It crosses borders with the entity, and a character keeps it while offline.
///
/// The derive takes the attributes of [`Message`], written as `#[component(…)]`, and these:
///
/// | Attribute | Effect |
/// |---|---|
/// | `seen_by = everyone`, `owner` or `server` | See [`SeenBy`]; by default `server` |
/// | `on_ghosts` | See [`Component::ON_GHOSTS`] |
/// | `colour = "#c9a227"` | The colour in `/play` of entities that are spawned with this component first |
#[diagnostic::on_unimplemented(message = "`{Self}` is not a component", label = "add `#[derive(Component)]` to it")]
pub trait Component: Message {
    /// The clients that receive it.
    const SEEN_BY: SeenBy = SeenBy::Server;
    /// Whether rules can read it across a border. By default they can if everyone sees it, or if it has no strings,
    /// lists or maps. It is then copied to the neighbouring region ten times a second.
    const ON_GHOSTS: bool = Self::FIXED_SIZE || matches!(Self::SEEN_BY, SeenBy::Everyone);
    /// `#rrggbb`.
    const COLOUR: Option<&'static str> = None;
}

/// Data of which each region has one value. It starts as `Default::default()`, also in a region that a split creates.
///
/// The derive takes the attributes of [`Message`], written as `#[resource(…)]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a resource",
    label = "add `#[derive(Resource, Default)]` to it"
)]
pub trait Resource: Message + Default {}

/// The code of everything that the framework itself sends or stores. Codes of names are above it, and those of a
/// wrapped `Game` must be below it.
pub(crate) const FRAMEWORK_CODE: u32 = 1_000_000;

/// A message as the engine stores it.
pub(crate) struct Stored<M>(pub(crate) M);

impl<M: Message> Clone for Stored<M> {
    fn clone(&self) -> Self {
        Self(self.0.duplicate())
    }
}

impl<M: Message> engine::Component for Stored<M> {
    const TAG: u32 = M::CODE;
    const NAME: &'static str = M::NAME;

    fn put(&self, out: &mut Writer) {
        codec::write_stored(&self.0, out.as_mut_vec());
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let decoded = codec::decode_stored(input.raw(input.left())?);
        decoded.map(Self).map_err(|_| CodecError::Invalid("they were written for another definition of the type"))
    }
}
