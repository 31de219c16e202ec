//! Tables of resources. The tests of `marchland-gdscript` compare their values with Godot's.

use marchland::engine::Game;
use marchland::prelude::*;
use marchland_script::{ArtReference, Pack, Tests};

use crate::START;
use crate::publishes::show;

const ITEM: &str = "class_name Item\nextends Resource\n@export var id: StringName\n@export var price := 1\n";
const WEAPON: &str = "class_name Weapon\nextends Item\n@export var ammunition: Item\n";
const TUNING: &str = "class_name Tuning\nextends Resource\n@export var tax := 0\n";
const MAIN: &str = "const TUNING := preload('res://items/tuning.tres')
func plugin(app: App) -> void:
\tapp.table(Item, 'res://items').route('show', show)
func show(ctx: Ctx, _who: Entity) -> String:
\tvar bow: Weapon = ctx.table_row(Item, 'bow')
\treturn str(bow.price + bow.ammunition.price + TUNING.tax)
func test_rows(world: TestWorld) -> void:
\texpect_equal(world.table(Item).map(func(it: Item) -> int: return it.price), [2, 1, 30])
\tvar weapons: Array[Weapon] = world.table(Weapon)
\texpect_equal(weapons.size(), 1)
\texpect_equal(world.table_row(Weapon, 'arrow'), null)
\texpect_equal(world.table_row(Item, 'ore').resource_path, 'res://items/iron.tres')
\texpect_equal(world.table_row(Weapon, 'bow').ammunition == load('uid://arrow'), true)
";

pub(crate) fn file(script: &str, properties: &str) -> String {
    format!(
        "[gd_resource type=\"Resource\" format=3]\n[ext_resource type=\"Script\" path=\"res://{script}.gd\" id=\"1\"]\n\
         [resource]\nscript = ExtResource(\"1\")\n{properties}\n"
    )
}

/// `changed` adds or replaces files.
fn game(changed: &[(&str, String)]) -> Pack {
    let reference = "[ext_resource type=\"Resource\" uid=\"uid://arrow\" path=\"res://old.tres\" id=\"2\"]\n[resource]";
    let files = [
        ("rules/main.gd", format!("{START}{MAIN}")),
        ("rules/item.gd", ITEM.into()),
        ("rules/weapon.gd", WEAPON.into()),
        ("rules/tuning.gd", TUNING.into()),
        ("rules/items/arrow.tres", file("item", "price = 2").replace("format=3", "format=3 uid=\"uid://arrow\"")),
        ("rules/items/iron.tres", file("item", "id = &\"ore\"")),
        ("rules/items/tuning.tres", file("tuning", "")),
        ("rules/items/look.tres", "[gd_resource type=\"StyleBoxFlat\" format=3]\n[resource]\n".into()),
        (
            "rules/items/weapons/bow.tres",
            file("weapon", "price = 30\nammunition = ExtResource(\"2\")").replace("[resource]", reference),
        ),
    ];
    let files = files.iter().chain(changed).map(|(path, text)| (*path, text.as_bytes()));
    let pack = Pack::compile("test", std::collections::BTreeMap::from_iter(files)).unwrap_or_else(|it| panic!("{it}"));
    Pack::decode(&pack.encode()).unwrap()
}

fn with_plugin(code: &str) -> (&'static str, String) {
    ("rules/main.gd", format!("{START}{code}"))
}

fn assert_tests_pass(pack: &Pack) {
    let mut tests = Tests::new(pack).unwrap_or_else(|it| panic!("{it}"));
    let [test] = &tests.list()[..] else { panic!("expected one test") };
    assert_eq!(tests.run(test).failure, None);
}

#[test]
fn a_folder_is_a_table_with_subclasses_ids_and_one_object_for_each_file() {
    assert_tests_pass(&game(&[]));
}

