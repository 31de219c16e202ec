//! Goods that do not fit their character wait in its depot, a built-in key.
//!
//! ```text
//! character ─ Shipment: the rest ─▶ depot
//!           ◀─ Waiting ───────────       at most one is unanswered, so none pile up for an offline character
//!           ─ Claim ─────────────▶       as the answer, and whenever it has gained room
//!           ◀─ Shipment ──────────
//!           ─ Look ──────────────▶       if more waits than it knows of: page by page, whenever its goods change
//!           ◀─ Further ───────────
//! ```
//!
//! The character's side is in `waiting.rs`.

use super::enclosure::{insistent, letter};
use super::waiting::{CLAIMED, Claim, Further, Look, SHOWN_MAX, Waiting};
use super::{Custody, Goods, Lot};
use crate::limits::AMOUNT_MAX;
use crate::mail::{Address, Mail};
use crate::shipment::{Party, Shipment, Slot};
use crate::{App, CharacterEvent, CharacterId, Error, Fate, Message, Result, ServiceCtx};

/// It has a slot for each lot.
#[derive(Message, Default)]
#[message(name = "MarchlandDepot")]
pub(super) struct Depot {
    is_unanswered: bool,
    has_changed: bool,
}

/// Burns up to so much of what waits.
#[derive(Message)]
#[message(name = "MarchlandSeize")]
pub(super) struct Seize {
    pub(super) goods: Goods,
    pub(super) note: String,
    /// The slot at which to continue.
    pub(super) from: String,
}

pub(super) fn register(app: &mut App) {
    app.custody::<Depot>().services.built_in(look);
    app.services.built_in(store).built_in(claim).built_in(hear).built_in(seize).row::<Slot>();
    app.services.exporter("waiting_goods", |cx, _: &Depot, _| {
        Ok(Some(first_lots(cx, crate::limits::ROWS_READ_MAX)?).filter(|it| !it.is_empty()))
    });
}

impl Custody for Depot {
    fn key_name(cx: &ServiceCtx<'_>, key: &str) -> Result<String> {
        Ok(format!("waiting for {}", cx.display_name(CharacterId(key.parse().unwrap_or_default()))?))
    }

    fn owners(cx: &ServiceCtx<'_>, _: &str, _: Option<CharacterId>) -> Result<Vec<CharacterId>> {
        Ok(vec![cx.key_character()?])
    }

    fn confiscated(&mut self, cx: &mut ServiceCtx<'_>, _: &str) -> Result {
        self.has_changed = true;
        announce(cx, self)
    }
}

impl Shipment {
    pub(crate) fn for_depot(character: CharacterId, encoded: crate::Bytes) -> Mail {
        insistent(Mail::encoded(Address::of::<Depot>(character), Self::CODE, encoded))
    }
}

/// Amounts sort first, because they are the most likely to fit.
fn slot_of(lot: &Lot) -> String {
    lot.item.map_or_else(|| lot.asset.clone(), |item| format!("~{item}"))
}

fn first_lots(cx: &ServiceCtx<'_>, limit: usize) -> Result<Goods> {
    let lots = cx.slots("", limit)?.into_iter().flat_map(|(_, goods)| goods.lots);
    Ok(lots.map(|lot| capped(&lot)).collect())
}

fn capped(lot: &Lot) -> Lot {
    Lot { count: lot.count.min(AMOUNT_MAX), ..lot.brief() }
}

/// Reads the slots of these lots in one run of the handler.
fn load(cx: &ServiceCtx<'_>, goods: &Goods) -> Result<Vec<Goods>> {
    Vec::from_iter(goods.lots.iter().map(|lot| cx.goods(slot_of(lot)))).into_iter().collect()
}

fn store(cx: &mut ServiceCtx<'_>, depot: &mut Depot, shipment: Shipment) -> Result {
    if cx.is_erased(cx.key_character()?)? {
        return Err(Error::Undeliverable("the character was deleted"));
    }
    load(cx, &shipment.goods)?;
    for lot in &shipment.goods.lots {
        let one = Shipment { goods: lot.clone().into(), ..shipment.clone() };
        cx.moving(|cx| {
            cx.deposit(&slot_of(lot), one, if shipment.from == Party::Nowhere { "no room" } else { &shipment.cause })
        })?;
    }
    depot.has_changed = true;
    announce(cx, depot)
}

fn claim(cx: &mut ServiceCtx<'_>, depot: &mut Depot, Claim { goods }: Claim) -> Result {
    depot.is_unanswered &= !goods.is_empty();
    let assets = cx.assets()?;
    let goods = assets.current(goods);
    load(cx, &goods)?;
    for lot in &goods.lots {
        depot.has_changed = true;
        let mut wanted = Goods::from(lot.clone());
        // Amounts that were stored before a rename are in the slots of their former ids.
        let mut slots = Vec::new();
        if lot.item.is_none() {
            slots.extend(assets.former_ids(&lot.asset).map(str::to_owned));
        }
        slots.push(slot_of(lot));
        for slot in slots {
            let found = cx.goods(slot.as_str())?.take_available(&mut wanted)?;
            cx.give(slot, cx.key_character()?, found, CLAIMED)?;
        }
    }
    announce(cx, depot)
}

fn look(cx: &mut ServiceCtx<'_>, _: &mut Depot, Look { from }: Look) -> Result {
    let mut slots = cx.slots(&from, 2 * SHOWN_MAX + 1)?.into_iter();
    let goods = slots.by_ref().take(2 * SHOWN_MAX).flat_map(|(_, goods)| goods.lots).map(|lot| capped(&lot)).collect();
    cx.post_always(&letter(cx.key_character()?, &Further { goods, next: slots.next().map(|(name, _)| name) }));
    Ok(())
}

fn announce(cx: &mut ServiceCtx<'_>, depot: &mut Depot) -> Result {
    if depot.has_changed && !depot.is_unanswered {
        *depot = Depot { is_unanswered: true, has_changed: false };
        cx.post_always(&letter(cx.key_character()?, &Waiting { goods: first_lots(cx, SHOWN_MAX)? }));
    }
    Ok(())
}

fn seize(cx: &mut ServiceCtx<'_>, depot: &mut Depot, mut order: Seize) -> Result {
    order.goods = cx.assets()?.current(order.goods);
    let mut slots = cx.slots(&order.from, SHOWN_MAX + 1)?.into_iter();
    for (name, mut held) in slots.by_ref().take(SHOWN_MAX) {
        cx.burn(name, held.take_available(&mut order.goods)?, "confiscated")?;
    }
    cx.moves.lines.iter_mut().for_each(|line| line.note.clone_from(&order.note));
    depot.has_changed = true;
    if !order.goods.is_empty()
        && let Some((from, _)) = slots.next()
    {
        cx.post_always(&Mail::new::<Depot, _>(cx.key(), &Seize { from, ..order }));
        return Ok(());
    }
    announce(cx, depot)
}

fn hear(cx: &mut ServiceCtx<'_>, depot: &mut Depot, event: CharacterEvent) -> Result {
    let Fate::Erased { .. } = event.fate else { return Ok(()) };
    *depot = Depot::default();
    let page = cx.slots("", SHOWN_MAX)?;
    if !page.is_empty() {
        cx.post_always(&Mail::new::<Depot, _>(event.id, &event));
    }
    // All reads come before the first error, so that one more run is enough.
    let burn = |(slot, goods): (String, Goods)| {
        cx.burn(slot, Goods::from_iter(goods.lots.iter().map(capped)), "character erased")
    };
    Vec::from_iter(page.into_iter().map(burn)).into_iter().collect()
}
