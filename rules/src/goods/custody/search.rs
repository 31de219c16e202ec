//! A search is one message that visits a character's places in turn, and lists or burns what it finds:
//!
//! ```text
//! its depot ─▶ its unread letters ─▶ what it carries ─▶ the slots of each service group ─▶ the reply
//! ```
//!
//! Each visit is a transaction, but the whole search is not. Goods that move meanwhile can be missed, or listed twice.

use super::in_slots::{self, Take};
use super::{carried, in_letters, parse_place};
use crate::delivery::Carrier;
use crate::goods::depot::Depot;
use crate::goods::ledger::Desk;
use crate::goods::orders::GoodsConfiscate;
use crate::goods::{Assets, Binding, Goods, Lot};
use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::home::Home;
use crate::mail::{Address, Draft, Mail, ReplyTo};
use crate::shipment::{Line, Party, Shipment, Stage};
use crate::stored::decode;
use crate::{App, Bytes, CharacterId, Forward, Message, OrRefuse, Result, ServiceCtx, Staff, refuse};

pub(super) const CARRIED: &str = "carried";
pub(super) const ARRIVING: &str = "arriving";
pub(super) const CAUSE: &str = "confiscated";
/// A result names so many places, and adds up the rest.
const PLACES_MAX: usize = 12;
/// The same for the places where goods remain. The warning repeats them.
const LEFT_MAX: usize = 4;
const OTHER_PLACES: &str = "other places";
/// A longer warning names no further failures.
const WARNING_BYTES: usize = 400;

#[derive(Message)]
struct GoodsOwned {
    /// `next` of the previous page.
    from: Option<String>,
    /// Lists all slots of this place's key, instead of the goods of the character that the key names.
    place: Option<String>,
}

#[derive(Message, Clone, Default)]
pub(super) struct OwnedPage {
    /// As lines name it.
    holder: String,
    name: String,
    goods: Vec<Holding>,
    next: Option<String>,
}

#[derive(Message, Clone, Default)]
pub(super) struct Holding {
    /// For `goods.seize`.
    pub(super) place: String,
    pub(super) place_name: String,
    /// Whether `goods.confiscate` takes it.
    pub(super) is_own: bool,
    asset: String,
    count: u64,
    item: Option<String>,
    /// An item's, as JSON.
    data: Option<String>,
    is_bound: bool,
}

impl Holding {
    /// A place, still without goods.
    pub(super) fn at(place: &str, name: &str, is_own: bool) -> Self {
        Self { place: place.to_owned(), place_name: name.to_owned(), is_own, ..Self::default() }
    }
}

#[derive(Message)]
struct GoodsSeize {
    /// From `goods.owned`.
    place: String,
    asset: Option<String>,
    /// At most this much. By default all that is there.
    count: Option<u64>,
    /// The id of a unique item, instead of an asset.
    item: Option<String>,
    reason: String,
}

/// It begins with the fields of the released result.
#[derive(Message, Clone, Default)]
pub(crate) struct Seized {
    /// Of what the character carried.
    count: u64,
    also_waiting: bool,
    /// From all places. Absent in a result that was stored before behaviour 6.
    total: Option<u64>,
    places: Vec<SeizedFrom>,
    /// Why not all was taken.
    pub(super) warning: Option<String>,
    /// Of goods that were only promised. They are not in `total`, because nothing was burned.
    revoked: u64,
    /// The goods in the character's places that only `goods.seize` takes. It is filled after the region's visit, so a
    /// replica that lacks it computes the same state.
    left: Vec<SeizeLeft>,
}

#[derive(Message, Clone)]
struct SeizeLeft {
    place: String,
    count: u64,
}

#[derive(Message, Clone)]
struct SeizedFrom {
    place_name: String,
    count: u64,
}

#[derive(Message, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Step {
    /// It comes first, or its goods would refill the bag.
    #[default]
    Depot,
    Letters,
    Carried,
    Slots,
    End,
}

#[derive(Message, Clone, Default)]
pub(super) struct Cursor {
    pub(super) step: Step,
    /// Of the service group, or of the next letter.
    pub(super) number: u64,
    /// The position of the next slot.
    pub(super) slot: Bytes,
    /// The lots of the next place that earlier pages have listed.
    listed: u32,
}

impl Cursor {
    fn text(&self) -> String {
        hex::encode(self.encode())
    }

    fn parse(text: &str) -> Option<Self> {
        Self::decode(&hex::decode(text).ok()?).ok().filter(|it| it.slot.first() < Some(&u8::MAX))
    }
}

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandSearch")]
pub(super) struct Search {
    pub(super) character: CharacterId,
    /// It lists this key instead.
    pub(super) key: Option<Address>,
    pub(super) at: Cursor,
    /// It ends after its first step.
    pub(super) is_one_place: bool,
    /// The idempotency key that gets the reply.
    caller: String,
    /// What is still to be burned. `None` for a list.
    pub(super) wanted: Option<Lot>,
    pub(super) note: String,
    pub(super) seized: Seized,
    page: OwnedPage,
    /// The most service groups that any of its visits has known.
    groups: u32,
}

