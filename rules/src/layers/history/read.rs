//! Reads the history: that of one cell for staff, and that of one character for its export.

use glam::IVec2;
use marchland_region_core::OCCUPANCY;
use serde_json::{Value as Json, json};

use super::store::{ANONYMOUS, Batch, Edit, History, Position, entity_in, key_of, keys_with, to_block};
use super::{Site, kept_since};
use crate::instances::registry::Registry;
use crate::layers::catalogue::LayerInfo;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::Draft;
use crate::{App, CharacterId, Forward, Message, OrRefuse, Result, Rules, ServiceCtx, Staff, Time};

const PAGE_MAX: usize = 50;
/// A page of an export ends with the batch that reaches this many edits.
const EXPORTED_AT_ONCE: usize = 128;
/// No layer of a game can have this name.
const OCCUPANTS: &str = "(entity)";

#[derive(Message)]
struct CellsHistory {
    cell: IVec2,
    /// A further map, or the template of `instance`. By default the main map.
    map: Option<String>,
    /// The id of an instance.
    instance: Option<String>,
    /// `next` of the previous page.
    before: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandCellRead")]
struct Read {
    from: Position,
}

#[derive(Message, Default)]
struct CellPage {
    /// Layer by layer, and newest first in each.
    edits: Vec<CellChange>,
    next: Option<String>,
}

#[derive(Message)]
struct CellChange {
    time: Time,
    character: CharacterId,
    name: String,
    layer: String,
    /// Both values are JSON.
    before: String,
    after: String,
    /// A game master has undone the character's edits.
    is_revert: bool,
}

pub(super) fn register(app: &mut App) {
    app.added_command(Staff::Viewer, "cells.history", history);
    app.services.built_in(find_block).built_in(read);
}

fn history(_: &mut ServiceCtx<'_>, _: &mut History, request: CellsHistory) -> Result<Forward<CellPage>> {
    Ok(Forward::to(Draft::to_key::<Registry, _>("", &request)))
}

fn find_block(cx: &mut ServiceCtx<'_>, _: &mut Registry, request: CellsHistory) -> Result<Forward<CellPage>> {
    let CellsHistory { cell, map, instance, before } = request;
    let site = Site::find(cx, map.as_deref(), instance.as_deref())?;
    let from = match before {
        Some(cursor) => Position { cell, ..parse::<Position>(&cursor).or_refuse("`before` is not from a page")? },
        None => Position::first_of(cell),
    };
    Ok(Forward::to(Draft::to_key::<History, _>(key_of(site.serial, cell), &Read { from })))
}

fn parse<M: Message>(cursor: &str) -> Option<M> {
    M::decode(&hex::decode(cursor).ok()?).ok()
}

fn read(cx: &mut ServiceCtx<'_>, _: &mut History, Read { from }: Read) -> Result<CellPage> {
    let mut edits = cx.rows::<Edit>(from, PAGE_MAX + 1)?;
    edits.retain(|edit| edit.cell == from.cell);
    // All reads come before the first error, so that one more run is enough.
    let names = Vec::from_iter(edits.iter().map(|edit| (edit.by != ANONYMOUS).then(|| cx.display_name(edit.by))));
    let mut page = CellPage::default();
    let mut size_bytes = 128;
    for (number, (edit, name)) in edits.iter().zip(names).enumerate() {
        let Some(name) = name else {
            if number == PAGE_MAX {
                page.next = Some(hex::encode(edit.position().encode()));
            }
            continue;
        };
        let change = CellChange {
            time: edit.time,
            character: edit.by,
            name: name?,
            layer: cx.rules.layer_name(edit.layer),
            before: cx.rules.cell_json(edit.layer, &edit.before).to_string(),
            after: cx.rules.cell_json(edit.layer, &edit.after).to_string(),
            is_revert: edit.undoes > 0,
        };
        size_bytes += change.encode().len() + 4;
        if number == PAGE_MAX || size_bytes > MESSAGE_MAX_BYTES && number > 0 {
            page.next = Some(hex::encode(edit.position().encode()));
            break;
        }
        if edit.time >= kept_since(cx) {
            page.edits.push(change);
        }
    }
    Ok(page)
}

impl Rules {
    pub(super) fn layer_name(&self, code: u32) -> String {
        match self.app.layers.with_code(code) {
            Ok(layer) => layer.spec.name.to_owned(),
            Err(_) if code == OCCUPANCY => OCCUPANTS.to_owned(),
            Err(_) => self.exported_name(code),
        }
    }

