//! Which files make up a game, and which of them reach a server.

use marchland::engine::Game;
use marchland::prelude::*;
use marchland::{Rules, code_of};
use marchland_script::{Pack, host};

use crate::START;
use crate::publishes::show;

const ITEM: &str = "class_name Item\nextends Resource\n@export var price := 1\n@export var extra: Resource";
const EDITOR_PLUGIN: &str = "@tool\nclass_name Dock\nextends EditorPlugin\nsignal opened";

/// A script with a route `show`.
fn main(setup: &str, shown: &str) -> String {
    format!(
        "{START}func plugin(app: App) -> void:\n\tapp.route('show', show){setup}\n\
         func show(ctx: Ctx, _who: Entity) -> String:\n\treturn str({shown})"
    )
}

fn resource(uid: &str, script: &str, values: &str) -> String {
    format!(
        "[gd_resource type=\"Resource\" format=3 uid=\"uid://{uid}\"]\n\n\
         [ext_resource type=\"Script\" path=\"res://{script}\" id=\"1\"]\n\n\
         [resource]\nscript = ExtResource(\"1\")\n{values}\n"
    )
}

fn compile(files: &[(&str, &str)]) -> Result<Pack, String> {
    let pack = Pack::compile("test", files.iter().map(|(path, text)| (*path, text.as_bytes())));
    pack.and_then(|pack| pack.rules().map(|_| pack)).map_err(|mistakes| mistakes.to_string())
}

fn rules(files: &[(&str, &str)]) -> Rules {
    compile(files).unwrap_or_else(|mistakes| panic!("{mistakes}")).rules().unwrap()
}

/// What the route `show` returns. A server's file and a publication must give the same rules as the sources.
fn shown(files: &[(&str, &str)]) -> String {
    let pack = compile(files).unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let decoded = Pack::decode(&pack.encode()).unwrap();
    let hashes = [decoded.rules().unwrap(), host(pack.to_files()).app().build().unwrap()].map(|it| it.content_hash());
    assert_eq!(hashes, [pack.rules().unwrap().content_hash(); 2]);
    let mut world = TestWorld::new(decoded);
    let ada = world.join("Ada");
    show(&mut world, ada)
}

fn assert_refused(files: &[(&str, &str)], parts: &[&str]) {
    let refusal = compile(files).err().expect("it was accepted");
    assert!(parts.iter().all(|part| refusal.contains(part)), "{refusal}");
}

#[test]
fn files_that_the_rules_do_not_use_change_nothing() {
    let script = main("", "Kinds.Dock") + "\nenum Kinds { Dock }";
    let cheat = format!("{START}func plugin(app: App) -> void:\n\tapp.route('cheat', func(_c: Ctx, _w: Entity): pass)");
    let crowded = rules(&[
        ("rules/.gdignore", ""),
        ("rules/main.gd", &script),
        ("rules/old/.gdignore", ""),
        ("rules/old/deep/cheat.gd", &cheat),
        ("rules/script_templates/Node/default.gd", "extends _BASE_"),
        ("rules/addons/dock/plugin.gd", EDITOR_PLUGIN),
        ("rules/addons/dock/plugin.gd.uid", "uid://same"),
        ("rules/addons/dock/copy.gd", EDITOR_PLUGIN),
        ("rules/addons/dock/copy.gd.uid", "uid://same"),
        ("rules/dock.tres", &resource("dock", "addons/dock/plugin.gd", "")),
        ("rules/broken.json", "{"),
    ]);
    assert_eq!(crowded.content_hash(), rules(&[("rules/main.gd", &script)]).content_hash());
    assert!(crowded.client_schema().routes.iter().all(|route| route.code != code_of("cheat")));
}

#[test]
fn a_library_in_addons_is_compiled_by_name_path_or_uid() {
    let files = |script| {
        [
            ("rules/main.gd", script),
            ("rules/addons/dice/dice.gd", "class_name Dice\nextends 'base.gd'\nconst BEST := SIDES * Cup.DICE"),
            ("rules/addons/dice/dice.gd.uid", "uid://dice\n"),
            ("rules/addons/dice/base.gd", "const SIDES := 6"),
            ("rules/addons/dice/cup.gd", "class_name Cup\nconst DICE := 2"),
            ("rules/addons/dice/plugin.gd", EDITOR_PLUGIN),
        ]
    };
    let users = ["Dice", "preload('res://addons/dice/dice.gd')", "preload('uid://dice')"];
    let scripts = users.map(|dice| main("", &format!("{dice}.BEST")));
    scripts.iter().for_each(|script| assert_eq!(shown(&files(script.as_str())), "12"));
    let editor = main("", "Dock.new()");
    assert_refused(&files(&editor), &["rules/addons/dice/plugin.gd"]);
}

