//! Groups a tick's changes by cell, once for all edges.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::cluster::CellPart;
use marchland_proto::records::Motion;
use marchland_types::CellId;

use super::TickChanges;

/// Each changed cell's part, sorted by cell.
pub(super) fn cell_parts(changes: &TickChanges) -> Vec<(CellId, CellPart)> {
    // Most cells have only motion. Sorted by cell, it all fits one buffer, of which each takes a slice.
    let mut order = Vec::from_iter(changes.moved.iter().zip(0_u32..).map(|((_, cell, _), at)| (*cell, at)));
    order.sort_unstable();
    let mut motion = Vec::with_capacity(order.len() * Motion::SIZE);
    order.iter().for_each(|(_, at)| changes.moved[*at as usize].0.put(&mut motion));
    let (mut motion, mut others) = (Bytes::from(motion), parts_without_motion(changes).into_iter().peekable());
    let runs = order.chunk_by(|a, b| a.0 == b.0);
    let mut parts = Vec::with_capacity(runs.clone().count() + others.len());
    for run in runs {
        let cell = run[0].0;
        parts.extend(std::iter::from_fn(|| others.next_if(|(other, _)| *other < cell)));
        let rest = others.next_if(|(other, _)| *other == cell).map(|(_, part)| part).unwrap_or_default();
        parts.push((cell, CellPart { motion: motion.split_to(run.len() * Motion::SIZE), ..rest }));
    }
    parts.extend(others);
    parts.iter_mut().for_each(|(cell, part)| part.cell = cell.pack());
    parts
}

fn parts_without_motion(changes: &TickChanges) -> BTreeMap<CellId, CellPart> {
    let mut cells: BTreeMap<CellId, CellPart> = BTreeMap::new();
    for (motion, _, previous) in &changes.moved {
        if let Some(previous) = previous {
            cells.entry(*previous).or_default().left.push(motion.slot);
        }
    }
    for (record, cell) in &changes.entities {
        cells.entry(*cell).or_default().entities.push(record.clone());
    }
    for (slot, cell) in &changes.left {
        cells.entry(*cell).or_default().left.push(*slot);
    }
    for (handed, cell) in &changes.handed {
        cells.entry(*cell).or_default().handed.push(*handed);
    }
    for (event, cell) in &changes.events {
        cells.entry(*cell).or_default().events.push(event.clone());
    }
    cells
}
