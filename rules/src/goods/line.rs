//! The lines of the ledger, as regions and keys write them.

use super::ledger::Ledger;
use super::{Goods, LineClass, Lot};
use crate::delivery::Sender;
use crate::limits::CAUSE_MAX_BYTES;
use crate::service::home::{Home, Names};
use crate::service::mail::{Address, Draft, Mail};
use crate::{CharacterId, Entity, Message, Rules, Time};

/// Each line takes the ledger up to two reads and eight writes.
pub(super) const LINES_PER_MESSAGE: usize = 64;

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
    pub(super) fn slot(address: &Address, slot: &str) -> Self {
        Self::Key { service: address.service, key: address.key.clone(), slot: slot.to_owned() }
    }

    pub(super) fn entity(id: Entity, character: Option<CharacterId>) -> Self {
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

    /// In words, without the slot.
    pub(super) fn holder(&self, rules: &Rules) -> String {
        match self {
            Self::Nowhere => "nowhere".into(),
            Self::Character { id } => format!("character id:{id}"),
            Self::Entity { id } => format!("entity {id}"),
            Self::Key { service: super::depot::Depot::CODE, key, .. } => format!("waiting for character id:{key}"),
            Self::Key { service: super::unclaimed::Unclaimed::CODE, .. } => "unclaimed goods".into(),
            Self::Key { service, key, .. } => {
                Sender::Key { address: Address { service: *service, key: key.clone() } }.describe(rules)
            }
            Self::Named => "a character".into(),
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
    /// It moves nothing, but names the offline character for which goods that were sent now wait.
    pub(crate) is_pending: bool,
    /// `None` if its other fields decide that.
    pub(crate) class: Option<LineClass>,
}

impl Line {
    /// The holder that has lost the goods, and the one that has gained them.
    pub(super) fn ends(&self) -> [Option<&Party>; 2] {
        if self.is_pending {
            return [None; 2];
        }
        [(&self.from, Stage::Received), (&self.to, Stage::Sent)]
            .map(|(party, absent_in)| Some(party).filter(|it| **it != Party::Nowhere && self.stage != absent_in))
    }

    /// The holders in whose statements it appears.
    pub(super) fn holders(&self, rules: &Rules) -> Vec<String> {
        let parties = match self.ends() {
            [None, None] => vec![if self.is_mint() { &self.to } else { &self.from }],
            // A change of an item's data would crowd out its holder's movements.
            [Some(from), Some(to)] if from == to && self.lot.item.is_some() => Vec::new(),
            // The sender's statement also says where its goods arrived.
            [None, Some(to)] if matches!(self.from, Party::Character { .. }) => {
                vec![&self.from, to]
            }
            ends => ends.into_iter().flatten().collect(),
        };
        let subject = |party: &Party| match party {
            Party::Key { service: super::depot::Depot::CODE, key, .. } => format!("character id:{key}"),
            other => other.holder(rules),
        };
        parties.into_iter().map(subject).collect()
    }

    /// The character that gets the goods, at once or when it has room.
    pub(super) fn receiver(&self) -> Option<CharacterId> {
        match &self.to {
            Party::Character { id } => Some(*id),
            Party::Key { service: super::depot::Depot::CODE, key, .. } => key.parse().ok().map(CharacterId),
            Party::Key { .. } | Party::Nowhere | Party::Entity { .. } | Party::Named => None,
        }
    }

    pub(super) fn brief(self) -> Self {
        Self { lot: self.lot.brief(), has_data: false, ..self }
    }

    pub(super) fn is_mint(&self) -> bool {
        self.from == Party::Nowhere && self.stage != Stage::Received
    }

    pub(super) fn is_burn(&self) -> bool {
        self.to == Party::Nowhere
    }

    pub(super) fn is_burn_outside(&self) -> bool {
        self.is_burn() && self.lot.item.is_some() && !self.by_engine
    }

    pub(super) fn time(&self) -> Time {
        Time::from_unix_ms(self.order / 1000)
    }
}

/// Real goods between two places. As a message, it brings them to an entity or a slot.
#[derive(Message, Clone)]
#[message(name = "MarchlandShipment")]
pub(crate) struct Shipment {
    pub(super) goods: Goods,
    pub(super) from: Party,
    /// That of their last line.
    pub(super) order: u64,
    /// Whether they have a line that says so.
    pub(super) is_sent: bool,
    /// For the line of their arrival.
    pub(super) cause: String,
}

impl Shipment {
    pub(super) fn new(goods: Goods, from: Party, order: u64) -> Self {
        Self { goods, from, order, is_sent: false, cause: String::new() }
    }

    pub(super) fn lines(&mut self, stage: Stage, to: &Party, cause: &str, now: Time) -> Vec<Line> {
        self.order = now.unix_ms().saturating_mul(1000).max(self.order.saturating_add(1));
        let line = |lot: &Lot| Line {
            order: self.order,
            from: self.from.clone(),
            to: to.clone(),
            stage,
            cause: cause[..cause.floor_char_boundary(CAUSE_MAX_BYTES)].to_owned(),
            lot: lot.clone(),
            has_data: lot.item.is_some(),
            is_pending: false,
            class: None,
            note: String::new(),
            by_engine: false,
        };
        self.goods.lots.iter().map(line).collect()
    }

    /// Goods that only pass from one message to the next need no line.
    pub(super) fn depart(&mut self, to: &Party, cause: &str, now: Time) -> Vec<Line> {
        if std::mem::replace(&mut self.is_sent, true) { Vec::new() } else { self.lines(Stage::Sent, to, cause, now) }
    }

    /// `after` is the order of the receiver's last line.
    pub(super) fn arrive(&mut self, to: &Party, after: u64, cause: &str, now: Time) -> Vec<Line> {
        self.order = self.order.max(after);
        self.lines(if self.is_sent { Stage::Received } else { Stage::Direct }, to, cause, now)
    }
}

/// Takes lines to the ledger.
#[derive(Message)]
#[message(name = "MarchlandLedgerAppend")]
pub(crate) struct Append {
    pub(super) lines: Vec<Line>,
}

impl Append {
    /// A message that is kept must fit into a row.
    pub(super) const MAX_BYTES: usize = 16 * 1024;

    /// The encoded bodies of as few messages as possible, each with its number of lines.
    pub(super) fn pack(bodies: &mut Vec<Packed>, lines: Vec<Line>) {
        for line in lines {
            // Encoded lists can be concatenated.
            let line = Self { lines: vec![line] }.encode();
            match bodies
                .last_mut()
                .filter(|last| (last.lines as usize) < LINES_PER_MESSAGE && last.body.len() < Self::MAX_BYTES)
            {
                Some(last) => *last = Packed { lines: last.lines + 1, body: [&last.body[..], &line].concat().into() },
                None => bodies.push(Packed { lines: 1, body: line.into() }),
            }
        }
    }

    pub(super) fn mails(lines: Vec<Line>) -> Vec<Mail> {
        let mut bodies = Vec::new();
        Self::pack(&mut bodies, lines);
        bodies.iter().map(Packed::mail).collect()
    }
}

/// An encoded [`Append`].
#[derive(Message)]
pub(super) struct Packed {
    lines: u32,
    body: crate::Bytes,
}

impl Packed {
    pub(super) fn lines(&self) -> Vec<Line> {
        Append::decode(&self.body).expect("the region has encoded it").lines
    }

    pub(super) fn mail(&self) -> Mail {
        Mail::encoded(Address::of::<Ledger>(""), Append::CODE, self.body.clone())
    }

    /// The region time of its first line, or a later time if that line's order was raised.
    pub(super) fn first_written_ms(&self) -> Option<u64> {
        Some(Append::decode(&self.body).ok()?.lines.first()?.order / 1000)
    }
}
