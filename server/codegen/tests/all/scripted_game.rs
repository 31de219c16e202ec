//! The clients of a game in GDScript: their names, and each kind of value on its way to a client and back.

use std::fs;
use std::process::Command;

use marchland::engine::Game;
use marchland::prelude::*;
use marchland::{Bytes, code_of};
use marchland_codegen::bindings::Bindings;
use marchland_codegen::workspace_root;
use marchland_script::Pack;

use crate::bindings::{folder_with, run, tool};
use crate::codec::node;

const ENUMS: &str = "
enum Mood { NONE = -1, CALM, TIER_1 = 5, ANGRY = 9, DEFAULT = 0 }
enum ITEM_TIER { LOW = 1, HIGH = 3 }
enum Element { FIRE = 1, ICE = 2, WIND = 4 }
enum Wide { LEAST = -9223372036854775807 - 1, ODD = 9007199254740993, MOST = 9223372036854775807 }
class Door:
	enum State { OPEN, SHUT }
class Quest:
	enum State { NEW = 2, DONE = 7 }
";

/// A type, a value of it in GDScript, and the same in JavaScript.
const VALUES: &[(&str, &str, &str)] = &[
    ("Mood", "Mood.NONE", "'NONE'"),
    ("Mood", "Mood.DEFAULT", "'CALM'"),
    ("Array[Mood]", "[Mood.TIER_1, Mood.NONE, Mood.CALM]", "['TIER_1', 'NONE', 'CALM']"),
    ("ITEM_TIER", "ITEM_TIER.HIGH", "'HIGH'"),
    ("Element", "Element.WIND", "'WIND'"),
    ("Array[Wide]", "[Wide.LEAST, Wide.ODD, Wide.MOST]", "['LEAST', 'ODD', 'MOST']"),
    ("Door.State", "Door.State.SHUT", "'SHUT'"),
    ("Quest.State", "Quest.State.DONE", "'DONE'"),
    ("Vector2i", "Vector2i(-2147483648, 2147483647)", "{x: -2147483648, y: 2147483647}"),
    ("Vector3i", "Vector3i(1, -2, 3)", "{x: 1, y: -2, z: 3}"),
    ("Vector4", "Vector4(1, 2, 3, 4.5)", "{x: 1, y: 2, z: 3, w: 4.5}"),
    ("Vector4i", "Vector4i(1, 0, -3, 4)", "{x: 1, y: 0, z: -3, w: 4}"),
    ("Color", "Color(0.1, 2, 0, 0.5)", "{r: Math.fround(0.1), g: 2, b: 0, a: 0.5}"),
    ("Array[Color]", "[Color(0, 0, 0, 0)]", "[{r: 0, g: 0, b: 0, a: 0}]"),
    ("Quaternion", "Quaternion(1, 2, 3, 0)", "{x: 1, y: 2, z: 3, w: 0}"),
    ("Rect2", "Rect2(1, 2, 3, -4.5)", "{position: {x: 1, y: 2}, size: {x: 3, y: -4.5}}"),
    ("Rect2i", "Rect2i(-1, 2, 3, 4)", "{position: {x: -1, y: 2}, size: {x: 3, y: 4}}"),
    ("AABB", "AABB(Vector3(1, 2, 3), Vector3(4, 5, 6))", "{position: v(1, 2, 3), size: v(4, 5, 6)}"),
    ("Plane", "Plane(1, 2, 3, 4)", "{normal: v(1, 2, 3), d: 4}"),
    (
        "Transform2D",
        "Transform2D(Vector2(0, 2), Vector2(3, 4), Vector2(5, 6))",
        "{x: {x: 0, y: 2}, y: {x: 3, y: 4}, origin: {x: 5, y: 6}}",
    ),
    (
        "Basis",
        "Basis(Vector3(0, 2, 3), Vector3(4, 5, 6), Vector3(7, 8, 9))",
        "{x: v(0, 2, 3), y: v(4, 5, 6), z: v(7, 8, 9)}",
    ),
    (
        "Transform3D",
        "Transform3D(Vector3(1, 2, 3), Vector3(4, 5, 6), Vector3(7, 8, 9), Vector3(10, 11, 12))",
        "{basis: {x: v(1, 2, 3), y: v(4, 5, 6), z: v(7, 8, 9)}, origin: v(10, 11, 12)}",
    ),
    (
        "Dictionary[Mood, ITEM_TIER]",
        "{Mood.NONE: ITEM_TIER.LOW, Mood.CALM: ITEM_TIER.HIGH}",
        "new Map([['NONE', 'LOW'], ['CALM', 'HIGH']])",
    ),
    ("Dictionary[Vector2i, int]", "{Vector2i(0, 0): 1, Vector2i(-3, 4): 0}", "new Map([['0,0', 1n], ['-3,4', 0n]])"),
    (
        "Dictionary[Vector3i, Color]",
        "{Vector3i(1, 2, 3): Color(1, 0, 0)}",
        "new Map([['1,2,3', {r: 1, g: 0, b: 0, a: 1}]])",
    ),
    ("Dictionary[Vector2, bool]", "{Vector2(0.5, -1): true}", "new Map([['0.5,-1', true]])"),
];

