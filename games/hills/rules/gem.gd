class_name Gems
extends MarchlandRules
## Gems grow back after they are taken.

## In metres. Distances include height, and nothing is within reach through a floor.
const REACH := 2.0


class Gem:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	const COLOUR := "#3fd0e0"
	var is_there := true


class Score:
	extends Component
	const SEEN_BY := SeenBy.OWNER
	var gems: int


class Regrow:
	extends Message


func plugin(app: App) -> void:
	app.map_object("gems", Gem).every_character(Score)
	app.route("gem.take", take).on(regrow).bot(collect)


func can_be_taken(gem: Gem) -> bool:
	return gem.is_there


func take(ctx: Ctx, who: Entity) -> void:
	var found := ctx.nearest_where(who, REACH, can_be_taken)
	require(found != null, "there is no gem within reach")
	var gem: Gem = ctx.component(found, Gem)
	gem.is_there = false
	ctx.after(20.0, found, Regrow.new())
	var score: Score = ctx.component(who, Score)
	score.gems += 1


func regrow(ctx: Ctx, entity: Entity, _message: Regrow) -> void:
	var gem: Gem = ctx.component(entity, Gem)
	gem.is_there = true


## What [code]marchland drill[/code] and [code]up --bots[/code] play.
func collect(bot: Bot) -> void:
	var gem := bot.nearest_where(can_be_taken)
	if gem == null:
		bot.wander()
		return
	var at: Vector2 = bot.position_of(gem)
	if at.distance_to(bot.position()) < REACH:
		bot.act("gem.take")
		bot.jump()
	else:
		bot.walk_to(at)
