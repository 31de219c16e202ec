class_name Monsters
extends MarchlandRules
## A monster chases the nearest player, also up stairs, and throws those that it catches.

## In metres.
const SENSES := 14.0
## In metres per second, which is a little slower than a player.
const SPEED := 3.5


class Monster:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	const COLOUR := "#c0392b"
	var is_chasing: bool


class Den:
	extends Component
	var at: Vector3
	var rests_until: float


## The player may be in a neighbouring region, so it gets a message.
class Thrown:
	extends Message
	var by: Vector2


func plugin(app: App) -> void:
	app.map_object("monsters", new_monster).each(Monster, chase).on(thrown)


func new_monster(marker: MapObject) -> Array:
	var den := Den.new()
	den.at = marker.position_3d
	return [Monster.new(), den]


func chase(ctx: Ctx, entity: Entity) -> void:
	var monster: Monster = ctx.component(entity, Monster)
	var den: Den = ctx.component(entity, Den)
	var prey := ctx.nearest_with(entity, SENSES, Gems.Score)
	monster.is_chasing = prey != null and ctx.now() >= den.rests_until
	if not monster.is_chasing:
		ctx.walk_towards_3d(entity, den.at, SPEED / 2.0)
	elif ctx.distance(entity, prey) < 1.2 and ctx.has_sight_of(entity, prey):
		den.rests_until = ctx.now() + 3.0
		var message := Thrown.new()
		message.by = ctx.facing(entity) * 4.0
		ctx.send(prey, message)
	else:
		ctx.walk_towards_3d(entity, ctx.position_3d(prey), SPEED)


func thrown(ctx: Ctx, who: Entity, message: Thrown) -> void:
	ctx.launch(who, 6.0)
	ctx.dash(who, message.by, 0.4)