pub(crate) fn register(app: &mut App) {
    app.plugin(carried::register).services.built_in(in_slots::visit).built_in(visit_home);
    app.services.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Desk, Begin { mut search }| {
        search.take_over(cx)?;
        search.go_on(cx);
        Ok(())
    });
    app.added_command(Staff::Viewer, "goods.owned", list);
    app.added_command(Staff::GameMaster, "goods.seize", seize);
}

#[derive(Message)]
#[message(name = "MarchlandBeginSearch")]
struct Begin {
    search: Search,
}

/// The message that starts `goods.confiscate`. Its key is the character's id.
pub(crate) fn confiscation(cx: &ServiceCtx<'_>, character: CharacterId, request: &[u8]) -> Result<Mail> {
    let search = Search { character, ..Search::to_burn(cx, decode(request)?)? };
    Ok(Mail::new::<Desk, _>(character, &Begin { search }))
}

fn list(cx: &mut ServiceCtx<'_>, _: &mut Desk, GoodsOwned { from, place }: GoodsOwned) -> Result<Forward<OwnedPage>> {
    let key = place.map(|place| parse_place(&place)).transpose()?.map(|(address, _)| address);
    let character = if key.is_some() { CharacterId(0) } else { cx.named_character()? };
    let holder = key.as_ref().map_or(Party::Character { id: character }, |key| Party::slot(key, ""));
    let search = Search {
        character,
        at: Cursor::parse(&from.unwrap_or_default()).or_refuse("`from` is not from a page")?,
        is_one_place: key.is_some(),
        key,
        page: OwnedPage { holder: holder.holder(cx.rules), name: holder.name(cx)?, ..OwnedPage::default() },
        ..Search::default()
    };
    Ok(Forward::to(Draft::to_key::<Desk, _>(cx.key(), &Begin { search })))
}

fn seize(cx: &mut ServiceCtx<'_>, _: &mut Desk, order: GoodsSeize) -> Result<Seized> {
    let GoodsSeize { place, asset, count, item, reason } = order;
    let mut search = Search::to_burn(cx, GoodsConfiscate { asset, count, item, reason })?;
    search.is_one_place = true;
    search.take_over(cx)?;
    if [CARRIED, ARRIVING].contains(&place.as_str()) {
        search.character = cx.named_character()?;
        search.at.step = if place == CARRIED { Step::Carried } else { Step::Letters };
        search.go_on(cx);
    } else {
        let (address, slot) = parse_place(&place)?;
        // The audit log files it under this name.
        if !["", "all"].contains(&cx.key()) {
            cx.named_character()?;
        }
        search.at.step = Step::End;
        Take { slot, search }.post(cx, address);
    }
    Ok(Seized::default())
}

fn visit_home(cx: &mut ServiceCtx<'_>, home: &mut Home, search: Search) -> Result {
    if search.at.step == Step::Letters { in_letters::visit(cx, home, search) } else { carried::visit(cx, home, search) }
}

impl Search {
    fn to_burn(cx: &ServiceCtx<'_>, order: GoodsConfiscate) -> Result<Self> {
        Ok(Self { wanted: Some(cx.assets()?.current_lot(&order.at_most()?)), note: order.reason, ..Self::default() })
    }

    /// Only the search replies from now on. An error of one visit must not claim that nothing was confiscated.
    fn take_over(&mut self, cx: &mut ServiceCtx<'_>) -> Result {
        let (ReplyTo::Outside { key }, _) = cx.defer_reply() else { return refuse("only staff can search") };
        self.caller = key;
        Ok(())
    }

    /// The part of some goods that it would burn.
    pub(super) fn matching(&self, assets: &Assets, goods: &Goods) -> Goods {
        let mut wanted = assets.current(Goods::from_iter(self.wanted.clone()));
        goods.clone().take_available(&mut wanted).unwrap_or_default()
    }

    /// Counts goods that were only promised to a character, and writes their lines. The supply does not change.
    pub(super) fn note_revoked(&mut self, cx: &mut ServiceCtx<'_>, id: CharacterId, goods: &Goods) {
        let (count, holder) = (total(goods), Party::Character { id });
        let lines = Shipment::new(goods.clone(), holder.clone(), 0).lines(Stage::Direct, &holder, "revoked", cx.now());
        cx.moves.lines.extend(lines.into_iter().map(|line| Line { is_pending: true, note: self.note.clone(), ..line }));
        self.wanted.iter_mut().for_each(|wanted| wanted.count = wanted.count.saturating_sub(count));
        self.seized.total.get_or_insert(0);
        self.seized.revoked += count;
    }

    pub(super) fn note_burned(&mut self, place_name: &str, count: u64) {
        if count == 0 {
            return;
        }
        let Some(wanted) = &mut self.wanted else { return };
        wanted.count = wanted.count.saturating_sub(count);
        *self.seized.total.get_or_insert(0) += count;
        self.seized.count += if self.at.step == Step::Carried { count } else { 0 };
        self.seized.also_waiting |= self.at.step == Step::Depot;
        let places = &mut self.seized.places;
        let place_name = if places.len() < PLACES_MAX { place_name } else { OTHER_PLACES }.to_owned();
        match places.iter_mut().find(|known| known.place_name == place_name) {
            Some(known) => known.count += count,
            None => places.push(SeizedFrom { place_name, count }),
        }
    }

