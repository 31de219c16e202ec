@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandStageSpawns
extends RefCounted
## Makes sure that players start on a floor of a 3D scene.

## The search for a floor tries a grid with this many places on a side.
const PLACES := 15
## A roomy floor continues for this many metres in each of [constant DIRECTIONS].
const ROOM_M := 3
const DIRECTIONS := 8

var _stage: MarchlandStage
var _body: MarchlandLevelSettings
var _probe: MarchlandStageProbe


func _init(stage: MarchlandStage, probe: MarchlandStageProbe) -> void:
	_stage = stage
	_body = stage.settings
	_probe = probe


## Checks the spawn points, or adds one.
func settle(scene_name: String) -> void:
	_stage.adopt_spawns(func(it: MarchlandMarker) -> String: return _problem(it.position_3d()))
	var spawns := _stage.spawns()
	_warn_of_buried_portals()
	for spawn in spawns:
		var middle := spawn.position_3d() + Vector3.UP * spawn.height / 2.0
		var problem := _problem(middle)
		if problem:
			_stage.report.refuse(spawn.path, "this spawn point " + problem)
		else:
			# An area often reaches into the ground.
			spawn.elevation = maxf(spawn.elevation, _floor_under(middle).y)
	if spawns:
		return
	var at := _choose()
	if at.is_finite():
		_stage.add_default_spawn(Vector2(at.x, at.z)).elevation = at.y
		var warning := "no spawn point, so players start at %.1v; add a Marker3D named Spawn"
		_stage.report.warn(scene_name, warning % at)
	else:
		_stage.report.refuse(scene_name, "found no floor to start on; add a Marker3D named Spawn")


## Why a character cannot start at [param point], or an empty string.
func _problem(point: Vector3) -> String:
	if not _stage.bounds.has_point(point):
		return "is outside the bounds"
	if _is_in_solid(point):
		return "is inside a solid"
	var ground := _floor_under(point)
	if ground == null:
		return "has no floor under it"
	if Vector2(ground.normal.x, ground.normal.z).length() > absf(ground.normal.y) * _body.slope:
		return "is on a slope that is steeper than max_slope"
	point.y = ground.y
	var is_low := _probe.cast(point + Vector3.UP * _body.step, point + Vector3.UP * _body.height)
	return "has no room for a character's height" if is_low else ""


## The millimetre is for a floor that is exactly one step above the feet.
func _is_in_solid(feet: Vector3) -> bool:
	var depth := 0.0
	for hit in _probe.column(feet):
		if hit.is_solid and hit.y > _knee(feet):
			depth += signf(hit.normal.y)
	return depth > 0.0


func _warn_of_buried_portals() -> void:
	for portal in _stage.portals():
		var is_buried := _is_in_solid(portal.position_3d())
		for corner in portal.outline:
			var at := corner.move_toward(portal.position, -0.05)
			var top := portal.elevation + portal.height - _body.step
			is_buried = is_buried and _is_in_solid(Vector3(at.x, top, at.y))
		if is_buried:
			_stage.report.warn(portal.path, "this portal is inside a solid")


func _knee(feet: Vector3) -> float:
	return feet.y + _body.step + 0.001


func _floor_under(point: Vector3) -> MarchlandStageProbe._Hit:
	for hit in _probe.column(point):
		if hit.y <= _knee(point):
			return hit
	return null


## Not finite if there is no floor.
func _choose() -> Vector3:
	for player in _stage.players:
		if not _problem(player):
			return player
	var best := Vector3.INF
	var best_room := -1
	for place in _places():
		var hits := _probe.column(place)
		# From the bottom up, to prefer a room to its roof.
		for at in range(hits.size() - 1, -1, -1):
			var feet := Vector3(place.x, hits[at].y, place.z)
			var is_buried := at > 0 and hits[at - 1].normal.y > 0.0
			if hits[at].normal.y < 0.0 or is_buried or _problem(feet) or _is_in_the_way(feet):
				continue
			var room := _room_around(feet)
			if room == ROOM_M * DIRECTIONS:
				return feet
			if room > best_room:
				best = feet
				best_room = room
	return best


## A grid over the level and a sample of its triangles, from the middle outwards.
func _places() -> Array[Vector3]:
	var places: Array[Vector3] = []
	for x in PLACES:
		for z in PLACES:
			var share := Vector3(x + 0.5, 0.0, z + 0.5) / PLACES
			places.append(_stage.extent.position + _stage.extent.size * share)
	var corners := _stage.solids + _stage.surfaces
	for at in range(0, corners.size(), 3 * (1 + (_stage.triangle_count() >> 8))):
		places.append((corners[at] + corners[at + 1] + corners[at + 2]) / 3.0)
	var middle := _stage.extent.get_center()
	var distance := func(at: Vector3) -> float: return (at - middle).slide(Vector3.UP).length()
	places.sort_custom(
		func(a: Vector3, b: Vector3) -> bool: return distance.call(a) < distance.call(b)
	)
	return places


func _is_in_the_way(feet: Vector3) -> bool:
	for object in _stage.objects():
		if object.is_portal() or object.type == MarchlandMarker.DOOR:
			var around := MarchlandOutlines.bounds(object.points()).grow(_body.radius)
			if around.has_point(Vector2(feet.x, feet.z)):
				return true
	return false


## The sum of the metres that a character can walk in each direction.
func _room_around(feet: Vector3) -> int:
	var room := 0
	var chest := Vector3.UP * (_body.step + _body.height) / 2.0
	for turn in DIRECTIONS:
		var from := feet
		for metre in ROOM_M:
			var to := from + Vector3.RIGHT.rotated(Vector3.UP, turn * TAU / DIRECTIONS)
			var ground := _floor_under(to)
			if not ground or ground.y < to.y - _body.step or _probe.cast(from + chest, to + chest):
				break
			from = Vector3(to.x, ground.y, to.z)
			room += 1
	return room
