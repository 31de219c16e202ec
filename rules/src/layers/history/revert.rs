//! A revert is one message that reads the history of an area page by page, and takes what it finds to the regions:
//!
//! ```text
//! command ─▶ registry of instances ─▶ a service group ─▶ the regions of a page ─▶ the next page or group … ─▶ reply
//! ```
//!
//! So a region gets at most one page of it in a tick. It reads only the blocks in which the player has edits. Each
//! undone cell gets an edit that cancels the player's, which makes it safe to repeat a revert.

use glam::IVec2;
use marchland_region_core::OCCUPANCY;
use marchland_types::grid::CellRect;

use super::report::{Outcome, Report};
use super::store::{Edit, History, Position, block_of, entity_in, keys_with, to_block};
use super::undo::Undo;
use super::{Site, kept_since};
use crate::delivery::Carrier;
use crate::instances::registry::Registry;
use crate::layers::IRect;
use crate::limits::ROWS_READ_MAX;
use crate::mail::envelope::{Envelope, Search, Step};
use crate::mail::instance::Relay;
use crate::mail::{Draft, Fallback, Mail, ReplyTo};
use crate::{App, Bytes, CharacterId, Forward, Message, OrRefuse, Result, Rules, ServiceCtx, Staff, Time, refuse};

/// With the largest values, a step still fits into the row of a kept message.
const PAGE_EDITS: usize = 96;

#[derive(Message)]
struct CellsRevert {
    area: IRect,
    /// The start of the period. By default that of the history.
    from: Option<Time>,
    /// Its end. By default now.
    until: Option<Time>,
    /// A further map, or the template of `instance`. By default the main map.
    map: Option<String>,
    /// The id of an instance.
    instance: Option<String>,
}

/// The service of `cells.preview`, which has the same request as `cells.revert`.
#[derive(Message, Default)]
#[message(name = "MarchlandCellPreview")]
struct Preview;

#[derive(Message)]
#[message(name = "MarchlandCellBeginRevert")]
struct Begin {
    player: CharacterId,
    is_preview: bool,
    request: CellsRevert,
}

#[derive(Message)]
#[message(name = "MarchlandCellRevert")]
pub(super) struct Revert {
    /// The idempotency key that gets the reply.
    caller: String,
    pub(super) player: CharacterId,
    pub(super) is_preview: bool,
    pub(super) site: Site,
    area: IRect,
    from: Time,
    until: Time,
    /// The number of the service group that it is reading, and the most that any has known.
    group: u32,
    groups: u32,
    /// The key of the last block that it has looked at there.
    block: String,
    /// `None` once that is read.
    next: Option<Position>,
    /// Of the cell that is being read, one for each layer.
    trails: Vec<Trail>,
    pub(super) undos: Vec<Undo>,
    /// The region that has done the last step, and so is near the next.
    pub(super) region: u32,
    pub(super) report: Report,
}

/// What the edits of one cell in one layer have shown so far. They are read newest first.
#[derive(Message, Default)]
struct Trail {
    cell: IVec2,
    layer: u32,
    /// How many of the next edits a revert has cancelled.
    cancelled: u32,
    /// When another player has last changed it.
    others_at: Option<Time>,
    /// The player's edits since the start of the period that no other change follows.
    run: Option<Run>,
    /// Whether another change follows the next edit.
    is_interrupted: bool,
    /// Whether one follows an edit in the period.
    is_buried: bool,
}

#[derive(Message)]
struct Run {
    newest: Edit,
    oldest: Edit,
    edits: u32,
}

pub(super) fn register(app: &mut App) {
    app.added_command(Staff::Viewer, "cells.preview", preview);
    app.added_command(Staff::GameMaster, "cells.revert", revert);
    app.services.built_in(begin).built_in(step);
}

fn preview(cx: &mut ServiceCtx<'_>, _: &mut Preview, request: CellsRevert) -> Result<Forward<Report>> {
    pass_on(Begin { player: cx.named_character()?, is_preview: true, request })
}

fn revert(cx: &mut ServiceCtx<'_>, _: &mut History, request: CellsRevert) -> Result<Forward<Report>> {
    pass_on(Begin { player: cx.named_character()?, is_preview: false, request })
}