#[derive(Message)]
struct Text {
    value: String,
}

fn pack(script: &str) -> Pack {
    let script = format!("extends MarchlandRules\n{script}");
    Pack::compile("test", [("rules/main.gd", script.as_bytes())]).unwrap_or_else(|mistakes| panic!("{mistakes}"))
}

fn schema(pack: Pack) -> String {
    TestWorld::build_rules(pack).schema().unwrap()
}

/// One line of code for each of [`VALUES`], from the name of its variable, its type and its value.
fn lines(line: impl Fn(&str, &str, &str) -> String) -> String {
    (0..).zip(VALUES).map(|(at, (ty, value, _))| line(&format!("value_{at}"), ty, value) + "\n").collect()
}

/// The same functions run in the rules and in Godot. `unset` and `combined` have values that are no members.
fn functions() -> String {
    let assignments = lines(|name, _, value| format!("\tall.{name} = {value}"));
    let comparisons = lines(|name, _, value| format!("\tif all.{name} != {value}:\n\t\twrong += ' {name}'"));
    format!(
        "func filled() -> All:\n\tvar all := All.new()\n{assignments}\tall.maxHp = 7\n\treturn all\n\
         func differences(all: All) -> String:\n\tvar wrong := ''\n{comparisons}\
         \treturn wrong if all.unset == 0 and all.maxHp == 7 else 'the others'\n"
    )
}

fn game() -> Pack {
    let variables = lines(|name, ty, _| format!("\tvar {name}: {ty}"));
    pack(&format!(
        "{ENUMS}class All extends Message:\n{variables}\tvar unset: ITEM_TIER\n\tvar combined: Element\n\
         \tvar maxHp: int\n{}\
         func give(_ctx: Ctx, _who: Entity) -> All:\n\tvar all := filled()\n\
         \tall.combined = Element.FIRE | Element.WIND\n\treturn all\n\
         func take(_ctx: Ctx, _who: Entity, all: All) -> String:\n\treturn differences(all)\n\
         func plugin(app: App) -> void:\n\tapp.route('give', give).route('take', take)",
        functions()
    ))
}

/// `client` checks the message that the rules send, and returns its own encoding of the values.
fn round_trip(client: impl FnOnce(&str, Bytes) -> Vec<u8>) {
    let mut world = TestWorld::new(game());
    let ada = world.join("Ada");
    let sent = world.call_code(ada, code_of("give"), Vec::new()).unwrap();
    let request = client(&world.rules().schema().unwrap(), sent);
    let differences = world.call_code(ada, code_of("take"), request).unwrap();
    assert_eq!(Text::decode(&differences).unwrap().value, "");
}