    pub(super) fn note_left(&mut self, place: &str, count: u64) {
        if count == 0 {
            return;
        }
        let left = &mut self.seized.left;
        let place = if left.len() < LEFT_MAX { place } else { OTHER_PLACES }.to_owned();
        match left.iter_mut().find(|known| known.place == place) {
            Some(known) => known.count = known.count.saturating_add(count),
            None => left.push(SeizeLeft { place, count }),
        }
    }

    pub(super) fn warn(&mut self, text: &str) {
        const MORE: &str = "; so were other places";
        match &mut self.seized.warning {
            None => self.seized.warning = Some(text.to_owned()),
            Some(warning) if warning.len() < WARNING_BYTES => warning.extend(["; ", text]),
            Some(warning) if warning.ends_with(MORE) => {}
            Some(warning) => warning.push_str(MORE),
        }
    }

    /// Adds the goods of the place at the cursor to a list, until the page is full.
    pub(super) fn list(&mut self, assets: &Assets, place: &Holding, goods: &Goods) {
        if self.wanted.is_some() {
            return;
        }
        let mut size = self.page.encode().len();
        for lot in goods.lots.iter().skip(self.at.listed as usize) {
            let holding = Holding {
                asset: lot.asset.clone(),
                count: lot.count,
                item: lot.item.map(|item| item.to_string()),
                data: assets.data_text(lot),
                is_bound: lot.bound_to().is_some()
                    || assets.get(&lot.asset).is_ok_and(|it| it.binds == Some(Binding::Pickup)),
                ..place.clone()
            };
            size += holding.encode().len() + 4;
            if size > MESSAGE_MAX_BYTES - 512 {
                self.page.next = Some(self.at.text());
                return;
            }
            self.page.goods.push(holding);
            self.at.listed += 1;
        }
        self.at.listed = 0;
    }

    pub(super) fn is_over(&self) -> bool {
        self.page.next.is_some() || self.wanted.as_ref().is_some_and(|lot| lot.count == 0)
    }

    pub(super) fn end_step(&mut self) {
        let (step, number) = match self.at.step {
            _ if self.is_one_place => (Step::End, 0),
            Step::Depot => (Step::Letters, 0),
            Step::Letters => (Step::Carried, 0),
            Step::Carried => (Step::Slots, 1),
            Step::Slots | Step::End => (self.at.step, self.at.number.saturating_add(1)),
        };
        self.at = Cursor { step, number, ..Cursor::default() };
    }

    /// The one key that the first step visits.
    pub(super) fn first_key(&self) -> Address {
        self.key.clone().unwrap_or_else(|| Address::of::<Depot>(self.character))
    }

    /// Sends it to the place at its cursor, or replies.
    pub(super) fn go_on(mut self, cx: &mut ServiceCtx<'_>) {
        self.groups = self.groups.max(cx.layout().count());
        let to_desk = || Mail::new::<Desk, _>("", &self);
        let mail = match self.at.step {
            _ if self.is_over() => None,
            Step::Depot => Some(to_desk().placed_by(self.first_key().hash())),
            Step::Letters | Step::Carried => Some(Mail::new::<Home, _>(self.character, &self)),
            Step::Slots if (1..=self.groups.into()).contains(&self.at.number) => {
                Some(to_desk().in_group(self.at.number as u32))
            }
            Step::Slots | Step::End => None,
        };
        match mail {
            Some(mail) => cx.post_always(&mail),
            None => cx.reply(&ReplyTo::Outside { key: self.caller.clone() }, self.result().map(Bytes::from)),
        }
    }

    fn result(mut self) -> Result<Vec<u8>> {
        if self.is_over() {
            // Other places had all that was wanted.
            self.seized.left.clear();
        } else if !self.seized.left.is_empty() {
            let places = Vec::from_iter(self.seized.left.iter().map(|it| format!("{} in {}", it.count, it.place)));
            let failures = self.seized.warning.map(|it| format!("{it}; ")).unwrap_or_default();
            self.seized.warning = Some(format!(
                "{failures}not taken: {}; a shared place, or a slot of a service without custody, must be named with \
                 --place",
                places.join(", ")
            ));
        }
        match (self.wanted, &self.seized.warning) {
            (Some(_), _) if self.seized.total.is_some() => Ok(self.seized.encode()),
            (_, Some(warning)) => refuse(warning.clone()),
            (None, None) => Ok(self.page.encode()),
            (Some(lot), None) => {
                let what = lot.item.map_or(lot.asset, |item| format!("item {item}"));
                refuse(match self.is_one_place {
                    true => format!("that place has no {what:.32}"),
                    false => format!("the character carries no {what:.32}, and owns none elsewhere"),
                })
            }
        }
    }
}

pub(super) fn total(goods: &Goods) -> u64 {
    goods.lots.iter().map(|lot| lot.count).sum()
}
