//! `marchland admin entity`, `region resources`, `service keys` and `service show`: sends a query of the inspector,
//! and prints its pages.

use std::io::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use marchland_proto::cluster::operate_request::What;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::operations::{Ended, Terminal};
use super::output::{escape_json, put, table};
use super::{CommandError, Outcome};
use crate::health::time;
use crate::inspect::{LIMIT_MAX, Page, Query, Subject, Unanswered};
use crate::operations::{OperateError, ask_until};

const TRY_FOR: Duration = Duration::from_secs(15);
/// Of a value in a table or on one line. `show` and `--json` print all of it.
const WIDTH_MAX: usize = 100;
/// What a component leaves of a line for each of the game's later ones.
const COMPONENT_WIDTH_MIN: usize = 24;

#[derive(Clone, Debug, Subcommand)]
pub(super) enum EntityCommand {
    /// List entities by id. Without a place, it searches all maps and instances that have a region.
    #[command(after_help = "Examples:\n  \
        marchland admin entity list --with Boar --where 'Health.left<10' --area 0,0,200,100\n  \
        marchland admin entity list --map cave --where name~ada --json\n\n\
        Exit code 0: every region has answered. 1: refused, or the result is incomplete.")]
    List {
        /// Only entities with this component.
        #[arg(long, value_name = "COMPONENT")]
        with: Vec<String>,
        /// Only entities within this rectangle, in metres. Without a place, it is on the main map.
        #[arg(long, value_name = "WEST,NORTH,EAST,SOUTH", allow_hyphen_values = true, value_parser = area)]
        area: Option<[f32; 4]>,
        #[command(flatten)]
        conditions: Conditions,
        #[command(flatten)]
        place: Place,
        #[command(flatten)]
        paging: Paging,
    },
    /// Show an entity's components, timers and goods, wherever it is.
    Show {
        /// The entity's id.
        id: u64,
        #[command(flatten)]
        place: Place,
    },
}

#[derive(Clone, Debug, Args)]
pub(super) struct ResourcesArgs {
    /// Show only this resource, or a field of it such as Atlas.rows.7.
    #[arg(long, value_name = "RESOURCE")]
    with: Vec<String>,
    /// Leave out the first entries of that field, to continue one that was cut.
    #[arg(long, value_name = "COUNT", requires = "with")]
    skip: Option<u32>,
    #[command(flatten)]
    conditions: Conditions,
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    paging: Paging,
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum KeysCommand {
    /// List the keys of a service with their states, or list the services. Requires the game-master or admin role.
    #[command(after_help = "Example:\n  marchland admin service keys Board --where 'posted>=10'")]
    Keys {
        /// The name of the service's state.
        service: Option<String>,
        #[command(flatten)]
        conditions: Conditions,
        #[command(flatten)]
        paging: Paging,
    },
    /// Show one key of a service: its state, timers, goods and rows. Requires the game-master or admin role.
    Show {
        /// The name of the service's state.
        service: String,
        /// The key.
        #[arg(value_name = "KEY", default_value = "", hide_default_value = true)]
        id: String,
        #[command(flatten)]
        paging: Paging,
    },
}

#[derive(Clone, Debug, Args)]
pub(super) struct Conditions {
    /// Only those that meet this condition: a field, one of = != < <= > >= ~ (contains), and a value.
    #[arg(long = "where", value_name = "CONDITION")]
    conditions: Vec<String>,
}

#[derive(Clone, Debug, Args)]
pub(super) struct Place {
    /// Only in this region.
    #[arg(long)]
    region: Option<u32>,
    /// Only on this map: `world`, or a further map.
    #[arg(long)]
    map: Option<String>,
    /// Only in the instance with this id, even if it is parked.
    #[arg(long, value_name = "ID")]
    instance: Option<String>,
    /// The template of that instance, if several have its id.
    #[arg(long)]
    template: Option<String>,
}

#[derive(Clone, Debug, Default, Args)]
pub(super) struct Paging {
    /// The size of a page, from 1 to 500. [default: 50, or 500 with --all]
    #[arg(long)]
    limit: Option<u32>,
    /// Continue after an earlier page.
    #[arg(long, value_name = "CURSOR", allow_hyphen_values = true)]
    after: Option<String>,
    /// Print all pages.
    #[arg(long)]
    all: bool,
}

fn area(text: &str) -> Result<[f32; 4], &'static str> {
    let edges = text.split(',').map(|edge| edge.trim().parse::<f32>().ok().filter(|edge| edge.is_finite()));
    edges.collect::<Option<Vec<_>>>().and_then(|edges| edges.try_into().ok()).ok_or("expected four numbers")
}

