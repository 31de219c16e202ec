//! Visits the slots of one service group. It reads them from a key of its own, but burns only in the slot's key.

use std::collections::BTreeMap;

use super::index::position;
use super::search::{CAUSE, Holding, Search, Step, total};
use super::{CustodyHooks, place_of};
use crate::goods::Goods;
use crate::goods::depot::Depot;
use crate::goods::ledger::Desk;
use crate::mail::{Address, Mail};
use crate::service::personal::mark_of;
use crate::shipment::{Party, Slot};
use crate::stored::decode;
use crate::{Bytes, CharacterId, Error, Message, Result, ServiceCtx};

/// Each takes a few reads.
const SLOTS_AT_ONCE: usize = 16;
/// Takes the place of a slot's name for the goods that a key has promised.
const PROMISED: &str = "(promised)";

/// Every service handles it.
#[derive(Message)]
#[message(name = "MarchlandTake")]
pub(crate) struct Take {
    pub(super) slot: String,
    pub(super) search: Search,
}

impl Take {
    pub(super) fn post(self, cx: &mut ServiceCtx<'_>, to: Address) {
        cx.post_always(&Mail::encoded(to, Self::CODE, self.encode().into()));
    }
}

fn read_in<T>(cx: &ServiceCtx<'_>, key: &Address, read: impl FnOnce(&mut ServiceCtx<'_>) -> T) -> T {
    cx.read_as(&Mail::encoded(key.clone(), 0, Bytes::new()), read)
}

/// The next slots from the cursor on, by their position.
fn candidates(cx: &ServiceCtx<'_>, search: &Search) -> Result<BTreeMap<Bytes, (Address, String)>> {
    let from = &search.at.slot;
    let (mut slots, whole_keys) = if search.at.step == Step::Slots {
        let shared =
            cx.rules.app.goods.custodians.iter().filter(|(_, it)| it.hooks.is_shared).map(|(service, _)| *service);
        let group = cx.group_of(cx.mail.hash());
        let mut slots = cx.indexed_slots(search.character, from, SLOTS_AT_ONCE + 1)?;
        for &service in cx.rules.app.goods.custodians.keys() {
            let key = Address { service, key: search.character.to_string() };
            if cx.group_of(key.hash()) == group {
                slots.push((key, PROMISED.to_owned()));
            }
        }
        (slots, cx.keys_of(group, search.character, &shared.collect())?)
    } else {
        (Vec::new(), vec![search.first_key()])
    };
    for key in whole_keys {
        let first = String::from_utf8_lossy(from.strip_prefix(&key.bytes()[..]).unwrap_or_default());
        let own = read_in(cx, &key, |cx| cx.slots(&first, SLOTS_AT_ONCE + 1))?;
        slots.extend(own.into_iter().map(|(name, _)| (key.clone(), name)));
    }
    Ok(BTreeMap::from_iter(slots.into_iter().map(|(key, slot)| (position(&key, &slot), (key, slot)))).split_off(from))
}

/// A slot, as a search sees it.
struct Found {
    place: Holding,
    /// Empty if the slot does not concern the search.
    goods: Goods,
    /// Nobody owns it, so only a game master can tell whether the character's goods are in it.
    is_ownerless: bool,
}

/// Unlike `key_character`, it does not mark the service as personal.
fn is_key_of(cx: &ServiceCtx<'_>, id: CharacterId) -> bool {
    cx.key().parse() == Ok(id.0)
}

fn owners(cx: &ServiceCtx<'_>, slot: &Slot) -> Result<Vec<CharacterId>> {
    match cx.rules.app.goods.custodians.get(&cx.mail.to.service).map(|custodian| &custodian.hooks) {
        _ if slot.goods.is_empty() => Ok(Vec::new()),
        Some(CustodyHooks { is_shared: true, .. }) => Ok(Vec::new()),
        Some(CustodyHooks { owners: Some(hook), .. }) => cx.read_as(cx.mail, |cx| hook(cx, &slot.name, slot.source)),
        Some(_) => Ok(Vec::from_iter(slot.source)),
        None => Ok(slot.source.into_iter().filter(|source| is_key_of(cx, *source)).collect()),
    }
}

