//! Names the holders in a line, and packs lines into messages to the ledger.

use super::ledger::Ledger;
use crate::delivery::batches::Packed;
use crate::mail::{Address, Mail, Sender};
use crate::shipment::{Line, Party};
use crate::{CharacterId, Message, Rules};

/// Each line takes the ledger up to two reads and eight writes.
pub(super) const LINES_PER_MESSAGE: usize = Packed::RECORDS_MAX;

impl Party {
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

impl Line {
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
}

/// Takes lines to the ledger.
#[derive(Message)]
#[message(name = "MarchlandLedgerAppend")]
pub(crate) struct Append {
    pub(crate) lines: Vec<Line>,
}

impl Append {
    /// The encoded bodies of as few messages as possible, each with its number of lines.
    pub(super) fn pack(bodies: &mut Vec<Packed>, lines: Vec<Line>) {
        for line in lines {
            Packed::add(bodies, &Self { lines: vec![line] }.encode());
        }
    }

    pub(super) fn mails(lines: Vec<Line>) -> Vec<Mail> {
        let mut bodies = Vec::new();
        Self::pack(&mut bodies, lines);
        bodies.iter().map(Packed::mail).collect()
    }
}

/// For an encoded [`Append`].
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
