//! `marchland admin ledger`. It calls the commands that every game with assets has.

use std::io::Write;

use clap::{Args, Subcommand, ValueEnum};
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{OutsideCall, ServiceOutcome};
use marchland_types::text::printable;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::CommandError;
use super::operations::{Ended, Terminal, random};
use super::output::{escape_json, table};
use super::services::ServiceCommand;
use crate::operations::OperateError;
use crate::status::timestamp;

const COLUMNS: [&str; 13] = [
    "time",
    "asset",
    "count",
    "change",
    "item",
    "from",
    "to",
    "stage",
    "cause",
    "note",
    "data",
    "from_name",
    "to_name",
];

#[derive(Clone, Debug, Subcommand)]
pub(super) enum LedgerCommand {
    /// Show all that a character owns, wherever it is, the commands that wait for it, and to whom its goods went.
    Owned {
        /// The character's name, or its id in the form id:42.
        #[arg(required_unless_present = "place")]
        name: Option<String>,
        /// Show the holder of this place instead, such as a guild's bank.
        #[arg(long, conflicts_with = "name")]
        place: Option<String>,
    },
    /// List a character's movements, newest first.
    Statement {
        /// The character's name, or its id in the form id:42.
        name: String,
        #[command(flatten)]
        listing: Listing,
    },
    /// Show a unique item's holder and history.
    Item {
        /// The item's id.
        id: u64,
        #[command(flatten)]
        listing: Listing,
    },
    /// Show how much of each asset was minted and burned, by cause.
    Supply {
        /// Show only this asset, with a chart.
        asset: Option<String>,
        /// The time between two points of the chart.
        #[arg(long, value_enum, default_value_t = Period::Hour, requires = "asset")]
        period: Period,
    },
    /// Create goods for a character. Requires the game-master or admin role.
    Grant {
        #[command(flatten)]
        order: Order,
        /// The asset's id.
        asset: String,
        /// How much of it.
        count: u64,
        /// The data of one unique item, as the ledger shows it. [default: that of a new item]
        #[arg(long, value_name = "JSON")]
        data: Option<String>,
    },
    /// Cancel a grant or another command that waits for a sign-in. Requires the game-master or admin role.
    Cancel {
        #[command(flatten)]
        order: Order,
        /// The command's id, from `ledger owned`.
        id: u64,
    },
    /// List the goods that a patch has left without an owner.
    Unclaimed,
    /// Give a parcel of unclaimed goods to a character. Requires the game-master or admin role.
    HandOut {
        #[command(flatten)]
        order: Order,
        /// The parcel's id.
        parcel: u64,
    },
    /// Destroy a character's goods, wherever they are. Requires the game-master or admin role.
    Confiscate {
        #[command(flatten)]
        order: Order,
        /// The asset's id.
        #[arg(required_unless_present = "item")]
        asset: Option<String>,
        /// At most this much of it. [default: all]
        count: Option<u64>,
        /// The id of a unique item, instead of an asset.
        #[arg(long, value_name = "ID", conflicts_with = "asset")]
        item: Option<u64>,
        /// Take them only from this place of `ledger owned`. A shared one, such as a guild's bank, must be named.
        #[arg(long)]
        place: Option<String>,
    },
}

#[derive(Args, Clone, Debug)]
pub(super) struct Listing {
    /// Print at most this many lines.
    #[arg(long, short = 'n', default_value_t = 50)]
    count: usize,
    /// Print CSV for a spreadsheet.
    #[arg(long)]
    csv: bool,
}

#[derive(Args, Clone, Debug)]
pub(super) struct Order {
    /// The character's name, or its id in the form id:42.
    name: String,
    /// Reason to record in the ledger and the audit log.
    #[arg(long, value_parser = super::direct::reason)]
    reason: String,
    /// Repeating the command with this idempotency key shows its result, and runs nothing. [default: a random one]
    #[arg(long, value_name = "KEY")]
    once: Option<String>,
}

impl Order {
    /// A service command on `key`, or else a character command.
    fn call(&self, name: &str, key: Option<&str>, arguments: &Value) -> ServiceCommand {
        ServiceCommand::Call {
            name: name.to_owned(),
            arguments: Some(arguments.to_string()),
            on: key.map(str::to_owned),
            character: key.is_none().then(|| self.name.clone()),
            once: self.once.clone(),
            reason: self.reason.clone(),
        }
    }
}

#[derive(Clone, Copy, Debug, Serialize, ValueEnum)]
pub(super) enum Period {
    Minute,
    Hour,
    Day,
}

#[derive(Serialize, Deserialize)]
struct Page {
    holder: String,
    lines: Vec<Value>,
    #[serde(skip_serializing)]
    next: Option<String>,
    is_trimmed: bool,
    #[serde(default)]
    has_more: bool,
}

#[derive(Serialize, Deserialize)]
struct Unclaimed {
    parcels: Vec<Parcel>,
    #[serde(skip_serializing)]
    next: Option<u64>,
}

