@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLevelStep
extends RefCounted
## Moves a character through a level. It repeats the server's [code]level/step.rs[/code] bit for
## bit, and that file explains the rules.
##
## A pose is a [Vector4]: the position, and the upward speed or [constant GROUNDED]. Vectors only
## store values, because their arithmetic has 32 bits.

enum Phase { STANDING, RISING, FALLING }

const GROUNDED := INF
const FALL_SPEED_MAX := 50.0
const GAP_M := 1.0 / 512.0
const PUSHES_MAX := 8
const STRIDE := 0.8
const ONE_WAY_M := 1.0 / 64.0

var level: MarchlandLevelFile

var _radius: float
var _all_blocks: Array[AABB] = []
var _blocks: Array[AABB] = []
var _faces: Array[MarchlandLevelFace] = []
var _feet := Vector3.ZERO
var _knee := 0.0
var _phase := Phase.STANDING
# The offset to the nearest wall that `_finds_wall` found, and its square.
var _wall_x := 0.0
var _wall_z := 0.0
var _wall_sq := 0.0
var _narrow := PackedFloat32Array([0.0])


func _init(of: MarchlandLevelFile) -> void:
	level = of
	_radius = level.radius


## Takes [member MarchlandWalls.blocks].
func set_blocks(blocks: Array[AABB]) -> void:
	_all_blocks.clear()
	for box in blocks:
		var upright := AABB(
			Vector3(box.position.x, -box.end.z, -1.0), Vector3(box.size.x, box.size.z, 2.0)
		)
		_all_blocks.append(upright if level.is_side_view else box)


## Returns the pose after one step at [param direction] times [param speed].
func run(pose: Vector4, direction: Vector2, speed: float, ms: int, jumps: bool) -> Vector4:
	var seconds := ms / 1000.0
	var dx := _rounded(direction.x) * (speed * seconds)
	var dz := _rounded(direction.y) * (speed * seconds)
	_feet = Vector3(pose.x, pose.y, pose.z)
	if level.is_side_view:
		_feet = Vector3(pose.x, _rounded(-pose.z - level.height / 2.0), 0.0)
		dz = 0.0
	var before := 0.0 if pose.w == GROUNDED else pose.w
	if jumps and pose.w == GROUNDED:
		if level.is_side_view and direction.y > 0.5:
			_feet.y = _rounded(_feet.y - 4.0 * ONE_WAY_M)
		else:
			before = level.jump_speed
	var rise := maxf(before - level.gravity * seconds, -FALL_SPEED_MAX)
	var dy := (before + rise) / 2.0 * seconds
	_phase = Phase.STANDING
	if jumps or pose.w != GROUNDED:
		_phase = Phase.RISING if dy > 0.0 else Phase.FALLING
	var longest := maxf(sqrt(dx * dx + dz * dz), absf(dy) / minf(level.slope, 1.0))
	var parts := floorf(longest / (STRIDE * _radius)) + 1.0
	for part in int(parts):
		if dx != 0.0 or dz != 0.0 or _phase == Phase.STANDING:
			_shift(dx / parts, 0.0, dz / parts)
		var is_stopped := _phase != Phase.STANDING and dy != 0.0 and not _shift(0, dy / parts, 0)
		if is_stopped:
			_phase = Phase.STANDING if before == 0.0 else Phase.FALLING
		if is_stopped or _phase == Phase.STANDING:
			rise = 0.0
			dy = 0.0
	rise = GROUNDED if _phase == Phase.STANDING else _rounded(rise)
	if level.is_side_view:
		return Vector4(_feet.x, 0.0, _rounded(-_feet.y - level.height / 2.0), rise)
	return Vector4(_feet.x, _feet.y, _feet.z, rise)


func _shift(dx: float, dy: float, dz: float) -> bool:
	var wanted := _rounded(maxf(_feet.y + dy, level.low.y))
	if dy > 0.0 and wanted > level.high.y:
		return false
	_look_around(_feet.x, _feet.y, _feet.z)
	var lowest := _feet.y - _knee if _phase == Phase.STANDING else wanted
	var x := _feet.x + dx
	var y := _feet.y
	var z := _feet.z + dz
	for attempt in PUSHES_MAX:
		x = _rounded(minf(maxf(x, level.low.x + _radius), level.high.x - _radius))
		z = _rounded(minf(maxf(z, level.low.z + _radius), level.high.z - _radius))
		if level.is_side_view:
			z = 0.0
		if (x - _feet.x) * (x - _feet.x) + (z - _feet.z) * (z - _feet.z) > _radius * _radius:
			return false
		if not _finds_wall(x, y, z):
			var ground := _floor(x, z, lowest, absf(dx))
			var next := _rounded(ground) if ground > -INF else wanted
			if next == y or not _finds_wall(x, next, z):
				_feet = Vector3(x, next, z)
				if _phase != Phase.RISING:
					_phase = Phase.STANDING if ground > -INF else Phase.FALLING
				return true
			y = next
		var distance := sqrt(_wall_sq)
		if distance < GAP_M:
			return false
		var push := (_radius + GAP_M - distance) / distance
		x -= _wall_x * push
		z -= _wall_z * push
	return false


