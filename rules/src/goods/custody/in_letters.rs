//! Visits the goods that wait in an offline character's home: the proceeds of its sales, say, and queued grants.

use marchland_region_core::service::CANCELLED;

use super::search::{ARRIVING, CAUSE, Holding, Search, total};
use crate::delivery::queued;
use crate::goods::orders::QueuedGrant;
use crate::mail::Letter;
use crate::mail::home::{Home, WINDOW};
use crate::shipment::{Line, Party, Shipment};
use crate::stored::decode;
use crate::{Message, Result, ServiceCtx};

pub(super) fn visit(cx: &mut ServiceCtx<'_>, home: &mut Home, mut search: Search) -> Result {
    let letters = home.unread(cx, search.at.number)?;
    let next = letters.get(WINDOW as usize - 1).map(|(number, _)| number + 1);
    for (number, letter) in letters {
        search.at.number = number;
        if let Some(grant) = QueuedGrant::of(cx.rules, &letter) {
            visit_grant(cx, home, &mut search, letter, grant)?;
        } else if letter.code == Shipment::CODE {
            visit_shipment(cx, &mut search, letter)?;
        }
        if search.is_over() {
            break;
        }
    }
    match next {
        Some(next) => search.at.number = next,
        None => search.end_step(),
    }
    search.go_on(cx);
    Ok(())
}

fn visit_shipment(cx: &mut ServiceCtx<'_>, search: &mut Search, letter: Letter) -> Result {
    let assets = cx.assets()?;
    let place = Holding::at(ARRIVING, "arrives at the next sign-in", true);
    let mut shipment = decode::<Shipment>(&letter.body)?.renamed(assets);
    search.list(assets, &place, &shipment.goods);
    let goods = shipment.goods.take(search.matching(assets, &shipment.goods))?;
    if goods.is_empty() {
        return Ok(());
    }
    search.note_burned(&place.place_name, total(&goods));
    let mut burned = Shipment { goods, from: Party::Character { id: search.character }, ..shipment.clone() };
    let lines = burned.arrive(&Party::Nowhere, 0, CAUSE, cx.now());
    cx.moves.lines.extend(lines.into_iter().map(|line| Line { note: search.note.clone(), ..line }));
    cx.put_row(search.at.number, &Letter { body: shipment.encode().into(), ..letter })
}

/// A grant that loses all its goods is cancelled. Otherwise it runs with the rest.
fn visit_grant(
    cx: &mut ServiceCtx<'_>,
    home: &mut Home,
    search: &mut Search,
    letter: Letter,
    grant: QueuedGrant,
) -> Result {
    let assets = cx.assets()?;
    let goods = assets.current(&grant.goods);
    search.list(assets, &Holding::at(ARRIVING, "granted at the next sign-in", true), &goods);
    let taken = search.matching(assets, &goods);
    if taken.is_empty() {
        return Ok(());
    }
    search.note_revoked(cx, search.character, &taken);
    match total(&goods) - total(&taken) {
        0 => queued::withdraw_letter(cx, home, search.at.number, &letter, CANCELLED).map(drop),
        rest => cx.put_row(search.at.number, &Letter { body: grant.with_count(rest), ..letter }),
    }
}