#[test]
fn resources_give_new_items_their_data() {
    let code = "class Wear extends Message:\n\tvar left: int
func plugin(app: App) -> void:
\tapp.assets('content/assets.csv').item_table('rules/items/weapons', initial)
func initial(row: Weapon) -> Wear:
\tvar wear := Wear.new()
\twear.left = row.price
\treturn wear
func test_wear(world: TestWorld) -> void:
\tvar who := world.join('Ada')
\tworld.run(who, func(ctx: Ctx) -> void:
\t\tctx.mint(who, {'bow': 1}, 'test')
\t\texpect_equal(ctx.data_of(ctx.goods(who).lots[0], Wear).left, 30))
";
    assert_tests_pass(&game(&[with_plugin(code), ("content/assets.csv", "id,form\nbow,unique\n".into())]));
}

#[test]
fn a_publish_changes_the_values_that_handlers_see() {
    let mut world = TestWorld::new(game(&[]));
    let who = world.join("Ada");
    assert_eq!(show(&mut world, who), "32");
    world.publish(game(&[("rules/items/tuning.tres", file("tuning", "tax = 5"))])).unwrap();
    assert_eq!(show(&mut world, who), "37");
}

#[test]
fn a_patch_cannot_rename_a_variable_without_its_property() {
    let main = || with_plugin("func plugin(app: App) -> void:\n\tapp.table(Tuning, 'res://items')");
    let tuned = |class: &str, values| {
        game(&[main(), ("rules/tuning.gd", class.into()), ("rules/items/tuning.tres", file("tuning", values))])
    };
    let mut world = TestWorld::new(tuned(TUNING, "tax = 5"));
    let renamed = TUNING.replace("tax", "fee");
    let refusal = world.publish(tuned(&renamed, "tax = 5")).unwrap_err().0;
    assert!(refusal.starts_with("rules/items/tuning.tres:5 sets `tax`, but Tuning now has `fee`"), "{refusal}");
    world.publish(tuned(&renamed, "fee = 5")).unwrap();
    // A deleted variable loses nothing that the rules could read.
    world.publish(tuned("class_name Tuning\nextends Resource", "fee = 5")).unwrap();
}

#[test]
fn a_publish_cannot_remove_a_resource_whose_id_or_path_is_stored() {
    let rules = |name: &str, retired: &str| {
        let code = format!(
            "class Hero extends Component:\n\tvar owned: Dictionary[String, int]
func plugin(app: App) -> void:
\tapp.table(Item, 'res://items').every_character(Hero).route('own', own){retired}
func own(ctx: Ctx, who: Entity, key: String) -> void:
\tvar hero: Hero = ctx.component(who, Hero)
\thero.owned[key] = 1"
        );
        game(&[with_plugin(&code), (&format!("rules/items/{name}.tres"), file("item", ""))])
    };
    #[derive(Message)]
    struct Own {
        key: String,
    }
    let [club, axe, hatchet] = ["club", "axe", "hatchet"].map(|name| rules(name, ""));
    for key in ["axe", "res://items/axe.tres"] {
        let mut world = TestWorld::new(club.clone());
        let ada = world.join("Ada");
        world.publish(axe.clone()).unwrap();
        world.call_code(ada, marchland::code_of("own"), Own { key: key.into() }.encode()).unwrap();
        let expected = format!("has {key:?}, but that resource is gone");
        let refusal = world.publish(hatchet.clone()).unwrap_err().0;
        assert!(refusal.contains(&expected), "{refusal}");
        world.leave(ada);
        let refusal = world.publish(hatchet.clone()).unwrap_err().0;
        assert!(refusal.starts_with("the offline character") && refusal.contains(&expected), "{refusal}");
        world.go_back(club.clone()).unwrap();
        world.publish(axe.clone()).unwrap();
        world.publish(rules("hatchet", &format!(".retire('{key}')"))).unwrap();
    }
}