#[derive(Serialize, Deserialize)]
struct Parcel {
    id: u64,
    time: u64,
    source: String,
    goods: String,
}

#[derive(Serialize, Deserialize)]
struct Supply {
    assets: Vec<Asset>,
    #[serde(skip_serializing)]
    next: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    chart: Option<Chart>,
}

#[derive(Serialize, Deserialize)]
struct Asset {
    asset: String,
    causes: Vec<Cause>,
}

#[derive(Serialize, Deserialize)]
struct Cause {
    cause: String,
    minted: u64,
    burned: u64,
}

#[derive(Serialize, Deserialize)]
struct Chart {
    times: Vec<u64>,
    series: Vec<Series>,
}

#[derive(Serialize, Deserialize)]
struct Series {
    cause: String,
    values: Vec<f64>,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn ledger(&mut self, command: &LedgerCommand) -> Ended {
        match command {
            LedgerCommand::Owned { name, place } => {
                self.owned(name.as_deref().unwrap_or_default(), place.as_deref()).await
            }
            LedgerCommand::Statement { name, listing } => self.list_lines("ledger.statement", name, listing).await,
            LedgerCommand::Item { id, listing } => self.list_lines("ledger.item", &id.to_string(), listing).await,
            LedgerCommand::Supply { asset, period } => self.supply(asset.as_deref(), *period).await,
            LedgerCommand::Unclaimed => self.unclaimed().await,
            LedgerCommand::HandOut { order, parcel } => {
                let arguments = json!({ "id": parcel, "to": order.name });
                self.service(&order.call("goods.hand_out", Some(&parcel.to_string()), &arguments)).await
            }
            LedgerCommand::Cancel { order, id } => {
                self.service(&order.call("goods.cancel", Some(&order.name), &json!({ "id": id }))).await
            }
            LedgerCommand::Grant { order, asset, count, data: None } => {
                let arguments = json!({ "asset": asset, "count": count, "reason": order.reason });
                self.service(&order.call("goods.grant", None, &arguments)).await
            }
            LedgerCommand::Grant { order, asset, count: 1, data } => {
                let arguments = json!({ "asset": asset, "data": data, "reason": order.reason });
                self.service(&order.call("goods.grant_item", None, &arguments)).await
            }
            LedgerCommand::Grant { .. } => Err(OperateError::Refused("with --data, the count must be 1".into()).into()),
            LedgerCommand::Confiscate { order, asset, count, item, place } => {
                let item = item.map(|id| id.to_string());
                let mut arguments = json!({ "asset": asset, "count": count, "item": item, "reason": order.reason });
                let Some(place) = place else {
                    return self.service(&order.call("goods.confiscate", None, &arguments)).await;
                };
                arguments["place"] = json!(place);
                self.service(&order.call("goods.seize", Some(&order.name), &arguments)).await
            }
        }
    }

    pub(super) async fn ask_ledger<T: DeserializeOwned>(
        &self,
        name: &str,
        key: &str,
        arguments: Value,
    ) -> Result<T, CommandError> {
        let (name, target, arguments) = (name.to_owned(), Some(Target::Key(key.to_owned())), arguments.to_string());
        let call = OutsideCall { idempotency_key: random()?, name, target, arguments, ..OutsideCall::default() };
        let reply = self.ask_service(&What::Call(call)).await?;
        let why = match reply.outcome() {
            ServiceOutcome::NotFound => "the game has no ledger, because it declares no assets",
            ServiceOutcome::Running => "the ledger does not respond",
            _ => &reply.body,
        };
        Ok(serde_json::from_str(&reply.body).map_err(|_| OperateError::Refused(printable(why)))?)
    }

    async fn list_lines(&mut self, name: &str, key: &str, &Listing { count, csv }: &Listing) -> Ended {
        let mut all: Page = self.ask_ledger(name, key, json!({})).await?;
        while all.lines.len() < count && all.next.is_some() {
            let Page { lines, next, .. } = self.ask_ledger(name, key, json!({ "before": all.next })).await?;
            all.lines.extend(lines);
            all.next = next;
        }
        all.has_more = all.next.is_some() || all.lines.len() > count;
        all.lines.truncate(count);
        if all.has_more && !self.json {
            marchland_types::output::error_line(format_args!("these are the newest {count} lines; -n shows more"));
        }
        self.print(&all, if csv { as_csv } else { as_table })
    }

    async fn unclaimed(&mut self) -> Ended {
        let mut all = Unclaimed { parcels: Vec::new(), next: Some(0) };
        while all.next.is_some() {
            let Unclaimed { parcels, next } =
                self.ask_ledger("goods.unclaimed", "", json!({ "from": all.next })).await?;
            all.parcels.extend(parcels);
            all.next = next;
        }
        self.print(&all, |all| {
            let mut rows = table(&["parcel", "time", "source", "goods"]);
            for Parcel { id, time, source, goods } in &all.parcels {
                rows.add_row([id.to_string(), timestamp(*time), printable(source), printable(goods)]);
            }
            if all.parcels.is_empty() { "no goods are unclaimed\n".into() } else { format!("{rows}\n") }
        })
    }

