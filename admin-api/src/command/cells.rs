//! `marchland admin cells`. It calls the commands that every game with layers has.

use std::cmp::Reverse;
use std::io::Write;

use clap::{Args, Subcommand};
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{OutsideCall, ServiceOutcome};
use marchland_types::text::printable;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::operations::{Ended, Terminal, random};
use super::output::table;
use super::{CommandError, Outcome};
use crate::backup::{parse_time, timestamp};
use crate::operations::OperateError;

/// Each takes a quarter of a minute. A revert of many edits can need minutes.
const WAITS_MAX: usize = 40;
/// The corners of an area are clamped to this, so that its size fits an `i32`. No map comes near it.
const CORNER_MAX: i32 = i32::MAX / 2;

#[derive(Clone, Debug, Subcommand)]
pub(super) enum CellsCommand {
    /// Show which players have changed a cell, newest first.
    History {
        /// The cell.
        #[arg(value_name = "X,Y", value_parser = cell, allow_hyphen_values = true)]
        cell: Cell,
        #[command(flatten)]
        site: Site,
        /// Print at most this many edits.
        #[arg(long, short = 'n', default_value_t = 50)]
        count: usize,
    },
    /// Undo a player's edits in an area, unless others have changed the cells since. Goods do not move. Requires the
    /// game-master or admin role.
    #[command(after_help = "Example:\n  \
        marchland admin cells revert Ada --area 90,90:140,120 --since '2h ago' --dry-run\n\n\
        Exit code 0: finished. 1: refused, or some cells were unavailable. It is safe to repeat.")]
    Revert {
        /// The character's name, or its id in the form id:42.
        name: String,
        /// Two opposite corners, which it includes.
        #[arg(long, value_name = "X,Y:X,Y", value_parser = area, allow_hyphen_values = true)]
        area: Area,
        /// The start of the period, such as '2h ago' or 2027-01-31T14:05:00Z. [default: that of the history]
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        since: Option<u64>,
        /// Its end. The player's later edits of the same cells are undone too. [default: now]
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        until: Option<u64>,
        #[command(flatten)]
        site: Site,
        /// Show what it would do, and change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Reason to record in the audit log.
        #[arg(long, value_parser = super::direct::reason, required_unless_present = "dry_run")]
        reason: Option<String>,
    },
}

#[derive(Args, Clone, Debug)]
pub(super) struct Site {
    /// A further map, or the template of --instance. [default: the main map]
    #[arg(long)]
    map: Option<String>,
    /// The id of an instance.
    #[arg(long, value_name = "ID", requires = "map")]
    instance: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Cell {
    x: i32,
    y: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(super) struct Area {
    position: Cell,
    size: Cell,
}

fn cell(text: &str) -> Result<Cell, &'static str> {
    let parse = |(x, y): (&str, &str)| Some(Cell { x: x.trim().parse().ok()?, y: y.trim().parse().ok()? });
    text.split_once(',').and_then(parse).ok_or("expected a cell such as 102,40")
}

fn area(text: &str) -> Result<Area, &'static str> {
    let (first, second) = text.split_once(':').ok_or("expected two corners such as 90,90:140,120")?;
    let clamp = |coordinate: i32| coordinate.clamp(-CORNER_MAX, CORNER_MAX);
    let corner = |text: &str| cell(text).map(|Cell { x, y }| Cell { x: clamp(x), y: clamp(y) });
    let (first, second) = (corner(first)?, corner(second)?);
    let side = |a: i32, b: i32| (a - b).abs() + 1;
    Ok(Area {
        position: Cell { x: first.x.min(second.x), y: first.y.min(second.y) },
        size: Cell { x: side(first.x, second.x), y: side(first.y, second.y) },
    })
}

#[derive(Default, Serialize, Deserialize)]
struct History {
    edits: Vec<Edit>,
    #[serde(skip_serializing)]
    next: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Edit {
    time: u64,
    character: Value,
    name: String,
    layer: String,
    before: String,
    after: String,
    is_revert: bool,
}

#[derive(Serialize, Deserialize)]
struct Report {
    outcomes: Vec<Tally>,
    #[serde(default)]
    dry_run: bool,
}

#[derive(Serialize, Deserialize)]
struct Tally {
    outcome: String,
    count: u64,
    first: Vec<Listed>,
}

#[derive(Serialize, Deserialize)]
struct Listed {
    cell: Cell,
    layer: String,
    entity: Option<String>,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn cells(&mut self, command: &CellsCommand) -> Ended {
        match command {
            CellsCommand::History { cell, site, count } => self.cell_history(*cell, site, *count).await,
            CellsCommand::Revert { name, area, since, until, site, dry_run, reason } => {
                // A time from the history must include its edit.
                let from = since.map(|ms| ms - ms % 1000);
                let arguments =
                    json!({ "area": area, "from": from, "until": until, "map": site.map, "instance": site.instance });
                let cluster = &self.cluster.with_reason(reason.as_deref().unwrap_or_default());
                let with_reason = Terminal { cluster, json: self.json, out: &mut *self.out };
                let command = if *dry_run { "cells.preview" } else { "cells.revert" };
                let mut report: Report = with_reason.ask_history(command, name, &arguments).await?;
                report.dry_run = *dry_run;
                self.print(&report, describe_report)?;
                let is_incomplete = report.outcomes.iter().any(|tally| tally.outcome == "Unavailable");
                Ok(if is_incomplete { Outcome::Wrong } else { Outcome::Well })
            }
        }
    }

