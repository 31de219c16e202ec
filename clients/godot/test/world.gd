extends SceneTree
## What frames make of the world, and what is shown of movement.

var _failures := 0
var _world: MarchlandWorld


func _initialize() -> void:
	for test: Callable in [
		_the_worked_example_of_motion,
		_motion_that_cannot_be_read_is_refused,
		_a_complete_frame_keeps_who_is_still_there,
		_an_alias_is_given_anew_in_one_frame,
		_an_entity_that_starts_and_stops_stays_in_view,
		_still_entities_outlast_a_resume,
		_many_still_entities_enter_over_several_frames,
		_a_full_frame_and_the_end_of_a_session_cancel_their_entry,
		_others_move_evenly_though_frames_are_late,
		_the_delay_follows_the_jitter,
		_dashes_and_mounts_glide,
		_a_view_holds_256_entities,
		_nobody_moves_during_a_pause,
		_a_teleported_entity_jumps,
		_a_fast_entity_and_a_late_update_glide,
		_a_walk_during_a_lost_connection_is_no_teleport,
		_a_correction_glides_and_a_jump_does_not,
		_the_server_uses_up_what_was_predicted,
		_a_value_that_lists_its_readers_is_read_only_by_them,
	]:
		_world = MarchlandWorld.new()
		test.call()
		print("ok      ", test.get_method().trim_prefix("_").replace("_", " "))
	print("world: %s" % ("failed" if _failures > 0 else "ok"))
	quit(1 if _failures > 0 else 0)


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		print("FAILED  ", what)


func _frame(server_ms: int, motion := PackedByteArray()) -> MarchlandMessages.FrameMessage:
	var frame := MarchlandMessages.FrameMessage.new()
	frame.region = 1
	frame.server_ms = server_ms
	frame.motion = motion
	return frame


func _enter(frame: MarchlandMessages.FrameMessage, alias: int, entity: int, x := 0) -> void:
	var enter := MarchlandMessages.EnterMessage.new()
	enter.alias = alias
	enter.entity = entity
	enter.x = x
	frame.enters.append(enter)


func _still(frame: MarchlandMessages.FrameMessage, entity: int, x := 0) -> void:
	_enter(frame, 0, entity, x)
	frame.still.append(frame.enters.pop_back())


## Returns a list that grows with each entity that enters or leaves.
func _listen() -> Array[String]:
	var told: Array[String] = []
	_world.entity_entered.connect(
		func(entity: MarchlandEntity) -> void: told.append("+%d" % entity.id)
	)
	_world.entity_left.connect(
		func(entity: MarchlandEntity) -> void: told.append("-%d" % entity.id)
	)
	return told


## Shows the world until everyone has arrived.
func _arrive(server_ms: int) -> void:
	for passed in range(0, 3000, 16):
		_world.advance(server_ms + passed)


func _the_worked_example_of_motion() -> void:
	var first := _frame(1000)
	for alias: int in [1, 2, 5, 7]:
		_enter(first, alias, 100 + alias, 640)
	_world.apply(first, 1000.0)
	var example := "00020110fd4005ff0080020107001900" + "80f3ff00030102ffffff8000400000c0"
	_check(_world.apply(_frame(1050, example.hex_decode()), 1050.0), "it is read")
	_arrive(1050)
	var places: Dictionary[int, Vector3] = {
		101: Vector3(10.25, 0, -3 / 64.0),
		105: Vector3(10 - 1 / 64.0, 0, 0),
		107: Vector3(100, 0, -50),
		102: Vector3(-1 / 64.0, 2, 1),
	}
	for id in places:
		var found := _world.entities[id].position
		_check(found.is_equal_approx(places[id]), "%d is at %v" % [id, found])
	_check(is_equal_approx(_world.entities[101].facing, PI / 2.0), "101 looks south")


func _motion_that_cannot_be_read_is_refused() -> void:
	for hex: String in ["04010000", "00", "0002011000", "02010700190080f3ff", "0300030102"]:
		_check(not _world.apply(_frame(1000, hex.hex_decode()), 0.0), "%s is read" % hex)
	_check(_world.apply(_frame(1000, "0300".hex_decode()), 0.0), "a run of nobody is legal")
	_check(_world.apply(_frame(1000, "000163010101".hex_decode()), 0.0), "as is an unknown alias")


