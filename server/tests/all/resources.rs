//! A world whose items are `.tres` files is patched, and goes back.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::replay::{Cluster, marchland};

const MAIN: &str = r#"extends MarchlandRules
func plugin(app: App) -> void:
	app.open_ground(100.0).assets("res://shared/items").table(Item, "res://shared/items").command("prices", prices)
	app.table(Tax, "content/taxes.json")
class Tax extends Message:
	var percent := 0
func prices(ctx: Ctx) -> String:
	var priced: Array = ctx.table(Item).filter(func(item: Item) -> bool: return item.price > 0)
	return ", ".join(priced.map(func(item: Item) -> String: return "%s %d" % [item.name, item.price]))
"#;
const ITEM: &str = r#"class_name Item
extends Resource
@export var name := ""
@export var price := 0
@export var form := "stack"
"#;
/// Enough to be published as archives.
const PEBBLES: usize = 70;

fn write_item(game: &Path, id: &str, price: u32) {
    let text = format!(
        "[gd_resource type=\"Resource\" script_class=\"Item\" format=3 uid=\"uid://{id}\"]\n\n\
         [ext_resource type=\"Script\" uid=\"uid://item\" path=\"res://moved.gd\" id=\"1\"]\n\n\
         [resource]\nscript = ExtResource(\"1\")\nname = \"{id}\"\nprice = {price}\n"
    );
    fs::write(game.join(format!("rules/shared/items/{id}.tres")), text).unwrap();
}

#[test]
fn a_publish_changes_adds_and_removes_an_item_and_can_be_undone() {
    let folder = tempfile::tempdir().unwrap();
    let game = folder.path().join("game");
    fs::create_dir_all(game.join("rules/shared/items")).unwrap();
    fs::create_dir(game.join("content")).unwrap();
    fs::write(game.join("content/taxes.json"), r#"{"north": {"percent": 5}, "south": {"percent": 8}}"#).unwrap();
    fs::write(game.join("marchland.toml"), "name = 'shop'").unwrap();
    for (path, text) in [("main.gd", MAIN), ("shared/item.gd", ITEM), ("shared/item.gd.uid", "uid://item\n")] {
        fs::write(game.join("rules").join(path), text).unwrap();
    }
    (0..PEBBLES).for_each(|at| write_item(&game, &format!("pebble{at}"), 0));
    write_item(&game, "club", 3);
    write_item(&game, "sword", 10);
    let mut up = marchland(&["up", "--nodes", "1", "--grid", "1x1", "--bots", "0"]);
    let _cluster = Cluster::start_by(folder.path(), up.current_dir(&game));
    let run = |command: &str, arguments: &[&str]| {
        let mut command = marchland(&[command, "--ready-file", "../ready.json"]);
        let output = command.args(arguments).current_dir(&game).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
        text
    };
    let prices = || {
        let reply: Value = serde_json::from_str(&run("admin", &["--json", "call", "prices"])).unwrap();
        reply["results"][0]["result"]["value"].clone()
    };
    assert_eq!(prices(), "club 3, sword 10");

    write_item(&game, "sword", 12);
    write_item(&game, "bow", 7);
    fs::remove_file(game.join("rules/shared/items/club.tres")).unwrap();
    fs::write(game.join("rules/main.gd"), MAIN.replace("(100.0)", "(100.0).retire(\"club\")")).unwrap();
    fs::write(game.join("content/taxes.json"), r#"{"north": {"percent": 8}, "south": {"percent": 8}}"#).unwrap();
    let preview = run("publish", &["--yes"]);
    for expected in [
        "row sword of rules/shared/items: changed\n    price: 10 -> 12",
        "row north of content/taxes.json: changed\n    percent: 5 -> 8",
        "asset bow: added",
        "resource rules/shared/items/club.tres: removed",
    ] {
        assert!(preview.contains(expected), "{preview}");
    }
    assert_eq!(prices(), "bow 7, sword 12");

    run("publish", &["--yes", "--back"]);
    assert_eq!(prices(), "club 3, sword 10");

    // The files of that time lack the bow, which the world has kept as a retired asset.
    fs::remove_file(game.join("rules/shared/items/bow.tres")).unwrap();
    write_item(&game, "club", 4);
    fs::write(game.join("rules/main.gd"), MAIN).unwrap();
    run("admin", &["backup", "--out", "../backups"]);
    let check = marchland(&["restore", "--from", "../backups", "--check", "--upgrade"]).current_dir(&game).output();
    assert!(check.as_ref().unwrap().status.success(), "{check:?}");

    // The stored sample of a publication with resources and archives. Never export it again.
    run("publish", &["--yes", "--from", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/all/resources.bundle")]);
    assert_eq!(prices(), "club 4, sword 11");
}
