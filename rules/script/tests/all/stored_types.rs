//! Enums, keys and value types wherever values are stored or read. `server/codegen/tests/` has the clients' side.

use marchland::engine::Game;
use marchland::prelude::*;
use marchland::{code_of, json};
use marchland_script::{Pack, Tests};

use crate::publishes::show;
use crate::{START, pack, refusal};

const TYPES: &str = "
enum Mood { NONE = -1, CALM, TIER_1 = 5, DEFAULT = 0 }
enum Tier { LOW = 1, HIGH = 1 << 40 }
enum Element { FIRE = 1, ICE = 2, WIND = 4 }
";

fn passes(pack: &Pack) {
    let mut tests = Tests::new(pack).unwrap_or_else(|mistakes| panic!("{mistakes}"));
    assert!(!tests.list().is_empty());
    for test in tests.list() {
        assert_eq!(tests.run(&test).failure, None, "{}", test.name);
    }
}

/// `shown` can read and change `hero`.
fn hero(declarations: &str, variables: &str, shown: &str) -> Pack {
    pack(&format!(
        "{declarations}\nclass Hero extends Component:\n\t{variables}\n\
         func plugin(app: App) -> void:\n\tapp.every_character(Hero).route('show', show)\n\
         func show(ctx: Ctx, who: Entity) -> String:\n\tvar hero: Hero = ctx.component(who, Hero)\n\t{shown}"
    ))
}

#[test]
fn values_survive_commands_restarts_and_random_play() {
    passes(&pack(&format!(
        "{TYPES}
class Plot extends Component:
	var unset: Tier
	var elements: Element = Element.FIRE | Element.WIND
	var tint: Color
	var pose: Transform3D
	var cells: Dictionary[Vector2i, Mood]
	var marks: Dictionary[Vector2, Tier]
	var counts: Dictionary[Mood, int]
	var palette: PackedColorArray
func paint(ctx: Ctx, who: Entity, tint: Color, pose: Transform3D, cells: Dictionary[Vector2i, Mood],
		marks: Dictionary[Vector2, Tier], counts: Dictionary[Mood, int]) -> Plot:
	var plot: Plot = ctx.component(who, Plot)
	plot.tint = tint
	plot.pose = pose
	plot.cells = cells
	plot.marks = marks
	plot.counts = counts
	plot.palette = PackedColorArray([tint])
	return plot
func plugin(app: App) -> void:
	app.every_character(Plot).route('paint', paint).character_command('paint', paint)
func test_command(world: TestWorld) -> void:
	var ada := world.join('Ada')
	var pose := Transform3D(Vector3(1, 2, 3), Vector3(4, 5, 6), Vector3(7, 8, 9), Vector3(0, 0.1, 0))
	var reply = world.character_command('paint', 'Ada', {{
		tint = '#ff000080', pose = pose, counts = {{Mood.TIER_1: 1, 'NONE': 2, 'Calm': 3}},
		cells = {{Vector2i(2, 0): 'TIER_1', '(-1, 5)': Mood.NONE}}, marks = {{Vector2(0.1, -1): Tier.HIGH}},
	}})
	assert(reply.cells == {{'(-1, 5)': 'None', '(2, 0)': 'Tier1'}} and reply.unset == 0 and reply.elements == 5)
	world.leave(ada)
	world.restart(1.0)
	var plot: Plot = world.component(world.join('Ada'), Plot)
	assert(plot.unset == 0 and plot.elements == 5 and plot.pose == pose)
	assert(plot.tint == Color('#ff000080') and plot.palette[0] == plot.tint)
	assert(plot.cells.keys() == [Vector2i(-1, 5), Vector2i(2, 0)] and plot.cells.values() == [-1, 5])
	assert(plot.marks == {{Vector2(0.1, -1): Tier.HIGH}} and str(plot.counts) == '{{ -1: 2, 0: 3, 5: 1 }}')
func test_random(world: TestWorld) -> void:
	world.play_randomly(1, 2.0)"
    )));
}