    /// An entity's id is text, because JavaScript cannot represent every one.
    fn cell_json(&self, layer: u32, stored: &[u8]) -> Json {
        if layer == OCCUPANCY {
            return json!(entity_in(stored).map(|entity| entity.to_string()));
        }
        let json = self.app.layers.with_code(layer).and_then(|layer| layer.spec.ty.to_json(stored));
        json.unwrap_or_else(|_| crate::service::export::unread_value(stored))
    }

    /// Players read their own exports, so these lack the fields that stay on the server, such as hidden ore. In a
    /// layer that a patch has removed, that can be any field.
    fn exported_cell_json(&self, layer: u32, stored: &[u8]) -> Json {
        if layer == OCCUPANCY {
            return self.cell_json(layer, stored);
        }
        let Ok(LayerInfo { spec, .. }) = self.app.layers.with_code(layer) else { return Json::Null };
        let Ok(plain) = spec.ty.to_plain(stored) else { return Json::Null };
        spec.shown_types().to_json(spec.ty.name, &plain).unwrap_or_default()
    }
}

/// Where an export continues.
#[derive(Message)]
struct Cursor {
    key: String,
    /// The last edit of the next batch.
    time: Time,
    position: Position,
}

impl ServiceCtx<'_> {
    /// The cursor at this group's first block after a key in which a character has edits.
    pub(crate) fn edits_to_export(&self, id: CharacterId, after: &str) -> Result<Option<String>> {
        let Some(key) = keys_with(self, id, after, 1)?.pop() else { return Ok(None) };
        let cursor = Cursor { key, time: Time::default(), position: Position::first_of(IVec2::MIN) };
        Ok(Some(hex::encode(cursor.encode())))
    }

    /// One page of an export, and the cursor of the next.
    pub(crate) fn export_edits(&self, id: CharacterId, cursor: &str) -> Result<(Vec<Json>, Option<String>)> {
        let Cursor { key, time, position } = parse::<Cursor>(cursor).or_refuse("the cursor is not from a page")?;
        let block = to_block(&key);
        let batches = self.read_as(&block, |cx| cx.rows::<Batch>((id, time, position), EXPORTED_AT_ONCE + 1))?;
        let mut edits = Vec::new();
        let mut next = None;
        for batch in batches.iter().take_while(|batch| batch.last().by == id) {
            if edits.len() >= EXPORTED_AT_ONCE {
                let cursor = Cursor { key: key.clone(), time: batch.last().time, position: batch.last().position() };
                next = Some(hex::encode(cursor.encode()));
                break;
            }
            edits.extend(batch.edits.iter().map(|edit| {
                json!({
                    "time": edit.time.unix_ms(),
                    "cell": { "x": edit.cell.x, "y": edit.cell.y },
                    "layer": self.rules.layer_name(edit.layer),
                    "before": self.rules.exported_cell_json(edit.layer, &edit.before),
                    "after": self.rules.exported_cell_json(edit.layer, &edit.after),
                    "is_revert": edit.undoes > 0,
                })
            }));
        }
        if next.is_none() {
            next = self.edits_to_export(id, &key)?;
        }
        Ok((vec![json!({ "service": "cell_history", "key": key, "data": { "edits": edits } })], next))
    }
}