impl Place {
    fn query(&self, subject: Subject) -> Query {
        let Self { region, map, instance, template } = self.clone();
        Query { subject, region, map, instance, template, ..Query::default() }
    }
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn entity(&mut self, command: &EntityCommand) -> Ended {
        match command.clone() {
            EntityCommand::List { with, area, conditions: Conditions { conditions }, place, paging } => {
                let query = Query { with, area, conditions, ..place.query(Subject::Entities) };
                self.inspect(query, paging, entities).await
            }
            EntityCommand::Show { id, place } => {
                let query = Query { id: Some(id.to_string()), ..place.query(Subject::Entities) };
                self.inspect(query, Paging::default(), |page, _| page.items.iter().map(entity).collect()).await
            }
        }
    }

    pub(super) async fn resources(&mut self, args: &ResourcesArgs) -> Ended {
        let ResourcesArgs { with, skip, conditions: Conditions { conditions }, place, paging } = args.clone();
        self.inspect(Query { with, skip, conditions, ..place.query(Subject::Resources) }, paging, resources).await
    }

    pub(super) async fn keys(&mut self, command: &KeysCommand) -> Ended {
        match command.clone() {
            KeysCommand::Keys { service: None, conditions: Conditions { conditions }, paging }
                if conditions.is_empty() =>
            {
                self.inspect(Query { subject: Subject::Services, ..Query::default() }, paging, services).await
            }
            KeysCommand::Keys { service, conditions: Conditions { conditions }, paging } => {
                self.inspect(Query { subject: Subject::Keys, service, conditions, ..Query::default() }, paging, keys)
                    .await
            }
            KeysCommand::Show { service, id, paging } => {
                let query = Query { subject: Subject::Keys, service: Some(service), id: Some(id), ..Query::default() };
                self.inspect(query, paging, |page, _| page.items.iter().map(key).collect()).await
            }
        }
    }

    async fn inspect(&mut self, query: Query, paging: Paging, describe: fn(&Page, &Query) -> String) -> Ended {
        // Each page is a scan and a record in the audit log.
        let limit = paging.limit.or(paging.all.then_some(LIMIT_MAX));
        let mut query = Query { limit, after: paging.after, ..query };
        let mut all = Page::default();
        loop {
            let Page { items, next, unanswered } = self.page(&query).await?;
            match all.items.first_mut() {
                Some(first) if query.id.is_some() => items.iter().for_each(|more| add_records(first, more)),
                Some(_) | None => all.items.extend(items),
            }
            for group in unanswered {
                if all.unanswered.iter().all(|known| known.group != group.group) {
                    all.unanswered.push(group);
                }
            }
            all.next.clone_from(&next);
            if next.is_none() || !paging.all && !all.items.is_empty() {
                break;
            }
            query.after = next;
        }
        put(self.out, self.json, &all, |page| describe(page, &query) + &footer(page))?;
        Ok(if all.unanswered.is_empty() { Outcome::Well } else { Outcome::Wrong })
    }

    async fn page(&self, query: &Query) -> Result<Page, CommandError> {
        let reply = ask_until(self.cluster, What::Inspect(json!(query).to_string()), Instant::now() + TRY_FOR).await?;
        let outdated = |_| OperateError::Refused("the node does not know the inspector: update it".into());
        Ok(serde_json::from_str(&reply.inspected).map_err(outdated)?)
    }
}

/// Adds a further page of the same key.
fn add_records(first: &mut Value, more: &Value) {
    for list in ["timers", "goods", "rows"] {
        if let Some(records) = first[list].as_array_mut() {
            records.extend(each(&more[list]).cloned());
        }
    }
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// A text as it is if it cannot be mistaken for anything else, and otherwise in quotes.
fn word(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_alphanumeric() || " _-.".contains(c));
    if is_plain && text.trim() == text { text.to_owned() } else { escape_json(&json!(text).to_string()) }
}

