class_name Wells
extends MarchlandRules
## Wells hold gold, and refill over time.

const FULL := 5
const YIELD := 1


class Well:
	extends Component
	const SEEN_BY := SeenBy.EVERYONE
	const COLOUR := "#c9a227"
	var gold := FULL


## The gold that the caller now has.
class Drawn:
	extends Message
	var gold: int


class Refill:
	extends Message


func plugin(app: App) -> void:
	app.map_object("wells", Well).route("well.draw", draw).on(refill)


func draw(ctx: Ctx, who: Entity) -> Drawn:
	var found := ctx.nearest_where(who, Limits.REACH, func(it: Well) -> bool: return it.gold > 0)
	require(found != null, "there is no gold within reach")
	var well: Well = ctx.component(found, Well)
	well.gold -= 1
	ctx.after(5.0, found, Refill.new())
	ctx.mint(who, {"gold": YIELD}, "well")
	var drawn := Drawn.new()
	drawn.gold = ctx.balance(who, "gold")
	return drawn


func refill(ctx: Ctx, entity: Entity, _message: Refill) -> void:
	var well: Well = ctx.component(entity, Well)
	well.gold += 1
