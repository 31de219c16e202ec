//! A sender gives each line to the parts of its holders and its item, so that a statement needs only one part.
//!
//! Regions do this too, so a change here needs a new behaviour.

use std::collections::BTreeMap;

use marchland_region_core::{hash, mix};

use super::class::LineClass;
use super::holders::{self, Holder};
use super::part::Part;
use crate::goods::line::{Append, Line};
use crate::goods::supply::Totals;
use crate::service::mail::Mail;
use crate::{Bytes, ItemId, Message, Rules};

/// A holder's hash, or an item's id. Items that were minted together are thus stored together.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Subject(pub(super) u64);

impl Subject {
    const IS_ITEM: u64 = 1 << 63;

    pub(super) fn named(name: &str) -> Self {
        let item = name.strip_prefix("item ").and_then(|id| id.parse().ok());
        item.map_or_else(|| Self::of_holder(hash(0, name.as_bytes())), |id| Self::of_item(ItemId(id)))
    }

    pub(super) fn of_holder(hash: u64) -> Self {
        Self(hash & !Self::IS_ITEM)
    }

    pub(super) fn of_item(item: ItemId) -> Self {
        Self(item.0 | Self::IS_ITEM)
    }

    pub(super) fn item(self) -> Option<ItemId> {
        (self.0 & Self::IS_ITEM != 0).then_some(ItemId(self.0 & !Self::IS_ITEM))
    }

    /// The key of its part, which is also the number of that part's group.
    pub(super) fn part(self, rules: &Rules) -> u64 {
        1 + mix(1, self.item().map_or(self.0, holders::page_of)) % u64::from(rules.app.services.groups.max(1))
    }
}

#[derive(Message, Default)]
#[message(name = "MarchlandLedgerFiling")]
pub(super) struct Filing {
    pub(super) lines: Vec<Filed>,
    pub(super) holders: Vec<Holder>,
}

#[derive(Message, Clone)]
pub(super) struct Filed {
    /// Only those of the receiving part.
    pub(super) subjects: Vec<u64>,
    pub(super) class: LineClass,
    pub(super) order: u64,
    /// A migrated line keeps its number, so that cursors stay valid.
    pub(super) number: Option<u64>,
    pub(super) is_burn: bool,
    pub(super) line: Bytes,
}

impl Filed {
    pub(super) fn new(line: &Line, class: LineClass) -> Self {
        Self {
            subjects: Vec::new(),
            class,
            order: line.order,
            number: None,
            is_burn: line.is_burn(),
            line: line.encode().into(),
        }
    }
}

/// Messages to the parts, each small enough to be kept if it fails.
#[derive(Default)]
pub(super) struct Filings {
    /// By part, with their sizes in bytes.
    open: BTreeMap<u64, (Filing, usize)>,
    full: Vec<Mail>,
}

impl Filings {
    fn with_room(&mut self, part: u64, bytes: usize) -> &mut Filing {
        let (filing, size_bytes) = self.open.entry(part).or_default();
        if *size_bytes + bytes > Append::MAX_BYTES {
            self.full.push(Mail::new::<Part, _>(part, &std::mem::take(filing)));
            *size_bytes = 0;
        }
        *size_bytes += bytes;
        filing
    }

    pub(super) fn add_line(&mut self, rules: &Rules, filed: &Filed, mut subjects: Vec<Subject>) {
        /// The other fields of [`Filed`].
        const OVERHEAD_BYTES: usize = 64;
        subjects.sort_by_key(|subject| (subject.part(rules), subject.0));
        subjects.dedup();
        for together in subjects.chunk_by(|a, b| a.part(rules) == b.part(rules)) {
            let filed = Filed { subjects: together.iter().map(|subject| subject.0).collect(), ..filed.clone() };
            self.with_room(together[0].part(rules), filed.line.len() + OVERHEAD_BYTES).lines.push(filed);
        }
    }

    pub(super) fn add_holder(&mut self, rules: &Rules, holder: Holder) {
        self.with_room(Subject::of_item(holder.item).part(rules), holder.encode().len()).holders.push(holder);
    }

    pub(super) fn mails(self) -> impl Iterator<Item = Mail> {
        self.full
            .into_iter()
            .chain(self.open.into_iter().map(|(part, (filing, _))| Mail::new::<Part, _>(part, &filing)))
    }
}

/// The messages that bring lines to their parts, and their sums to the totals.
pub(in crate::goods) fn mails(rules: &Rules, lines: Vec<Line>) -> Vec<Mail> {
    let mut filings = Filings::default();
    for line in &lines {
        let holders = line.holders(rules).into_iter().map(|name| Subject::named(&name));
        let subjects = holders.chain(line.lot.item.map(Subject::of_item)).collect();
        // The holder comes first, because deleting a burn's line also deletes that.
        Holder::after(line).into_iter().for_each(|holder| filings.add_holder(rules, holder));
        filings.add_line(rules, &Filed::new(line, rules.app.goods.retention.class_of(line)), subjects);
    }
    filings.mails().chain(Totals::of(&lines).mails()).collect()
}
