//! Tables are read as people save them, and mistakes are reported with their place.

mod json;

use std::sync::Arc;

use marchland::engine::{Files, GAME_FILE, Game};
use marchland::prelude::*;
use marchland::{Content, Table};
use proptest::prelude::*;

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
    weight: f32,
    stacks: bool,
    rarity: Rarity,
    cooldown: Option<Duration>,
    tags: Vec<String>,
}

const PLAIN: &str = "id,base_price,weight,stacks,rarity,cooldown,tags\n\
    épée,1200,1.5,false,Rare,1.5s,sharp|metal\n\"a, \"\"b\"\"\nc\",5,0.25,true,Common,,\n";

fn load(path: &'static str, bytes: impl AsRef<[u8]>) -> Result<Table<Ware>, String> {
    Table::load(path, bytes.as_ref()).map_err(|errors| errors.iter().map(|error| format!("{error}\n")).collect())
}

#[test]
fn every_way_of_saving_gives_the_same_rows_and_content_hash() {
    let plain = load("wares.csv", PLAIN).unwrap();
    let (cooldown, tags) = (Some(Duration::from_millis(1500)), vec!["sharp".into(), "metal".into()]);
    let sword =
        Ware {
            id: "épée".into(), base_price: 1200, weight: 1.5, stacks: false, rarity: Rarity::Rare, cooldown, tags
        };
    assert_eq!((plain.by_id("épée"), plain[1].id.as_str(), plain.len()), (Some(&sword), "a, \"b\"\nc", 2));

    let semicolons = "ID;Base Price;Weight;Stacks;Rarity;Cooldown;Tags;# notes;;\r\n\
        épée;1\u{a0}200,00;1,5;FALSE;rare;1,5 s;sharp | metal;too cheap;;\r\n\r\n\
        \"a, \"\"b\"\"\r\nc\";5;0,25;TRUE;COMMON\r\n;;;;\r\n";
    let tabs = PLAIN.replace(',', "\t").replace("a\t ", "a, ");
    let utf16 = format!("\u{feff}{tabs}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let keyed = "[\"épée\"]\nbase_price = 1_200\nweight = 1.5\nstacks = false\nrarity = 'Rare'\ncooldown = '1500ms'\n\
        tags = ['sharp', 'metal']\n[\"a, \\\"b\\\"\\nc\"]\n\
        base_price = 5\nweight = 0.25\nstacks = true\nrarity = 'Common'\n";
    let listed = keyed.replace("[\"", "[[ware]]\nid = \"").replace("\"]", "\"");
    let files: [(&str, Vec<u8>); 9] = [
        ("bom.csv", format!("\u{feff}{PLAIN}").into()),
        ("mac.csv", PLAIN.replace('\n', "\r").into()),
        ("grouped.CSV", PLAIN.replace("1200", "\"1,200\"").trim_end().into()),
        ("german.csv", semicolons.into()),
        ("named.csv", format!("sep=;\r\n{semicolons}").into()),
        ("tabs.tsv", tabs.into()),
        ("unicode.txt", utf16),
        ("keyed.toml", keyed.into()),
        ("listed.toml", format!("\u{feff}{}", listed.replace('\n', "\r\n")).into()),
    ];
    let hash = |path, bytes: Vec<u8>| {
        App::new("game").table::<Ware>(Content { path, bytes: bytes.leak() }).build().unwrap().content_hash()
    };
    for (path, bytes) in files {
        assert_eq!(load(path, &bytes).unwrap()[..], plain[..], "{path}");
        assert_eq!(hash(path, bytes), hash("wares.csv", PLAIN.into()), "{path}");
    }
    assert_ne!(hash("wares.csv", PLAIN.replace("1200", "1201").into()), hash("wares.csv", PLAIN.into()));
}

#[test]
fn a_file_can_be_loaded_twice_but_a_second_file_is_refused() {
    #[derive(Message)]
    struct Blade {
        id: String,
    }
    const ASSETS: Content = Content { path: "assets.csv", bytes: b"id,form\nsword,unique\n" };
    const BLADES: Content = Content { path: "blades.csv", bytes: b"id,colour\nsword,red\n" };
    fn smith(app: &mut App) {
        app.assets(ASSETS).item_table(BLADES, |_: &Blade| ());
    }
    let once = App::new("game").plugin(smith).build().unwrap();
    let respelt = Content { path: "./blades.csv", ..BLADES };
    let twice = App::new("game").plugin(smith).plugin(smith).table::<Blade>(BLADES).build().unwrap();
    assert_eq!((twice.content_hash(), twice.warnings()), (once.content_hash(), once.warnings()));
    assert!(App::new("game").plugin(smith).table::<Blade>(respelt).build().is_ok());

    let refusal =
        |add: fn(&mut App) -> &mut App| add(App::new("game").plugin(smith)).build().err().unwrap().to_string();
    assert_eq!(
        refusal(|app| app.table::<Blade>(Content { path: "axes.csv", ..BLADES })),
        "blades.csv and axes.csv are both tables of Blade; put all rows into one of them, or give each a row type of \
         its own"
    );
    assert_eq!(
        refusal(|app| app.assets(Content { path: "ores.csv", bytes: b"id,form\niron,stack\n" })),
        "assets.csv and ores.csv are both tables of Asset; a game has only one, so put all rows into one of them, and \
         load only that"
    );
    assert_contains(refusal(|app| app.assets(Content { bytes: b"id,form\naxe,unique\n", ..ASSETS })), "both tables");
}

#[test]
fn item_data_for_a_stack_is_refused_by_its_form() {
    let assets = Content { path: "assets.csv", bytes: b"id,form\nwood,stack\n" };
    let refusal = App::new("game").assets(assets).item_data::<()>(&["wood"]).build().err().unwrap();
    assert_contains(refusal.to_string(), "`item_data` has `wood`, which is not a unique asset");
}

#[test]
fn a_table_in_latin_1_is_refused_unless_the_previous_release_has_published_it() {
    let latin = Vec::from_iter(PLAIN.chars().map(|letter| letter as u8));
    assert_contains(load("wares.csv", &latin).unwrap_err(), "line 2 is not UTF-8");

    let build = |files: &Files| {
        let table = Content { path: "wares.csv", bytes: PLAIN.as_bytes() };
        let rules = App::with_files("game", &Arc::new(files.clone())).table::<Ware>(table).build();
        rules.map(|rules| rules.content_hash()).map_err(|errors| errors.to_string())
    };
    let mut files = Files::from([("wares.csv".into(), latin.into())]);
    assert_eq!(build(&files).unwrap(), build(&Files::new()).unwrap());
    files.insert(GAME_FILE.into(), "game".into());
    assert_contains(build(&files).unwrap_err(), "line 2 is not UTF-8");
}

#[test]
fn a_mistake_names_file_row_and_column() {
    let header = "id,base_price,weight,stacks,rarity";
    for (text, expected) in [
        (PLAIN.replace(",5,", ",five,"), "wares.csv: row 3, column B (base_price): expected an integer from 0 to"),
        (format!("\n{header}\n\n\nx,1,1,yes,Epic\n"), "row 5, column E (rarity): expected one of Common, Rare"),
        (format!("{header}\nx,,1,yes,Rare\n"), "row 2, column B (base_price): missing"),
        (format!("{header}\nx,1.5,1,yes,Rare\n"), "row 2, column B (base_price): expected an integer"),
        (format!("{header}\nx,1,NaN,yes,Rare\n"), "row 2, column C (weight): expected a number"),
        (format!("{header}\nx,1,1,yes,Rare,oops\n"), "row 2: column F has the value \"oops\" but no header"),
        (format!("{header}\nx,1,1,yes,Rare\nx,2,1,no,Rare\n"), "row 3, column A (id): an earlier row also has the id"),
        (format!("{header}\n\"x,1,1,yes,Rare\ny,2,1,no,Rare\n"), "row 2: a quoted cell has no closing quote"),
        (format!("{header}\nx,1.200,1,yes,Rare\n").replace(',', ";"), "(base_price): \"1.200\" is ambiguous"),
        (PLAIN.replace("1.5s", "90"), "(cooldown): expected a duration such as"),
        (PLAIN.replace("weight", "wieght"), "`weight` is missing; unused columns: \"wieght\" (C)"),
        (PLAIN.replace("weight", "# weight"), "row 1: the column `weight` is missing"),
        (PLAIN.replace("tags", "Weight"), "column G: the column \"Weight\" appears twice"),
        (String::new(), "the file is empty"),
        ("PK\u{3}\u{4}".into(), "save it as CSV"),
    ] {
        assert_contains(load("wares.csv", text).unwrap_err(), expected);
    }
    let row = "[x]\nbase_price = 1\nweight = 1\nstacks = true\nrarity = 'Rare'\n";
    for (text, expected) in [
        (row.replace("= true", "= 'maybe'"), "wares.toml: line 4, column 10 (row 1, stacks): expected true or false"),
        (format!("{row}cooldown = 5"), "line 6, column 12 (row 1, cooldown): expected a duration with a unit"),
        (format!("{row}colour = 5"), "(row 1, colour): unknown field"),
        (row.replace("weight = 1", "weight ="), "line 3"),
        ("x = 1".into(), "line 1, column 1: expected one list of [[rows]]"),
    ] {
        assert_contains(load("wares.toml", text).unwrap_err(), expected);
    }
    assert_eq!(load("wares.csv", format!("{header}{}", "\nx".repeat(50))).unwrap_err().lines().count(), 10);
}

#[derive(Message, Debug, PartialEq)]
enum Effect {
    Slow,
    ToHitCurse,
}

#[derive(Message, Debug, PartialEq)]
struct Power {
    r#type: Effect,
    label: String,
    level: Option<u8>,
}

#[derive(Message, Debug)]
struct Loot {
    ids: Vec<u32>,
    zones: BTreeSet<i64>,
    odds: Vec<f32>,
    names: Vec<String>,
    effects: Vec<Effect>,
    waits: Vec<Duration>,
    gold_max: Option<u32>,
    power: Option<Power>,
}

/// The rows followed by the warnings, or else the first error.
fn loot(text: &str) -> String {
    match Table::<Loot>::load("loot.csv", text.as_bytes()) {
        Ok(table) => table.warnings().iter().fold(format!("{:?}", &table[..]), |all, one| format!("{all} {one}")),
        Err(errors) => errors[0].to_string(),
    }
}

#[test]
fn several_values_in_a_cell_are_never_silently_read_as_one() {
    const ANY: &str = ",;\t";
    for (delimiters, column, cell, expected, warns) in [
        (ANY, "ids", "710,720,730", "is ambiguous; write a list as 1|2|3", false),
        (ANY, "ids", "710,720", "is ambiguous", false),
        (ANY, "zones", "-710 720", "is ambiguous", false),
        (ANY, "odds", "710,720,730", "is ambiguous", false),
        (ANY, "odds", "0.5 1", "is ambiguous", false),
        (ANY, "odds", "1, 5", "is ambiguous", false),
        (";\t", "ids", "4,0", "is ambiguous", false),
        (ANY, "ids", "710,720, 730", "expected an integer", false),
        (ANY, "ids", "1 2|3", "expected an integer", false),
        (ANY, "gold_max", "10 20", "expected an integer", false),
        (ANY, "waits", "1 2s", "expected a duration", false),
        (",", "waits", "1,50s", "expected a duration", false),
        (ANY, "ids", "710, 720", "[710, 720]", false),
        (ANY, "ids", "8,16,0", "[8, 16, 0]", false),
        (ANY, "zones", "3 1 2", "{1, 2, 3}", false),
        (ANY, "effects", "TOHIT_CURSE,slow, To-hit curse", "[ToHitCurse, Slow, ToHitCurse]", false),
        (ANY, "gold_max", "1 200 300", "Some(1200300)", false),
        (ANY, "ids", "1,000,000", "[1000000]", true),
        (ANY, "ids", "1 200|5", "[1200, 5]", true),
        (ANY, "names", "fur,fang", "[\"fur,fang\"]", true),
        (";\t", "odds", "1,5", "[1.5]", true),
        (";\t", "odds", "1,5|2", "[1.5, 2.0]", false),
        (";\t", "waits", "1,5 s", "[1.5s]", false),
    ] {
        for delimiter in delimiters.chars() {
            let read = loot(&format!("{column}{delimiter}#\n\"{cell}\"\n"));
            assert_contains(&read, expected);
            assert_eq!(read.contains("is read as one element"), warns, "{read}");
        }
    }
}

#[test]
fn a_header_with_a_dot_names_a_flat_or_a_nested_field() {
    for (text, expected) in [
        ("gold.max\n4", "gold_max: Some(4)"),
        ("power.type,Power.Label\nTOHIT_CURSE,", "ToHitCurse, label: \"\", level: None"),
        ("ids,power.type,power.label\n1,,", "power: None"),
        ("power.label,power.type\nx,FAST", "row 2, column B (power.type): expected one of Slow"),
        ("power.label,power.type\nx,", "row 2, column B (power.type): missing"),
        ("power.label\nx", "row 1: the column `power.type` is missing"),
        ("power.type,power", "appears twice"),
        ("power,power.type", "appears twice"),
        ("power.type,power.label,power.levl", "`power.level`"),
        ("Loot of the forest\nids\n1", "row 1: expected a header with ids"),
    ] {
        assert_contains(loot(text), expected);
    }
}

#[test]
fn an_unused_column_is_a_warning_that_names_the_fields_without_a_column() {
    assert_eq!(load("wares.csv", PLAIN).unwrap().warnings(), []);
    let table = load("wares.csv", PLAIN.replace("tags", "labels")).unwrap();
    assert_eq!(
        table.warnings()[0].to_string(),
        "wares.csv: row 1: unused columns: \"labels\" (G); check the spelling, because there is no column for `tags`"
    );
    assert_contains(load("wares.csv", PLAIN.replace("tags", "tgas")).unwrap_err(), "\"tgas\" resembles `tags`");
}

proptest! {
    #![proptest_config(crate::seeded(512))]

    #[test]
    fn no_damage_causes_a_panic(at: prop::sample::Index, inserted in "[\",;\t\n\r.é0-9\\[|-]{0,6}") {
        let mut bytes = PLAIN.as_bytes().to_vec();
        let at = at.index(bytes.len());
        bytes.splice(at..at, inserted.bytes());
        for path in ["wares.csv", "wares.toml"] {
            prop_assert!(load(path, &bytes).err().is_none_or(|error| error.starts_with(path)));
        }
    }
}
