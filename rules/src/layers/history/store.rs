//! The service that stores edits. It has a key for each square block of cells on each map.
//!
//! A key has every edit twice: in a row of its own, ordered by cell, and in a batch, ordered by author and time. The
//! batches lead to the edits that expire, and to those of a character that is exported or erased.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use glam::IVec2;
use marchland_types::GroupId;

use super::kept_since;
use crate::layers::IRect;
use crate::mail::{Address, Mail};
use crate::service::Catalogue;
use crate::{Bytes, CharacterEvent, CharacterId, Entity, Fate, Message, Result, RowKey, Schedule, ServiceCtx, Time};

/// The author of the game's own edits, and of those of erased characters. No character has this id.
pub(super) const ANONYMOUS: CharacterId = CharacterId(0);
const BLOCK_SIDE: i32 = 64;
/// Their edits stay below the limit on a handler's writes.
const TRIMMED_AT_ONCE: usize = 8;
/// An edit is deleted this fraction of the retention late, together with those that have expired meanwhile.
const LATE_FRACTION: u32 = 32;

#[derive(Message, Default)]
#[message(name = "MarchlandCellHistory")]
pub(super) struct History;

/// The key of the block that has a cell.
pub(super) fn key_of(map: u64, cell: IVec2) -> String {
    let block = cell.div_euclid(IVec2::splat(BLOCK_SIDE));
    format!("{map} {} {}", block.x, block.y)
}

/// The map and the cells of a block.
pub(super) fn block_of(key: &str) -> Option<(u64, IRect)> {
    let mut parts = key.split(' ');
    let map = parts.next()?.parse().ok()?;
    let block = IVec2::new(parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
    Some((map, IRect::new(block * BLOCK_SIDE, IVec2::splat(BLOCK_SIDE))))
}

/// This group's first keys after another one in which a character has edits.
pub(super) fn keys_with(cx: &ServiceCtx<'_>, author: CharacterId, after: &str, limit: usize) -> Result<Vec<String>> {
    let own = GroupId::service(cx.conditions.world, cx.conditions.group);
    let keys = cx.keys_knowing(own, author, &BTreeSet::new(), Some(Address::of::<History>(after)), limit)?;
    Ok(keys.into_iter().take_while(|address| address.service == History::CODE).map(|address| address.key).collect())
}

/// A change of one cell in one layer.
#[derive(Message, Clone)]
#[message(name = "MarchlandCellEdit")]
pub(crate) struct Edit {
    /// The serial of its instance or further map, or 0.
    pub(super) map: u64,
    /// The layer's code.
    pub(super) layer: u32,
    pub(super) cell: IVec2,
    /// Twice the version of its chunk, which rises whichever region writes. Vacating adds 1 to the version before it,
    /// because another region may free the cell later.
    pub(super) order: u64,
    pub(super) time: Time,
    pub(super) by: CharacterId,
    /// Both values are in their stored form. In the layer of occupants, one is empty and the other is an entity's id.
    pub(super) before: Bytes,
    pub(super) after: Bytes,
    /// All cells of that entity.
    pub(super) footprint: Option<IRect>,
    /// For a revert: how many of the author's previous edits it cancels.
    pub(super) undoes: u32,
    /// Whether no character has caused it.
    pub(super) is_by_game: bool,
}

impl Edit {
    pub(super) fn position(&self) -> Position {
        Position { cell: self.cell, layer: self.layer, order: self.order }
    }

    /// Keeps only that the cell was changed, and when.
    fn anonymized(&self) -> Self {
        Self { by: ANONYMOUS, before: Bytes::new(), after: Bytes::new(), footprint: None, ..*self }
    }
}

/// Reads a value of the layer of occupants.
pub(super) fn entity_in(value: &[u8]) -> Option<Entity> {
    value.first_chunk().map(|id| Entity(u64::from_le_bytes(*id)))
}

/// Orders edits by row, column and layer, and then newest first.
#[derive(Message, Clone, Copy)]
pub(super) struct Position {
    pub(super) cell: IVec2,
    pub(super) layer: u32,
    pub(super) order: u64,
}

impl Position {
    pub(super) fn first_of(cell: IVec2) -> Self {
        Self { cell, layer: 0, order: u64::MAX }
    }
}

impl RowKey for Position {
    fn write(&self, out: &mut Vec<u8>) {
        let cell = (i64::from(self.cell.y), i64::from(self.cell.x));
        RowKey::write(&(cell, self.layer, Reverse(self.order)), out);
    }
}

/// As a row, it has at least one edit, and all have the same author.
#[derive(Message)]
#[message(name = "MarchlandCellEdits")]
pub(super) struct Batch {
    pub(super) edits: Vec<Edit>,
}

impl Batch {
    pub(super) const EDITS_FIELD: u32 = 1;

    pub(super) fn last(&self) -> &Edit {
        self.edits.last().expect("no empty batch is stored")
    }

    fn row_key(&self) -> (CharacterId, Time, Position) {
        let last = self.last();
        (last.by, last.time, last.position())
    }
}

/// The timer of each author.
#[derive(Message)]
#[message(name = "MarchlandCellTrim")]
struct Trim {
    author: CharacterId,
    is_erased: bool,
}

/// Every game with services has these handlers, so edits are still deleted after a patch has removed the last layer.
pub(crate) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(file).built_in(trim).built_in(erase).row::<Edit>().row::<Batch>();
}

