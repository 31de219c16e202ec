//! The built-in key that keeps the goods that a patch has left without an owner, until a game master hands them out.

use std::ops::Range;

use bytes::Bytes;

use super::enclosure::insistent;
use super::ledger::Desk;
use crate::delivery::to_service::Room;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::{Address, Draft, Mail};
use crate::service::rows::row_keys;
use crate::shipment::{Party, Shipment};
use crate::{App, Ctx, Entity, Forward, Message, OrRefuse, Result, ServiceCtx, Staff, Time};

const CAUSE: &str = "unclaimed";
const PAGE_MAX: usize = 32;
const SOURCE_MAX_BYTES: usize = 200;

#[derive(Message, Default)]
#[message(name = "MarchlandUnclaimed")]
pub(super) struct Unclaimed {
    last: u64,
}

/// Each has a row and a slot.
#[derive(Message)]
#[message(name = "MarchlandUnclaimedParcel")]
struct Parcel {
    id: u64,
    time: Time,
    /// The entity or slot that held the goods.
    source: String,
    /// Filled in for a list.
    goods: String,
}

#[derive(Message)]
struct UnclaimedList {
    /// `next` of the previous page.
    from: Option<u64>,
}

#[derive(Message, Default)]
struct UnclaimedPage {
    parcels: Vec<Parcel>,
    next: Option<u64>,
}

#[derive(Message)]
struct UnclaimedHandOut {
    /// Of the parcel.
    id: u64,
    /// A character's name.
    to: String,
}

pub(super) fn register(app: &mut App) {
    app.services.built_in(store).built_in(list).built_in(hand_out).row::<Parcel>();
    app.added_command(Staff::Viewer, "goods.unclaimed", pass_on::<UnclaimedList, UnclaimedPage>);
    app.added_command(Staff::GameMaster, "goods.hand_out", pass_on::<UnclaimedHandOut, ()>);
}

fn pass_on<M: Message, R: Message>(_: &mut ServiceCtx<'_>, _: &mut Desk, command: M) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::to_key::<Unclaimed, M>("", &command)))
}

fn store(cx: &mut ServiceCtx<'_>, unclaimed: &mut Unclaimed, shipment: Shipment) -> Result {
    unclaimed.last += 1;
    let id = unclaimed.last;
    cx.put_row(id, &Parcel { id, time: cx.now(), source: shipment.cause.clone(), goods: String::new() })?;
    cx.moving(|cx| cx.deposit(&id.to_string(), shipment, CAUSE))
}

fn list(cx: &mut ServiceCtx<'_>, _: &mut Unclaimed, UnclaimedList { from }: UnclaimedList) -> Result<UnclaimedPage> {
    let parcels = cx.rows::<Parcel>(from.unwrap_or(0), PAGE_MAX + 1)?;
    let contents = Vec::from_iter(parcels.iter().map(|parcel| cx.goods(parcel.id.to_string())));
    let mut page = UnclaimedPage::default();
    for (parcel, goods) in parcels.into_iter().zip(contents) {
        if page.parcels.len() == PAGE_MAX || page.encode().len() > MESSAGE_MAX_BYTES / 2 {
            return Ok(UnclaimedPage { next: Some(parcel.id), ..page });
        }
        page.parcels.push(Parcel { goods: goods?.to_string(), ..parcel });
    }
    Ok(page)
}

fn hand_out(cx: &mut ServiceCtx<'_>, _: &mut Unclaimed, UnclaimedHandOut { id, to }: UnclaimedHandOut) -> Result {
    cx.row::<Parcel>(id)?.or_refuse(format!("there is no parcel {id}"))?;
    let to = cx.find(&to)?.or_refuse(format!("there is no character {to:?}"))?;
    cx.give(id.to_string(), to.id, cx.goods(id.to_string())?, "handed out")?;
    cx.remove_row::<Parcel>(id)
}

pub(crate) fn parcel_keys() -> Range<Bytes> {
    row_keys(&Address::of::<Unclaimed>(""), Parcel::CODE)
}

fn receiver() -> Party {
    Party::slot(&Address::of::<Unclaimed>(""), "")
}

fn mails(shipment: &Shipment, source: &str) -> impl Iterator<Item = Mail> + use<> {
    let parts = shipment.parts(&source[..source.floor_char_boundary(SOURCE_MAX_BYTES)]);
    parts.into_iter().map(|part| insistent(Mail::new::<Unclaimed, _>("", &part)))
}

impl Ctx<'_> {
    /// Sends away all goods of an entity that is about to be removed.
    pub(crate) fn salvage(&mut self, entity: Entity, source: &str) -> Result {
        self.move_each(entity.into(), self.goods(entity)?, |ctx, mut shipment| {
            ctx.depart(&mut shipment, &receiver(), CAUSE);
            mails(&shipment, source).try_for_each(|mail| ctx.post_mail(&mail, Room::Game))
        })
    }
}

impl ServiceCtx<'_> {
    /// The same for a shared slot whose owner is gone.
    pub(crate) fn salvage(&mut self, slot: &str, owner: &str) -> Result {
        let source = format!("slot {slot:?} of the key {:?} of {owner}", self.key());
        self.move_each(slot.into(), self.goods(slot)?, |cx, mut shipment| {
            cx.moves.lines.extend(shipment.depart(&receiver(), CAUSE, cx.now()));
            mails(&shipment, &source).try_for_each(|mail| cx.post(mail))
        })
    }
}