#[test]
fn a_patch_of_a_file_tries_the_migration_that_loads_it() {
    let rules = |classes: &str, tax: &str| {
        let code = format!("{classes}\nfunc plugin(app: App) -> void:\n\tapp.every_character(Hero)");
        game(&[with_plugin(&code), ("rules/items/tuning.tres", file("tuning", tax))])
    };
    let mut world = TestWorld::new(rules("class Hero extends Component:\n\tvar gold := 9", ""));
    let ada = world.join("Ada");
    world.leave(ada);
    for loading in ["load", "preload", "ResourceLoader.load"] {
        let migrated = format!(
            "class Old extends Message:\n\tvar gold := 9\nclass Hero extends Component:\n\tvar coins: int\n\
             \tstatic func migrate(old: Old) -> Hero:\n\t\tvar hero := Hero.new()\n\
             \t\thero.coins = old.gold - {loading}('res://items/tuning.tres').tax\n\t\treturn hero"
        );
        world.publish(rules(&migrated, "tax = 1")).unwrap();
        let refusal = world.publish(rules(&migrated, "tax = 2")).unwrap_err().0;
        assert!(refusal.starts_with("the offline character \"Ada\": the edited `migrate`"), "{refusal}");
    }
}

#[test]
fn only_the_values_count_in_the_content_hash() {
    let hash = |text: String| game(&[("rules/items/iron.tres", text)]).rules().unwrap().content_hash();
    let first = hash(file("item", "id = &\"ore\""));
    let saved = file("item", "price = 1\nid = \"ore\"").replace("format=3", "load_steps=2 format=3 uid=\"uid://b\"");
    assert_eq!(hash(saved.replace("\"1\"", "\"1_xk2\"").replace('\n', "\r\n")), first);
    assert_ne!(hash(file("item", "id = &\"ore\"\nprice = 2")), first);
}

#[test]
fn a_mistake_in_a_table_stops_the_start_with_its_cause() {
    let table = |arguments: &str| {
        with_plugin(&format!("class Ware extends Message:\n\tvar id: String\nfunc plugin(app): app.table({arguments})"))
    };
    for (changed, expected) in [
        (("rules/items/a.tres", file("item", "price = \"x\"")), "rules/items/a.tres:5: `price`: expected int, found"),
        (("rules/items/tuning.tres", file("tuning", "tax = []")), "rules/items/tuning.tres:5: `tax`: expected int"),
        (("rules/items/a.tres", file("gone", "")), "rules/items/a.tres:2: cannot load `res://gone.gd`"),
        (("rules/items/bow.tres", file("item", "")), "rules/items/weapons/bow.tres both have the id `bow`"),
        (table("Item, 'res://itemz'"), "there are no `.tres` files at `res://itemz`"),
        (table("Tuning, 'res://items/weapons'"), "has the class Tuning"),
        (table("Ware, 'res://items'"), "Ware must extend `Resource`"),
    ] {
        let refusal = game(&[changed]).rules().err().expect(expected).to_string();
        assert!(refusal.contains(expected), "{refusal}");
    }
}

#[test]
fn the_id_of_an_embedded_resource_counts_only_if_a_script_can_read_it() {
    let hash = |id: &str, code: &str| {
        let embedded = format!("[sub_resource type=\"Resource\" id=\"{id}\"]\nscript = ExtResource(\"1\")\n[resource]");
        let sling = file("weapon", &format!("ammunition = SubResource(\"{id}\")")).replace("[resource]", &embedded);
        let main = with_plugin(&format!("func plugin(app: App) -> void:\n\tapp.table(Item, 'res://items')\n{code}"));
        game(&[main, ("rules/items/sling.tres", sling)]).rules().unwrap().content_hash()
    };
    assert_eq!(hash("Resource_a", ""), hash("Resource_b", "# resource_path"));
    let reader = "func path(it: Weapon) -> String: return it.ammunition.resource_path";
    assert_ne!(hash("Resource_a", reader), hash("Resource_b", reader));
}

#[test]
fn a_pack_lists_the_art_that_its_resources_name() {
    let icon = "[ext_resource type=\"Texture2D\" path=\"../icons/ore.png\" id=\"2\"]\n[resource]";
    let pack = game(&[("rules/items/iron.tres", file("item", "").replace("[resource]", icon))]);
    assert_eq!(pack.art(), [ArtReference { file: "rules/items/iron.tres", line: 3, target: "icons/ore.png".into() }]);
}