#[test]
fn tables_take_values_as_people_write_them() {
    let csv = "id,mood,elements,cell,tint,area,path,loot\n\
        a,tier_1,FIRE|WIND,\"3, -4\",#f00,\"Rect2(1, 2, 3, 4)\",\"(1, 2)\",\"{\"\"NONE\"\": 2}\"";
    let toml = "[a]\nmood = 5\nelements = 5\ncell = [3, -4]\ntint = [1, 0, 0]\n\
        area = { position = [1, 2], size = { x = 3, y = 4 } }\npath = [[1, 2]]\nloot = { -1 = 2 }";
    let json = r#"[{"id": "a", "mood": "TIER_1", "elements": 5.0, "cell": "(3, -4)", "tint": "(1.0, 0.0, 0.0, 1.0)",
        "area": [1, 2, 3, 4], "path": ["(1, 2)"], "loot": {"-1": 2}}]"#;
    let game = |path: &str, table: &str| {
        let script = format!(
            "{START}{TYPES}
class Row extends Message:
	var id: String
	var mood: Mood
	var elements: Element
	var cell: Vector2i
	var tint: Color
	var area: Rect2
	var path: Array[Vector2i]
	var loot: Dictionary[Mood, int]
func plugin(app: App) -> void:
	app.table(Row, '{path}').route('row', func(ctx: Ctx, _who: Entity) -> Row: return ctx.table_row(Row, 'a'))
func test_row(world: TestWorld) -> void:
	var row: Row = world.act(world.join('Ada'), 'row')
	assert(row.mood == Mood.TIER_1 and row.elements == 5 and row.cell == Vector2i(3, -4) and row.tint == Color.RED)
	assert(row.area == Rect2(1, 2, 3, 4) and row.path == [Vector2i(1, 2)] and row.loot == {{Mood.NONE: 2}})"
        );
        Pack::compile("test", [("rules/main.gd", script.as_bytes()), (path, table.as_bytes())]).unwrap()
    };
    for (path, table) in [("content/a.csv", csv), ("content/a.toml", toml), ("content/a.json", json)] {
        passes(&game(path, table));
    }
    for (right, wrong, expected) in [
        ("mood = 5", "mood = 4", "expected one of NONE, CALM, TIER_1, DEFAULT"),
        ("elements = 5", "elements = 8", "expected one of FIRE"),
        ("[3, -4]", "[3, -4, 5]", "expected 2 numbers"),
        ("[3, -4]", "'3.5, 4'", "expected an integer"),
        ("[1, 0, 0]", "'#ff000'", "a code such as #ff8000"),
        ("-1 = 2", "CALM = 1, DEFAULT = 2", "another key has the same value"),
    ] {
        let error = game("content/a.toml", &toml.replace(right, wrong)).rules().err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_row_is_found_by_its_member() {
    let script = format!(
        "{START}{TYPES}
class Row extends Message:
	var id: Mood
	var price: int
func price(ctx: Ctx, _who: Entity, mood: Mood) -> int:
	return ctx.table_row(Row, mood).price
func plugin(app: App) -> void:
	app.table(Row, 'content/a.csv').route('price', price)
func test_rows(world: TestWorld) -> void:
	var ada := world.join('Ada')
	assert(world.act(ada, 'price', {{mood = Mood.NONE}}) == 3 and world.act(ada, 'price', {{mood = Mood.CALM}}) == 4)"
    );
    let files = [("rules/main.gd", script.as_bytes()), ("content/a.csv", b"id,price\nNONE,3\nDEFAULT,4")];
    passes(&Pack::compile("test", files).unwrap());
}

#[test]
fn the_colour_of_a_component_can_be_a_color() {
    let rules = TestWorld::build_rules(hero("", "const COLOUR := Color(1, 0.5, 0)", "return ''"));
    assert_eq!(rules.client_schema().components[0].colour.as_deref(), Some("#ff8000"));
}

#[test]
fn a_request_has_only_members_finite_numbers_and_distinct_keys() {
    let nan = f32::NAN.to_le_bytes();
    for (ty, valid, hostile, expected) in [
        ("Mood", &[8, 5][..], &[8, 4][..], "enum variant 4 is unknown"),
        ("Tier", &[8, 1], &[], "enum variant 0 is unknown"),
        ("Element", &[8, 4], &[8, 5], "enum variant 5 is unknown"),
        ("Dictionary[Tier, int]", &[10, 2, 8, 1], &[10, 2, 8, 2], "enum variant 2 is unknown"),
        ("Color", &[10, 0], &[10, 5, 13, nan[0], nan[1], nan[2], nan[3]], "infinite or NaN"),
        ("Dictionary[int, int]", &[10, 0, 10, 2, 8, 2], &[10, 0, 10, 2, 8, 0], "the same key twice"),
        // The second key is (-0.0, 0.0).
        ("Dictionary[Vector2, int]", &[10, 0], &[10, 0, 10, 7, 10, 5, 13, 0, 0, 0, 128], "the same key twice"),
    ] {
        let mut world = TestWorld::new(pack(&format!(
            "{TYPES}func plugin(app: App) -> void:\n\tapp.route('a', func(_ctx: Ctx, _who: Entity, _it: {ty}): pass)"
        )));
        let ada = world.join("Ada");
        world.call_code(ada, code_of("a"), valid.to_vec()).unwrap();
        let reason = world.call_code(ada, code_of("a"), hostile.to_vec()).unwrap_err().0;
        assert!(reason.contains(expected), "{ty}: {reason}");
    }
}

#[test]
fn the_logs_of_release_0_2_0_keep_their_refusals() {
    let game = || {
        pack(
            "enum Perk { NONE = 0, FIRE_1 = 1, ICE = 2, WIND = 4 }
func plugin(app: App) -> void:
	app.command('perk', func(_ctx: Ctx, _perk: Perk): pass)
	app.route('all', func(_ctx: Ctx, _who: Entity) -> Perk: return Perk.FIRE_1 | Perk.ICE)
	app.route('keys', func(_ctx: Ctx, _who: Entity, _keys: Dictionary[int, int]): pass)",
        )
    };
    for (behaviour, is_latest) in [(6, false), (7, true)] {
        let mut world = TestWorld::with_behaviour(game(), 1, 1, behaviour);
        world.allow_failures();
        let ada = world.join("Ada");
        world.command("perk", json!({ "perk": "Fire1" })).unwrap();
        assert_eq!(world.command("perk", json!({ "perk": "FIRE_1" })).is_ok(), is_latest);
        assert_eq!(world.command("perk", json!({ "perk": 2 })).is_ok(), is_latest);
        assert_eq!(world.call_code(ada, code_of("all"), Vec::new()).is_ok(), is_latest);
        assert_eq!(world.call_code(ada, code_of("keys"), vec![10, 0, 10, 0]).is_err(), is_latest);
    }
}

/// Release 0.2.0 took types with one name as long as no stored type, and no client, had two of them.
const RELEASED: &str = "enum Rank { TIER_1, ZONE_1_1 = 7, DARK_MAGE = 3 }
class Door extends Component:
	enum State { OPEN, SHUT }
	class Entry:
		var at: Vector3i
	var state: State
	var entries: Dictionary[int, Entry]
class Quest extends Component:
	const SEEN_BY := SeenBy.OWNER
	enum State { NEW, BEGUN, DONE }
	class Entry:
		var maxRank: Rank
	var state: State
	var entry := Entry.new()
func plugin(app: App) -> void:
	app.route('plant', func(_ctx: Ctx, _who: Entity, cell: Vector2i, rank: Rank) -> int: return cell.y * rank)
";

#[test]
fn a_game_of_release_0_2_0_keeps_its_hash_and_its_clients() {
    let mut world = TestWorld::new(pack(RELEASED));
    assert_eq!(world.rules().content_hash(), 0xa44b_685f_31a6_4206);
    let ada = world.join("Ada");
    // The cell (1, 2) and ZONE_1_1, without a shape before them.
    let request = vec![10, 4, 8, 2, 16, 4, 16, 7];
    assert_eq!(world.call_code(ada, code_of("plant"), request.clone()).unwrap()[..], [8, 28]);
    world.publish(pack(&RELEASED.replace("TIER_1,", "NONE = -1, TIER_1, FIRST = 0,"))).unwrap();
    assert_eq!(world.call_code(ada, code_of("plant"), request).unwrap()[..], [8, 28]);
}

#[test]
fn a_patch_can_add_members_and_values_and_go_back() {
    const VARIABLES: &str = "var job: Job\n\tvar xp: Dictionary[Job, int]";
    let first = || hero("enum Job { BARD = 1 }", VARIABLES, "return str(hero.job, hero.xp)");
    let second = || {
        hero(
            "enum Job { NONE = -2, BARD = 1 }",
            &format!("{VARIABLES}\n\tvar tint: Color\n\tvar area := Rect2i(1, 2, 3, 4)"),
            "var before := str(hero.tint, hero.area.size)\n\thero.job = Job.NONE\n\thero.xp[Job.NONE] = 3\n\
             \thero.tint = Color.RED\n\treturn before",
        )
    };
    let mut world = TestWorld::new(first());
    let ada = world.join("Ada");
    assert_eq!(show(&mut world, ada), "0{  }");
    world.publish(second()).unwrap();
    assert_eq!(show(&mut world, ada), "(0.0, 0.0, 0.0, 1.0)(3, 4)");
    world.go_back(first()).unwrap();
    assert_eq!(show(&mut world, ada), "-2{ -2: 3 }");
    world.publish(second()).unwrap();
    assert_eq!(show(&mut world, ada), "(1.0, 0.0, 0.0, 1.0)(3, 4)");
}

#[test]
fn a_patch_that_would_misread_values_is_refused() {
    for (first, second, expected) in [
        (("A = -1", "Job"), ("A = -2", "Job"), "or write `A = -1`"),
        (("A = 1, B = 2, C = 4", "Job"), ("A = 1, B = 2, C = 4, D = 9", "Job"), "a bit of its own"),
        (("A, B", "Dictionary[Job, int]"), ("B, A", "Dictionary[Job, int]"), "or write `A = 0`"),
        (("A", "Dictionary[Vector2i, int]"), ("A", "Dictionary[Vector2, int]"), "changed from i32 to f32"),
        (("A", "Rect2"), ("A", "Rect2i"), "changed from f32 to i32"),
        (("A", "Color"), ("A", "Quaternion"), "`it.r` was removed"),
    ] {
        let game = |(members, ty)| hero(&format!("enum Job {{ {members} }}"), &format!("var it: {ty}"), "return ''");
        let refusal = TestWorld::new(game(first)).publish(game(second)).unwrap_err().0;
        assert!(refusal.contains(expected), "{refusal}");
    }
}

#[test]
fn types_with_one_name_stay_apart_across_patches() {
    let owner = |name: &str, members: &str, initial: &str| {
        format!("class {name}:\n\tenum State {{ {members} }}\n\tclass Entry:\n\t\tvar state: State\n\t\t{initial}\n")
    };
    let game = |door: &str, initial: &str, shown: &str| {
        let chest = "class Chest extends Component:\n\tvar entry := Quest.Entry.new()";
        let others = owner("Quest", "NEW, BEGUN, DONE", "var count: int") + chest;
        hero(&(owner("Door", door, initial) + &others), "var door := Door.Entry.new()", shown)
    };
    const SHOWN: &str = "ctx.insert(who, Chest.new())\n\
        \treturn str([hero.door.state, hero.door.count, ctx.component(who, Chest).entry.count])";
    let mut world = TestWorld::new(game("OPEN, SHUT", "var count := 5", SHOWN));
    let ada = world.join("Ada");
    world.publish(game("OPEN, SHUT, DONE", "var count := 6", &format!("hero.door.state = 2\n\t{SHOWN}"))).unwrap();
    assert_eq!(show(&mut world, ada), "[2, 5, 0]");
    world.go_back(game("OPEN, SHUT", "var count := 5", SHOWN)).unwrap();
    assert_eq!(show(&mut world, ada), "[2, 5, 0]");

    let classes = owner("Door", "OPEN, SHUT", "var count := 5") + &owner("Quest", "NEW = 4", "var count := 'many'");
    let variables = "const SEEN_BY := SeenBy.OWNER\n\tvar door := Door.Entry.new()";
    let mut world = TestWorld::new(hero(&classes, variables, "return ''"));
    let ada = world.join("Ada");
    let variables = format!("{variables}\n\tvar quest := Quest.Entry.new()");
    world.publish(hero(&classes, &variables, "return str(hero.door.count, hero.quest.count)")).unwrap();
    assert_eq!(show(&mut world, ada), "5many");
    let names = Vec::from_iter(world.rules().client_schema().types.definitions.keys().map(String::as_str));
    assert_eq!(names, ["DoorEntry", "DoorState", "Empty", "Hero", "QuestEntry", "QuestState", "ShowReply"]);
}

#[test]
fn a_resource_is_stored_as_a_copy_unless_that_would_lose_something() {
    const STATS: &str = "class Stats extends Resource:\n\t@export var power := 3";
    let shown = "hero.stats.power += 1\n\treturn str(hero.stats.power, hero.stats.resource_path.is_empty())";
    let mut world = TestWorld::new(hero(STATS, "var stats := Stats.new()", shown));
    let ada = world.join("Ada");
    assert_eq!([show(&mut world, ada), show(&mut world, ada)], ["4true", "5true"]);

    let made =
        |change: &str| format!("static func made() -> Stats:\n\t\tvar it := new()\n\t\tit.{change}\n\t\treturn it");
    let texture = || "@export var icon: Texture2D".to_owned();
    for (added, variable, expected) in [
        (made("resource_path = 'res://a.tres'"), "stats := Stats.made()", "res://a.tres is a file"),
        (made("resource_name = 'A'"), "stats := Stats.made()", "`resource_name` is not stored"),
        (made("set_meta('a', 1)"), "stats := Stats.made()", "the metadata `a` is not stored"),
        (texture(), "stats: Array[Stats]", "`stats` (rules/main.gd:6) holds this resource; store its id"),
        (String::new(), "icon: Texture2D", "store its id or its `resource_path`"),
        (String::new(), "dice: RandomNumberGenerator", "cannot be a `RandomNumberGenerator`"),
    ] {
        let hero = format!("class Hero extends Component:\n\tvar {variable}");
        let script = format!("{START}{STATS}\n\t{added}\n{hero}\nfunc plugin(_app: App): pass");
        let refusal = refusal(script.as_bytes());
        assert!(refusal.contains(expected), "{refusal}");
    }
}

#[test]
fn a_base_class_can_gain_a_variable_as_the_refusal_says() {
    let game = |variables: &str| {
        pack(&format!(
            "class Tower extends Component:\n\t{variables}\nclass Frost extends Tower:\n\tvar chill: int\n\
             func plugin(app: App) -> void:\n\tapp.every_character(Frost)"
        ))
    };
    let mut world = TestWorld::new(game("var level: int"));
    let refusal = world.publish(game("var level: int\n\tvar glow: int")).unwrap_err().to_string();
    assert!(refusal.contains("in a base class, declare a new variable before the last one"), "{refusal}");
    let fields = "const FIELDS := {glow = {number = 100}, level = {number = 1}}";
    world.publish(game(&format!("{fields}\n\tvar glow: int\n\tvar level: int"))).unwrap();
}

#[test]
fn a_member_between_two_others_outdates_no_client() {
    let schema = |members: &str| {
        let game =
            hero(&format!("enum Job {{ {members} }}"), "const SEEN_BY := SeenBy.OWNER\n\tvar job: Job", "return ''");
        game.rules().unwrap().client_schema().clone()
    };
    assert_eq!(schema("BARD = 10, MONK = 20").breaks_with(&schema("BARD = 10, COOK = 15, MONK = 20")), [""; 0]);
}

#[test]
fn a_type_that_cannot_be_stored_gets_advice_that_fits_it() {
    for (ty, advice) in [
        ("Dictionary[int, PackedInt32Array]", "put the inner container into a class"),
        ("Array[Array]", "put the inner container into a class"),
        ("RandomNumberGenerator", "store its `seed` and its `state`"),
    ] {
        let script =
            format!("{START}class Run extends Component:\n\tvar it: {ty}\nfunc plugin(_app: App) -> void: pass");
        let refusal = refusal(script.as_bytes());
        assert!(refusal.contains(advice), "{refusal}");
    }
}

#[test]
fn a_large_enum_counts_for_each_type_that_contains_it() {
    let members = String::from_iter((0..4000).map(|at| format!("M{at},")));
    let game = |types: String| refusal(format!("{START}enum Kind {{ {members} }}\n{types}").as_bytes());
    let classes = (1..=60).map(|at| format!("class C{at} extends Component:\n\tvar a: Kind\n\tvar b: Array[Kind]\n"));
    let routes = (1..=60).map(|at| format!("\tapp.route('r{at}', take)\n"));
    let take = "func take(_ctx: Ctx, _who: Entity, _kind: Kind) -> void: pass\nfunc plugin(app: App) -> void:\n";
    for (refusal, expected) in [
        (game(classes.collect()), "with `C50`, the stored and sent types have more than 200000"),
        (game(take.to_owned() + &String::from_iter(routes)), "Request`, the stored and sent types have more than"),
    ] {
        assert!(refusal.contains(expected), "{refusal}");
    }
}