/// Describes a slot of the current key.
fn inspect(cx: &ServiceCtx<'_>, search: &Search, slot: &str) -> Result<Found> {
    let key = &cx.mail.to;
    let custodian = cx.rules.app.goods.custodians.get(&key.service);
    let party = Party::slot(key, slot);
    let place = place_of(cx.rules, &party).unwrap_or_default();
    if let Some(custodian) = custodian
        && slot == PROMISED
    {
        let goods = (custodian.promised)(cx)?;
        let name = if goods.is_empty() { String::new() } else { format!("{} {PROMISED}", party.name(cx)?) };
        return Ok(Found { place: Holding::at(&place, &name, true), goods, is_ownerless: false });
    }
    let slot = cx.slot(slot)?;
    let owners = owners(cx, &slot)?;
    let is_source = slot.is_crowded() || slot.sources().any(|id| id == search.character);
    // Without the mark, a key that equals the character's id could be the number of anything.
    let is_personal = is_key_of(cx, search.character) && cx.record(&mark_of(key.service))?.is_some();
    let is_visited = key.service == Depot::CODE && search.at.step == Step::Slots;
    let is_listed = search.is_one_place || !is_visited && (is_source || is_personal || custodian.is_some());
    Ok(Found {
        place: Holding::at(&place, &party.name(cx)?, owners.contains(&search.character)),
        goods: if is_listed { slot.goods } else { Goods::default() },
        is_ownerless: owners.is_empty(),
    })
}

pub(super) fn visit(cx: &mut ServiceCtx<'_>, _: &mut Desk, mut search: Search) -> Result {
    let assets = cx.assets()?;
    let slots = Vec::from_iter(candidates(cx, &search)?);
    // All reads come before the first error, so that one more run is enough.
    let inspect = |(_, (key, slot)): &(_, (_, String))| read_in(cx, key, |cx| inspect(cx, &search, slot));
    let inspected = Vec::from_iter(slots.iter().take(SLOTS_AT_ONCE).map(inspect));
    for ((position, (key, slot)), inspected) in slots.iter().zip(inspected) {
        search.at.slot = position.clone();
        match inspected {
            Ok(Found { place, goods, .. }) if place.is_own && !search.matching(assets, &goods).is_empty() => {
                search.at.slot = [&position[..], &[0]].concat().into();
                Take { slot: slot.clone(), search }.post(cx, key.clone());
                return Ok(());
            }
            Ok(Found { place, goods, is_ownerless }) => {
                if is_ownerless {
                    search.note_left(&place.place, total(&search.matching(assets, &goods)));
                }
                search.list(assets, &place, &goods);
            }
            Err(error) => search.leave_out(cx, key, &error),
        }
        if search.is_over() {
            break;
        }
    }
    match slots.get(SLOTS_AT_ONCE) {
        Some((next, _)) => search.at.slot = next.clone(),
        None => search.end_step(),
    }
    search.go_on(cx);
    Ok(())
}

impl Search {
    fn leave_out(&mut self, cx: &ServiceCtx<'_>, key: &Address, error: &Error) {
        let holder = Party::slot(key, "").holder(cx.rules);
        self.warn(&format!("{holder} was left out: {:.200}", error.to_string()));
    }
}

impl ServiceCtx<'_> {
    pub(crate) fn take_from_slot(&mut self) -> Result {
        let Take { mut slot, mut search } = decode(&self.mail.body)?;
        // A trail names only the key. That is enough if it has one slot, as a guild does.
        if slot.is_empty() && search.is_one_place {
            match &self.slots("", 2)?[..] {
                [(only, _)] => slot.clone_from(only),
                [(first, _), _] if !first.is_empty() => return crate::refuse("it has several slots, so name one"),
                _ => {}
            }
        }
        // The slot may have changed since the visit.
        let Found { place, goods, is_ownerless } = inspect(self, &search, &slot)?;
        let taken = search.matching(self.assets()?, &goods);
        let custodian = self.rules.app.goods.custodians.get(&self.mail.to.service);
        if let Some(custodian) = custodian
            && slot == PROMISED
            && !taken.is_empty()
        {
            let owner = self.key_character()?;
            search.note_revoked(self, owner, &taken);
            (custodian.revoke)(self, taken)?;
        } else if !taken.is_empty() && (place.is_own || search.is_one_place) {
            self.burn(slot.as_str(), &taken, CAUSE)?;
            self.moves.lines.iter_mut().for_each(|line| line.note.clone_from(&search.note));
            if let Some(confiscated) = custodian.and_then(|it| it.hooks.confiscated.as_ref()) {
                confiscated(self, &slot)?;
            }
            search.note_burned(&place.place_name, total(&taken));
        } else if is_ownerless {
            search.note_left(&place.place, total(&taken));
        }
        search.go_on(self);
        Ok(())
    }

    /// For Marchland's own plugins: the goods that were just burned, in a call of `Custody::confiscated`.
    #[doc(hidden)]
    #[must_use]
    pub fn confiscated_goods(&self) -> Goods {
        Goods {
            lots: self.moves.lines.iter().filter(|line| line.cause == CAUSE).map(|line| line.lot.clone()).collect(),
        }
    }

    /// Continues a search after that has failed.
    pub(crate) fn skip_slot(&mut self, error: &Error) {
        if let Ok(Take { mut search, .. }) = decode(&self.mail.body) {
            search.leave_out(self, &self.mail.to, error);
            search.go_on(self);
        }
    }
}