const CARD: &str = "class_name Card
extends Resource
enum Kind { ATTACK, TWO_HANDED = 5 }
class Effect:
\tvar stat: StringName
\tvar extra
@export var id := ''
@export var cost := 1:
\tset(value): cost = mini(value, 9)
@export var kind: Kind
@export var size: Vector2i
@export var tints: PackedColorArray
@export var odds: Dictionary[Kind, int]
@export var values: Dictionary
@export var actions: Array[Dictionary]
@export var any = false
@export var reward: Item
var effects: Array[Effect]
";

fn card_game(json: &str, test: &str) -> Pack {
    let code = format!("func plugin(app: App) -> void:\n\tapp.table(Card, 'content/cards.json')\n{test}");
    game(&[with_plugin(&code), ("rules/card.gd", CARD.into()), ("content/cards.json", json.into())])
}

#[test]
fn rows_of_json_are_resources_with_variables_of_any_type() {
    let json = r##"{
        "strike": {"cost": 12.0, "kind": "Two-handed", "size": "Vector2i(1, 2)", "tints": ["#f00", [0, 1, 0]],
            "odds": {"ATTACK": 2, "5": 3}, "values": {"z": 1, "a": [null]}, "actions": [{"draw": {}}],
            "any": "text", "reward": "uid://arrow", "effects": [{"stat": "hp", "extra": 2}]},
        "bash": {"inherits": "strike", "size": {"x": 3, "y": 4}, "cost": null, "values": {}}
    }"##;
    let test = r#"func test_cards(world: TestWorld) -> void:
	var it: Card = world.table_row(Card, 'strike')
	expect_equal(str([it.id, it.cost, it.kind, it.size, it.odds]), '["strike", 9, 5, (1, 2), { 0: 2, 5: 3 }]')
	expect_equal(str([it.values, it.actions, it.any]), '[{ "z": 1.0, "a": [<null>] }, [{ "draw": {  } }], "text"]')
	expect_equal(it.tints, PackedColorArray([Color.RED, Color.GREEN]))
	expect_equal([it.reward.price, it.effects[0].stat, it.effects[0].extra], [2, &'hp', 2.0])
	expect_equal(it.values.is_read_only(), true)
	var bash: Card = world.table(Card)[1]
	expect_equal([bash.id, bash.cost, bash.kind, bash.size, bash.values], ['bash', 1, 5, Vector2i(3, 4), {}])
"#;
    assert_tests_pass(&card_game(json, test));
}

#[test]
fn a_patch_lists_the_values_of_json_rows_and_ignores_their_layout() {
    let cards = |json| card_game(json, "");
    let world = TestWorld::new(cards(r#"{"a": {"cost": 2, "any": [1]}}"#));
    let preview = |json| world.preview(cards(json)).unwrap().to_string();
    assert_eq!(preview(r#"[{"any": [ 1.0 ], "id": "a", "cost": 2.0}]"#), "");
    let changed = preview(r#"{"a": {"cost": 2, "any": [3]}}"#);
    assert!(changed.contains("row a of content/cards.json: changed\n    any: [1.0] -> [3.0]"), "{changed}");
}

#[test]
fn a_mistake_in_a_json_resource_has_its_line() {
    for (values, expected) in [
        (r#""cost": 1.5"#, "line 2 (row `a`, cost): expected int, found 1.5"),
        (r#""cost": 9007199254740993"#, "Godot rounds an integer of this size"),
        (r#""kind": "SKILL""#, "expected Kind, found \"SKILL\""),
        (r#""size": [1, 2.5]"#, "expected Vector2i, found [1.0, 2.5]"),
        (r#""effects": [{"stats": "hp"}]"#, "expected a variable of Effect, found the key \"stats\""),
        (r#""reward": "res://gone.tres""#, "cannot load `res://gone.tres`"),
        (r#""any": 1, "valeus": {}"#, "the key \"valeus\" resembles `values`"),
        (r#""id": "b""#, "the row's key is \"a\", but its id is \"b\""),
    ] {
        let refusal = card_game(&format!("{{\"a\": {{\n{values}}}}}"), "").rules().err().expect(expected).to_string();
        assert!(refusal.contains("content/cards.json: line 2") && refusal.contains(expected), "{refusal}");
    }
}