/// Whether a message reads values, which can run the game's migrations.
pub(crate) fn is_search(mail: &Mail) -> bool {
    mail.to.service == History::CODE && ![Batch::CODE, Trim::CODE, CharacterEvent::CODE].contains(&mail.code)
}

/// Stores the edits of all blocks that this group has, and passes the others on in one message for each group.
fn file(cx: &mut ServiceCtx<'_>, _: &mut History, batch: Batch) -> Result {
    let mut own = BTreeMap::<_, Vec<_>>::new();
    let mut others = BTreeMap::new();
    for edit in batch.edits {
        let block = Address::of::<History>(key_of(edit.map, edit.cell));
        let group = cx.layout().group_of(block.hash());
        if group == cx.conditions.group || block == cx.mail.to {
            own.entry((block.key, edit.by)).or_default().push(edit);
        } else {
            others.entry(group).or_insert((block.key, Vec::new())).1.push(edit);
        }
    }
    for (key, edits) in others.into_values() {
        cx.post_always(&Mail::new::<History, _>(key, &Batch { edits }));
    }
    // All reads come before the first error, so that few runs are enough.
    let mut results = Vec::new();
    for ((key, _), edits) in own {
        results.push(cx.write_as(&to_block(&key), |cx| store(cx, Batch { edits })));
    }
    results.into_iter().collect()
}

/// Lets a handler of another key use the rows of a block.
pub(super) fn to_block(key: &str) -> Mail {
    Mail::encoded(Address::of::<History>(key), 0, Bytes::new())
}

fn store(cx: &mut ServiceCtx<'_>, batch: Batch) -> Result {
    let Edit { by: author, time, .. } = *batch.last();
    let timer = cx.timer::<Trim>(author);
    if author != ANONYMOUS {
        cx.track(author)?;
    }
    if timer?.is_none() {
        trim_after(cx, author, time)?;
    }
    put_rows(cx, &batch)
}

fn put_rows(cx: &mut ServiceCtx<'_>, batch: &Batch) -> Result {
    for edit in &batch.edits {
        cx.put_row(edit.position(), edit)?;
    }
    cx.put_row(batch.row_key(), batch)
}

fn trim_after(cx: &mut ServiceCtx<'_>, author: CharacterId, oldest: Time) -> Result {
    let kept = cx.rules.cell_history_kept();
    let due = Schedule::at(oldest + kept + kept / LATE_FRACTION);
    cx.start_timer(trim, author, due, Trim { author, is_erased: false })
}

fn erase(cx: &mut ServiceCtx<'_>, history: &mut History, CharacterEvent { id, fate }: CharacterEvent) -> Result {
    if matches!(fate, Fate::Erased { .. }) { trim(cx, history, Trim { author: id, is_erased: true }) } else { Ok(()) }
}

fn trim(cx: &mut ServiceCtx<'_>, _: &mut History, Trim { author, is_erased }: Trim) -> Result {
    let mut batches = cx.rows::<Batch>(author, TRIMMED_AT_ONCE + 1)?;
    batches.retain(|batch| batch.last().by == author);
    if batches.is_empty() {
        return Ok(());
    }
    if is_erased {
        // The edits that stay without their author may be older than those for which this timer is set.
        cx.start_timer(trim, ANONYMOUS, Schedule::at(cx.now()), Trim { author: ANONYMOUS, is_erased: false })?;
    }
    for (number, batch) in batches.iter().enumerate() {
        if !is_erased && batch.last().time >= kept_since(cx) {
            return trim_after(cx, author, batch.last().time);
        }
        if number == TRIMMED_AT_ONCE {
            return cx.start_timer(trim, author, Schedule::at(cx.now()), Trim { author, is_erased });
        }
        if is_erased {
            put_rows(cx, &Batch { edits: batch.edits.iter().map(Edit::anonymized).collect() })?;
        } else {
            batch.edits.iter().try_for_each(|edit| cx.remove_row::<Edit>(edit.position()))?;
        }
        cx.remove_row::<Batch>(batch.row_key())?;
    }
    cx.untrack(author);
    cx.stop_timer::<Trim>(author)
}
