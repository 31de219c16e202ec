extends MarchlandRules
## Land that players dig, build on and farm.
##
## The server calls the function [code]plugin[/code] of every script, so each feature can have its own file.


func plugin(app: App) -> void:
	app.assets("res://shared/items").table(Item, "res://shared/items").on_character_created(equip)


func equip(ctx: Ctx, who: Entity) -> void:
	for asset in ctx.assets():
		var item: Item = ctx.table_row(Item, asset.id)
		if item.at_start > 0:
			ctx.mint(who, {asset.id: item.at_start}, "start")