#[test]
#[ignore = "needs Node.js"]
fn with_node_each_value_of_a_script_makes_a_round_trip() {
    round_trip(|schema, sent| {
        let values = String::from_iter((0..).zip(VALUES).map(|(at, (_, _, value))| format!("value_{at}: {value},\n")));
        let program = format!(
            "import assert from 'node:assert/strict';
            import {{ Codec }} from './index.js';
            const v = (x, y, z) => ({{ x, y, z }});
            const codec = new Codec({schema});
            const all = {{ {values} unset: 0, maxHp: 7n }};
            assert.deepEqual(codec.decode('All', Buffer.from('{}', 'hex')), {{ ...all, combined: 5 }});
            assert.throws(() => codec.encode('All', {{ value_23: new Map([['1,', 1n]]) }}), /a key of the form/);
            console.log(Buffer.from(codec.encode('All', all)).toString('hex'));",
            hex::encode(sent)
        );
        hex::decode(node(&["--input-type=module"], &program).trim()).unwrap()
    });
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_each_value_of_a_script_makes_a_round_trip() {
    round_trip(|schema, sent| {
        let mut functions = functions().replace(".State", "State").replace(": All", ": Game.All");
        for name in [" All", "Mood", "ITEM_TIER", "Element", "Wide", "DoorState", "QuestState"] {
            let qualified = if name == " All" { " Game.All".to_owned() } else { format!("Game.{name}") };
            functions = functions.replace(name, &qualified);
        }
        let script = format!(
            "extends SceneTree\n{functions}func _initialize() -> void:\n\
             \tvar all := Game.All.decode('{}'.hex_decode())\n\
             \tvar wrong := differences(all) + ('' if all.combined == 5 else ' combined')\n\
             \tprint(wrong)\n\
             \tvar _is_stored := FileAccess.open('request', FileAccess.WRITE).store_buffer(filled().encode())\n\
             \tquit(0 if wrong.is_empty() else 1)\n",
            hex::encode(sent)
        );
        run_in_godot(schema, &script)
    });
}

/// Runs a script next to the generated one and [`SHARED`], and returns the file `request` that it has written.
fn run_in_godot(schema: &str, script: &str) -> Vec<u8> {
    let folder = folder_with(&["clients/godot/addons"]);
    let folder = folder.path();
    let strict = fs::read_to_string(workspace_root().join("clients/godot/test/strict.cfg")).unwrap();
    fs::create_dir(folder.join("shared")).unwrap();
    for (name, text) in [
        ("game.gd", Bindings::parse(schema).unwrap().gdscript("Game").unwrap().as_str()),
        ("main.gd", script),
        ("shared/cards.gd", SHARED),
        ("project.godot", &format!("config_version=5\n{strict}")),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    let godot = tool("MARCHLAND_GODOT");
    for arguments in [&["--import"][..], &["--quit-after", "2", "-s", "main.gd"]] {
        run(folder, Command::new("timeout").args(["120", &godot, "--headless", "--path", "."]).args(arguments));
    }
    fs::read(folder.join("request")).unwrap()
}

const SHARED: &str = "class_name Cards
enum School { NONE = -1, FIRE = 10 }
class Deck:
	enum Pile { DRAW, HAND }
static func label(school: School, pile: Deck.Pile) -> String:
	return str(school, ' ', pile)
";

/// Its components have two levels of subclasses, and the enums of [`SHARED`].
fn towers() -> String {
    let main = "extends MarchlandRules
class Tower extends Component:
	const SEEN_BY := SeenBy.EVERYONE
	var school := Cards.School.FIRE
	var piles: Dictionary[Cards.School, Cards.Deck.Pile]
class FrostTower extends Tower:
	var chill: int
class Glacier extends FrostTower:
	var size: int
func plugin(_app: App) -> void:
	pass
";
    let files = [("rules/main.gd", main.as_bytes()), ("rules/shared/cards.gd", SHARED.as_bytes())];
    schema(Pack::compile("test", files).unwrap_or_else(|mistakes| panic!("{mistakes}")))
}

#[test]
fn generated_code_has_the_shared_enums_and_the_subclasses_of_the_scripts() {
    let gdscript = Bindings::parse(&towers()).unwrap().gdscript("Game").unwrap();
    for part in [
        "const Pile := preload(\"res://shared/cards.gd\").Deck.Pile\n",
        "class _Glacier:\n\textends _FrostTower\n\tvar size := 0\n\n",
        "message.tower = message.glacier\n",
    ] {
        assert!(gdscript.contains(part), "{part} is not in:\n{gdscript}");
    }
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_a_subclass_stands_for_its_base_and_shared_code_takes_its_enums() {
    let script = "extends SceneTree
func _initialize() -> void:
	var sent := Game.Components.new()
	sent.glacier = Game.Glacier.new()
	sent.glacier.school = Cards.School.NONE
	sent.glacier.piles[Game.School.NONE] = Cards.Deck.Pile.HAND
	sent.glacier.chill = 3
	var seen := Game._decode(sent.encode(), Callable())
	var piles: Dictionary[Cards.School, Cards.Deck.Pile] = seen.tower.piles
	var text := str(Cards.label(seen.tower.school, piles[seen.tower.school]), ' ', seen.frost_tower.chill)
	var _is_stored := FileAccess.open('request', FileAccess.WRITE).store_string(text)
	quit()
";
    assert_eq!(run_in_godot(&towers(), script), b"-1 1 3");
}

fn quarry() -> String {
    schema(pack(
        "enum Kind { AIR, ROCK }
class Block extends Message:
	var kind: Kind
	var ore: int
func plugin(app: App) -> void:
	app.layer('blocks', Block).server_only('ore')
",
    ))
}

#[test]
fn generated_code_reads_cells_without_their_server_only_fields() {
    let bindings = Bindings::parse(&quarry()).unwrap();
    let [gdscript, typescript] = [bindings.gdscript("Game"), bindings.typescript("Game")].map(Result::unwrap);
    for part in [
        "signal blocks_cell_changed(cell: Vector2i, value: _Block)\n",
        "static func blocks_at(client: MarchlandClient, cell: Vector2i) -> _Block:\n",
        "\t\t\t\"kind\": Game.Kind,\n",
    ] {
        assert!(gdscript.contains(part), "{part} is not in:\n{gdscript}");
    }
    assert!(typescript.contains("  layers: {\n    'blocks': Block;\n  };"), "{typescript}");
    assert!(!gdscript.contains("var ore") && !typescript.contains("\"ore\""));
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_a_layer_has_its_class_and_its_enums() {
    let script = "extends SceneTree
func _initialize() -> void:
	var client := MarchlandClient.new()
	var game := Game.new(client)
	var text := str(Game.LAYERS['blocks']['enums'], ' ', Game.blocks_at(client, Vector2i.ZERO), ' ', game != null)
	var _is_stored := FileAccess.open('request', FileAccess.WRITE).store_string(text)
	client.free()
	quit()
";
    assert_eq!(run_in_godot(&quarry(), script), br#"{ "kind": { "AIR": 0, "ROCK": 1 } } <null> true"#);
}

#[test]
fn the_npm_package_declares_each_key_of_a_schema() {
    let declarations = include_str!("../../../../clients/web/index.d.ts");
    let schema: serde_json::Value = serde_json::from_str(&towers()).unwrap();
    let component = schema["components"].as_array().unwrap().iter().find(|it| it["name"] == "Glacier").unwrap();
    let field = &schema["types"]["Tower"]["fields"][0];
    assert_eq!((&component["base"], &field["default"]), (&"FrostTower".into(), &true.into()));
    for (interface, value) in [("Schema", &schema), ("ComponentSchema", component), ("FieldSchema", field)] {
        let (_, rest) = declarations.split_once(&format!("export interface {interface} {{")).unwrap();
        let body = rest.split_once("\n}").unwrap().0.replace("?:", ":");
        for key in value.as_object().unwrap().keys() {
            assert!(body.contains(&format!("\n  {key}:")), "{interface} lacks {key}");
        }
    }
}

#[test]
fn generated_code_has_the_spellings_of_the_script() {
    let bindings = Bindings::parse(&schema(game())).unwrap();
    let gdscript = bindings.gdscript("Game").unwrap();
    for part in ["enum ITEM_TIER {", "\tTIER_1 = 5,", "enum QuestState {", "value_8: Vector2i,", "var maxHp := 0"] {
        assert!(gdscript.contains(part), "{part} is not in:\n{gdscript}");
    }
    let typescript = bindings.typescript("Game").unwrap();
    for part in
        ["  | 'TIER_1'\n", "  | 'HIGH'\n  | 0;", "  | 'WIND'\n  | number;", "Map<`${number},${number}`, bigint>"]
    {
        assert!(typescript.contains(part), "{part} is not in:\n{typescript}");
    }
}

#[test]
fn names_that_would_be_the_same_are_refused() {
    const ROUTE: &str = "func(_ctx: Ctx, _who: Entity) -> void: pass";
    let seen =
        |name: &str, body: &str| format!("class {name} extends Component:\n\tconst SEEN_BY := SeenBy.OWNER\n{body}");
    for (classes, calls, expected) in [
        (
            String::new(),
            format!("app.route('shop.buy', {ROUTE})\n\tapp.route('shop_buy', {ROUTE})"),
            "the route `shop.buy` and the route `shop_buy` would both be named `shop_buy`",
        ),
        (seen("NPC", "") + &seen("Npc", ""), "pass".into(), "the component `NPC` and the component `Npc`"),
        (
            seen("Bow", "\tvar range: int\n\tvar range_value: int\n"),
            "pass".into(),
            "`Bow.range` and `Bow.range_value` would both be named `range_value`",
        ),
        (
            seen("Health", "") + "class HealthChanged extends Message:\n\tvar by: int\n",
            "app.event(HealthChanged)".into(),
            "the event `HealthChanged` and the signal of the component `Health`",
        ),
    ] {
        let schema = schema(pack(&format!("{classes}func plugin(app: App) -> void:\n\t{calls}")));
        let refusal = format!("{:#}", Bindings::parse(&schema).unwrap().gdscript("Game").unwrap_err());
        assert!(refusal.contains(expected), "{refusal}");
    }
}
