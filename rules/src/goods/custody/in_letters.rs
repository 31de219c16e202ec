//! Visits the goods that wait in an offline character's home, such as the proceeds of its sales.

use super::search::{ARRIVING, CAUSE, Holding, Search, total};
use crate::mail::Letter;
use crate::mail::home::{Home, WINDOW};
use crate::shipment::{Line, Party, Shipment};
use crate::stored::decode;
use crate::{Message, Result, ServiceCtx};

pub(super) fn visit(cx: &mut ServiceCtx<'_>, home: &Home, mut search: Search) -> Result {
    let assets = cx.assets()?;
    let place = Holding::at(ARRIVING, "arrives at the next sign-in", true);
    let letters = home.unread(cx, search.at.number)?;
    let next = letters.get(WINDOW as usize - 1).map(|(number, _)| number + 1);
    for (number, letter) in letters.into_iter().filter(|(_, letter)| letter.code == Shipment::CODE) {
        let mut shipment = decode::<Shipment>(&letter.body)?.renamed(assets);
        search.at.number = number;
        search.list(assets, &place, &shipment.goods);
        let goods = shipment.goods.take(search.matching(assets, &shipment.goods))?;
        if !goods.is_empty() {
            search.note_burned(&place.place_name, total(&goods));
            let mut burned = Shipment { goods, from: Party::Character { id: search.character }, ..shipment.clone() };
            let lines = burned.arrive(&Party::Nowhere, 0, CAUSE, cx.now());
            cx.moves.lines.extend(lines.into_iter().map(|line| Line { note: search.note.clone(), ..line }));
            cx.put_row(number, &Letter { body: shipment.encode().into(), ..letter })?;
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
