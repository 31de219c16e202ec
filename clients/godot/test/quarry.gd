class_name Quarry
extends RefCounted
## A game with one layer, as its generated script describes it, and the messages of its server.

enum Kind { GRASS, ROCK, DEEP_WATER, FLOWERS }

const GROUND := 77
const LAYERS: Dictionary[String, Dictionary] = {
	"ground": {"type": Ground, "shape": 5, "enums": {"kind": Kind}},
}


## The first message on a map. It has no chunks yet.
static func layout(side: int, id := 1, revision := 1) -> MarchlandMessages.LayersMessage:
	var layers := MarchlandMessages.LayersMessage.new()
	layers.layout = MarchlandMessages.LayerLayoutMessage.new()
	layers.layout.id = id
	layers.layout.revision = revision
	layers.layout.cell_m = 1.0
	layers.layout.side = side
	for code: int in [0, GROUND]:
		var layer := MarchlandMessages.LayerNameMessage.new()
		layer.code = code
		layer.name = "ground" if code == GROUND else ""
		layers.layout.layers.append(layer)
	return layers


static func window(plots: Rect2i) -> MarchlandMessages.LayersMessage:
	var layers := MarchlandMessages.LayersMessage.new()
	layers.window = MarchlandMessages.PlotWindowMessage.new()
	layers.window.x = plots.position.x
	layers.window.z = plots.position.y
	layers.window.width = plots.size.x
	layers.window.height = plots.size.y
	return layers


## One chunk, whose cells have the kinds that [param kind_at] gives them.
static func chunk(
	plot: Vector2i, side: int, kind_at: Callable, version := 1, layer := GROUND
) -> MarchlandMessages.LayersMessage:
	var sent := MarchlandMessages.ChunkMessage.new()
	sent.x = plot.x
	sent.z = plot.y
	sent.layer = layer
	sent.version = version
	var palette: Dictionary[int, int] = {}
	var indexes := PackedInt32Array()
	for y in side:
		for x in side:
			var kind: int = kind_at.call(plot * side + Vector2i(x, y))
			if kind not in palette:
				palette[kind] = palette.size()
				sent.palette.append(_value(kind))
			indexes.append(palette[kind])
	var bits := nearest_po2(ceili(log(palette.size()) / log(2.0) - 0.001))
	sent.indexes.resize((indexes.size() * bits + 7) >> 3)
	for at in indexes.size() * bits:
		@warning_ignore("integer_division")
		sent.indexes[at >> 3] |= (indexes[at / bits] >> at % bits & 1) << at % 8
	var layers := MarchlandMessages.LayersMessage.new()
	layers.chunks.append(sent)
	return layers


static func change(
	cell: Vector2i, side: int, kind: int, version: int
) -> MarchlandMessages.LayersMessage:
	var changed := MarchlandMessages.CellChangeMessage.new()
	changed.index = posmod(cell.y, side) * side + posmod(cell.x, side)
	changed.shown = _value(kind).shown
	changed.blocks = _value(kind).blocks
	var sent := MarchlandMessages.ChunkChangeMessage.new()
	sent.x = floori(cell.x / float(side))
	sent.z = floori(cell.y / float(side))
	sent.layer = GROUND
	sent.version = version
	sent.cells.append(changed)
	var layers := MarchlandMessages.LayersMessage.new()
	layers.changes.append(sent)
	return layers


static func _value(kind: int) -> MarchlandMessages.CellValueMessage:
	var value := MarchlandMessages.CellValueMessage.new()
	value.shown.resize(2)
	value.shown.encode_u16(0, kind)
	value.blocks = {Kind.ROCK: 3, Kind.DEEP_WATER: 2}.get(kind, 0)
	return value


class Ground:
	var kind := Quarry.Kind.GRASS
	var is_wet := false
	var depth := 0.0

	static func decode(bytes: PackedByteArray) -> Ground:
		var ground := Ground.new()
		ground.kind = bytes.decode_u16(0) as Quarry.Kind
		ground.is_wet = ground.kind == Quarry.Kind.DEEP_WATER
		return ground