#[test]
fn an_addons_resource_is_a_row_if_it_extends_a_class_of_the_game() {
    let dialogue = "[ext_resource type=\"Resource\" path=\"res://talk.tres\" id=\"2\"]\n[resource]";
    let gem = resource("gem", "addons/gems/gem.gd", "price = 7\nextra = ExtResource(\"2\")");
    let files = [
        ("rules/main.gd", &*main(".table(Item, 'res://items')", "ctx.table_row(Item, 'ruby').price")),
        ("rules/item.gd", ITEM),
        ("rules/items/ruby.tres", &gem.replace("[resource]", dialogue)),
        ("rules/talk.tres", &resource("talk", "addons/talk/talk.gd", "")),
        ("rules/addons/gems/gem.gd", "extends Item"),
        ("rules/addons/talk/talk.gd", "extends Resource\nvar box: Control"),
    ];
    assert_eq!(shown(&files), "7");
}

#[test]
fn a_uid_follows_its_file_and_belongs_to_one() {
    let script = main("", "Damage.new().amount()") + "\nclass Damage extends 'uid://base':\n\tpass";
    let files = |owner| {
        vec![
            ("rules/main.gd", script.as_str()),
            ("rules/a.gd", "class_name A\nfunc amount() -> int: return 1"),
            ("rules/b.gd", "class_name B\nfunc amount() -> int: return 2"),
            ("rules/moved.gd.uid", "uid://base"),
            (owner, "uid://base"),
        ]
    };
    let [a, b] = ["rules/a.gd.uid", "rules/b.gd.uid"].map(files);
    assert_eq!([shown(&a), shown(&b)], ["1", "2"]);
    assert_ne!(rules(&a).content_hash(), rules(&b).content_hash());
    assert_refused(&[&a[..], &b].concat(), &["rules/a.gd and rules/b.gd have the same uid"]);
    assert_refused(&a[..4], &["uid://base", "`.uid` file"]);

    let sword = resource("sword", "item.gd", "");
    let table = main(".table(Item, 'res://items')", "0");
    let copied = ["rules/items/axe.tres", "rules/items/sword.tres"].map(|path| (path, sword.as_str()));
    let files = [("rules/main.gd", table.as_str()), ("rules/item.gd", ITEM)];
    assert_refused(&[files, copied].concat(), &["rules/items/axe.tres and rules/items/sword.tres have the same uid"]);
}

#[test]
fn art_stays_behind_and_many_files_are_published_as_few() {
    let image = "[sub_resource type=\"Image\" id=\"i\"]\ndata = {\n\"data\": \"PIXELS\"\n}\n\n[resource]";
    let items = (0..200).map(|at| {
        let item = resource(&format!("i{at}"), "item.gd", &format!("price = {at}"));
        (format!("rules/items/{at}.tres"), item.replace("[resource]", image))
    });
    let items = Vec::from_iter(items);
    let script =
        main(".table(Item, 'res://items')", "ctx.table_row(Item, '150').price, preload('uid://icon').resource_path");
    let mut files = vec![
        ("rules/main.gd", script.as_str()),
        ("rules/item.gd", ITEM),
        ("rules/icon.png", "PIXELS"),
        ("rules/icon.png.import", "[remap]\nuid=\"uid://icon\"\n; PIXELS"),
        ("rules/atlas.json", "PIXELS"),
        ("rules/rock.tres", "[gd_resource type=\"ArrayMesh\" format=4]\n\n[resource]\n_surfaces = \"PIXELS\""),
    ];
    files.extend(items.iter().map(|(path, text)| (path.as_str(), text.as_str())));
    assert_eq!(shown(&files), "150res://icon.png");
    let published = compile(&files).unwrap().to_files();
    assert!(published.len() < 70, "{}", published.len());
    assert!(published.values().all(|bytes| !String::from_utf8_lossy(bytes).contains("PIXELS")));
}