func _an_entity_that_starts_and_stops_stays_in_view() -> void:
	var told := _listen()
	var stopped_at: Array[float] = []
	_world.entity_stopped.connect(
		func(entity: MarchlandEntity) -> void: stopped_at.append(entity.position.x)
	)
	var first := _frame(1000)
	_still(first, 11, 64)
	_world.apply(first, 1000.0)
	_check(_world.entities[11].position.x == 1.0 and _world.moving.is_empty(), "it is still")
	var starts := _frame(1050)
	starts.still_leaves = [11]
	_enter(starts, 3, 11, 80)
	_world.apply(starts, 1050.0)
	_world.apply(_frame(1100, "000103100000".hex_decode()), 1100.0)
	_check(_world.moving.keys() == [11], "it moves")
	var stops := _frame(1150)
	stops.leaves = [3]
	_still(stops, 11, 128)
	_world.apply(stops, 1150.0)
	_arrive(1150)
	_check(stopped_at == [2.0] and _world.moving.is_empty(), "it stopped at %s" % [stopped_at])
	var leaves := _frame(1200)
	leaves.still_leaves = [11]
	_world.apply(leaves, 1200.0)
	_check(told == ["+11", "-11"], "%s" % [told])


func _still_entities_outlast_a_resume() -> void:
	var first := _frame(1000)
	_still(first, 11)
	_still(first, 12)
	_enter(first, 0, 13)
	_world.apply(first, 0.0)
	var told := _listen()
	var resumed := _frame(2000)
	resumed.full = true
	resumed.still_pending = true
	_world.apply(resumed, 0.0)
	_check(told == ["-13"], "%s" % [told])
	var complete := _frame(2050)
	_still(complete, 12)
	_world.apply(complete, 0.0)
	_check(told == ["-13", "-11"] and _world.entities.keys() == [12], "%s" % [told])


## Sends the still entities 1 to 100.
func _send_a_field() -> void:
	var frame := _frame(1000)
	for id in range(1, 101):
		_still(frame, id)
	_world.apply(frame, 1000.0)


func _many_still_entities_enter_over_several_frames() -> void:
	var told := _listen()
	_send_a_field()
	_check(_world.entities.keys() == range(1, 33), "the nearest enter at once")
	var next := _frame(1050)
	next.still_leaves = [98, 99]
	_enter(next, 0, 99)
	_still(next, 100, 64)
	_world.apply(next, 1050.0)
	_check(_world.entities.size() == 65, "more enter with the next frame")
	_arrive(1050)
	_check(_world.entities.size() == 99 and told.size() == 99, "the others follow, each once")
	_check(98 not in _world.entities, "one has left before it entered")
	_check(_world.moving.keys() == [99], "one has begun to move")
	_check(_world.entities[100].position.x == 1.0, "one has changed")


func _a_full_frame_and_the_end_of_a_session_cancel_their_entry() -> void:
	var full := _frame(1050)
	full.full = true
	for cancel: Callable in [_world.apply.bind(full, 1050.0), _world.clear]:
		_send_a_field()
		cancel.call()
		_arrive(1050)
		_check(_world.entities.is_empty(), "%s leaves none" % cancel.get_method())


func _a_complete_frame_keeps_who_is_still_there() -> void:
	var told := _listen()
	var first := _frame(1000)
	_enter(first, 1, 11)
	_enter(first, 2, 12)
	_world.apply(first, 0.0)
	var stays := _world.entities[12]
	var complete := _frame(2000)
	complete.full = true
	_enter(complete, 1, 12)
	_enter(complete, 2, 13)
	_world.apply(complete, 0.0)
	_check(told == ["+11", "+12", "+13", "-11"], "%s" % [told])
	_check(_world.entities[12] == stays and _world.entities.size() == 2, "12 is the same")
	_world.apply(_frame(2050, "0001017f0000".hex_decode()), 0.0)
	_arrive(2050)
	_check(stays.position.x > 1.9, "and moves by its new alias")


func _an_alias_is_given_anew_in_one_frame() -> void:
	var first := _frame(1000)
	_enter(first, 3, 11)
	_world.apply(first, 0.0)
	var next := _frame(1050)
	next.leaves = PackedByteArray([3])
	_enter(next, 3, 12)
	_world.apply(next, 0.0)
	_check(_world.entities.keys() == [12], "only 12 is there")


## One tick of someone who walks east at 5 m/s.
func _step_east() -> PackedByteArray:
	return PackedByteArray([0, 1, 1, 16, 0, 0])


func _others_move_evenly_though_frames_are_late() -> void:
	var first := _frame(10000)
	_enter(first, 1, 11)
	_world.apply(first, 10000.0)
	var sent := 10050
	var due := 10000.0
	var before := 0.0
	var fastest := 0.0
	var random := RandomNumberGenerator.new()
	random.seed = 2
	for now in range(10000, 20000, 16):
		while sent <= now:
			# Late frames hold up those behind them.
			due = maxf(due, sent + random.randf_range(0.0, 20.0))
			if random.randf() < 0.02:
				due += 60.0
			if due > now:
				break
			_world.apply(_frame(sent, _step_east()), now)
			sent += 50
		_world.advance(now)
		var place := _world.entities[11].position.x
		_check(place >= before, "it goes back at %d" % now)
		fastest = maxf(fastest, (place - before) / 0.016)
		before = place
	_check(before > 48.0, "it arrives at %.1f m" % before)
	_check(fastest < 8.0, "it never runs: %.1f m/s" % fastest)


