class_name Plan
extends Resource
## Something that players build. Each file in plans/ is one, and its name is the plan's id.

enum Builds { WALL, FLOOR, CROP, CHEST }

@export var name := ""
@export var icon: Texture2D
@export var builds := Builds.WALL
## Amounts of items, by their ids.
@export var cost: Dictionary[String, int] = {}
