//! Tables in JSON are read as Godot teams write them.

use std::collections::BTreeMap;

use marchland::dynamic::TableSource;
use marchland::engine::Game;
use marchland::prelude::*;
use marchland::{Content, Table};

use crate::assert_contains;

#[derive(Message, Debug, PartialEq)]
enum Rarity {
    Common,
    Rare,
}

#[derive(Message, Debug, PartialEq)]
struct Ware {
    id: String,
    base_price: u32,
    weight: Option<f64>,
    rarity: Option<Rarity>,
    stats: BTreeMap<String, i32>,
}

#[derive(Message, Debug, PartialEq)]
struct Price {
    price: u32,
}

fn file(path: &'static str, text: &str) -> Content {
    Content { path, bytes: text.to_owned().leak().as_bytes() }
}

fn load<R: Message>(text: &str) -> Result<Table<R>, String> {
    let lines = |errors: Vec<_>| errors.iter().map(|error| format!("{error}\n")).collect();
    Table::load("sword.json", text.as_bytes()).map_err(lines)
}

#[test]
fn every_shape_gives_the_rows_and_the_hash_of_the_same_csv() {
    let hash = |file| App::new("game").table::<Ware>(file).build().unwrap().content_hash();
    let csv = file("wares.csv", "id,base_price,weight,rarity,stats\nsword,12,0.1,Rare,\"{\"\"hp\"\": -3}\"");
    let fields = r#""base_price": 12, "weight": 0.1, "rarity": "Rare", "stats": {"hp": -3}"#;
    let by_godot = r#""basePrice": 12.0, "weight": 1e-1, "rarity": 1.0, "stats": {"hp": -3.0,}, "_note": "","#;
    let stats = BTreeMap::from([("hp".into(), -3)]);
    let sword = Ware { id: "sword".into(), base_price: 12, weight: Some(0.1), rarity: Some(Rarity::Rare), stats };
    for text in [
        format!(r#"[{{"id": "sword", {fields}}}]"#),
        format!(r#"{{"version": 2, "wares": [{{"id": "sword", {fields}}}]}}"#),
        format!("\u{feff}{{\r\n\"$schema\": \"\", \"sword\": {{{by_godot}}},\r\n}}"),
        format!(r#"{{"sword": {{"id": "sword", {fields}}}}}"#),
        format!("{{{fields}}}"),
        format!(r#"{{"patch_data": {{"stats": "append"}}, "properties": {{{fields}}}}}"#),
    ] {
        let table = load::<Ware>(&text).unwrap();
        assert_eq!((table.by_id("sword"), table.len(), table.warnings()), (Some(&sword), 1, &[][..]), "{text}");
        assert_eq!(hash(file("sword.json", &text)), hash(csv), "{text}");
    }
}

#[test]
fn rows_inherit_and_keep_their_keys_as_ids() {
    let text = r#"{"dirk": {"inherits": "knife"}, "knife": {"inherits": "price", "price": 2}, "price": {"price": 9}}"#;
    let table = load::<Price>(text).unwrap();
    assert_eq!(["dirk", "knife", "price"].map(|id| table.by_id(id).unwrap().price), [2, 2, 9]);
    let hash = |text: &str| App::new("game").table::<Price>(file("a.json", text)).build().unwrap().content_hash();
    assert_ne!(hash(text), hash(&text.replace("dirk", "dagger")));
    assert_eq!([load::<Price>("[]"), load("{}")].map(|table| table.unwrap().len()), [0, 0]);
}

#[test]
fn a_mistake_names_the_file_the_line_and_the_cause() {
    let nested = format!("[{}{}]", "[".repeat(100), "]".repeat(100));
    for (text, expected) in [
        ("{\"a\": {\n\"base_price\": 1.5}}", "sword.json: line 2 (row `a`, base_price): expected an integer"),
        ("{\"a\": {\"base_price\": 1, \"stats\": {\n\"hp\": true}}}", "line 2 (row `a`, stats): `hp`: expected an"),
        ("[\n{\"id\": \"a\"}]", "line 2 (row 1, base_price): missing"),
        ("{\"a\": {},\n\n\"a\": {}}", "line 3: the key \"a\" is already used in line 1"),
        ("[{\"image\": {\"x\": 1,\n\"x\": 2}}]", "line 2: the key \"x\" is already used"),
        (r#"{"a": {"base_price": 1, "basePrice": 2}}"#, "two keys name this field"),
        (r#"[{"id": "a", "base_price": 1}, {"id": "a", "base_price": 1}]"#, "an earlier row also has the id \"a\""),
        (r#"{"a": {"id": "b", "base_price": 1}}"#, "the row's key is \"a\", but its id is \"b\""),
        ("{\"a\": {\"base_price\": 1,\n\"wieght\": 2}}", "line 2: the key \"wieght\" resembles `weight`"),
        (r#"{"a": {"base_price": 1, "weight": 1e999}}"#, "expected a number"),
        (r#"{"a": {"inherits": "b"}, "b": {"inherits": "a"}}"#, "inherits from itself"),
        (r#"{"axe": {"inherits": "ax"}}"#, "there is no row `ax` to inherit"),
        (r#"{"wares": {"a": {"base_price": 1}}}"#, "expected rows with id, base_price"),
        ("{\"a\": {\"base_price\": 1},\n\"b\": 5}", "line 2: \"b\" is neither a row nor a field"),
        ("[1]", "line 1: expected a row"),
        ("[{\"id\": \"a\"\n\"base_price\": 1}]", "expected comma"),
        ("[]\n// note", "line 2, column 1: comments are not allowed"),
        ("", "the file is empty"),
        (&nested, "the nesting exceeds the limit of 64"),
        (&" ".repeat((16 << 20) + 1), "but the limit is 16777216"),
    ] {
        assert_contains(load::<Ware>(text).unwrap_err(), expected);
    }
    for (path, expected) in [("a.xlsx", ".csv, .tsv, .toml or .json"), ("a.tres", "extends `Resource`")] {
        assert_contains(&Table::<Ware>::load(path, b"").unwrap_err()[0].problem, expected);
    }
}

#[test]
fn one_file_can_be_the_assets_and_a_table_of_the_games_own() {
    #[derive(Message)]
    struct Stocked {
        stock: u32,
        kind: String,
    }
    let items = r#"{"ale": {"form": "stack", "limit": 0, "stock": 4, "kind": "drink", "icon": "res://ale.png"}}"#;
    let items = file("items.json", items);
    let rules = App::new("game").assets(items).table::<Stocked>(items).build().unwrap();
    let ale = rules.assets().unwrap().get("ale").unwrap();
    assert_eq!((ale.limit, ale.kind, rules.table::<Stocked>().unwrap()[0].stock), (None, None, 4));
    assert_eq!(rules.warnings().len(), 1);
    assert_contains(&rules.warnings()[0], "items.json: line 1: unused keys: \"icon\";");
    assert_contains(App::new("game").assets(items).build().err().unwrap().to_string(), "\"stock\" resembles `stack`");
}

#[test]
fn a_folder_names_the_file_at_fault() {
    let build = |second: &str| {
        let files = vec![file("items/ale.json", r#"{"form": "stack"}"#), file("items/gold.json", second)];
        App::new("game").assets_from(TableSource::Folder("items", files)).build().map_err(|errors| errors.to_string())
    };
    let rules = build(r#"{"form": "currency"}"#).unwrap();
    assert_eq!(Vec::from_iter(rules.assets().unwrap().iter().map(|asset| asset.id.as_str())), ["ale", "gold"]);
    let refusal = build(r#"{"id": "ale", "form": "stack"}"#).err().unwrap();
    assert_contains(refusal, "items/gold.json: line 1 (row 1, id): items/ale.json also has the id");
}
