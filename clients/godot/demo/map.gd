class_name DemoMap
extends RefCounted
## What each tile of the world looks like, from [code]/play/map.json[/code].
##
## A world of several regions has one copy of the map for each, side by side. Where two copies meet,
## their outermost tiles are free.

const WALKABLE: Array[String] = [
	"grass", "meadow", "forest", "field", "path", "sand", "floor", "bridge", "water"
]
const SOLID: Array[String] = ["water", "rock", "tree", "wall", "roof", "table"]
## By an instance's template.
const FLOORS: Dictionary[String, String] = {"arena": "sand", "house": "floor", "inn": "floor"}
const OPENING_BRACKET := 91
const CLOSING_BRACKET := 93

## Tiles of the whole world.
var size := Vector2i.ONE
## The north-west tile.
var first := Vector2i.ZERO
## Side of a tile, in metres.
var tile_m := 2.0
## Whether its walls fill the rest of the window.
var is_interior := false

# Tiles of one copy.
var _copy := Vector2i.ONE
var _classes := PackedStringArray(["grass"])
var _lists: Dictionary[String, DemoNumbers] = {
	"solid": DemoNumbers.new(), "kinds": DemoNumbers.new()
}


## Returns [code]null[/code] if [param json] is not a map.
static func parse(json: PackedByteArray) -> DemoMap:
	var map := DemoMap.new()
	var parser := JSON.new()
	if parser.parse(map._take_lists(json)) != OK or parser.data is not Dictionary:
		return null
	var page: Dictionary = parser.data
	var side_m: float = page.get("side_m", 0.0)
	if side_m > 0.0:
		map.size = Vector2i.ONE * ceili(side_m / map.tile_m)
		map._copy = map.size
		return map
	map.tile_m = page.get("tile_m", 0.0)
	map._copy = Vector2i(_whole(page, "width"), _whole(page, "height"))
	map.size = map._copy * Vector2i(_whole(page, "columns"), _whole(page, "rows"))
	map.first = Vector2i(_whole(page, "first_column", 0), _whole(page, "first_row", 0))
	map._classes.clear()
	for tile_class: String in page.get("kind_names", []):
		map._classes.append(tile_class.to_lower())
	return (
		map if map.tile_m > 0.0 and map._lists["solid"].size == map._copy.x * map._copy.y else null
	)


## The map behind the sign-in form.
static func village() -> DemoMap:
	var kinds: Array[int] = []
	for row: String in DemoAtlas.VILLAGE + DemoAtlas.VILLAGE + DemoAtlas.VILLAGE:
		for letter in row.repeat(3):
			kinds.append(".,=:Bf_~T#".find(letter))
	var page := {
		"width": 3 * DemoAtlas.VILLAGE[0].length(),
		"height": 3 * DemoAtlas.VILLAGE.size(),
		"tile_m": 2,
		"kinds": kinds,
		"solid": kinds.map(func(kind: int) -> int: return int(kind >= 7)),
		"kind_names": "grass meadow path sand bridge field floor water tree wall".split(" "),
	}
	return parse(JSON.stringify(page).to_utf8_buffer())


## The map of an instance, of which the demo knows only the walls.
static func interior(walls: MarchlandWalls, template: String) -> DemoMap:
	var solid: Array[int] = []
	var kinds: Array[int] = []
	var inner := Rect2i(Vector2i.ZERO, walls.size).grow(-1)
	for y in walls.size.y:
		for x in walls.size.x:
			solid.append(int(walls.is_solid(walls.first + Vector2i(x, y))))
			kinds.append(solid[-1] * (1 + int(inner.has_point(Vector2i(x, y)))))
	var solid_names := ["wall", "table"] if template == "inn" else ["rock", "rock"]
	var page := {
		"width": walls.size.x,
		"height": walls.size.y,
		"tile_m": walls.tile_m,
		"kinds": kinds,
		"solid": solid,
		"kind_names": [FLOORS.get(template, "path")] + solid_names,
	}
	var map := parse(JSON.stringify(page).to_utf8_buffer())
	if map != null:
		map.is_interior = true
		map.first = walls.first
	return map


## One of [constant DemoAtlas.MATERIALS], or [code]tree[/code]. The outermost tiles continue beyond
## the map.
func material_at(anywhere: Vector2i) -> String:
	var tile := (anywhere - first).clamp(Vector2i.ZERO, size - Vector2i.ONE)
	var inside := tile % _copy
	if _is_rim(inside, _copy) and not _is_rim(tile, size):
		return "grass" if "grass" in _classes else "paving"
	var index := inside.y * _copy.x + inside.x
	var kind := _lists["kinds"].at(index)
	var tile_class := _classes[kind] if kind < _classes.size() else ""
	if _lists["solid"].at(index) == 0:
		return tile_class if tile_class in WALKABLE else "paving"
	if tile_class == "building":
		return "roof"
	return tile_class if tile_class in SOLID else "wall"


# Moves the long lists into `_lists`, and returns the rest of the document.
func _take_lists(json: PackedByteArray) -> String:
	var rest := PackedByteArray()
	var from := 0
	var opening := json.find(OPENING_BRACKET)
	while opening >= 0:
		var before := json.slice(maxi(opening - 8, 0), opening).get_string_from_ascii()
		for key in _lists:
			var closing := json.find(CLOSING_BRACKET, opening) if before == '"%s":' % key else -1
			if closing >= 0:
				_lists[key] = DemoNumbers.new(json.slice(opening + 1, closing))
				rest.append_array(json.slice(from, opening + 1))
				from = closing
		opening = json.find(OPENING_BRACKET, maxi(opening + 1, from))
	return (rest + json.slice(from)).get_string_from_utf8()


static func _is_rim(tile: Vector2i, area: Vector2i) -> bool:
	return tile.x == 0 or tile.y == 0 or tile.x == area.x - 1 or tile.y == area.y - 1


static func _whole(page: Dictionary, key: String, default := 1) -> int:
	var number: float = page.get(key, default)
	return int(number)
