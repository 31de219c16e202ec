extends SceneTree
## Compares the step with a default CharacterBody3D, on seeded obstacles of each kind:
## [code]godot --headless --fixed-fps 60 -s test/level_courses.gd -- FIRST_SEED SEEDS[/code].
##
## A walk lasts for 5 m, and half of the walks have a jump. Both bodies then come to rest.
## Godot's body often sticks in gullies and under sloping ceilings, so only walks on which it gets
## further than the step count against the step.

const Course := preload("course.gd")
const GROUNDED := MarchlandLevelStep.GROUNDED
const WALKS := 10
const SPEED := 5.0
## In turns of 50 ms, which are two steps or three physics frames.
const WALK_TURNS := 20
const TURNS_MAX := 100
const CHEST := Vector3.UP * 0.875
const SHORT_SHARE_MAX := 0.01

var _body := CharacterBody3D.new()
var _capsule := CapsuleShape3D.new()
var _step: MarchlandLevelStep
var _has_jumped := false
var _short := 0
var _crossed := 0
var _trapped := 0


func _initialize() -> void:
	var first := int(OS.get_cmdline_user_args()[0])
	var seeds := int(OS.get_cmdline_user_args()[1])
	_capsule.radius = 0.3
	_capsule.height = 1.75
	var collider := CollisionShape3D.new()
	collider.shape = _capsule
	collider.position = CHEST
	_body.add_child(collider)
	_body.collision_layer = 0
	root.add_child(_body)
	for kind: String in Course.Kind:
		var near := 0
		for number in range(first, first + seeds):
			seed(hash([kind, number]))
			near += await _compare(Course.new(Course.Kind[kind]), "%s %d" % [kind, number])
		print("%s: %d of %d walks end within 1 m" % [kind, near, seeds * WALKS])
	print("%d walks end more than 1 m behind Godot's body" % _short)
	print("%d steps pass through a surface, and %d walks end in a trap" % [_crossed, _trapped])
	var is_near := _short <= SHORT_SHARE_MAX * seeds * WALKS * Course.Kind.size()
	var is_ok := is_near and _crossed + _trapped == 0
	print("level courses: %s" % ("ok" if is_ok else "failed"))
	quit(0 if is_ok else 1)


func _compare(course: Course, label: String) -> int:
	var level := MarchlandLevelFile.new(MarchlandLevelWriter.encode(MarchlandStage.new(course)))
	level.run(1 << 40)
	_step = MarchlandLevelStep.of(level)
	root.add_child(course)
	await physics_frame
	await physics_frame
	var near := 0
	for walk in WALKS:
		var from := _start(course)
		var direction := course.basis.x.rotated(Vector3.UP, randf_range(-1, 1) * course.spread)
		var jump_turn := randi_range(0, 12) if walk % 2 else -1
		var godots := _walk_body(from, direction, jump_turn)
		# On stairs, Godot's body is often in the air, and cannot jump.
		var ours := _walk_step(from, direction, jump_turn if _has_jumped else -1)
		if ours.distance_to(godots) <= 1.0:
			near += 1
		else:
			_short += int((godots - ours).dot(direction) > 1.0)
			var places := [from, direction, ours, godots].map(func(at): return at * course.basis)
			var text := "  %s, jump %d, from %.2v along %.2v: %.2v, but Godot %.2v"
			print(text % ([label, jump_turn] + places))
		if not _escapes(ours, _walk_step) and _escapes(ours, _walk_body):
			_trapped += 1
			print("FAILED  %s: trapped at %s" % [label, ours])
	course.free()
	return near


func _start(course: Course) -> Vector3:
	var query := PhysicsShapeQueryParameters3D.new()
	query.shape = _capsule
	while true:
		var at := course.starts.position + course.starts.size * Vector3(randf(), 0, randf())
		query.transform.origin = course.basis * at + CHEST
		if root.world_3d.direct_space_state.intersect_shape(query, 1).is_empty():
			break
	return _walk_body(query.transform.origin - CHEST, Vector3.ZERO, -1, 1)


func _escapes(from: Vector3, walk: Callable) -> bool:
	for attempt in 32:
		var direction := Vector3.RIGHT.rotated(Vector3.UP, attempt * TAU * 7 / 16)
		if walk.call(from, direction, 1 if attempt >= 16 else -1, 10).distance_to(from) > 1.0:
			return true
	return false


func _walk_body(from: Vector3, direction: Vector3, jump_turn: int, turns := WALK_TURNS) -> Vector3:
	_has_jumped = false
	_body.position = from
	_body.velocity = Vector3.DOWN
	_body.move_and_slide()
	for frame in 3 * TURNS_MAX:
		if frame >= 3 * turns and _body.is_on_floor():
			break
		var rise := _body.velocity.y
		if not _body.is_on_floor():
			rise -= _step.level.gravity / 60
		elif frame == 3 * jump_turn:
			_has_jumped = true
			# Half a frame of gravity gives the jump its exact height.
			rise = _step.level.jump_speed - _step.level.gravity / 120
		_body.velocity = direction * (SPEED if frame < 3 * turns else 0.0) + Vector3.UP * rise
		_body.move_and_slide()
	return _body.position


func _walk_step(from: Vector3, direction: Vector3, jump_turn: int, turns := WALK_TURNS) -> Vector3:
	var pose := Vector4(from.x, from.y, from.z, GROUNDED)
	for step in 2 * TURNS_MAX:
		if step >= 2 * turns and pose.w == GROUNDED:
			break
		var speed := SPEED if step < 2 * turns else 0.0
		pose = _step.run(pose, Vector2(direction.x, direction.z), speed, 25, step == 2 * jump_turn)
		var to := Vector3(pose.x, pose.y, pose.z)
		var ray := PhysicsRayQueryParameters3D.create(from + CHEST, to + CHEST)
		_crossed += int(not root.world_3d.direct_space_state.intersect_ray(ray).is_empty())
		from = to
	return from