#[test]
fn json_is_found_by_any_of_its_paths() {
    let ware = "\nclass Ware extends Message:\n\tvar price := 5\n\tvar size: Vector2i";
    let files = |script| {
        [
            ("rules/main.gd", script),
            ("rules/shared/wares.json", r#"{"axe": {"size": "Vector2i(1, 3)"}}"#),
            ("content/.gdignore", ""),
            ("content/wares/axe.json", r#"{"size": [1.0, 3.0]}"#),
        ]
    };
    let script = |path: &str| {
        let row = "ctx.table_row(Ware, 'axe')";
        main(&format!(".table(Ware, '{path}')"), &format!("{row}.price, {row}.size")) + ware
    };
    let scripts = ["res://shared/wares.json", "rules/shared/wares.json", "content/wares/"].map(script);
    scripts.iter().for_each(|script| assert_eq!(shown(&files(script.as_str())), "5(1, 3)"));
    let [workbook, misspelt] = ["content/wares.xlsx", "res://shared/ware.json"].map(script);
    assert_refused(&files(&workbook), &["does not have a supported format", ".json or .tres"]);
    assert_refused(&files(&misspelt), &["there is no file `res://shared/ware.json`"]);
}

#[test]
fn a_json_file_is_a_resource_for_scripts_and_other_resources() {
    let script =
        main("", "preload('loot.json').data, preload('chest.tres').extra.data, load('res://n/%d.json' % 1).data");
    let reference = "[ext_resource type=\"JSON\" path=\"res://gems.json\" id=\"2\"]\n[resource]";
    let chest = resource("chest", "item.gd", "extra = ExtResource(\"2\")").replace("[resource]", reference);
    let files = |loot| {
        [
            ("rules/main.gd", script.as_str()),
            ("rules/item.gd", ITEM),
            ("rules/chest.tres", &chest),
            ("rules/gems.json", "[7]"),
            ("rules/n/1.json", "\u{feff}true\r\n"),
            ("rules/loot.json", loot),
        ]
    };
    assert_eq!(shown(&files(r#"{"b": 1, "a": "x",}"#)), r#"{ "b": 1.0, "a": "x" }[7.0]true"#);
    let [empty, spaced, other] = ["[]", "[ ]\n", "{}"].map(|loot| rules(&files(loot)).content_hash());
    assert_eq!(empty, spaced);
    assert_ne!(empty, other);
    assert_refused(&files("[1,\n2 3]"), &["rules/loot.json:2: Expected ','"]);
    assert_refused(&files("")[..5], &["cannot load `res://loot.json`"]);
}

#[test]
fn assets_come_from_the_properties_of_resources() {
    let class = "class_name Item\nextends Resource\nenum Form { STACK, UNIQUE, CURRENCY }\n\
        enum Slot { MAIN_HAND = 1 }\nenum Kind { FOOD, WEAPON }\n@export var id: StringName\n\
        @export var form: Form\n@export var name := ''\n@export var stack := 0\n@export var equip: Slot\n\
        @export var kind: Kind\n@export var was: Array[String]\n@export var damage := 0";
    let fields = "a.id, a.form, a.name, a.stack, a.equip, a.kind";
    let script =
        main(".assets('res://items')", &format!("ctx.assets().map(func(a: Marchland.Asset): return [{fields}])"));
    let ale = resource("ale", "item.gd", "stack = 20\nwas = Array[String]([\"beer\"])");
    let sword = resource("sword", "item.gd", "id = &\"blade\"\nform = 1\nname = \"Sword\"\nequip = 1\nkind = 1");
    let mut files = [
        ("rules/main.gd", script.as_str()),
        ("rules/item.gd", class),
        ("rules/items/ale.tres", &ale),
        ("rules/items/sword.tres", &sword),
    ];
    let expected = r#"[["ale", 1, <null>, 20, <null>, <null>], ["blade", 2, "Sword", <null>, "main_hand", <null>]]"#;
    assert_eq!(shown(&files), expected);
    assert_eq!(rules(&files).assets().unwrap().current_id("beer"), "ale");
    let negative = ale.replace("20", "-1");
    files[2].1 = &negative;
    assert_refused(&files, &["rules/items/ale.tres: `stack`: expected an integer"]);
    let numbered = class.replace("@export var form: Form", "@export_enum('stack', 'unique') var form := 1");
    files[1].1 = &numbered;
    assert_refused(&files, &["rules/items/ale.tres: `form`: 1 is not a name"]);
    files[1].1 = ITEM;
    assert_refused(&files, &["no `.tres` file at `res://items` has a property `form`"]);
}

#[test]
fn shared_files_name_only_what_clients_have() {
    let script = main(".table(Item, 'res://shared')", "0");
    let sword = resource("sword", "item.gd", "");
    let files = [("rules/main.gd", script.as_str()), ("rules/item.gd", ITEM), ("rules/shared/sword.tres", &sword)];
    assert_refused(&files, &["rules/shared/sword.tres:3: clients do not have `res://item.gd`"]);
}

#[test]
fn a_stray_copy_of_a_script_is_named() {
    let friends = format!("{START}func plugin(app: App) -> void:\n\tapp.friends()");
    for script in [&friends, &format!("class_name Friends\n{friends}")] {
        assert_refused(&[("rules/a.gd", script), ("rules/a copy.gd", script)], &["rules/a.gd", "rules/a copy.gd"]);
    }
}

#[test]
fn a_binary_resource_among_the_rows_of_a_table_is_refused() {
    let main = main("\n\tapp.table(Item, 'res://items')", "ctx.table(Item).size()");
    let row = resource("a1", "item.gd", "");
    let with =
        |binary| [("rules/main.gd", &*main), ("rules/item.gd", ITEM), ("rules/items/a.tres", &row), (binary, "")];
    assert_refused(&with("rules/items/b.res"), &["rules/items/b.res:1", "save it as `.tres`"]);
    assert_eq!(shown(&with("rules/items/meshes/b.res")), "1");
}