/// A field that the engine has written. It is empty if there is none.
fn label(value: &Value) -> String {
    value.as_str().map_or_else(|| if value.is_null() { String::new() } else { inline(value) }, word)
}

fn inline(value: &Value) -> String {
    let join = |parts: Vec<String>| parts.join(", ");
    match value {
        Value::Array(elements) => format!("[{}]", join(elements.iter().map(inline).collect())),
        Value::Object(fields) => {
            format!("{{{}}}", join(fields.iter().map(|(name, it)| format!("{}: {}", word(name), inline(it))).collect()))
        }
        scalar => escape_json(&scalar.to_string()),
    }
}

fn shortened_to(text: String, width: usize) -> String {
    if text.chars().count() > width { text.chars().take(width - 1).chain(['…']).collect() } else { text }
}

fn shortened(text: String) -> String {
    shortened_to(text, WIDTH_MAX)
}

/// One line if the value fits on it, and otherwise an indented line for each part.
fn tree(name: &str, value: &Value, depth: usize) -> String {
    let (indent, line) = ("  ".repeat(depth), inline(value));
    let parts: String = match value {
        _ if indent.len() + name.len() + line.len() <= WIDTH_MAX => String::new(),
        Value::Object(fields) => {
            fields.iter().map(|(name, it)| tree(&format!("{}:", word(name)), it, depth + 1)).collect()
        }
        Value::Array(elements) => elements.iter().map(|it| tree("-", it, depth + 1)).collect(),
        _ => String::new(),
    };
    if parts.is_empty() { format!("{indent}{name} {line}\n") } else { format!("{indent}{name}\n{parts}") }
}

fn section(title: &str, lines: impl Iterator<Item = String>) -> String {
    let lines: String = lines.collect();
    if lines.is_empty() { lines } else { format!("{title}\n{lines}") }
}

fn place(item: &Value) -> String {
    let region = item["region"].as_u64().map(|region| format!("region {region}"));
    let parts = [item["map"].as_str().map(word), region, item["status"].as_str().map(word)];
    Vec::from_iter(parts.into_iter().flatten()).join(", ")
}

/// East and south. The height is between them unless it is 0.
fn position(entity: &Value) -> String {
    let axes = each(&entity["position"]).filter_map(Value::as_f64).enumerate();
    Vec::from_iter(axes.filter(|(axis, it)| *axis != 1 || *it != 0.0).map(|(_, it)| format!("{it:.1}"))).join(", ")
}

fn title(entity: &Value) -> String {
    let kind = entity["character"].as_str().map_or_else(|| label(&entity["kind"]), |id| format!("character {id}"));
    match entity["name"].as_str() {
        Some("") | None => kind,
        Some(_) => format!("{kind} {}", inline(&entity["name"])).trim_start().to_owned(),
    }
}

fn listing(rows: &comfy_table::Table, nothing: &str) -> String {
    if rows.is_empty() { format!("{nothing}\n") } else { rows.trim_fmt() + "\n" }
}

/// One line: first the components that the query is about, then the game's own, and then the framework's.
fn components(entity: &Value, filters: &[&str]) -> String {
    let rank = |name: &str| filters.iter().position(|filter| *filter == name).unwrap_or(filters.len());
    let is_built_in = |name: &str| each(&entity["built_in"]).any(|it| it == name);
    let mut all = Vec::from_iter(entries(&entity["components"]));
    all.sort_by_key(|(name, _)| (rank(name), is_built_in(name)));
    let texts = Vec::from_iter(all.iter().map(|(name, it)| format!("{} {}", word(name), inline(it))));
    let reserved = Vec::from_iter(all.iter().zip(&texts).map(|((name, _), text)| {
        if is_built_in(name) { 0 } else { text.chars().count().min(COMPONENT_WIDTH_MIN) + 2 }
    }));
    let mut line = String::new();
    for (at, text) in texts.into_iter().enumerate() {
        // The last column is for the ellipsis of the whole line.
        let room = (WIDTH_MAX - 1).saturating_sub(line.chars().count() + reserved[at + 1..].iter().sum::<usize>());
        line.extend([shortened_to(text, room.max(COMPONENT_WIDTH_MIN)).as_str(), "  "]);
    }
    shortened(line.trim_end().to_owned())
}

