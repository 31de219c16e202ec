//! The lines of the ledger, as regions and keys write them.

use crate::data::Lot;
use crate::mail::home::{Home, Names};
use crate::mail::{Address, Draft};
use crate::{CharacterId, Entity, Message, Time, code_of};

/// The code of the service whose keys store the lines.
pub(crate) const LEDGER_PART: u32 = code_of("MarchlandLedgerPart");

/// One end of a movement. It has no character's name, so a rename or an erasure changes no line.
#[derive(Message, Clone, PartialEq, Eq)]
#[message(name = "MarchlandParty")]
pub(crate) enum Party {
    /// The source of a mint, or the destination of a burn.
    Nowhere,
    Character {
        id: CharacterId,
    },
    Entity {
        id: Entity,
    },
    Key {
        service: u32,
        key: String,
        slot: String,
    },
    /// A receiver whose name is still to be looked up.
    Named,
}

impl Party {
    pub(crate) fn slot(address: &Address, slot: &str) -> Self {
        Self::Key { service: address.service, key: address.key.clone(), slot: slot.to_owned() }
    }

    pub(crate) fn entity(id: Entity, character: Option<CharacterId>) -> Self {
        character.map_or(Self::Entity { id }, |id| Self::Character { id })
    }

    /// The receiver of a message, and the name of its type.
    pub(crate) fn of_draft(draft: &Draft) -> (Self, &'static str) {
        let (to, name) = match draft {
            Draft::ToKey(mail, name, _) => (&mail.to, *name),
            Draft::ToCharacter(to, _, name) => (&to.home, *name),
            Draft::Sealed(mail) => (&mail.to, "a message"),
        };
        match (to.service, to.key.parse()) {
            (Home::CODE, Ok(id)) => (Self::Character { id: CharacterId(id) }, name),
            (Names::CODE, _) => (Self::Named, name),
            _ => (Self::slot(to, ""), name),
        }
    }
}

/// A movement by message has a line at each end.
#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "MarchlandStage")]
pub(crate) enum Stage {
    Direct,
    /// `to` is only the message's first receiver.
    Sent,
    /// `from` gave the goods up earlier.
    Received,
}

/// Decides how long the ledger keeps a line. See [`App::keep_ledger_for`](crate::App::keep_ledger_for).
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[message(name = "MarchlandLineClass")]
pub enum LineClass {
    /// Loot, crafting, and all that fits no other class.
    Routine,
    /// A character's payment that burns currency, and the lines with the same cause that are written with it.
    Purchase,
    /// Goods that go to another character, or to or from a service, such as mail, the market or a guild bank.
    Trade,
    /// The effect of a command from the website or from staff, or of a letter from the game.
    Grant,
    /// It was written before behaviour 6, when lines had no class.
    Migrated,
    /// Goods that had waited for room have arrived, whatever they came from.
    Delivery,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandLine")]
pub(crate) struct Line {
    /// Microseconds since 1970, raised to follow every earlier line of the same goods or holder. Groups have their own
    /// clocks, and their lines reach the ledger in any order.
    pub(crate) order: u64,
    pub(crate) from: Party,
    pub(crate) to: Party,
    pub(crate) stage: Stage,
    pub(crate) cause: String,
    pub(crate) lot: Lot,
    /// A game master's reason.
    pub(crate) note: String,
    /// The engine has made the change, so the region's own count of items includes it.
    pub(crate) by_engine: bool,
    /// Whether the lot has its item's data, which may be empty.
    pub(crate) has_data: bool,
    /// It moves nothing, but names the offline character for which goods that were sent now wait, or is a revocation.
    pub(crate) is_pending: bool,
    /// `None` if its other fields decide that.
    pub(crate) class: Option<LineClass>,
}

impl Line {
    /// The holder that has lost the goods, and the one that has gained them.
    pub(crate) fn ends(&self) -> [Option<&Party>; 2] {
        if self.is_pending {
            return [None; 2];
        }
        [(&self.from, Stage::Received), (&self.to, Stage::Sent)]
            .map(|(party, absent_in)| Some(party).filter(|it| **it != Party::Nowhere && self.stage != absent_in))
    }

    pub(crate) fn brief(self) -> Self {
        Self { lot: self.lot.brief(), has_data: false, ..self }
    }

    pub(crate) fn is_mint(&self) -> bool {
        self.from == Party::Nowhere && self.stage != Stage::Received
    }

    pub(crate) fn is_burn(&self) -> bool {
        self.to == Party::Nowhere
    }

    /// Goods that were only promised to a character will not be minted.
    pub(crate) fn is_revocation(&self) -> bool {
        self.is_pending && self.from == self.to
    }

    pub(crate) fn is_burn_outside(&self) -> bool {
        self.is_burn() && self.lot.item.is_some() && !self.by_engine
    }

    pub(crate) fn time(&self) -> Time {
        Time::from_unix_ms(self.order / 1000)
    }
}
