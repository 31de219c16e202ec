class_name Chests
extends MarchlandRules
## Chests hold goods. Only the player who built one can use it.


class Chest:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	const COLOUR := "#b07f4c"
	var builder: CharacterId
	## Amounts by item, for clients. The goods themselves are on the entity.
	var contents: Dictionary[String, int]


func plugin(app: App) -> void:
	app.route("chest.put", put).route("chest.take", take).on_goods_changed(show)


static func place(ctx: Ctx, who: Entity, cell: Vector2i) -> void:
	var chest := Chest.new()
	chest.builder = ctx.character_id(who)
	ctx.occupy(ctx.spawn(ctx.cell_center(cell), chest), cell, true)


## Any player can take a chest down, or four of them would be a prison. Its wood and contents go to its builder.
static func take_down(ctx: Ctx, who: Entity, entity: Entity) -> void:
	var chest := open(ctx, entity)
	if chest.builder == ctx.character_id(who):
		require(chest.contents.is_empty(), "empty the chest first")
		Work.refund(ctx, who, "chest")
	else:
		Work.refund(ctx, entity, "chest")
		ctx.give(entity, chest.builder, ctx.goods(entity), "taking down")
	ctx.despawn(entity)


static func open(ctx: Ctx, entity: Entity) -> Chest:
	require(ctx.has(entity, Chest), "there is no chest")
	return ctx.component(entity, Chest)


func find(ctx: Ctx, who: Entity, cell: Vector2i) -> Entity:
	Work.check_reach(ctx, who, cell)
	var entity := ctx.occupant(cell)
	require(open(ctx, entity).builder == ctx.character_id(who), "this chest is another player's")
	return entity


func put(ctx: Ctx, who: Entity, cell: Vector2i, item: String, count: int) -> void:
	require(count > 0, "move at least one")
	ctx.transfer(who, find(ctx, who, cell), {item: count}, "chest")


func take(ctx: Ctx, who: Entity, cell: Vector2i, item: String, count: int) -> void:
	require(count > 0, "move at least one")
	ctx.transfer(find(ctx, who, cell), who, {item: count}, "chest")


func show(ctx: Ctx, entity: Entity) -> void:
	if ctx.has(entity, Chest):
		var chest: Chest = ctx.component(entity, Chest)
		chest.contents.clear()
		for lot in ctx.goods(entity).lots:
			chest.contents[lot.asset] = lot.count
