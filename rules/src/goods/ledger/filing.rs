//! A sender gives each line to the parts of its holders and its item, so that a statement needs only one part.
//!
//! Regions do this too, so a change here needs a new behaviour.

use std::collections::BTreeMap;

use marchland_region_core::{hash, mix};
use marchland_types::ServiceLayout;

use super::holders::{self, Holder};
use super::part::Part;
use crate::delivery::batches::Packed;
use crate::goods::supply::Totals;
use crate::mail::Mail;
use crate::shipment::{Line, LineClass};
use crate::{Bytes, ItemId, Message, Rules, ServiceCtx};

/// A holder's hash, or an item's id. Items that were minted together are thus stored together.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Subject(pub(super) u64);

impl Subject {
    const IS_ITEM: u64 = 1 << 63;

    pub(crate) fn named(name: &str) -> Self {
        let item = name.strip_prefix("item ").and_then(|id| id.parse().ok());
        item.map_or_else(|| Self::of_holder(hash(0, name.as_bytes())), |id| Self::of_item(ItemId(id)))
    }

    pub(crate) fn of_holder(hash: u64) -> Self {
        Self(hash & !Self::IS_ITEM)
    }

    pub(crate) fn of_item(item: ItemId) -> Self {
        Self(item.0 | Self::IS_ITEM)
    }

    pub(crate) fn item(self) -> Option<ItemId> {
        (self.0 & Self::IS_ITEM != 0).then_some(ItemId(self.0 & !Self::IS_ITEM))
    }

    /// Selects the group of its part.
    pub(super) fn hash(self) -> u64 {
        mix(1, self.item().map_or(self.0, holders::page_of))
    }
}

#[derive(Message, Default)]
#[message(name = "MarchlandLedgerFiling")]
pub(super) struct Filing {
    pub(super) lines: Vec<Filed>,
    pub(super) holders: Vec<Holder>,
}

#[derive(Message, Clone)]
pub(crate) struct Filed {
    /// Only those of the receiving part.
    pub(crate) subjects: Vec<u64>,
    pub(crate) class: LineClass,
    pub(crate) order: u64,
    /// A migrated line keeps its number, so that cursors stay valid.
    pub(crate) number: Option<u64>,
    pub(crate) is_burn: bool,
    pub(crate) line: Bytes,
}

impl Filed {
    pub(crate) fn new(line: &Line, class: LineClass) -> Self {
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
pub(crate) struct Filings {
    layout: ServiceLayout,
    /// By group, with their sizes in bytes.
    open: BTreeMap<u32, (Filing, usize)>,
    full: Vec<(u32, Filing)>,
}

impl Filings {
    pub(crate) fn new(layout: ServiceLayout) -> Self {
        Self { layout, open: BTreeMap::new(), full: Vec::new() }
    }

    fn with_room(&mut self, subject: Subject, bytes: usize) -> &mut Filing {
        let group = self.layout.group_of(subject.hash());
        let (filing, size_bytes) = self.open.entry(group).or_default();
        if *size_bytes + bytes > Packed::MAX_BYTES {
            self.full.push((group, std::mem::take(filing)));
            *size_bytes = 0;
        }
        *size_bytes += bytes;
        filing
    }

    pub(crate) fn add_line(&mut self, filed: &Filed, mut subjects: Vec<Subject>) {
        /// The other fields of [`Filed`].
        const OVERHEAD_BYTES: usize = 64;
        let layout = self.layout;
        let group_of = |subject: &Subject| layout.group_of(subject.hash());
        subjects.sort_by_key(|subject| (group_of(subject), subject.0));
        subjects.dedup();
        for together in subjects.chunk_by(|a, b| group_of(a) == group_of(b)) {
            let filed = Filed { subjects: together.iter().map(|subject| subject.0).collect(), ..filed.clone() };
            self.with_room(together[0], filed.line.len() + OVERHEAD_BYTES).lines.push(filed);
        }
    }

    pub(crate) fn add_holder(&mut self, holder: Holder) {
        self.with_room(Subject::of_item(holder.item), holder.encode().len()).holders.push(holder);
    }

    pub(crate) fn mails(self) -> impl Iterator<Item = Mail> {
        let all = self.full.into_iter().chain(self.open.into_iter().map(|(group, (filing, _))| (group, filing)));
        all.map(move |(group, filing)| Part::mail(self.layout, ServiceLayout::hash_in(group), &filing))
    }
}

impl Filing {
    /// Passes on the subjects that have moved to groups which its sender did not know.
    pub(super) fn pass_on_moved(&mut self, cx: &mut ServiceCtx<'_>) {
        let has_moved = |subject: Subject| cx.layout().heir(cx.conditions.group, subject.hash()).is_some();
        let mut moved = Filings::new(cx.layout());
        self.holders.extract_if(.., |it| has_moved(Subject::of_item(it.item))).for_each(|it| moved.add_holder(it));
        self.lines.retain_mut(|filed| {
            let subjects = filed.subjects.extract_if(.., |it| has_moved(Subject(*it))).map(Subject).collect();
            moved.add_line(filed, subjects);
            !filed.subjects.is_empty()
        });
        moved.mails().for_each(|mail| cx.post_always(&mail));
    }
}

/// The messages that bring lines to their parts, and their sums to the totals.
pub(in crate::goods) fn mails(rules: &Rules, layout: ServiceLayout, lines: Vec<Line>) -> Vec<Mail> {
    let mut filings = Filings::new(layout);
    for line in &lines {
        let holders = line.holders(rules).into_iter().map(|name| Subject::named(&name));
        let subjects = holders.chain(line.lot.item.map(Subject::of_item)).collect();
        // The holder comes first, because deleting a burn's line also deletes that.
        Holder::after(line).into_iter().for_each(|holder| filings.add_holder(holder));
        filings.add_line(&Filed::new(line, rules.app.goods.retention.class_of(line)), subjects);
    }
    filings.mails().chain(Totals::of(&lines).mails()).collect()
}
