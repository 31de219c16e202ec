@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandTmx
extends RefCounted
## A [MarchlandDrawing] as a Tiled map that needs no other file.
##
## A wall that is exactly one tile becomes a solid tile, which keeps large maps small. All others
## become objects on the layer "walls", and the server decides which tiles they block.

const TILE_PIXELS := 32
const GROUND_GID := 1
const WALL_GID := 2
const HEADER := """<?xml version="1.0" encoding="UTF-8"?>
<!-- Exported from Godot. The next export overwrites any changes. -->
<map version="1.10" orientation="orthogonal" width="{width}" height="{height}"
  tilewidth="{pixels}" tileheight="{pixels}" infinite="0">
 <properties><property name="tile_m" type="float" value="{tile_m}"/></properties>
 <tileset firstgid="1" name="godot" tilewidth="{pixels}" tileheight="{pixels}" tilecount="2"
   columns="0">
  <tile id="0" type="grass"/>
  <tile id="1" type="wall">
   <properties><property name="solid" type="bool" value="true"/></properties>
  </tile>
 </tileset>
 <layer name="ground" width="{width}" height="{height}">
  <data encoding="base64" compression="zlib">{data}</data>
 </layer>"""

var text := ""
var solid_tiles := 0
var shapes := 0

var _drawing: MarchlandDrawing
var _lines := PackedStringArray()
var _marker_ids: Dictionary[int, bool] = {}
var _last_shape_id := 0


func _init(drawing: MarchlandDrawing, tile_m: float) -> void:
	_drawing = drawing
	var to_tiles := (
		Transform2D(0.0, Vector2.ONE * drawing.tile_size, 0.0, drawing.origin).affine_inverse()
	)
	for layer in drawing.markers:
		_lines.append(' <objectgroup name="%s">' % _escape(layer))
		for marker: MarchlandMarker in drawing.markers[layer]:
			_write_marker(marker, to_tiles * marker.position * TILE_PIXELS)
		_lines.append(" </objectgroup>")
	var gids := PackedInt32Array()
	gids.resize(drawing.size.x * drawing.size.y)
	gids.fill(GROUND_GID)
	var outlines: Array[PackedVector2Array] = []
	for wall in drawing.walls:
		var outline := to_tiles * wall
		var index := _index_of_tile(outline)
		if index >= 0:
			gids[index] = WALL_GID
		else:
			outlines.append(outline)
	solid_tiles = gids.count(WALL_GID)
	shapes = outlines.size()
	if shapes > 0:
		_lines.append(' <objectgroup name="walls">')
		for outline in outlines:
			_write_shape(outline)
		_lines.append(" </objectgroup>")
	var values := {
		"width": drawing.size.x,
		"height": drawing.size.y,
		"pixels": TILE_PIXELS,
		"tile_m": tile_m,
		"data":
		Marshalls.raw_to_base64(gids.to_byte_array().compress(FileAccess.COMPRESSION_DEFLATE)),
	}
	text = "%s\n%s\n</map>\n" % [HEADER.format(values), "\n".join(_lines)]


## The tile whose four corners are [param outline], or -1.
func _index_of_tile(outline: PackedVector2Array) -> int:
	var tile := Vector2i(MarchlandOutlines.bounds(outline).position.round())
	if outline.size() != 4 or not Rect2i(Vector2i.ZERO, _drawing.size).has_point(tile):
		return -1
	for corner: Vector2i in [Vector2i.ZERO, Vector2i.RIGHT, Vector2i.ONE, Vector2i.DOWN]:
		var nearest := INF
		for point in outline:
			nearest = minf(nearest, point.distance_to(tile + corner))
		if nearest > MarchlandDrawing.TOLERANCE:
			return -1
	return tile.y * _drawing.size.x + tile.x


func _write_shape(outline: PackedVector2Array) -> void:
	_last_shape_id += 1
	while _last_shape_id in _marker_ids:
		_last_shape_id += 1
	var points := PackedStringArray()
	for point in outline:
		var offset := (point - outline[0]) * TILE_PIXELS
		points.append("%s,%s" % [String.num(offset.x, 3), String.num(offset.y, 3)])
	var tag := "polyline" if outline.size() == 2 else "polygon"
	var values := [_last_shape_id, _place(outline[0] * TILE_PIXELS), tag, " ".join(points)]
	_lines.append('  <object id="%d" %s><%s points="%s"/></object>' % values)


func _write_marker(marker: MarchlandMarker, pixels: Vector2) -> void:
	_marker_ids[marker.id] = true
	var values := [marker.id, _escape(marker.name), _escape(marker.type), _place(pixels)]
	_lines.append('  <object id="%d" name="%s" type="%s" %s>' % values)
	if not marker.properties.is_empty():
		_lines.append("   <properties>")
		for key in marker.properties:
			_lines.append("    " + _property(key, marker.properties[key]))
		_lines.append("   </properties>")
	_lines.append("   <point/>\n  </object>")


static func _property(key: String, value: Variant) -> String:
	var is_typed := value is bool or value is int or value is float
	var type := type_string(typeof(value)) if is_typed else "string"
	if value is Resource:
		var resource: Resource = value
		value = resource.resource_path
	return '<property name="%s" type="%s" value="%s"/>' % [_escape(key), type, _escape(str(value))]


static func _place(pixels: Vector2) -> String:
	return 'x="%s" y="%s"' % [String.num(pixels.x, 3), String.num(pixels.y, 3)]


## XML has no way to write other control characters, so they become U+FFFD.
static func _escape(raw: String) -> String:
	var escaped := raw.xml_escape(true)
	for code in range(1, 32):
		escaped = escaped.replace(char(code), "&#%d;" % code if code in [9, 10, 13] else "\uFFFD")
	return escaped
