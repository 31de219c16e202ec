//! Adds the keys and slots of a group from before behaviour 6 to the indexes that it lacked.
//!
//! Each step handles one page. A timer of the group's own key paces the steps, so they stay in this group.

use marchland_region_core::service::{Query, Space};

use crate::goods::ledger::{Ledger, Part};
use crate::mail::home::Home;
use crate::mail::{Address, Mail};
use crate::service::Catalogue;
use crate::service::behaviour::Behaviour;
use crate::service::events::Log;
use crate::shipment::Slot;
use crate::stored::{decode, encode};
use crate::{Bytes, CharacterId, Message, Result, Schedule, ServiceCtx};

/// The first behaviour that has all indexes.
const INDEXED_SINCE: u32 = 6;
/// About a thousand keys a second in each group.
const KEYS_AT_ONCE: usize = 64;
/// A row can have 32 KiB.
const ROWS_AT_ONCE: usize = 128;

/// For Marchland's own plugins: every key that has a state gets this when its world is raised to behaviour 6.
#[doc(hidden)]
#[derive(Message)]
#[message(name = "MarchlandReindex")]
pub struct Reindex;

#[derive(Message, Default)]
#[message(name = "MarchlandSweep")]
struct Sweep {
    from: Bytes,
}

#[derive(Message, Default)]
#[message(name = "MarchlandIndexSlots")]
struct IndexSlots {
    from: Bytes,
}

impl Catalogue {
    pub(crate) fn add_reindexing(&mut self) {
        self.built_in(index_slots).built_in(reindex);
    }
}

impl ServiceCtx<'_> {
    /// For an announcement that has raised the group from `before`. It takes the first steps at once.
    pub(crate) fn add_missing_indexes(&mut self, known: &mut Behaviour, before: u32) -> Result {
        if before >= INDEXED_SINCE {
            return Ok(());
        }
        if self.rules.app.goods.is_on {
            self.prepare_errands();
            index_slots(self, known, IndexSlots::default())?;
        }
        reindex(self, known, Sweep::default())
    }

    /// For any other job that has raised the group. Returns the first steps, which the group must send to itself.
    pub(super) fn begin_indexes(&mut self) -> impl Iterator<Item = Mail> + use<> {
        let mut steps = Vec::new();
        if self.rules.app.goods.is_on {
            self.prepare_errands();
            steps.push(Mail::new::<Behaviour, _>("", &IndexSlots::default()));
        }
        steps.push(Mail::new::<Behaviour, _>("", &Sweep::default()));
        steps.into_iter()
    }

    /// Prepares the directory for the searches of game masters.
    fn prepare_errands(&mut self) {
        self.out.errands.push((CharacterId(0), Bytes::new()));
    }
}

/// Sends one page of [`Reindex`] messages.
fn reindex(cx: &mut ServiceCtx<'_>, _: &mut Behaviour, Sweep { from }: Sweep) -> Result {
    for service in cx.watchers::<Reindex>() {
        let [start, end] = [service, service + 1].map(|service| Space::State.key(&[&service.to_be_bytes()]));
        if from >= end {
            continue;
        }
        let page = cx.read(Query::Range(start.max(from.clone()), end, KEYS_AT_ONCE + 1))?;
        for (to, _) in page.iter().take(KEYS_AT_ONCE).filter_map(|(key, _)| Address::split(&key[1..])) {
            cx.post_always(&Mail::encoded(to, Reindex::CODE, encode(&Reindex).into()));
        }
        if let Some((next, _)) = page.get(KEYS_AT_ONCE) {
            return cx.start_timer(reindex, "", Schedule::at(cx.now()), Sweep { from: next.clone() });
        }
    }
    Ok(())
}

/// Indexes the slots in one page of this group's rows.
fn index_slots(cx: &mut ServiceCtx<'_>, _: &mut Behaviour, IndexSlots { from }: IndexSlots) -> Result {
    let page = cx.read(Query::Range(from.max(Space::Row.key(&[])), Space::Timer.key(&[]), ROWS_AT_ONCE + 1))?;
    for (key, value) in page {
        if let Some((address, Slot::CODE, _)) = Address::split_row(key) {
            cx.index_slot(&address, None, &decode(value)?);
        }
    }
    let Some((next, _)) = page.get(ROWS_AT_ONCE) else { return Ok(()) };
    // It jumps over long runs of other rows.
    let from = match Address::split_row(next) {
        Some((Address { service: service @ (Ledger::CODE | Part::CODE | Home::CODE | Log::CODE), .. }, ..)) => {
            Space::Row.key(&[&(service + 1).to_be_bytes()])
        }
        Some((_, Slot::CODE, _)) | None => next.clone(),
        Some((address, code, _)) => Space::Row.key(&[&address.bytes(), &(code + 1).to_be_bytes()]),
    };
    cx.start_timer(index_slots, "", Schedule::at(cx.now()), IndexSlots { from })
}