fn pass_on(begin: Begin) -> Result<Forward<Report>> {
    Ok(Forward::to(Draft::to_key::<Registry, _>("", &begin)))
}

fn begin(cx: &mut ServiceCtx<'_>, _: &mut Registry, Begin { player, is_preview, request }: Begin) -> Result {
    let CellsRevert { area, from, until, map, instance } = request;
    (area.size.min_element() > 0).or_refuse("the area has no cells")?;
    let from = from.unwrap_or_default();
    let until = until.unwrap_or(Time::from_unix_ms(u64::MAX));
    (from <= until).or_refuse("the period ends before it starts")?;
    let site = Site::find(cx, map.as_deref(), instance.as_deref())?;
    let (ReplyTo::Outside { key: caller }, _) = cx.defer_reply() else { return refuse("only staff can revert edits") };
    let revert = Revert {
        caller,
        player,
        is_preview,
        site,
        area,
        from: from.max(kept_since(cx)),
        until,
        group: 1,
        groups: cx.layout().count(),
        block: String::new(),
        next: None,
        trails: Vec::new(),
        undos: Vec::new(),
        region: 1,
        report: Report::default(),
    };
    cx.pass(revert.mail());
    Ok(())
}

fn step(cx: &mut ServiceCtx<'_>, _: &mut History, mut revert: Revert) -> Result {
    if cx.layout().count() > revert.groups {
        revert.start_again(cx.layout().count());
        cx.pass(revert.mail());
        return Ok(());
    }
    if revert.next.is_none() {
        revert.find_block(cx)?;
    }
    if revert.group > revert.groups {
        cx.reply(&revert.reply_to(), Ok(revert.report.encode().into()));
        return Ok(());
    }
    if let Some((from, part)) = revert.next.zip(revert.part_of(&revert.block)) {
        let page = cx.read_as(&to_block(&revert.block), |cx| cx.rows::<Edit>(from, PAGE_EDITS))?;
        revert.read_page(cx.rules, part, page);
    }
    match revert.site.name.clone() {
        _ if revert.undos.is_empty() => cx.pass(revert.mail()),
        None => cx.pass(revert.envelope(revert.region)),
        Some(name) => {
            let relay = Relay { name, code: Revert::CODE, body: revert.encode().into() };
            // The caller hears if the instance has closed.
            cx.pass(Mail { reply_to: revert.reply_to(), ..relay.mail() });
        }
    }
    Ok(())
}

impl Revert {
    /// A new service group has some of the blocks that were read already, and those must not count twice.
    fn start_again(&mut self, groups: u32) {
        self.groups = groups;
        self.group = 1;
        self.block.clear();
        self.next = None;
        self.trails.clear();
        if self.is_preview {
            self.report = Report::default();
        } else {
            self.report.forget_skipped();
        }
    }

    fn reply_to(&self) -> ReplyTo {
        ReplyTo::Outside { key: self.caller.clone() }
    }

    pub(super) fn mail(&self) -> Mail {
        // A split can move the block to another group.
        let mail = Mail::new::<History, _>(&self.block, self);
        if self.next.is_some() { mail } else { mail.in_group(self.group) }
    }

    pub(super) fn envelope(&self, region: u32) -> Envelope {
        let envelope = Envelope::to_region(region, Step::Revert, Self::CODE, self.encode().into(), Fallback::default());
        Envelope { search: Some(Search::from(region)), ..envelope }
    }

    /// The cells of a block that are in the area.
    fn part_of(&self, key: &str) -> Option<CellRect> {
        let (map, cells) = block_of(key)?;
        let part = CellRect::from(self.area).intersection(cells.into());
        (map == self.site.serial && part.area() > 0).then_some(part)
    }

    /// Moves on to the next block with edits of the player in the area, or towards it.
    fn find_block(&mut self, cx: &ServiceCtx<'_>) -> Result {
        let keys = keys_with(cx, self.player, &self.block, ROWS_READ_MAX)?;
        for key in &keys {
            self.block.clone_from(key);
            if let Some(part) = self.part_of(key) {
                self.next = Some(Position::first_of(part.first.into()));
                return Ok(());
            }
        }
        if keys.len() < ROWS_READ_MAX {
            self.group += 1;
            self.block.clear();
        }
        Ok(())
    }

