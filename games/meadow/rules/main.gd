extends MarchlandRules
## A meadow with wells that hold gold.
##
## The server calls the function [code]plugin[/code] of every script, so each feature can have its own file.


func plugin(app: App) -> void:
	app.map("content/map.tmx").maps("content")
	app.friends().chat()