func _look_around(x: float, y: float, z: float) -> void:
	var knee_max := _knee_on(level.slope)
	var wide := 2.0 * _radius + GAP_M
	var reach := Vector3(wide, maxf(knee_max, _radius) + GAP_M, wide)
	var area := AABB(_feet - reach, 2.0 * reach + Vector3.UP * level.height)
	_faces = level.index.faces_in(area)
	_knee = level.step_height
	if knee_max > _knee:
		for face in _faces:
			if face.slope <= level.slope and _knee_on(face.slope) > _knee:
				var is_below := face.measure(x, z) < _radius * _radius
				if is_below and absf(face.nearest - y) <= level.step_height:
					_knee = _knee_on(face.slope)
	_blocks.clear()
	for block in _all_blocks:
		var distance := maxf(absf(_offset(block, 0, x)), absf(_offset(block, 2, z)))
		if distance < wide and not (distance < 2.0 * GAP_M and _is_level_with(block, y)):
			_blocks.append(block)


func _knee_on(slope: float) -> float:
	return maxf(minf(1.5 * _radius * slope, level.height - _radius), level.step_height)


func _is_level_with(block: AABB, y: float) -> bool:
	return block.end.y > y + _knee and block.position.y < y + level.height


func _finds_wall(x: float, y: float, z: float) -> bool:
	var top := y + level.height
	var column := _column(x, z)
	_wall_sq = _radius * _radius
	for face in _faces:
		if face.high <= y or face.is_one_way or not column.intersects(face.box):
			continue
		var is_hillside := face.slope > level.slope and face.high - face.low > _radius / 2.0
		var bottom := y + (minf(_knee, _radius * face.slope) if is_hillside else _knee)
		if face.high > bottom and face.low < top:
			face.measure_between(x, z, bottom, top)
			_consider_wall(face.dx, face.dz)
	for block in _blocks:
		if _is_level_with(block, y):
			_consider_wall(_offset(block, 0, x), _offset(block, 2, z))
	return _wall_sq < _radius * _radius


func _consider_wall(dx: float, dz: float) -> void:
	var square := dx * dx + dz * dz
	var wins_tie := dx < _wall_x or (dx == _wall_x and dz < _wall_z)
	if square < _wall_sq or (square == _wall_sq and wins_tie):
		_wall_sq = square
		_wall_x = dx
		_wall_z = dz


## Returns [code]-INF[/code] if there is none.
func _floor(x: float, z: float, lowest: float, way: float) -> float:
	var top := _feet.y + _knee
	var column := _column(x, z)
	var highest := -INF
	for face in _faces:
		if face.slope > level.slope or face.low > top or not column.intersects(face.box):
			continue
		if face.measure(x, z) >= _radius * _radius:
			continue
		var height := minf(face.plane, face.nearest)
		if face.is_one_way and _phase != Phase.STANDING:
			if _phase == Phase.RISING or height > _feet.y + ONE_WAY_M + way * face.slope:
				continue
		if height <= top:
			highest = maxf(highest, height)
	for block in _blocks:
		var dx := _offset(block, 0, x)
		var dz := _offset(block, 2, z)
		if dx * dx + dz * dz < _radius * _radius and block.end.y <= top:
			highest = maxf(highest, block.end.y)
	return highest if highest >= lowest else -INF


## A box around the character at any height, for skipping faces quickly.
func _column(x: float, z: float) -> AABB:
	var wide := _radius + MarchlandLevelIndex.MARGIN_M
	return AABB(Vector3(x - wide, -1e9, z - wide), Vector3(2.0 * wide, 2e9, 2.0 * wide))


## A vector would not round in a double-precision build of Godot.
func _rounded(value: float) -> float:
	_narrow[0] = value
	return _narrow[0]


static func _offset(block: AABB, axis: int, from: float) -> float:
	return clampf(from, block.position[axis], block.end[axis]) - from