fn entities(page: &Page, query: &Query) -> String {
    let mut rows = table(&["id", "entity", "place", "position", "components"]);
    let filters = Vec::from_iter(query.conditions.iter().chain(&query.with).filter_map(|it| it.split('.').next()));
    for it in &page.items {
        rows.add_row([label(&it["id"]), title(it), place(it), position(it), components(it, &filters)]);
    }
    listing(&rows, "no entities")
}

fn timers(item: &Value) -> String {
    let line = |timer: &Value| {
        let mut words = vec![label(&timer["message"])];
        words.extend(timer["key"].as_str().map(|key| format!("({})", word(key))));
        let has_failed = timer["has_failed"] == true;
        if !has_failed || timer["every_ms"].is_u64() {
            words.extend(timer["left_ms"].as_u64().map(|ms| format!("in {}", time(ms))));
        }
        words.extend(timer["every_ms"].as_u64().map(|ms| format!("and every {}", time(ms))));
        words.extend(has_failed.then(|| "(has failed, and waits for new rules)".to_owned()));
        tree(&words.join(" "), &timer["fields"], 1)
    };
    section("timers", each(&item["timers"]).map(line))
}

fn goods(item: &Value) -> String {
    let line = |lot: &Value| {
        let count = lot["count"].as_str().map_or_else(|| lot["count"].to_string(), word);
        let mut words = vec![format!("{count} {}", label(&lot["asset"]))];
        for (field, prefix) in [("item", "item"), ("bound_to", "bound to"), ("place", "in")] {
            words.extend(lot[field].as_str().map(|text| format!("{prefix} {}", word(text))));
        }
        if lot["data"].is_null() {
            format!("  {}\n", words.join(", "))
        } else {
            tree(&words.join(", "), &lot["data"], 1)
        }
    };
    section("goods", each(&item["goods"]).map(line))
}

fn named_values(object: &Value) -> impl Iterator<Item = String> {
    entries(object).map(|(name, value)| tree(&word(name), value, 1))
}

fn entity(it: &Value) -> String {
    let head = format!("entity {}: {}\nat {} in {}\n", label(&it["id"]), title(it), position(it), place(it));
    head + &section("components", named_values(&it["components"])) + &timers(it) + &goods(it)
}

fn resources(page: &Page, _: &Query) -> String {
    let cut = |it: &Value| {
        let (field, next) = (label(&it["field"]), &it["next"]);
        // A key can be a player's text, which must not be pasted into a shell.
        let with = if it["field"] == field { field.as_str() } else { "FIELD" };
        format!("CUT: {field} ends at {next} of {}; more with --with {with} --skip {next}\n", it["length"])
    };
    let lines = |it: &Value| section(&place(it), named_values(&it["resources"]).chain(each(&it["cuts"]).map(cut)));
    let all: String = page.items.iter().map(lines).collect();
    if all.is_empty() { "no resources\n".to_owned() } else { all }
}

fn services(page: &Page, _: &Query) -> String {
    let mut rows = table(&["service", "role", "fields"]);
    for it in &page.items {
        let fields = Vec::from_iter(entries(&it["shape"]).map(|(name, _)| word(name))).join(", ");
        let role = if it["is_internal"] == true { "admin" } else { "game master" };
        rows.add_row([label(&it["id"]), role.to_owned(), shortened(fields)]);
    }
    listing(&rows, "the game has no services")
}

fn keys(page: &Page, _: &Query) -> String {
    let mut rows = table(&["key", "state"]);
    for it in &page.items {
        let state = if it["state"].is_null() { "the default".to_owned() } else { shortened(inline(&it["state"])) };
        rows.add_row([label(&it["id"]), state]);
    }
    listing(&rows, "no keys")
}

