//! Tables of `.tres` files. The tests of `marchland-gdscript` compare their values with Godot's.

use marchland::engine::Game;
use marchland::prelude::*;
use marchland_script::{Pack, Tests};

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

fn file(script: &str, properties: &str) -> String {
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