    fn read_page(&mut self, rules: &Rules, part: CellRect, page: Vec<Edit>) {
        self.next = match page.get(PAGE_EDITS - 1) {
            Some(last) if last.cell.y <= part.last[1] => {
                let needs_older = last.time >= self.from && part.contains(last.cell.into());
                Some(Position { order: if needs_older { last.order - 1 } else { 0 }, ..last.position() })
            }
            Some(_) | None => None,
        };
        for edit in page.into_iter().filter(|edit| part.contains(edit.cell.into())) {
            self.read(rules, edit);
        }
        if self.next.is_none() {
            self.finish_cell(rules);
        }
    }

    fn read(&mut self, rules: &Rules, edit: Edit) {
        if self.trails.last().is_some_and(|trail| trail.cell != edit.cell) {
            self.finish_cell(rules);
        }
        if self.trails.last().is_none_or(|trail| trail.layer != edit.layer) {
            self.trails.push(Trail { cell: edit.cell, layer: edit.layer, ..Trail::default() });
        }
        let trail = self.trails.last_mut().expect("it has just been added");
        if edit.is_by_game {
            trail.is_interrupted = true;
        } else if edit.undoes > 0 {
            trail.cancelled += edit.undoes;
        } else if trail.cancelled > 0 {
            trail.cancelled -= 1;
        } else if edit.by != self.player {
            trail.others_at = trail.others_at.max(Some(edit.time));
            trail.is_interrupted = true;
        } else if edit.time >= self.from {
            let is_in_period = edit.time <= self.until;
            trail.extend(rules, edit);
            trail.is_buried |= trail.is_interrupted && is_in_period;
        }
    }

    fn finish_cell(&mut self, rules: &Rules) {
        let trails = std::mem::take(&mut self.trails);
        let others_at = trails.iter().filter_map(|trail| trail.others_at).max();
        for Trail { cell, layer, mut run, is_buried, .. } in trails {
            run.take_if(|run| run.oldest.time > self.until || run.oldest.before == run.newest.after);
            if layer == OCCUPANCY {
                if let Some(run) = run {
                    self.undo_occupants(rules, &run);
                }
                continue;
            }
            // Another player's floor or chest can stand on ground that the player has changed.
            let is_built_on = run.take_if(|run| others_at > Some(run.newest.time)).is_some();
            if is_buried || is_built_on {
                self.report.note(rules, Outcome::ChangedLater, cell, layer, None);
            }
            if let Some(Run { newest, oldest, edits }) = run {
                self.undos.push(Undo { cell, layer, present: newest.after, earlier: oldest.before, edits });
            }
        }
    }

    /// An entity counts once, at the first of its cells in the area.
    fn undo_occupants(&mut self, rules: &Rules, Run { newest, oldest, .. }: &Run) {
        let area = CellRect::from(self.area);
        let is_first = |edit: &Edit| {
            edit.footprint.is_some_and(|cells| IVec2::from(area.intersection(cells.into()).first) == edit.cell)
        };
        if !oldest.before.is_empty() && is_first(oldest) {
            self.report.note(rules, Outcome::NotPutBack, oldest.cell, OCCUPANCY, entity_in(&oldest.before));
        }
        if !newest.after.is_empty() && is_first(newest) {
            // An entity belongs to the region of its first cell.
            let cell = newest.footprint.map_or(newest.cell, |cells| cells.position);
            let present = newest.after.clone();
            self.undos.push(Undo { cell, layer: OCCUPANCY, present, earlier: Bytes::new(), edits: 1 });
        }
    }
}

impl Trail {
    /// Adds an older edit of the player to the run, unless another change lies between them.
    fn extend(&mut self, rules: &Rules, edit: Edit) {
        if let Some(Run { oldest, .. }) = &self.run
            && oldest.before != edit.after
        {
            // A patch may have migrated the value. Otherwise the game has changed it.
            let migrated = |stored: &Bytes| rules.migrated_cell(edit.layer, stored).ok();
            self.is_interrupted |= migrated(&edit.after).is_none_or(|after| Some(after) != migrated(&oldest.before));
        }
        if self.is_interrupted {
            return;
        }
        let run = self.run.get_or_insert_with(|| Run { newest: edit.clone(), oldest: edit.clone(), edits: 0 });
        run.oldest = edit;
        run.edits += 1;
    }
}
