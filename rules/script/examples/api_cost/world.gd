extends MarchlandRules
## A world at its limits. The benchmark appends a handler for each row, and `add_rows`.

const CENTRE := Vector2(200, 200)


@abstract class Token:
	extends Component


@abstract class Relic:
	extends Token


class Mark:
	extends Token
	var value: int


## Nearly all entities have had it, and one still has.
class Rare:
	extends Relic
	var value: int


class Sign:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	var text := "x".repeat(900)


class Diary:
	extends Component
	var text: String


class Hoard:
	extends RegionResource
	var text: String


class Note:
	extends Message
	var text: String


class Blade:
	extends Message
	var text: String


class Line:
	extends Message
	var id: String
	var text: String


class Cave:
	extends Message
	var text: String


class Store:
	extends Message
	var text: String


class Soil:
	extends Message
	var depth: int
	var text := "x".repeat(50)


class Fill:
	extends Message
	var part: int


## The arguments of the rows in a region.
class Kit:
	var id: CharacterId
	var at: Vector2
	var at_3d: Vector3
	var cell: Vector2i
	var soil := Soil.new()
	var mark: Entity
	var other: Entity
	var goods: Goods
	var lot: Lot
	var object: MapObject
	var ids: Array[CharacterId]
	var note := Note.new()
	var blade := Blade.new()
	var diary := Diary.new()
	var numbers := range(10_000)

	func _init(ctx: Ctx, who: Entity) -> void:
		id = ctx.character_id(who)
		at = ctx.position(who)
		at_3d = ctx.position_3d(who)
		cell = ctx.cell_at(at)
		mark = ctx.nearest_with(who, 30.0, Mark)
		other = ctx.nearest_with(who, 30.0, Diary)
		goods = ctx.goods(who)
		lot = goods.lots.filter(func(each: Lot) -> bool: return each.item != null)[0]
		object = null if ctx.instance() else ctx.map_objects("gate")[0]
		ids.resize(16)
		ids.fill(id)
		note.text = "x".repeat(7000)
		diary.text = ctx.component(who, Diary).text


## Those in a service.
class ServiceKit:
	var id: CharacterId
	var lot: Lot
	var note := Note.new()
	var numbers := range(10_000)

	func _init(cx: ServiceCtx) -> void:
		id = cx.caller().id
		lot = cx.goods("full").lots.filter(func(each: Lot) -> bool: return each.item != null)[0]
		note.text = "x".repeat(7000)


func plugin(app: App) -> void:
	app.open_ground(400).assets("content/assets.csv").item_data(Blade, ["sword"]).table(Line, "content/rows.csv")
	app.every_character(Diary).event(Note).export(Note).rows(Note).on(take).on_region(take_in_region)
	app.friends().parties().party_instances(Cave).chat().trade().mail("gold").market("gold")
	app.leaderboard("best", Marchland.Keep.values()[0])
	app.time_zones("content/time_zones.csv").leaderboard("today", Marchland.Keep.BEST, Marchland.Season.DAILY)
	app.template("cave", Cave).open_ground(100).on(take_in_region)
	app.layer("soil", Soil).blocks_mover("boat", is_deep)
	app.serve(fill_key).serve(take_at_key)
	app.route("echo", echo).route("fill_character", fill_character).route("enter_cave", enter_cave)
	app.route("fill_region", fill_region).route("thin_out", thin_out)
	app.route("fill_store", fill_store, Marchland.Empty).route("ask_store", ask_store, Marchland.Empty)
	app.add_map_object(1, "gate", CENTRE, Vector2.ONE)
	for i in 5000:
		app.add_map_object(i + 2, "trees", Vector2(5 + i % 100, 5 + i / 100.0), Vector2.ONE)
	add_rows(app)


func is_deep(soil: Soil) -> bool:
	return soil.depth < 0


func echo(_ctx: Ctx, _who: Entity, _value: int) -> String:
	return "x".repeat(7000)


func take(_ctx: Ctx, _entity: Entity, _note: Note) -> void:
	pass


func take_in_region(_ctx: Ctx, _blade: Blade) -> void:
	pass


func take_at_key(_cx: ServiceCtx, _store: Store, _note: Note) -> void:
	pass


func enter_cave(ctx: Ctx, who: Entity, _part: int) -> Forward:
	return Instances.lead([ctx.character_id(who)], "cave", Cave.new())


func fill_character(ctx: Ctx, who: Entity, part: int) -> void:
	var blade := Blade.new()
	blade.text = "x".repeat(56)
	ctx.component(who, Diary).text = "x".repeat(20_000)
	ctx.mint(who, {"gold": 1_000_000_000}, "start")
	for i in 15:
		ctx.mint_item(who, "sword", blade, "start")
		ctx.start_timer(who, 15 * part + i, Schedule.after(1e6), Note.new())
	for i in 7:
		ctx.mint(who, {"ore%d" % (7 * part + i): 1}, "start")


func fill_region(ctx: Ctx, who: Entity, part: int) -> void:
	# The first part is a crowd around the player.
	var centre := ctx.position(who) if part == 0 else CENTRE
	var reach := 20.0 if part == 0 else 190.0
	for i in 1100:
		var at := centre + Vector2(ctx.random_float(-reach, reach), ctx.random_float(-reach, reach))
		ctx.spawn(at, [Mark.new(), Rare.new()])
	if part == 0:
		ctx.resource(Hoard).text = "x".repeat(1_000_000)


func thin_out(ctx: Ctx, _who: Entity, _part: int) -> void:
	for entity: Entity in ctx.all(Rare).slice(1, 1101):
		ctx.remove(entity, Rare)


func ask_store(_ctx: Ctx, _who: Entity, _part: int) -> Forward:
	return forward(Store, "store", Note.new())


func fill_store(ctx: Ctx, who: Entity, part: int) -> Forward:
	var fill := Fill.new()
	fill.part = part
	var goods := {"gold": 1_000_000, "sword": 3}
	var crate := ctx.spawn(ctx.position(who), Mark.new())
	ctx.mint(crate, goods, "start")
	return forward(Store, "store", fill).enclose(crate, ctx.goods(crate))


func fill_key(cx: ServiceCtx, store: Store, fill: Fill) -> void:
	var note := Note.new()
	note.text = "x".repeat(30_000)
	store.text = note.text
	for i in 8:
		cx.put_row(8 * fill.part + i, note)
		cx.transfer(ENCLOSED, "slot%d" % (8 * fill.part + i), {"gold": 1}, "start")
	cx.transfer(ENCLOSED, "full", cx.goods(ENCLOSED), "start")
	note.text = "x".repeat(7000)
	cx.start_timer("long", Schedule.after(1e6), note)


func on_region(_ctx: Ctx) -> void:
	pass


func on_entity(_ctx: Ctx, _entity: Entity) -> void:
	pass


func on_object(_ctx: Ctx, _entity: Entity, _object: MapObject) -> void:
	pass


func on_call(_ctx: Ctx, _entity: Entity, _call: RouteCall) -> void:
	pass


func on_exchange(_ctx: Ctx, _entity: Entity, _exchange: Marchland.Exchange) -> void:
	pass


func export_store(_cx: ServiceCtx, store: Store, _id: CharacterId) -> Store:
	return store
