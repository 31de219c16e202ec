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
 <properties><property name="tile_m" type="float" value="{tile_m}"/>{settings}</properties>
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


## [param outside] lists the indexes of further solid tiles.
func _init(drawing: MarchlandDrawing, tile_m: float, outside := PackedInt32Array()) -> void:
	_drawing = drawing
	var to_tiles := drawing.grid().affine_inverse()
	for layer in drawing.markers:
		_lines.append(' <objectgroup name="%s">' % _escape(layer))
		for marker: MarchlandMarker in drawing.markers[layer]:
			_write_marker(marker, to_tiles)
		_lines.append(" </objectgroup>")
	var gids := PackedInt32Array()
	gids.resize(drawing.size.x * drawing.size.y)
	gids.fill(0 if drawing.side_view else GROUND_GID)
	for tile in outside:
		gids[tile] = WALL_GID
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
	if outlines or drawing.platforms:
		_lines.append(' <objectgroup name="walls">')
		for outline in outlines:
			_write_shape(outline)
		for outline in drawing.platforms:
			_write_shape(
				to_tiles * outline, "<properties>%s</properties>" % _property("one_way", true)
			)
		_lines.append(" </objectgroup>")
	var values := {
		"width": drawing.size.x,
		"height": drawing.size.y,
		"pixels": TILE_PIXELS,
		"tile_m": tile_m,
		"settings": _settings(),
		"data":
		Marshalls.raw_to_base64(gids.to_byte_array().compress(FileAccess.COMPRESSION_DEFLATE)),
	}
	text = "%s\n%s\n</map>\n" % [HEADER.format(values), "\n".join(_lines)]


## Whether an export wrote the file at [param path].
static func is_exported(path: String) -> bool:
	var comment := HEADER.get_slice("\n", 1).strip_edges()
	return FileAccess.file_exists(path) and comment in FileAccess.get_file_as_string(path)


func _settings() -> String:
	var lines := ""
	if _drawing.grown != Vector2i.ZERO:
		lines += "\n  " + _property("grown_west", _drawing.grown.x)
		lines += "\n  " + _property("grown_north", _drawing.grown.y)
	if not _drawing.side_view:
		return lines
	lines += "\n  " + _property("movement", "side_view")
	for key in _drawing.side_view.given:
		lines += "\n  " + _property(key, _drawing.side_view.given[key])
	return lines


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


func _write_shape(outline: PackedVector2Array, properties := "") -> void:
	_last_shape_id += 1
	while _last_shape_id in _marker_ids:
		_last_shape_id += 1
	var values := [_last_shape_id, _place(outline[0]), properties + _polygon(outline, outline[0])]
	_lines.append('  <object id="%d" %s>%s</object>' % values)


func _write_marker(marker: MarchlandMarker, to_tiles: Transform2D) -> void:
	_marker_ids[marker.id] = true
	var place := _place(to_tiles * marker.position)
	var form := "<point/>"
	if not marker.outline.is_empty():
		var outline := to_tiles * marker.outline
		var box := MarchlandOutlines.bounds(outline)
		var is_ellipse := outline.size() > 2 * MarchlandOutlines.ARC_STEPS and _is_at(outline, 1.0)
		if is_ellipse or (outline.size() == 4 and _is_at(outline, sqrt(2.0))):
			place = _place(box.position) + ' width="%s" height="%s"' % _pixels(box.size)
			form = "<ellipse/>" if is_ellipse else ""
		else:
			form = _polygon(outline, to_tiles * marker.position)
	var values := [marker.id, _escape(marker.name), _escape(marker.type), place]
	_lines.append('  <object id="%d" name="%s" type="%s" %s>' % values)
	if not marker.properties.is_empty():
		_lines.append("   <properties>")
		for key in marker.properties:
			_lines.append("    " + _property(key, marker.properties[key]))
		_lines.append("   </properties>")
	if form:
		_lines.append("   " + form)
	_lines.append("  </object>")


## Whether all points are at [param distance] from the centre, if the bounding box spans -1 to 1.
static func _is_at(outline: PackedVector2Array, distance: float) -> bool:
	var box := MarchlandOutlines.bounds(outline)
	for point in outline:
		var found := ((point - box.get_center()) / box.size).length() * 2.0
		if absf(found - distance) > MarchlandDrawing.TOLERANCE:
			return false
	return true


static func _polygon(outline: PackedVector2Array, origin: Vector2) -> String:
	var points := PackedStringArray()
	for point in outline:
		points.append("%s,%s" % _pixels(point - origin))
	return (
		'<%s points="%s"/>' % ["polyline" if outline.size() == 2 else "polygon", " ".join(points)]
	)


static func _property(key: String, value: Variant) -> String:
	var is_typed := value is bool or value is int or value is float
	var type := type_string(typeof(value)) if is_typed else "string"
	return '<property name="%s" type="%s" value="%s"/>' % [_escape(key), type, _escape(str(value))]


static func _place(tiles: Vector2) -> String:
	return 'x="%s" y="%s"' % _pixels(tiles)


static func _pixels(tiles: Vector2) -> Array[String]:
	return [in_pixels(tiles.x), in_pixels(tiles.y)]


static func in_pixels(tiles: float) -> String:
	return String.num(tiles * TILE_PIXELS, 3)


## XML has no way to write other control characters, so they become U+FFFD.
static func _escape(raw: String) -> String:
	var escaped := raw.xml_escape(true)
	for code in range(1, 32):
		escaped = escaped.replace(char(code), "&#%d;" % code if code in [9, 10, 13] else "\uFFFD")
	return escaped