    async fn supply(&mut self, asset: Option<&str>, period: Period) -> Ended {
        let mut all = Supply { assets: Vec::new(), next: Some(String::new()), chart: None };
        while all.next.is_some() {
            let Supply { assets, next, .. } = self.ask_ledger("ledger.supply", "", json!({ "from": all.next })).await?;
            all.assets.extend(assets.into_iter().filter(|it| asset.is_none_or(|wanted| it.asset == wanted)));
            all.next = next;
        }
        if asset.is_some() {
            all.chart = self.ask_ledger("ledger.chart", "", json!({ "asset": asset, "period": period })).await?;
        }
        self.print(&all, describe_supply)
    }
}

fn cells(line: &Value, text: fn(&str) -> String) -> [String; COLUMNS.len()] {
    COLUMNS.map(|column| match &line[column] {
        Value::Null => String::new(),
        // It must stay JSON, because `grant --data` takes it.
        Value::String(json) if column == "data" => text(&escape_json(json)),
        Value::String(cell) => text(cell),
        time if column == "time" => timestamp(time.as_u64().unwrap_or_default()),
        number => number.to_string(),
    })
}

fn as_table(page: &Page) -> String {
    let mut rows = table(&COLUMNS[..COLUMNS.len() - 2]);
    for mut line in page.lines.iter().cloned() {
        for (end, name) in [("from", "from_name"), ("to", "to_name")] {
            if line[name].is_string() {
                line[end] = line[name].take();
            }
        }
        rows.add_row(&cells(&line, printable)[..COLUMNS.len() - 2]);
    }
    let trimmed = if page.is_trimmed && !page.has_more { "older lines are no longer kept\n" } else { "" };
    format!("holder: {}\n{rows}\n{trimmed}", printable(&page.holder))
}

fn as_csv(page: &Page) -> String {
    // A spreadsheet would run a formula, and round a long id.
    let inert = |cell: &str| {
        let is_risky =
            cell.trim_start().starts_with(['=', '+', '-', '@']) || cell.len() > 15 && cell.parse::<u64>().is_ok();
        format!("{}{}", if is_risky { "'" } else { "" }, printable(cell))
    };
    let mut out = csv::WriterBuilder::new().quote_style(csv::QuoteStyle::NonNumeric).from_writer(Vec::new());
    for row in [COLUMNS.map(str::to_owned)].into_iter().chain(page.lines.iter().map(|line| cells(line, inert))) {
        out.write_record(row).expect("all rows have the same length");
    }
    String::from_utf8_lossy(&out.into_inner().unwrap_or_default()).into_owned()
}

fn describe_supply(Supply { assets, chart, .. }: &Supply) -> String {
    let mut rows = table(&["asset", "cause", "minted", "burned"]);
    for Asset { asset, causes } in assets {
        rows.add_rows(
            causes.iter().map(|it| [asset.clone(), printable(&it.cause), it.minted.to_string(), it.burned.to_string()]),
        );
    }
    let Some(Chart { times, series }) = chart else { return format!("{rows}\n") };
    let mut lines = table(&[
        "cause",
        &format!("minted minus burned, from {}", timestamp(times.first().copied().unwrap_or(0))),
        "now",
    ]);
    lines.add_rows(
        series
            .iter()
            .map(|it| [printable(&it.cause), sparkline(&it.values), it.values.last().unwrap_or(&0.0).to_string()]),
    );
    format!("{rows}\n\n{lines}\n")
}

fn sparkline(values: &[f64]) -> String {
    let [low, high] = [f64::min, f64::max].map(|pick| values.iter().copied().fold(0.0, pick));
    let bars = Vec::from_iter('▁'..='█');
    values.iter().map(|value| bars[((value - low) / (high - low).max(1.0) * 7.0).round() as usize]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text_in_a_spreadsheet_and_a_terminal() {
        let line = json!({ "change": -3, "item": "9007199254740993", "cause": "\u{1b}[2J", "note": " =A1,\"b\"" });
        let page = Page { holder: String::new(), lines: vec![line], next: None, is_trimmed: false, has_more: false };
        let text = as_csv(&page);
        let row = csv::Reader::from_reader(text.as_bytes()).records().next().unwrap().unwrap();
        assert_eq!([&row[3], &row[4], &row[9]], ["-3", "'9007199254740993", "' =A1,\"b\""]);
        assert!(!text.contains('\u{1b}') && !as_table(&page).contains('\u{1b}'));
    }

    #[test]
    fn an_items_data_stays_json() {
        let data = json!({ "text": "\u{1b}\u{9b}\u{202e}\n" });
        let shown = cells(&json!({ "data": data.to_string() }), printable).concat();
        assert!(shown.is_ascii());
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), data);
    }

    #[test]
    fn a_chart_spans_its_values_and_zero() {
        assert_eq!([&[0.0, 3.0, 7.0][..], &[0.0, -70.0], &[0.0]].map(sparkline), ["▁▄█", "█▁", "▁"]);
    }
}
