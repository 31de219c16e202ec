class_name Rpg
extends MarchlandRules
## A small RPG with one feature per file, each with its test. Play it with [code]marchland dev[/code].
##
## It is the same game as the Rust one in the folder above. The constants FIELDS give its stored types their Rust sizes.


## Marks the characters of players.
class Hero:
	extends Component


class Health:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	const FIELDS := {left = {type = "u32", bar = 100}}
	var left: int

	func _init() -> void:
		left = 100


## Systems send this instead of changing Health, because the target may be across a border.
class Hit:
	extends Message
	const FIELDS := {damage = {type = "u32"}}
	var damage: int

	func _init(amount := 0) -> void:
		damage = amount


func plugin(app: App) -> void:
	app.map("content/map.tmx").assets("content/assets.csv")
	app.every_character(Hero).every_character(Health).on(hit)
	app.trade().mail("gold").market("gold").guilds().guild_bank()


func hit(ctx: Ctx, target: Entity, message: Hit) -> void:
	var damage := maxi(message.damage - Equipment.absorb(ctx, target), 0)
	var health: Health = ctx.component(target, Health)
	health.left = maxi(health.left - damage, 0)
	if health.left > 0:
		return
	if ctx.character_id(target) != null:
		var home := ctx.spawn_point()
		ctx.insert(target, Health.new())
		ctx.teleport(target, home)
	else:
		Loot.share(ctx, target)
		ctx.despawn(target)


static func health_of(world: TestWorld, entity: Entity) -> int:
	var health: Health = world.component(entity, Health)
	return health.left


func test_random_players_break_nothing(world: TestWorld) -> void:
	world.use_grid(3, 1)
	world.play_randomly(1, 60.0)
	world.check_invariants()
