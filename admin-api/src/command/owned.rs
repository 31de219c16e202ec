//! `marchland admin ledger owned`: what a character owns, what waits for it, and where its goods went.

use std::io::Write;

use marchland_types::text::printable;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::operations::{Ended, Terminal};
use super::output::table;
use crate::status::timestamp;

/// Each covers up to about 4,000 lines.
const TRAIL_PAGES_MAX: usize = 25;

/// The command's document, and also a page of each of its three calls.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Report {
    holder: String,
    name: String,
    goods: Vec<Holding>,
    commands: Vec<Queued>,
    receivers: Vec<Receiver>,
    /// The ledger has deleted old lines.
    is_trimmed: bool,
    /// It has older lines than those that were read.
    has_more: bool,
    #[serde(skip_serializing)]
    next: serde_json::Value,
}

#[derive(Serialize, Deserialize)]
struct Holding {
    place: String,
    place_name: String,
    is_own: bool,
    asset: String,
    count: u64,
    item: Option<String>,
    data: Option<String>,
    is_bound: bool,
}

#[derive(Serialize, Deserialize)]
struct Queued {
    id: u64,
    name: String,
    arguments: String,
    by: String,
}

#[derive(Serialize, Deserialize)]
struct Receiver {
    holder: String,
    name: String,
    place: Option<String>,
    asset: String,
    count: u64,
    cause: String,
    time: u64,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn owned(&mut self, name: &str, place: Option<&str>) -> Ended {
        let mut all: Report = self.ask_ledger("goods.owned", name, json!({ "place": place })).await?;
        while !all.next.is_null() {
            all.add(self.ask_ledger("goods.owned", name, json!({ "place": place, "from": all.next })).await?);
        }
        all.next = json!(place.is_none().then_some(0));
        while !all.next.is_null() {
            all.add(self.ask_ledger("goods.queued", name, json!({ "from": all.next })).await?);
        }
        for _ in 0..TRAIL_PAGES_MAX {
            all.add(self.ask_ledger("ledger.trail", name, json!({ "holder": all.holder, "before": all.next })).await?);
            all.has_more = !all.next.is_null();
            if !all.has_more {
                break;
            }
        }
        self.print(&all, Report::describe)
    }
}

impl Report {
    fn add(&mut self, page: Self) {
        self.next = page.next;
        self.is_trimmed = page.is_trimmed;
        self.goods.extend(page.goods);
        self.commands.extend(page.commands);
        for new in page.receivers {
            match self
                .receivers
                .iter_mut()
                .find(|it| it.holder == new.holder && it.asset == new.asset && it.cause == new.cause)
            {
                Some(known) => known.count = known.count.saturating_add(new.count),
                None => self.receivers.push(new),
            }
        }
    }

    fn describe(&self) -> String {
        let goods = self.goods.iter().map(|it| {
            let owner = if it.is_own { "" } else { " (shared)" };
            let bound = it.is_bound.then(|| "bound".to_owned());
            let item = Vec::from_iter([it.item.clone(), bound, it.data.clone()].into_iter().flatten()).join(" ");
            [it.asset.clone(), it.count.to_string(), format!("{}{owner}", it.place_name), it.place.clone(), item]
        });
        let commands =
            self.commands.iter().map(|it| [it.id.to_string(), it.name.clone(), it.arguments.clone(), it.by.clone()]);
        let receivers = self.receivers.iter().map(|it| {
            let place = it.place.clone().unwrap_or_default();
            [it.asset.clone(), it.count.to_string(), it.name.clone(), it.cause.clone(), timestamp(it.time), place]
        });
        [
            format!("{} ({})\n", printable(&self.name), printable(&self.holder)),
            section("goods", ["asset", "count", "where", "place", "item"], goods),
            section("commands that wait for a sign-in", ["id", "command", "arguments", "by"], commands),
            section("goods that went to others", ["asset", "count", "to", "cause", "last", "place"], receivers),
            if self.is_trimmed || self.has_more { "older movements are not included\n" } else { "" }.to_owned(),
        ]
        .concat()
    }
}

fn section<const N: usize>(
    title: &str,
    columns: [&str; N],
    rows: impl ExactSizeIterator<Item = [String; N]>,
) -> String {
    if rows.len() == 0 {
        return format!("\n{title}: none\n");
    }
    format!("\n{title}:\n{}\n", table(&columns).add_rows(rows.map(|row| row.map(|cell| printable(&cell)))))
}
