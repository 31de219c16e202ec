//! Layers in scripts: their sources, cells in handlers, and patches.

use marchland::prelude::*;
use marchland_script::Pack;

use crate::games::failures;
use crate::{START, pack, refusal};

const GROUND: &str = "class Ground extends Message:
	var is_rock: bool
	var ore: int
func rock(ore := 0) -> Ground:
	var ground := Ground.new()
	ground.is_rock = true
	ground.ore = ore
	return ground
func is_rock(ground: Ground) -> bool:
	return ground.is_rock
";

/// Open ground of 200 m, with a ridge in column 110.
const RIDGE: &str = "class Chest extends Component:
	var gold: int
func plugin(app: App) -> void:
	app.layer('ground', Ground).generate(make_ridge).blocks_mover('walker', is_rock).server_only('ore')
	app.layer('hedges', Ground).blocks_sight(is_rock).blocks_mover('cart', is_rock)
	app.route('dig', dig).route('blast', blast).route('unknown', unknown).route('wrong', wrong)
	app.route('furnish', furnish).invariant('no gold', no_gold)
func make_ridge(chunk: MarchlandChunk) -> void:
	assert(chunk.map == 'world' and chunk.cells.size == Vector2i(32, 32))
	for y in range(chunk.cells.position.y, chunk.cells.end.y):
		chunk.set_cell(Vector2i(110, y), rock(y))
func dig(ctx: Ctx, _who: Entity, cell: Vector2i) -> int:
	var ground: Ground = ctx.cell('ground', cell)
	require(ground.is_rock, 'there is no rock')
	ctx.set_cell('ground', cell, Ground.new())
	return ground.ore
func blast(ctx: Ctx, _who: Entity, area: Rect2i, times: int) -> void:
	for i in times:
		for y in range(area.position.y, area.end.y):
			for x in range(area.position.x, area.end.x):
				# A failure that depends on borders or limits must not be swallowed.
				ctx.attempt(func() -> void: ctx.set_cell('ground', Vector2i(x, y), rock(i + 1)))
func unknown(ctx: Ctx, _who: Entity) -> void:
	ctx.attempt(func() -> void: ctx.cell('grund', Vector2i.ZERO))
func wrong(ctx: Ctx, _who: Entity) -> void:
	ctx.set_cell('ground', Vector2i(100, 100), Chest.new())
func furnish(ctx: Ctx, _who: Entity, cell: Vector2i) -> bool:
	if ctx.has(ctx.occupant(cell), Chest): return true
	ctx.occupy(ctx.spawn(ctx.cell_center(cell), Chest.new()), cell)
	return false
func no_gold(world: Snapshot) -> void:
	for ground: Ground in world.cell_counts('ground'):
		require(ground.ore != 777, 'gold was found')
";

fn ridge(tests: &str) -> Pack {
    pack(&format!("{GROUND}{RIDGE}{tests}"))
}