## Plays 20 s of an even walk, and returns in how many pictures of the last 15 s the walker stands.
func _stands_with(from_ms: int, late_ms: Callable) -> int:
	var sent := from_ms
	var stands := 0
	for now in range(from_ms, from_ms + 20000, 10):
		while sent + late_ms.call(sent - from_ms) <= now:
			_world.apply(_frame(sent, _step_east()), now)
			sent += 50
		_world.advance(now)
		stands += int(now > from_ms + 5000 and _world.entities[11].speed == 0.0)
	return stands


func _the_delay_follows_the_jitter() -> void:
	var first := _frame(950)
	_enter(first, 1, 11)
	_world.apply(first, 950.0)
	_stands_with(1000, func(ms: int) -> int: return 1000 if ms % 3000 == 0 else 0)
	_check(_world.clock.delay_ms == 100.0, "stalls add a delay")
	_check(_stands_with(21000, func(ms: int) -> int: return ms * 7 % 81) == 0, "it freezes")
	_check(_world.clock.delay_ms <= 150.0, "the delay is %d ms" % _world.clock.delay_ms)
	_check(_stands_with(41000, func(_ms: int) -> int: return 0) == 0, "it freezes on recovery")
	_check(_world.clock.delay_ms == 100.0, "the delay stays")


func _dashes_and_mounts_glide() -> void:
	_check(_count_between(_drawn_along([0.0, 2.5, 5.0, 7.5]), 0.0, 2.5) > 5, "a dash jumps")
	_check(_count_between(_drawn_along([1.0, 2.0, 2.0, 6.0]), 2.0, 6.0) > 5, "a burst jumps")
	_check(_count_between(_drawn_along([1.0, 2.0, 22.0]), 2.0, 22.0) == 0, "a teleport slides")


func _a_view_holds_256_entities() -> void:
	var first := _frame(1000)
	var motion := PackedByteArray()
	for alias in 256:
		_enter(first, alias, 1 + alias)
		motion.append_array([0, 1, alias, 64, 0, 0])
	_world.apply(first, 1000.0)
	_world.apply(_frame(1050, motion), 1050.0)
	_arrive(1050)
	_check(_world.entities[256].position.x == 1.0, "the last alias moves")


func _nobody_moves_during_a_pause() -> void:
	var first := _frame(10000)
	_enter(first, 1, 11)
	_world.apply(first, 10000.0)
	# The region had no owner for a second.
	_world.apply(_frame(11000, _step_east()), 11000.0)
	_world.advance(11040.0)
	_check(_world.entities[11].position.x == 0.0, "it has not moved yet")
	_world.advance(11200.0)
	_check(_world.entities[11].position.x == 0.25, "now it has")


## The positions at which an entity is drawn while it is at [param xs] in consecutive ticks.
func _drawn_along(xs: Array[float]) -> Array[float]:
	_world = MarchlandWorld.new()
	var first := _frame(10000)
	_enter(first, 1, 11)
	_world.apply(first, 10000.0)
	var drawn: Array[float] = []
	for tick in xs.size() + 4:
		var now := 10050 + tick * 50
		var motion := PackedByteArray()
		if tick < xs.size() and xs[tick] != (xs[tick - 1] if tick > 0 else 0.0):
			motion = PackedByteArray([2, 1, 1, 0, 0, 0, 0, 0, 0, 0])
			motion.encode_u16(3, roundi(xs[tick] * 64))
		_world.apply(_frame(now, motion), now)
		for passed in range(0, 50, 5):
			_world.advance(now + passed)
			drawn.append(_world.entities[11].position.x)
	return drawn


func _count_between(drawn: Array[float], low: float, high: float) -> int:
	return drawn.filter(func(x: float) -> bool: return x > low and x < high).size()


func _a_teleported_entity_jumps() -> void:
	for distance: float in [2.0, 10.0, 300.0]:
		var standing := _drawn_along([0.0, 0.0, distance])
		_check(_count_between(standing, 0.0, distance) == 0, "it slides %d m" % distance)
		_check(standing[-1] == distance, "it arrives after %d m" % distance)
		var walking := _drawn_along([0.25, 0.5, 0.5 + distance, 0.75 + distance])
		_check(_count_between(walking, 0.5, 0.5 + distance) == 0, "it slides in mid-walk")
	_check(_count_between(_drawn_along([20.0, 40.0]), 20.0, 40.0) == 0, "it slides the second time")


