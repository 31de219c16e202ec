//! Each class of lines has its own retention, so that frequent lines cannot push out important ones.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::goods::depot::Depot;
use crate::limits::{LEDGER_GRANTS_KEPT, LEDGER_KEPT, LEDGER_ROUTINE_KEPT, LEDGER_ROUTINE_LINES_KEPT};
use crate::shipment::{Line, LineClass, Party};
use crate::{App, Message};

#[derive(Default)]
pub(in crate::goods) struct Retention {
    pub(super) lines: Option<u64>,
    ages: BTreeMap<LineClass, Duration>,
    causes: BTreeMap<&'static str, LineClass>,
}

impl Retention {
    pub(super) fn age(&self, class: LineClass) -> Duration {
        self.ages.get(&class).copied().unwrap_or(match class {
            LineClass::Routine => LEDGER_ROUTINE_KEPT,
            LineClass::Purchase | LineClass::Trade | LineClass::Delivery => LEDGER_KEPT,
            LineClass::Grant | LineClass::Migrated => LEDGER_GRANTS_KEPT,
        })
    }

    /// For each part.
    pub(super) fn lines(&self, class: LineClass) -> u64 {
        match class {
            LineClass::Routine => self.lines.unwrap_or(LEDGER_ROUTINE_LINES_KEPT),
            LineClass::Purchase | LineClass::Trade | LineClass::Grant | LineClass::Delivery => {
                self.lines.unwrap_or(u64::MAX)
            }
            LineClass::Migrated => u64::MAX,
        }
    }

    pub(super) fn class_of(&self, line: &Line) -> LineClass {
        let is_service = |party: &Party| matches!(party, Party::Key { service, .. } if *service != Depot::CODE);
        let is_gift = matches!(line.from, Party::Character { .. })
            && line.receiver().is_none_or(|id| line.from != Party::Character { id })
            && !matches!(line.to, Party::Nowhere | Party::Entity { .. });
        match self.causes.get(line.cause.as_str()).copied().or(line.class) {
            // Only staff write notes.
            _ if !line.note.is_empty() => LineClass::Grant,
            Some(class) => class,
            None if is_gift || is_service(&line.from) || is_service(&line.to) => LineClass::Trade,
            None if line.cause == crate::goods::waiting::CLAIMED => LineClass::Delivery,
            None => LineClass::Routine,
        }
    }
}

impl App {
    /// Lets the ledger delete a line early once it has this many newer ones of the same [`LineClass`]. Totals are kept
    /// permanently.
    pub fn keep_ledger(&mut self, lines: u64) -> &mut Self {
        self.goods.retention.lines = Some(lines);
        self
    }

    /// Sets how long the ledger keeps a class of lines.
    pub fn keep_ledger_for(&mut self, class: LineClass, age: Duration) -> &mut Self {
        // Adding it to a time must not overflow.
        let age = age.min(Duration::from_hours(1000 * 366 * 24));
        self.goods.retention.ages.insert(class, age);
        self.track_setting(&format!("retention of {class:?} lines"), format_args!("{} s", age.as_secs()));
        self
    }

    /// Puts all new lines with this cause into a class.
    pub fn ledger_class(&mut self, cause: &'static str, class: LineClass) -> &mut Self {
        let cause = &cause[..cause.floor_char_boundary(crate::limits::CAUSE_MAX_BYTES)];
        self.goods.retention.causes.insert(cause, class);
        self.track_setting(&format!("class of the cause {cause:?}"), format_args!("{class:?}"));
        self
    }
}
