extends SceneTree
## What a frame costs in which all of 32 entities move: decoding it, applying it, and moving the
## entities to where they are drawn. The target for decoding and applying is 100 µs. Machines
## differ, so what fails is the ratio to plain GDScript calls in the same run.

const ENTITIES := 32
const FRAMES := 4000
const BUDGET_US := 100.0
const CALLS := 100
const RATIO_MAX := 4.0


func _initialize() -> void:
	var world := MarchlandWorld.new()
	var first := _frame(0)
	first.full = true
	for alias in ENTITIES:
		var enter := MarchlandMessages.EnterMessage.new()
		enter.alias = alias
		enter.entity = 1000 + alias
		enter.kind = 1
		enter.name = "Player %d" % alias
		enter.x = alias * 640
		enter.z = 6400
		first.enters.append(enter)
	world.apply(first, 0.0)
	var frames: Array[PackedByteArray] = []
	for tick in range(1, FRAMES + 1):
		var frame := _frame(tick)
		frame.motion = PackedByteArray([0, ENTITIES])
		for alias in ENTITIES:
			frame.motion.append_array(PackedByteArray([alias, 16, 240, tick & 255]))
		frames.append(_in_message(frame.encode()))
	var costs: Array[PackedFloat64Array] = [[], [], [], []]
	for i in FRAMES:
		var began := Time.get_ticks_usec()
		var message := MarchlandMessages.ServerMessage.decode(frames[i])
		var decoded := Time.get_ticks_usec()
		world.apply(message.frame, i * 50.0)
		var applied := Time.get_ticks_usec()
		world.advance(i * 50.0 + 16.0)
		var advanced := Time.get_ticks_usec()
		for at in CALLS:
			_byte_at(frames[i], at)
		costs[3].append(Time.get_ticks_usec() - advanced)
		costs[0].append(decoded - began)
		costs[1].append(applied - decoded)
		costs[2].append(advanced - applied)
	var decode := _median(costs[0])
	var apply := _median(costs[1])
	var row := "a frame with %d entities: decoded in %d µs, applied in %d µs, drawn in %d µs"
	print(row % [ENTITIES, decode, apply, _median(costs[2])])
	var ratio := (decode + apply) / _median(costs[3])
	var verdict := "met" if decode + apply <= BUDGET_US else "missed"
	row = "the target of %d µs is %s here; %.2f times as much as %d plain calls, at most %.2f"
	print(row % [BUDGET_US, verdict, ratio, CALLS, RATIO_MAX])
	quit(0 if ratio <= RATIO_MAX else 1)


func _byte_at(bytes: PackedByteArray, at: int) -> int:
	return bytes.decode_s8(at)


func _frame(tick: int) -> MarchlandMessages.FrameMessage:
	var frame := MarchlandMessages.FrameMessage.new()
	frame.region = 1
	frame.tick = 1000 + tick
	frame.server_ms = 1_700_000_000_000 + tick * 50
	frame.applied_seq = tick
	frame.self_value = MarchlandMessages.SelfStateMessage.new()
	frame.self_value.x = 100.0 + tick
	frame.self_value.z = 80.0
	frame.self_value.vx = 5.0
	frame.self_value.move_seq = tick
	return frame


func _in_message(frame: PackedByteArray) -> PackedByteArray:
	var writer := MarchlandWriter.new()
	writer.write_uint64(0x12)
	writer.write_bytes(frame)
	return writer.bytes


func _median(values: PackedFloat64Array) -> float:
	values.sort()
	return values[values.size() / 2]
