//! Commands that change the world by themselves: `map`, `character seed`, `region skip-entry` and a plain
//! `region move`. They also work on worlds that cannot run operations.
//!
//! The node that makes a change records it (`audit.rs`). These commands describe the change afterwards to learn the
//! record's id. Only if the node is too old to record it does that description become the record.

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::{EntrySkipped, OperationOrder, RegionMove};
use marchland_types::limits::ORDER_TEXT_MAX_BYTES;
use marchland_types::{LogIndex, NodeId, RegionId};
use serde::Serialize;

use super::Outcome;
use super::operations::{Ended, Terminal, random};
use super::output::{bar, ground, made, put, told, went};
use crate::audit::{record_of, record_of_map};
use crate::map::{WorldMap, change_map, move_border, world_map};
use crate::operations;
use crate::relocate::move_owner;
use crate::seed::seed;
use crate::skip::skip_entry;

#[derive(Clone, Debug, Args)]
pub(super) struct MapArgs {
    /// File with the new map: the output of `map --json`, with edited edges. Rejected if the map has changed since that
    /// output was printed.
    #[arg(long, value_name = "PATH", conflicts_with_all = ["border", "by"])]
    pub(super) change: Option<PathBuf>,
    /// Two regions that share a whole edge. The edge moves again each time you run the command.
    #[arg(long, value_name = "REGION,REGION", value_parser = two_regions, requires = "by")]
    pub(super) border: Option<[RegionId; 2]>,
    /// Distance in metres: positive moves east or south, negative moves west or north.
    #[arg(long, value_name = "METRES", requires = "border", allow_negative_numbers = true)]
    by: Option<f32>,
    /// How long to wait for regions to apply the new map, in seconds.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(1..=3600))]
    timeout_s: u64,
    /// Reason to record in the audit log.
    #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
    reason: String,
}

/// Two region numbers with a comma between them.
fn two_regions(text: &str) -> Result<[RegionId; 2], String> {
    let numbers = text.split_once(',').and_then(|(a, b)| Some([a.trim().parse().ok()?, b.trim().parse().ok()?]));
    numbers.map(|numbers| numbers.map(RegionId)).ok_or_else(|| "expected two region numbers, such as 5,6".to_owned())
}

/// Refuses a reason that the audit log would refuse, while nothing is changed yet.
pub(super) fn reason(text: &str) -> Result<String, String> {
    let fits = text.len() <= ORDER_TEXT_MAX_BYTES && !text.contains(char::is_control);
    fits.then(|| text.to_owned())
        .ok_or_else(|| format!("it must be printable text of at most {ORDER_TEXT_MAX_BYTES} bytes"))
}

/// A command's answer, with its place in the audit log.
#[derive(Serialize)]
struct Recorded<'a, T> {
    #[serde(flatten)]
    answer: &'a T,
    #[serde(skip_serializing_if = "Option::is_none")]
    operation: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_recorded: Option<String>,
}

impl<W: Write> Terminal<'_, W> {
    /// Prints the answer, with the record of its change if there was one. A missing record does not fail it.
    async fn conclude<T: Serialize>(
        &mut self,
        answer: &T,
        people: fn(&T) -> String,
        record: Option<OperationOrder>,
    ) -> Ended {
        let Some(record) = record else { return self.print(answer, people) };
        let recorded = operations::record(self.cluster, OperationOrder { key: random()?, ..record }).await;
        let mut text = people(answer);
        text += &match &recorded {
            Ok(id) => format!("recorded as operation {id}\n"),
            Err(why) => format!("not recorded in the audit log yet: {why}\n"),
        };
        let answer = Recorded { answer, operation: recorded.clone().ok(), not_recorded: recorded.err() };
        put(self.out, self.json, &answer, |_| text)?;
        Ok(Outcome::Well)
    }

    pub(super) async fn seed(&mut self, count: u64, prefix: &str) -> Ended {
        let bar = bar(self.json, count);
        let seeded = seed(self.cluster, count, prefix, |made| bar.set_position(made)).await?;
        bar.finish_and_clear();
        self.conclude(&seeded, made, Some(record_of(What::Characters(seeded.count), ""))).await
    }

    pub(super) async fn move_owner(&mut self, region: u32, to: Option<u32>) -> Ended {
        let moved = move_owner(self.cluster, RegionId(region), to.map(NodeId)).await?;
        let what = What::Moved(RegionMove { region, to: moved.to, from: moved.from });
        self.conclude(&moved, went, (moved.from != moved.to).then(|| record_of(what, ""))).await
    }

    pub(super) async fn skip_entry(&mut self, region: u32, index: u64, reason: &str) -> Ended {
        let skipped = skip_entry(self.cluster, RegionId(region), LogIndex(index), reason).await?;
        self.conclude(&skipped, told, Some(record_of(What::Skipped(EntrySkipped { region, index }), reason))).await
    }

    pub(super) async fn map(&mut self, args: &MapArgs) -> Ended {
        let from_file = args.change.as_deref().map(WorldMap::from_file).transpose()?;
        let before = world_map(self.cluster).await?;
        let wanted = match (from_file, args.border, args.by) {
            (Some(map), ..) => map,
            (None, Some([a, b]), Some(by_m)) => move_border(&before, a, b, by_m)?,
            _ => return self.print(&before, ground),
        };
        let regions = wanted.regions.len() as u64;
        let bar = bar(self.json, regions);
        let waits = |waiting: u32| bar.set_position(regions.saturating_sub(waiting.into()));
        let cluster = self.cluster.with_reason(&args.reason);
        let after = change_map(&cluster, &wanted, Duration::from_secs(args.timeout_s), waits).await;
        bar.finish_and_clear();
        let after = after?;
        let record = (before.regions != after.regions).then(|| record_of_map(&before.regions, &after, &args.reason));
        self.conclude(&after, ground, record).await?;
        Ok(if after.waiting > 0 { Outcome::Wrong } else { Outcome::Well })
    }
}