fn key(it: &Value) -> String {
    let state = if it["state"].is_null() { "state: the default\n".to_owned() } else { tree("state", &it["state"], 0) };
    let row = |row: &Value| tree(&format!("{} {}", label(&row["type"]), inline(&row["key"])), &row["fields"], 1);
    let rows = section("rows", each(&it["rows"]).map(row));
    format!("key {}\n{state}{}{}{rows}", label(&it["id"]), timers(it), goods(it))
}

fn footer(page: &Page) -> String {
    let missing = |Unanswered { group, reason }: &Unanswered| {
        format!("INCOMPLETE: {group} is missing: {}\n", marchland_types::text::printable(reason))
    };
    let more = page.next.iter().map(|next| match word(next) {
        plain if plain == *next && !plain.contains(' ') => format!("more with --after {plain}, or --all\n"),
        // A key can be a player's text, which must not be pasted into a shell.
        _ => "more with --all, or with --after and the `next` of --json\n".to_owned(),
    });
    page.unanswered.iter().map(missing).chain(more).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_of_the_list_has_each_of_the_games_components_before_the_frameworks() {
        let long = json!({ "items": Vec::from_iter(0..100) });
        let ada = json!({
            "components": { "Bag": long, "Diary": long, "Health": { "left": 7 }, "Wallet": {} },
            "built_in": ["Bag", "Wallet"],
        });
        let line = components(&ada, &[]);
        assert!(line.starts_with("Diary {items: [0, 1,") && line.contains("…  Health {left: 7}"), "{line}");
        let line = components(&ada, &["Bag"]);
        assert!(line.starts_with("Bag {items: [0, 1,") && line.contains("…  Health {left: 7}"), "{line}");
    }

    #[test]
    fn rows_have_their_keys_and_cuts_say_how_to_continue() {
        let board = json!({ "id": "town", "rows": [{ "type": "Post", "key": [7, "a"], "fields": { "n": 1 } }] });
        assert!(key(&board).ends_with("rows\n  Post [7, \"a\"] {n: 1}\n"));
        let cuts = json!([{ "field": "Atlas.rows", "next": 2, "length": 9 }]);
        let page = Page { items: vec![json!({ "region": 1, "cuts": cuts })], ..Page::default() };
        let expected = "region 1\nCUT: Atlas.rows ends at 2 of 9; more with --with Atlas.rows --skip 2\n";
        assert_eq!(resources(&page, &Query::default()), expected);
    }

    #[test]
    fn a_players_text_cannot_control_the_terminal_or_start_a_line() {
        let text = "<b>\"x'\u{1b}[2J\u{9b}\u{7f}\u{202e}\r\nINCOMPLETE";
        let long = json!({ text: [text, text, text], "b": { text: text } });
        let item = json!({
            "id": text, "name": text, "kind": text, "map": text, "position": [1.0, 0.0, 2.0], "state": long,
            "components": { text: long }, "resources": { text: long },
            "rows": [{ "type": text, "key": [text], "fields": long }], "cuts": [{ "field": text, "next": 1 }],
            "timers": [{ "message": text, "key": text, "fields": long, "left_ms": 5 }],
            "goods": [{ "asset": text, "count": 1, "place": text, "data": long }],
        });
        let page = Page { items: vec![item.clone()], next: Some(text.into()), unanswered: Vec::new() };
        let mut as_json = Vec::new();
        put(&mut as_json, true, &page, |_| String::new()).unwrap();
        assert_eq!(serde_json::from_slice::<Value>(&as_json).unwrap(), json!(page));

        let lists = [entities, resources, keys].map(|describe| describe(&page, &Query::default()));
        let others = [entity(&item), key(&item), String::from_utf8(as_json).unwrap()];
        for shown in lists.iter().chain(&others) {
            assert!(shown.contains(r#""<b>\"x'\u001b[2J\u009b\u007f\u202e\r\nINCOMPLETE""#), "{shown}");
            assert!(!shown.contains(|c: char| c != '\n' && c.is_control() || c == '\u{202e}'), "{shown:?}");
            assert!(!shown.contains("\nINCOMPLETE"), "{shown}");
        }
        assert!(!footer(&page).contains("<b>"));
    }
}
