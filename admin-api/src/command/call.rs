//! `marchland admin call`: arguments and output.

use std::fmt::Write as _;
use std::io::Write;
use std::time::Duration;

use clap::Args;
use marchland_types::text::printable;
use serde_json::Value;
use tokio::time::Instant;

use super::direct::reason;
use super::operations::{Ended, Terminal};
use crate::call::{Call, Outcome, RegionResult, Report};
use crate::operations::ask_until;

#[derive(Clone, Debug, Args)]
pub(super) struct CallArgs {
    /// Name of the command, or a numeric code for `Game::order`. Omit it to list the game's commands.
    pub(super) name: Option<String>,
    /// Arguments, as JSON. With a numeric code, any text, which is passed as it is.
    #[arg(value_name = "JSON", allow_negative_numbers = true)]
    arguments: Option<String>,
    /// Run the command for this character, which must be online.
    #[arg(long, value_name = "NAME_OR_ID")]
    character: Option<String>,
    /// Run the command only in this region.
    #[arg(long)]
    region: Option<u32>,
    /// Run the command only on this map. The main one is `world`.
    #[arg(long, value_name = "NAME", conflicts_with = "region")]
    map: Option<String>,
    /// Reason to record in the audit log.
    #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
    reason: String,
    /// How long to wait for the regions, in seconds.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
    timeout_s: u64,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn maps(&mut self, close: Option<&str>, open: Option<&str>) -> Ended {
        let (cluster, end) = (self.cluster, Instant::now() + Duration::from_secs(30));
        for (map, is_closed) in close.map(|map| (map, true)).into_iter().chain(open.map(|map| (map, false))) {
            let arguments = serde_json::json!({ "map": map, "is_closed": is_closed }).to_string();
            crate::kept::in_services(&|what| ask_until(cluster, what, end), "instance.close_map", arguments).await?;
        }
        let maps = crate::call::maps::list(&|what| ask_until(cluster, what, end)).await?;
        self.print(&std::collections::BTreeMap::from([("maps", maps)]), |all| {
            let maps = &all["maps"];
            let mut rows = super::output::table(&["map", "region", "players"]);
            for map in maps {
                let region = map.region.map_or("not visited yet".into(), |region| region.to_string());
                rows.add_row([
                    printable(&map.name),
                    region,
                    if map.is_closed { "closed".into() } else { map.players.to_string() },
                ]);
            }
            if maps.is_empty() { "the game has only its main map\n".into() } else { format!("{rows}\n") }
        })
    }

    pub(super) async fn call(&mut self, args: &CallArgs) -> Ended {
        let mut call = Call::new(args.name.as_deref(), args.arguments.as_deref(), args.character.as_deref())?;
        (call.region, call.map, call.reason) = (args.region, args.map.clone(), args.reason.clone());
        let (cluster, end) = (self.cluster, Instant::now() + Duration::from_secs(args.timeout_s));
        let report = call.run(|what| ask_until(cluster, what, end)).await?;
        self.print(&report, if args.name.is_some() { results } else { commands })?;
        Ok(if report.outcome == Outcome::Done { super::Outcome::Well } else { super::Outcome::Wrong })
    }
}

fn results(report: &Report) -> String {
    if report.results.is_empty() {
        return format!("{}\n", report.error.as_deref().unwrap_or_default());
    }
    report.results.iter().map(|result| printable(&line(result)) + "\n").collect()
}

fn line(result: &RegionResult) -> String {
    let error = result.error.as_deref().unwrap_or_default();
    let text = match (result.outcome, &result.result) {
        (Outcome::Done, Some(Value::Null)) => "done".to_owned(),
        (Outcome::Done, Some(Value::String(text))) if text.is_empty() => "done".to_owned(),
        (Outcome::Done, Some(Value::String(text))) => format!("done: {text}"),
        (Outcome::Done, Some(json)) => format!("done: {json}"),
        (Outcome::Done, None) => format!("done: 0x{}", result.result_hex.as_deref().unwrap_or_default()),
        (Outcome::NotOnline, _) => error.to_owned(),
        (Outcome::Refused, _) => format!("refused: {error}"),
        (Outcome::Panicked, _) => format!("the command panicked and had no effect: {error}"),
        (Outcome::NotRun, _) => format!("not run: {error}"),
        (Outcome::Unknown, _) => format!("outcome unknown, check before you repeat the command: {error}"),
    };
    let region = result.region.map_or_else(String::new, |region| format!("region {region}: "));
    format!("{region}{text}{}", if result.truncated { " (truncated)" } else { "" })
}

/// One usage line for each command.
fn commands(report: &Report) -> String {
    let Some(Value::Array(commands)) = report.results.first().and_then(|first| first.result.as_ref()) else {
        return results(report);
    };
    let mut text = String::from(if commands.is_empty() { "the game has no named admin commands\n" } else { "" });
    for command in commands {
        let mut usage = command["name"].as_str().unwrap_or_default().to_owned();
        if command["arguments"].as_object().is_some_and(|fields| !fields.is_empty()) {
            // Writing to a String cannot fail.
            let _ = write!(usage, " '{}'", command["arguments"]);
        }
        if command["character"] == true {
            usage += " --character NAME_OR_ID";
        }
        text += &(printable(&usage) + "\n");
    }
    text
}
