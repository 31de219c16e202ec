class_name DemoRegions
extends Control
## Draws which server owns which region: over the world, or as a small map of all regions.

const COLOURS: Array[Color] = [
	Color("5cc8ff"),
	Color("ffb347"),
	Color("ff7eb6"),
	Color("b79bef"),
	Color("7be0a5"),
	Color("f7e967")
]
const INK := Color("2b2433")
const CAPTION_ROOM := Vector2(170, 40)

@export var is_overview := false

var servers: DemoServers


func _process(_delta: float) -> void:
	if is_visible_in_tree():
		queue_redraw()


func _draw() -> void:
	if servers == null or servers.latest.regions.is_empty():
		return
	var to_screen := _overview() if is_overview else _view()
	var line := 1.0 if is_overview else 4.0
	for region: DemoSurvey.Region in servers.latest.regions.values():
		var box := to_screen * region.area
		var seen := box.intersection(Rect2(Vector2.ZERO, size))
		var colour := (
			COLOURS[(region.server - 1) % COLOURS.size()] if region.server > 0 else Color.GRAY
		)
		draw_rect(seen, Color(colour, 0.3 if is_overview else 0.06))
		draw_rect(box.grow(-line), colour, false, line)
		if is_overview:
			var height := clampi(int(0.7 * minf(box.size.x, box.size.y)), 1, 20)
			_write(
				str(region.server) if region.server > 0 else "?", box.get_center(), height, colour
			)
		elif seen.size.x > CAPTION_ROOM.x and seen.size.y > CAPTION_ROOM.y:
			_write(region.caption(), seen.position + seen.size * Vector2(0.5, 0.68), 16, colour)
	if is_overview:
		var player := servers.client.position / servers.client.units_per_metre
		draw_circle(to_screen * player, 3.5, Color.WHITE)


# From metres to the screen, as the camera sees the world.
func _view() -> Transform2D:
	return get_viewport().canvas_transform.scaled_local(
		Vector2.ONE * servers.client.units_per_metre
	)


# From metres to this control, so that all regions fit.
func _overview() -> Transform2D:
	var all := Rect2()
	for region: DemoSurvey.Region in servers.latest.regions.values():
		all = all.merge(region.area) if all.has_area() else region.area
	var factor := minf(size.x / all.size.x, size.y / all.size.y)
	return Transform2D(0.0, Vector2.ONE * factor, 0.0, size / 2.0 - all.get_center() * factor)


func _write(text: String, centre: Vector2, height: int, colour: Color) -> void:
	var font := get_theme_default_font()
	var start := centre + Vector2(-150.0, 0.36 * height)
	if not is_overview:
		draw_string_outline(font, start, text, HORIZONTAL_ALIGNMENT_CENTER, 300.0, height, 6, INK)
	draw_string(font, start, text, HORIZONTAL_ALIGNMENT_CENTER, 300.0, height, colour)