    async fn cell_history(&mut self, cell: Cell, site: &Site, count: usize) -> Ended {
        let mut all = History::default();
        // The pages go layer by layer, so the newest edit can be on any.
        loop {
            let arguments = json!({ "cell": cell, "map": site.map, "instance": site.instance, "before": all.next });
            let History { edits, next } = self.ask_history("cells.history", "", &arguments).await?;
            all.edits.extend(edits);
            all.next = next;
            if all.next.is_none() {
                break;
            }
        }
        all.edits.sort_by_key(|edit| Reverse(edit.time));
        if all.edits.len() > count && !self.json {
            marchland_types::output::error_line(format_args!("these are the newest {count} edits; -n shows more"));
        }
        all.edits.truncate(count);
        self.print(&all, describe_history)
    }

    async fn ask_history<T: DeserializeOwned>(
        &self,
        name: &str,
        key: &str,
        arguments: &Value,
    ) -> Result<T, CommandError> {
        let call = What::Call(OutsideCall {
            idempotency_key: random()?,
            name: name.to_owned(),
            target: Some(Target::Key(key.to_owned())),
            arguments: arguments.to_string(),
            ..OutsideCall::default()
        });
        for _ in 0..WAITS_MAX {
            let reply = self.ask_service(&call).await?;
            let why = match reply.outcome() {
                ServiceOutcome::Running | ServiceOutcome::Busy | ServiceOutcome::Queued => {
                    marchland_types::output::error_line(format_args!("{name} is still running"));
                    continue;
                }
                ServiceOutcome::Done => match serde_json::from_str(&reply.body) {
                    Ok(result) => return Ok(result),
                    Err(error) => format!("the result cannot be read: {error}"),
                },
                ServiceOutcome::NotFound => "the game has no layers".to_owned(),
                ServiceOutcome::Refused | ServiceOutcome::Invalid | ServiceOutcome::Failed => printable(&reply.body),
            };
            return Err(OperateError::Refused(why).into());
        }
        Err(OperateError::Unknown(format!("{name} continues once its regions respond: see `health`")).into())
    }
}

fn describe_history(history: &History) -> String {
    if history.edits.is_empty() {
        return "the history has no edit of this cell\n".into();
    }
    let mut rows = table(&["time", "player", "layer", "before", "after"]);
    for Edit { time, name, layer, before, after, is_revert, .. } in &history.edits {
        let player = if *is_revert { format!("revert of {name}") } else { name.clone() };
        rows.add_row([timestamp(*time), printable(&player), printable(layer), printable(before), printable(after)]);
    }
    format!("{rows}\n")
}

fn describe_report(Report { outcomes, dry_run }: &Report) -> String {
    let mut lines = Vec::new();
    for Tally { outcome, count, first } in outcomes {
        let meaning = match outcome.as_str() {
            "Restored" => "cells restored",
            "Removed" => "entities removed",
            "ChangedLater" => "cells skipped, because they were changed later",
            "HoldsGoods" => "entities kept, because they hold goods",
            "NotPutBack" => "entities that the player removed or moved, which are not put back",
            "Unavailable" => "skipped, because their land was busy (repeat the command)",
            "Failed" => "cells skipped, because the rules lack their layer or place, or refuse their earlier value",
            other => other,
        };
        lines.push(format!("{meaning}: {count}"));
        for Listed { cell: Cell { x, y }, layer, entity } in first {
            let what = entity.as_ref().map_or_else(|| layer.clone(), |id| format!("entity {id}"));
            lines.push(format!("  {x},{y} {what}"));
        }
        if *count > first.len() as u64 {
            lines.push(format!("  and {} more", count - first.len() as u64));
        }
    }
    if outcomes.is_empty() {
        lines.push("the player has no edits to undo in this area and period".into());
    }
    if *dry_run {
        lines.push("this was a preview, and nothing has changed".into());
    }
    lines.iter().map(|line| printable(line) + "\n").collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_area_includes_both_corners_in_any_order() {
        let expected = Area { position: Cell { x: -2, y: 5 }, size: Cell { x: 13, y: 1 } };
        assert_eq!(["-2,5:10,5", "10, 5:-2, 5"].map(area), [Ok(expected); 2]);
        assert_eq!(area("-2147483648,0:2147483647,0").unwrap().size.x, i32::MAX);
        assert!(["1,2", "1,2:3", "1,2:3,4,5", "1.5,2:3,4"].iter().all(|text| area(text).is_err()));
    }

    #[test]
    fn the_largest_area_still_covers_the_map() {
        let Area { position, size } = area("-2147483648,0:2147483647,2147483647").unwrap();
        assert_eq!((position.x, position.x + size.x - 1), (-1_073_741_823, 1_073_741_823));
        assert_eq!((position.y, position.y + size.y - 1), (0, 1_073_741_823));
    }
}
