extends MarchlandRules
## Hills with a tower, gems to collect, and a monster that guards them.
##
## The server calls the function [code]plugin[/code] of every script, so each feature can have its own file.


func plugin(app: App) -> void:
	app.map("content/map.level").maps("content")
	app.map_object("door", Wall).route("door.toggle", toggle)


func toggle(ctx: Ctx, who: Entity) -> void:
	var found := ctx.nearest_with(who, 3.0, Wall)
	require(found != null, "there is no door within reach")
	var door: Wall = ctx.component(found, Wall)
	door.is_open = not door.is_open
