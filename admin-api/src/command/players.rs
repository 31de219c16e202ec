//! `marchland admin player`: sends a game master's action, and prints its result.

use std::io::Write;
use std::time::Duration;

use marchland_accounts::{Action, Moderation};
use marchland_proto::cluster::operate_request::What;
use marchland_types::text::printable;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::Instant;

use super::CommandError;
use super::comparison::{CompareArgs, RestoreArgs};
use super::operations::{Ended, Terminal};
use super::output::table;
use crate::operations::{OperateError, ask_counting, random_id};
use crate::status::timestamp;

const TRY_FOR: Duration = Duration::from_secs(20);

#[derive(Clone, Debug, clap::Subcommand)]
pub(super) enum PlayerCommand {
    #[command(flatten)]
    Act(Action),
    /// Show how a character's components and goods differ from those in a backup.
    #[command(after_help = "Example:\n  marchland admin player compare Ada --from backups")]
    Compare(CompareArgs),
    /// Set components of a character to their values in a backup, at once or when it next signs in.
    #[command(after_help = "Example:\n  \
        marchland admin player restore Ada --from backups --backup 7 --component Skills --reason bug\n\n\
        Exit code 0: done or queued. 1: refused, failed, or still running.")]
    Restore(RestoreArgs),
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn moderate<T: DeserializeOwned>(&self, action: Action) -> Result<T, CommandError> {
        // These remove the name that they were given, so a retry cannot find it.
        let removes_target = matches!(&action, Action::Erase { confirm, .. } if !confirm.is_empty())
            || matches!(action, Action::Rename { .. });
        let request = Moderation { id: random_id().ok_or(CommandError::NoEntropy)?, action };
        let request = What::Moderate(serde_json::to_string(&request).map_err(std::io::Error::from)?);
        let mut attempts = 0;
        let reply = match ask_counting(self.cluster, request, Instant::now() + TRY_FOR, &mut attempts).await {
            Err(OperateError::Refused(why)) if removes_target && attempts > 1 => Err(OperateError::Unknown(format!(
                "an attempt may have taken effect, and its retry was refused: {why}"
            ))),
            reply => reply,
        }?;
        let unreadable = |error| OperateError::Unknown(format!("the node's reply cannot be read: {error}"));
        Ok(serde_json::from_str(&reply.moderated).map_err(unreadable)?)
    }

    pub(super) async fn player(&mut self, action: &Action) -> Ended {
        let result: Value = self.moderate(action.clone()).await?;
        self.json |= matches!(action, Action::Export { .. });
        self.print(
            &result,
            match action {
                Action::Find { .. } => found,
                Action::List { .. } => listed,
                Action::Show { .. } => shown,
                Action::History { .. } => history,
                _ => |result| format!("done\n{}", fields(result, "  ")),
            },
        )
    }
}

fn text(value: &Value) -> String {
    printable(&value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// One line for each field that has a value, with nested objects and lists of them indented.
fn fields(object: &Value, indent: &str) -> String {
    let deeper = format!("{indent}  ");
    let line = |(name, value): (&String, &Value)| match (value, name.strip_suffix("_ms").zip(value.as_u64())) {
        (Value::Null, _) => String::new(),
        (_, Some((name, at_ms))) => format!("{indent}{}: {}\n", printable(name), timestamp(at_ms)),
        (Value::Object(_), _) if indent.len() < 4 => {
            format!("{indent}{}:\n{}", printable(name), fields(value, &deeper))
        }
        (Value::Array(all), _) if all.iter().any(Value::is_object) => {
            let lines: String = all.iter().map(|one| format!("{deeper}{}\n", text(one))).collect();
            format!("{indent}{}:\n{lines}", printable(name))
        }
        _ => format!("{indent}{}: {}\n", printable(name), text(value)),
    };
    object.as_object().into_iter().flatten().map(line).collect()
}

fn shown(result: &Value) -> String {
    let mut account = result.clone();
    let characters = account["characters"].take();
    let character = |it: &Value| format!("character {}\n{}", text(&it["name"]), fields(it, "  "));
    fields(&account, "") + &each(&characters).map(character).collect::<String>()
}

fn history(result: &Value) -> String {
    let time = |at_ms: &Value| timestamp(at_ms.as_u64().unwrap_or_default());
    let mut lines = Vec::new();
    for field in ["account", "username"].into_iter().filter(|field| !result[field].is_null()) {
        lines.push(format!("{field}: {}", text(&result[field])));
    }
    for it in each(&result["characters"]) {
        let name = if it["name"].is_null() { "erased".to_owned() } else { text(&it["name"]) };
        lines.push(format!("character {}: {name}", it["id"]));
    }
    for it in each(&result["renames"]) {
        let by = if it["by_player"] == true { "the player" } else { "a game master" };
        lines.push(format!("renamed {}: {} to {}, by {by}", time(&it["at_ms"]), text(&it["from"]), text(&it["to"])));
    }
    let mut rows = table(&["id", "requested", "change", "state", "by", "reason"]);
    for it in each(&result["operations"]) {
        let note = if it["note"] == "" { String::new() } else { format!(" ({})", text(&it["note"])) };
        let state = text(&it["state"]) + &note;
        let [id, change, actor, reason] = ["id", "text", "actor", "reason_text"].map(|field| text(&it[field]));
        rows.add_row([id, time(&it["ordered_ms"]), change, state, actor, reason]);
    }
    lines.push(if rows.is_empty() { "\nstaff have changed nothing".to_owned() } else { format!("\n{rows}") });
    lines.extend(result["next"].as_u64().map(|next| format!("more with --up-to {next}")));
    lines.join("\n") + "\n"
}

fn found(result: &Value) -> String {
    let mut rows = table(&["character", "id", "state", "username", "account"]);
    for it in each(&result["characters"]) {
        let state = ["deleted", "online"].into_iter().find(|state| it[state] == true).unwrap_or("offline");
        rows.add_row([&text(&it["name"]), &text(&it["id"]), state, "", &text(&it["account"])]);
    }
    for it in each(&result["users"]) {
        rows.add_row(["", "", "", &text(&it["username"]), &text(&it["account"])]);
    }
    let rows = if rows.is_empty() { "nothing found".to_owned() } else { rows.to_string() };
    format!("{rows}\n{}", result["warning"].as_str().map_or_else(String::new, |why| printable(why) + "\n"))
}

fn listed(result: &Value) -> String {
    let mut rows = table(&["character", "id", "region", "account", "ban", "mute"]);
    for it in each(&result["players"]) {
        let cells =
            [&it["name"], &it["id"], &it["region"], &it["account"], &it["ban"]["reason"], &it["mute"]["reason"]];
        rows.add_row(cells.map(|cell| if cell.is_null() { String::new() } else { text(cell) }));
    }
    let rows = if rows.is_empty() { "nobody".to_owned() } else { rows.to_string() };
    format!(
        "{rows}\n{}",
        result["next"].as_str().map_or_else(String::new, |next| format!("more with --after {next:?}\n"))
    )
}
