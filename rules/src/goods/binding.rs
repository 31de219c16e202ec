//! The binding of a unique item, which goes wherever the item goes.
//!
//! An entity's holdings list the bindings of its items. In a [`Lot`], whose fields cannot change, the binding follows
//! the item's data as one more protobuf field. Clients skip that field, and no string can end with its key.

use super::Lot;
use crate::service::standing::account_number;
use crate::{Bytes, CharacterId, Ctx, Entity, Message, Result};

/// The keys of the 64-bit fields 1,000,000 and 1,000,001.
const CHARACTER_KEY: [u8; 4] = [0x81, 0xa4, 0xe8, 0x03];
const ACCOUNT_KEY: [u8; 4] = [0x89, 0xa4, 0xe8, 0x03];
const FIELD_BYTES: usize = 12;

/// The owner of a bound item. The plugins let no other player get it or wear it, but rules can still move it.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
#[message(name = "MarchlandBoundTo")]
pub enum BoundTo {
    /// One character.
    Character {
        /// It is never reused.
        id: CharacterId,
    },
    /// All characters of an account, which can mail the item to each other.
    Account {
        /// As in [`Standing::account`](crate::Standing::account).
        number: u64,
    },
}

impl BoundTo {
    /// A character of this region.
    pub fn character(ctx: &Ctx<'_>, who: Entity) -> Result<Self> {
        Ok(Self::Character { id: ctx.character(who)?.id })
    }

    /// Its account.
    pub fn account(ctx: &Ctx<'_>, who: Entity) -> Result<Self> {
        Ok(Self::Account { number: account_number(ctx.account(who)?) })
    }
}

impl Lot {
    /// The binding of a unique item. It does not cover assets that bind on pickup.
    #[must_use]
    pub fn bound_to(&self) -> Option<BoundTo> {
        let (rest, number) = self.data.split_last_chunk()?;
        let number = u64::from_le_bytes(*number);
        match *rest.last_chunk()? {
            CHARACTER_KEY => Some(BoundTo::Character { id: CharacterId(number) }),
            ACCOUNT_KEY => Some(BoundTo::Account { number }),
            _ => None,
        }
    }

    /// Its data without the binding.
    pub(super) fn own_data(&self) -> Bytes {
        self.data.slice(..self.data.len() - self.bound_to().map_or(0, |_| FIELD_BYTES))
    }

    pub(super) fn with_binding(self, to: Option<BoundTo>) -> Self {
        let (key, number) = match to {
            None => return Self { data: self.own_data(), ..self },
            Some(BoundTo::Character { id }) => (CHARACTER_KEY, id.0),
            Some(BoundTo::Account { number }) => (ACCOUNT_KEY, number),
        };
        Self { data: [&self.own_data()[..], &key, &number.to_le_bytes()].concat().into(), ..self }
    }
}