func _a_fast_entity_and_a_late_update_glide() -> void:
	_check(_count_between(_drawn_along([2.0, 4.0, 6.0]), 2.0, 6.0) > 15, "an arrow jumps")
	var late := _drawn_along([0.25, 0.25, 0.25, 0.25, 0.25, 0.25, 0.25, 0.25, 2.25])
	_check(_count_between(late, 0.25, 2.25) > 5, "a walker whose updates were late jumps")


func _a_walk_during_a_lost_connection_is_no_teleport() -> void:
	for distance: float in [2.5, 20.0]:
		_drawn_along([0.25])
		var motion := PackedByteArray([2, 1, 1, 0, 0, 0, 0, 0, 0, 0])
		motion.encode_u16(3, roundi(distance * 64))
		var drawn: Array[float] = []
		for now in range(10300, 11600, 10):
			if now == 11200:
				_world.apply(_frame(now, motion), now)
			_world.advance(now)
			drawn.append(_world.entities[11].position.x)
		var glides := _count_between(drawn, 0.25, distance) > 0
		_check(glides == (distance < 5.0), "%.1f m in a second: glides is %s" % [distance, glides])


func _told(x: float, move_seq := 0, move_left_ms := 0) -> MarchlandMessages.SelfStateMessage:
	var told := MarchlandMessages.SelfStateMessage.new()
	told.x = x
	told.move_seq = move_seq
	told.move_left_ms = move_left_ms
	return told


func _a_correction_glides_and_a_jump_does_not() -> void:
	var prediction := MarchlandPrediction.new()
	prediction.speed = 5.0
	prediction.correct(_told(10.0))
	_check(prediction.shown(Vector2.ZERO, 0.0).x == 10.0, "it begins where it is")
	prediction.correct(_told(11.0))
	_check(prediction.shown(Vector2.ZERO, 0.0).x == 10.0, "a correction is not shown at once")
	prediction.fade(300.0)
	_check(prediction.shown(Vector2.ZERO, 0.0).x > 10.99, "but soon")
	var jumped := _told(50.0)
	jumped.discontinuity = 1
	prediction.correct(jumped)
	_check(prediction.shown(Vector2.ZERO, 0.0).x == 50.0, "a jump is")


func _the_server_uses_up_what_was_predicted() -> void:
	var prediction := MarchlandPrediction.new()
	prediction.speed = 5.0
	prediction.correct(_told(0.0))
	for seq in range(1, 5):
		prediction.walk(seq, Vector2.RIGHT, 50)
	_check(is_equal_approx(prediction.position.x, 1.0), "it is a metre on")
	# Half of the second move is used up.
	prediction.correct(_told(0.375, 2, 25))
	_check(is_equal_approx(prediction.position.x, 1.0), "and stays there: %v" % prediction.position)
	_check(prediction.pending_ms() == 150 and prediction.corrections == 0, "three moves wait")
	prediction.movement = func(_from: Vector2, _way: Vector2) -> Vector2: return Vector2(0.5, 0.0)
	prediction.correct(_told(0.375, 2, 25))
	_check(prediction.position.x == 0.5 and prediction.corrections == 1, "a wall stops it")


func _a_value_that_lists_its_readers_is_read_only_by_them() -> void:
	var client := MarchlandClient.new()
	var game := FrontierGame.new(client)
	var seen: Array[String] = []
	game.vendor_changed.connect(
		func(vendor: FrontierGame.Vendor) -> void: seen.append(vendor.name if vendor else "none")
	)
	var entity := MarchlandEntity.new(5.0, MarchlandFooting.new())
	entity.on_outdated = seen.append.bind("outdated")
	var code := FrontierGame.EntityKind.VENDOR
	for shape: int in [FrontierGame._SHAPES[code], 7]:
		var vendor := PackedByteArray([0xC2, 0xA3, 9, 8, 1, 2, 3, 4, 0, 0, 0, 0, 10, 1, 65])
		vendor.encode_u32(8, shape)
		var look := MarchlandWriter.new()
		look.write_uint64((code | MarchlandShapes.HIDDEN) << 3 | 2)
		look.write_bytes(vendor)
		look.write_uint64(FrontierGame.EntityKind.PILE << 3 | 2)
		look.write_bytes(PackedByteArray())
		client.own.take_event(MarchlandOwnComponents.EVENT, look.bytes)
		entity.change_look(look.bytes)
		var components := FrontierGame.components_of(entity)
		_check(components.pile != null, "other components are read")
		seen.append(components.vendor.name if components.vendor else "none")
	_check(seen == ["A", "A", "none", "outdated", "none"], "it has seen %s" % [seen])
	client.free()
