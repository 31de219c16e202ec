class_name Purses
extends MarchlandRules
## Players' gold. It is a currency, so rules change it with mint, burn and transfer.


## Shows a character's gold to its player, and to rules across a border.
class Purse:
	extends Component
	const SEEN_BY := SeenBy.OWNER
	var gold: int


func plugin(app: App) -> void:
	app.assets("content/assets.csv").on_goods_changed(show)


func show(ctx: Ctx, who: Entity) -> void:
	var purse := Purse.new()
	purse.gold = ctx.balance(who, "gold")
	ctx.insert(who, purse)