#[test]
fn handlers_read_write_and_occupy_generated_cells() {
    let tests = "func test_digging(world: TestWorld) -> void:
	var ada := world.join('Ada')
	world.place(ada, Vector2(108.5, 100.5))
	world.walk_for(ada, Vector2.RIGHT, 1.0)
	assert(world.position(ada).x < 110)
	expect_equal(world.cell('ground', Vector2i(110, 100)), rock(100))
	expect_equal(world.cell_seen_by(ada, 'ground', Vector2i(110, 100)), rock())
	expect_equal(world.act(ada, 'dig', {'cell': Vector2i(110, 100)}), 100)
	expect_equal(world.refusal(ada, 'dig', {'cell': Vector2i(110, 100)}), 'there is no rock')
	world.restart(1.0)
	world.walk_for(ada, Vector2.RIGHT, 1.0)
	assert(world.position(ada).x > 111)
func test_a_cell_is_a_copy(world: TestWorld) -> void:
	world.run(world.join('Ada'), func(ctx: Ctx) -> void:
		var cell := ctx.cell_at(Vector2(100.9, 99.1))
		expect_equal([cell, ctx.cell_center(cell)], [Vector2i(100, 99), Vector2(100.5, 99.5)])
		expect_equal(ctx.cell_bounds(), Rect2i(0, 0, 200, 200))
		var ground := rock(1)
		ctx.set_cell('ground', cell, ground)
		ground.ore = 2
		var undone := func() -> void:
			ctx.set_cell('ground', cell, rock(4))
			refuse('no')
		expect_equal(ctx.attempt(undone), 'no')
		expect_equal(ctx.cell('ground', cell), rock(1)))
func test_movers_and_sight(world: TestWorld) -> void:
	var ada := world.join('Ada')
	world.set_cell('hedges', Vector2i(102, 100), rock())
	world.run(ada, func(ctx: Ctx) -> void:
		assert(not ctx.line_of_sight(Vector2(101, 100.5), Vector2(104, 100.5)))
		assert(ctx.line_of_sight(Vector2(108, 100.5), Vector2(113, 100.5)))
		var places := [Vector2(102.5, 100.5), Vector2(110.5, 100.5)]
		var is_free := func(at: Vector2) -> bool: return ctx.is_free_for(ada, at)
		expect_equal([ctx.mover(ada), places.map(is_free)], ['walker', [true, false]])
		ctx.set_mover(ada, 'cart')
		expect_equal([ctx.mover(ada), places.map(is_free)], ['cart', [false, true]]))
func test_a_solid_occupant_is_in_reach(world: TestWorld) -> void:
	var ada := world.join('Ada')
	var shop := world.spawn(Vector2(103.5, 100.5), Chest.new())
	world.run(ada, func(ctx: Ctx) -> void:
		ctx.occupy(shop, Rect2i(102, 99, 3, 3), true)
		assert(ctx.can_reach(ada, shop, 5.0))
		ctx.set_cell('hedges', Vector2i(101, 100), rock())
		assert(not ctx.can_reach(ada, shop, 5.0)))
func test_occupying(world: TestWorld) -> void:
	var ada := world.join('Ada')
	var chest := world.spawn(Vector2(103.5, 103.5), Chest.new())
	var other := world.spawn(Vector2(104.5, 103.5), Chest.new())
	world.run(ada, func(ctx: Ctx) -> void:
		ctx.occupy(chest, Rect2i(103, 103, 2, 1), true)
		expect_equal([ctx.footprint(chest), ctx.footprint(other)], [Rect2i(103, 103, 2, 1), null])
		assert(ctx.occupant(Vector2i(104, 103)) == chest and not ctx.is_free(Vector2(104.5, 103.5)))
		expect_equal(ctx.attempt(func() -> void: ctx.occupy(other, Vector2i(104, 103))), 'that place is taken')
		ctx.vacate(chest)
		ctx.occupy(other, Vector2i(104, 103)))
	assert(world.occupant(Vector2i(103, 103)) == null and world.occupant(Vector2i(104, 103)) == other)
func test_an_edit_across_a_border_is_whole(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var ada := world.join('Ada')
	world.place(ada, Vector2(92, 100))
	world.act(ada, 'blast', {'area': Rect2i(94, 104, 12, 1), 'times': 1})
	for x in range(94, 106):
		expect_equal(world.cell('ground', Vector2i(x, 104)), rock(1))
func test_an_occupant_across_a_border_has_its_components_at_once(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var ada := world.join('Ada')
	for y in range(100, 104):
		world.place(ada, Vector2(y - 10, 100))
		expect_equal([1, 2].map(func(_i): return world.act(ada, 'furnish', {'cell': Vector2i(100, y)})), [false, true])
	var far := world.occupant(Vector2i(100, 100))
	world.place(far, Vector2(190, 100))
	world.run(far, func(ctx: Ctx) -> void: ctx.occupy(far, Vector2i(100, 100)))
	world.advance(1.0)
	expect_equal(world.act(ada, 'furnish', {'cell': Vector2i(100, 100)}), true)
func test_invariants(world: TestWorld) -> void:
	world.join('Ada')
	world.check_invariants()
	world.set_cell('ground', Vector2i(100, 90), rock(777))
	world.check_invariants()";
    let failures = failures(&ridge(tests));
    assert!(failures.len() == 1 && failures[0].contains("gold was found"), "{failures:#?}");
}

#[test]
fn a_bad_edit_fails_its_handler_with_the_cause_and_the_line() {
    for (call, causes) in [
        ("'unknown'", ["no layer `grund`", "rules/main.gd:35"]),
        ("'wrong'", ["expected an object of Ground, found an object of Chest", "in wrong (rules/main.gd:37)"]),
        ("'dig', {'cell': Vector2i(-1, 100)}", ["outside", "-1"]),
        ("'blast', {'area': Rect2i(90, 104, 20, 20), 'times': 11}", ["4096", "cells"]),
    ] {
        let test = format!("func test_it(world: TestWorld) -> void:\n\tworld.act(world.join('Ada'), {call})");
        let failures = failures(&ridge(&test)).concat();
        assert!(causes.iter().all(|cause| failures.contains(cause)), "{call}: {failures}");
    }
}

/// Runs a handler in which `vein` is a copy of the cell `A`, and then expects this ore in `A` and `B`.
fn with_copy(body: &str, ores: [u32; 2]) -> String {
    format!(
        "(world: TestWorld) -> void:
	const A := Vector2i(110, 100)
	const B := Vector2i(110, 101)
	world.run(world.join('Ada'), func(ctx: Ctx) -> void:
		var vein: Ground = ctx.cell('ground', A)
		{body}
		pass)
	expect_equal([world.cell('ground', A).ore, world.cell('ground', B).ore], {ores:?})\n"
    )
}

#[test]
fn a_changed_copy_of_a_cell_must_be_stored_and_can_be_a_template() {
    let accepted = [
        ("vein.ore = 1; ctx.set_cell('ground', A, vein)", [1, 101]),
        ("vein.ore = 1; ctx.is_free(Vector2.ONE); ctx.set_cell('ground', B, vein)", [100, 1]),
        ("vein.ore -= 100; ctx.set_cell('ground', A, Ground.new())", [0, 101]),
        ("vein.is_rock = true", [100, 101]),
        ("ctx.attempt(func() -> void: vein.ore = 1; ctx.is_free(Vector2.ONE); refuse('no'))", [100, 101]),
        ("vein.ore = 1; ctx.attempt(func() -> void: ctx.set_cell('ground', A, vein); refuse('no'))", [100, 101]),
    ];
    let dropped = [
        "vein.ore = 0",
        "ctx.set_cell('ground', A, vein); vein.ore = 0",
        "vein.ore = 0; ctx.set_cell('ground', B, Ground.new())",
        "vein.ore = 0; ctx.set_cell('ground', A, ctx.cell('ground', A))",
    ];
    let accepted = accepted.map(|(body, ores)| ("accepted", with_copy(body, ores)));
    let dropped = dropped.map(|body| ("dropped", with_copy(body, [100, 101])));
    let tests = accepted.iter().chain(&dropped).enumerate();
    let tests = Vec::from_iter(tests.map(|(number, (kind, test))| format!("func test_{kind}_{number}{test}")));
    let failures = failures(&ridge(&tests.concat()));
    let is_expected = |failure: &String| {
        failure.contains("test_dropped")
            && failure.contains("the Ground of cell (110, 100) was changed, but not stored")
    };
    assert!(failures.len() == dropped.len() && failures.iter().all(is_expected), "{failures:#?}");
}

#[test]
fn generated_land_around_the_drawn_tiles_is_walkable() {
    let map = "<map width='3' height='1' tilewidth='2' tileheight='2'>\
        <tileset firstgid='1' name='land' tilewidth='2' tileheight='2' tilecount='1' columns='1'>\
        <tile id='0'/></tileset>\
        <layer name='Island' width='3' height='1'><data encoding='csv'>1,0,0</data></layer>\
        <objectgroup name='spawn'><object id='1' x='1' y='1'/></objectgroup></map>";
    for (options, is_free) in [
        (".generate(make).blocks(is_rock)", true),
        (".generate(make).from_tiles('Island', func(_tile): return rock())", true),
        (".generate(make)", false),
        (".blocks(is_rock)", false),
    ] {
        let script = format!(
            "{START}{GROUND}func plugin(app: App) -> void:
	app.map('content/map.tmx').layer('ground', Ground){options}
func make(chunk: MarchlandChunk) -> void:
	chunk.fill(Ground.new())
func test_it(world: TestWorld) -> void:
	expect_equal(world.run(world.join('Ada'), func(ctx: Ctx) -> bool: return ctx.is_free(Vector2(2.5, 0.5))), {is_free})"
        );
        let files = [("rules/main.gd", script.as_bytes()), ("content/map.tmx", map.as_bytes())];
        assert_eq!(failures(&Pack::compile("test", files).unwrap()), [""; 0], "{options}");
    }
}

fn with_generator(body: &str) -> Pack {
    pack(&format!(
        "{GROUND}func plugin(app: App) -> void:\n\tapp.layer('ground', Ground).generate(make)\n\
         func make(chunk: MarchlandChunk) -> void:\n\t{body}"
    ))
}

#[test]
fn random_numbers_of_a_generator_depend_on_its_chunk_but_not_on_the_order() {
    let game = with_generator("chunk.fill(rock(randi()))");
    let cells = [IVec2::ZERO, IVec2::new(40, 0)];
    let read = |cells: [IVec2; 2]| {
        let mut world = TestWorld::new(game.clone());
        cells.map(|cell| world.encoded_cell("ground", cell).unwrap())
    };
    let [first, second] = read(cells);
    assert_ne!(first, second);
    assert_eq!(read([cells[1], cells[0]]), [second, first]);
}

#[test]
fn a_failing_generator_names_its_line() {
    for (body, cause) in [
        ("chunk.fill(rock(1 / chunk.cells.position.x))", "division by zero, in make (rules/main.gd:15)"),
        ("chunk.fill(null)", "expected an object of Ground, found null"),
        ("while true: chunk.fill(rock())", "steps"),
    ] {
        let mut world = TestWorld::new(with_generator(body));
        world.allow_failures();
        let refusal = world.encoded_cell("ground", IVec2::ZERO).unwrap_err().0;
        assert!(refusal.contains(cause), "{body}: {refusal}");
    }
}

#[test]
fn mistakes_in_a_layer_stop_the_start_at_their_line() {
    for (calls, expected) in [
        ("server_only('oer')", ["Ground has no variable `oer`", "main.gd:15"]),
        ("blocks(func(it: Other) -> bool: return true)", ["are Ground, not Other", "main.gd:15"]),
        ("blocks(func(it: Ground) -> bool: return 1 / it.ore > 0)", ["division by zero", "main.gd:15"]),
        ("generate(func(ctx: Ctx) -> void: pass)", ["func(chunk: MarchlandChunk)", "main.gd:15"]),
        ("blocks(spin)\nfunc spin(_it: Ground):\n\tfor i in 2000: pass", ["too many steps", "main.gd:17"]),
        ("stored_as('soil')\n\tapp.layer('soil', Other)", ["layer `soil` is added twice", "main.gd:16"]),
        ("from_tiles('Rocks', func(_tile): return rock())", ["no map has the tile layer `Rocks`", "main.gd:15"]),
    ] {
        let script = format!(
            "{START}{GROUND}class Other extends Message:\n\tvar layer := 'ground'\n\
             func plugin(app: App) -> void:\n\tapp.layer('ground', Ground).{calls}"
        );
        let refusal = refusal(script.as_bytes());
        assert!(expected.iter().all(|part| refusal.contains(part)), "{calls}: {refusal}");
    }
}

#[test]
fn a_rock_that_was_drawn_in_godot_can_be_dug() {
    let script = format!(
        "{START}{GROUND}func plugin(app: App) -> void:
	app.map('content/map.tmx').layer('ground', Ground).from_tiles('Rocks', to_ground).blocks(is_rock)
func to_ground(tile: MarchlandTile) -> Ground:
	assert(tile.tileset == '0' and tile.solid == (tile.id == 1) and tile.properties().has('ore'))
	return rock(tile.int_property('ore') + tile.int_property('more', 1)) if tile.type == 'Granite' else Ground.new()
func test_it(world: TestWorld) -> void:
	world.run(world.join('Ada'), func(ctx: Ctx) -> void:
		expect_equal(ctx.cell('ground', Vector2i(2, 1)), rock(8))
		assert(not ctx.is_free(Vector2(2.5, 1.5)))
		for x in [2, 3]:
			ctx.set_cell('ground', Vector2i(x, 1), Ground.new())
		assert(ctx.is_free(Vector2(2.5, 1.5)) and not ctx.is_free(Vector2(3.5, 1.5))))"
    );
    let map = include_bytes!("../../../../region-node/maps/tests/levels/quarry.tmx");
    let pack = Pack::compile("test", [("rules/main.gd", script.as_bytes()), ("content/map.tmx", &map[..])]).unwrap();
    assert_eq!(failures(&pack), [""; 0]);
}

#[derive(Message)]
struct Text {
    value: String,
}

#[test]
fn a_publish_migrates_cells_and_keeps_those_of_a_renamed_layer() {
    let game = |classes: &str, layer: &str, options: &str| {
        pack(&format!(
            "{classes}\nfunc plugin(app: App) -> void:\n\tapp.layer('{layer}', Soil){options}\n\
             \tapp.route('read', func(ctx: Ctx, _who: Entity) -> String: \
             return str(ctx.cell('{layer}', Vector2i(100, 90)).depth))"
        ))
    };
    const NUMBER: &str = "class Soil extends Message:\n\tvar depth: int\n";
    const TEXT: &str = "class Soil extends Message:\n\tvar depth: String\n";
    let generator = ".generate(func(chunk):\n\t\tvar soil := Soil.new()\n\t\tsoil.depth = 7\n\t\tchunk.fill(soil))";
    let mut world = TestWorld::new(game(NUMBER, "soil", generator));
    let ada = world.join("Ada");
    let read = |world: &mut TestWorld| {
        Text::decode(&world.call_code(ada, marchland::code_of("read"), Vec::new()).unwrap()).unwrap().value
    };
    assert_eq!(read(&mut world), "7");

    let refusal = world.publish(game(TEXT, "soil", "")).unwrap_err().to_string();
    assert!(refusal.contains("static func migrate"), "{refusal}");
    let migrated = format!(
        "{}{TEXT}\tstatic func migrate(old: Old) -> Soil:\n\t\tvar soil := Soil.new()\n\
         \t\tsoil.depth = '%d m' % old.depth\n\t\treturn soil",
        NUMBER.replace("Soil", "Old")
    );
    world.publish(game(&migrated, "soil", "")).unwrap();
    assert_eq!(read(&mut world), "7 m");
    world.publish(game(&migrated, "earth", ".stored_as('soil')")).unwrap();
    assert_eq!(read(&mut world), "7 m");
}

#[test]
fn a_game_can_have_its_own_chunk_layer_and_tile() {
    let main = format!(
        "{START}class Layer extends Message:\n\tvar tile := Tile.new()\nclass Tile extends Message:\n\tvar id := 3\n\
         func plugin(app: App) -> void:\n\tapp.every_character(Chunk).layer('layers', Layer)\n\
         func test_it(world: TestWorld) -> void:\n\texpect_equal(world.cell('layers', Vector2i.ZERO).tile.id, 3)"
    );
    let chunk = b"class_name Chunk\nextends Component\nvar cells: PackedByteArray\n";
    let pack = Pack::compile("test", [("rules/main.gd", main.as_bytes()), ("rules/chunk.gd", &chunk[..])]).unwrap();
    assert_eq!(failures(&pack), [""; 0]);
}

/// Its test of a cell takes more than 1,500 steps.
const SLOW_TEST: &str = "func plugin(app: App) -> void:
	app.route('write', write).layer('ground', Ground).blocks(is_slow)
func is_slow(_ground: Ground) -> bool:
	for i in 800: pass
	return false
func write(ctx: Ctx, _who: Entity, value: int) -> void:
	for i in 4000:
		ctx.set_cell('ground', Vector2i(70 + i % 64, 70 + i / 64), rock(i % value))
";

#[test]
fn a_handler_pays_once_for_the_tests_of_each_value_even_if_its_region_has_that_loaded() {
    let tests = "func test_few_values(world: TestWorld) -> void:
	world.act(world.join('Ada'), 'write', {'value': 10})
func test_loaded_values(world: TestWorld) -> void:
	var ada := world.join('Ada')
	for start in range(0, 4000, 500):
		world.run(ada, func(ctx: Ctx) -> void:
			for i in range(start, start + 500):
				ctx.set_cell('ground', Vector2i(70 + i % 64, 70 + i / 64), rock(i)))
	world.act(ada, 'write', {'value': 4000})";
    let failures = failures(&pack(&format!("{GROUND}{SLOW_TEST}{tests}")));
    assert!(failures.len() == 1 && failures[0].contains("too many steps"), "{failures:#?}");
    assert!(failures[0].contains("in write"), "{failures:#?}");
}

/// Generates granite, which blocks according to its row in a table of resources, or in one of messages.
fn quarry(is_solid: bool, ore: u32) -> Pack {
    let main = format!(
        "{START}{GROUND}class Vein extends Message:\n\tvar id: String\n\tvar ore: int\n\tvar is_opaque: bool
func plugin(app: App) -> void:
	app.layer('ground', Ground).generate(make).blocks_mover('walker', stops).blocks_sight(hides)
	app.route('look', look).table(Stone, 'res://stones').table(Vein, 'content/veins.csv')
func make(chunk: MarchlandChunk) -> void:
	var vein: Vein = chunk.table(Vein)[0]
	var stone: Stone = chunk.table_row(Stone, vein.id)
	chunk.set_cell(chunk.cells.position, rock(vein.ore * stone.richness * load('res://stones/granite.tres').richness))
func stops(ground: Ground, tables: MarchlandTables) -> bool:
	return ground.is_rock and tables.table_row(Stone, 'granite').is_solid
func hides(ground: Ground, tables: MarchlandTables) -> bool:
	return ground.is_rock and tables.table_row(Vein, 'granite').is_opaque
func look(ctx: Ctx, _who: Entity, value: int) -> String:
	var ore: int = ctx.cell('ground', Vector2i(value, 0)).ore
	var at := ctx.cell_center(Vector2i(value, 0))
	return str([ore, ctx.is_free(at), ctx.line_of_sight(at + Vector2.LEFT, at + Vector2.RIGHT)])"
    );
    let stone = "class_name Stone\nextends Resource\n@export var richness := 2\n@export var is_solid := false\n";
    let files = [
        ("rules/main.gd", main),
        ("rules/stone.gd", stone.into()),
        ("rules/stones/granite.tres", crate::resources::file("stone", &format!("is_solid = {is_solid}"))),
        ("content/veins.csv", format!("id,ore,is_opaque\ngranite,{ore},{}\n", ore > 1)),
    ];
    Pack::compile("test", files.iter().map(|(path, text)| (*path, text.as_bytes()))).unwrap_or_else(|it| panic!("{it}"))
}

#[test]
fn generators_and_tests_read_tables_and_follow_a_patch_of_only_those() {
    #[derive(Message)]
    struct Number {
        value: i64,
    }
    let mut world = TestWorld::new(quarry(false, 1));
    let ada = world.join("Ada");
    let look = |world: &mut TestWorld, value| {
        let reply = world.call_code(ada, marchland::code_of("look"), Number { value }.encode());
        Text::decode(&reply.unwrap()).unwrap().value
    };
    assert_eq!(look(&mut world, 32), "[4, true, true]");
    world.publish(quarry(true, 1)).unwrap();
    assert_eq!(look(&mut world, 32), "[4, false, true]");
    world.publish(quarry(true, 3)).unwrap();
    assert_eq!([look(&mut world, 32), look(&mut world, 160)], ["[4, false, false]", "[12, false, false]"]);
}
