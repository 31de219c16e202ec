@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandWorld
extends RefCounted
## The entities in the client's view, kept up to date from the server's frames.

## An entity has come into view.
signal entity_entered(entity: MarchlandEntity)
## An entity has left the view.
signal entity_left(entity: MarchlandEntity)

## Two frames that are further apart tell nothing about the time between them.
const GAP_MS := 250
## Bytes of a record of each kind of motion.
const RECORD_BYTES: Array[int] = [4, 5, 8, 10]

## The entities in view, by id.
var entities: Dictionary[int, MarchlandEntity] = {}
## The world's time.
var clock := MarchlandClock.new()
## The region that the player's character is in.
var region := 0
## Newest tick of that region.
var tick := 0
## Frames that were applied.
var frames := 0
## A character's top speed in metres per second, by which steps are told from teleports.
var max_speed := 5.0

var _server_ms := 0
var _by_alias: Array[MarchlandEntity] = []


func _init() -> void:
	_by_alias.resize(256)


## Nothing is in view any more.
func clear() -> void:
	_forget(entities.values())


## Takes a frame that came at [param now_ms] on the client's clock. Returns [code]false[/code] for
## one that cannot be read: the client then needs a full frame.
func apply(frame: MarchlandMessages.FrameMessage, now_ms: float) -> bool:
	var before := _server_ms
	region = frame.region
	tick = frame.tick
	_server_ms = maxi(_server_ms, frame.server_ms)
	frames += 1
	clock.hear(frame.server_ms, now_ms, frame.time_rate)
	# The moves in this frame began no earlier than the previous frame.
	var since := before if _server_ms - before <= GAP_MS else _server_ms - 50
	if since != before:
		for id in entities:
			entities[id].was_unseen(_server_ms - before, _server_ms)

	var gone: Array[MarchlandEntity] = []
	if frame.full:
		gone = entities.values()
		_by_alias.fill(null)
	for alias in frame.leaves:
		if _by_alias[alias] != null:
			gone.append(_by_alias[alias])
			_by_alias[alias] = null
	for enter in frame.enters:
		_enter(enter, gone, since)
	if not gone.is_empty():
		_forget(gone)
	if not frame.motion.is_empty() and not _move(frame.motion, since):
		return false
	for look in frame.looks:
		if look.alias < 256 and _by_alias[look.alias] != null:
			_by_alias[look.alias].change_look(look.look)
	return true


## Moves everyone to where they are drawn at [param now_ms].
func advance(now_ms: float) -> void:
	clock.advance(now_ms)
	var moment := clock.moment_ms
	for id in entities:
		entities[id].advance(moment)


func _enter(
	enter: MarchlandMessages.EnterMessage, gone: Array[MarchlandEntity], since: float
) -> void:
	if enter.alias > 255:
		return
	var entity: MarchlandEntity = entities.get(enter.entity)
	if entity != null:
		# A full frame or a new alias: the entity never left the view.
		gone.erase(entity)
		entity.enter(enter, since, _server_ms)
		_by_alias[enter.alias] = entity
		return
	entity = MarchlandEntity.new(max_speed)
	entity.enter(enter, since, _server_ms)
	_by_alias[enter.alias] = entity
	entities[entity.id] = entity
	entity_entered.emit(entity)


func _forget(gone: Array[MarchlandEntity]) -> void:
	for entity in gone:
		if entities.erase(entity.id):
			entity_left.emit(entity)
			entity.leave()


## Reads packed movement: runs of records, all of one kind.
func _move(motion: PackedByteArray, since: float) -> bool:
	var size := motion.size()
	var server_ms := float(_server_ms)
	var at := 0
	while at < size:
		var kind := motion[at]
		if kind > 3 or at + 1 >= size:
			return false
		var record := RECORD_BYTES[kind]
		var end := at + 2 + record * motion[at + 1]
		if end > size:
			return false
		for i in range(at + 2, end, record):
			var entity := _by_alias[motion[i]]
			if not entity:
				continue
			if kind == 0:
				var by := Vector3i(motion.decode_s8(i + 1), 0, motion.decode_s8(i + 2))
				entity.move(by, motion[i + 3], since, server_ms)
			elif kind == 1:
				var dx := motion.decode_s8(i + 1)
				var by := Vector3i(dx, motion.decode_s8(i + 2), motion.decode_s8(i + 3))
				entity.move(by, motion[i + 4], since, server_ms)
			elif kind == 2:
				var x := _s24(motion, i + 1)
				entity.move_to(x, _s24(motion, i + 4), motion[i + 7], since, server_ms)
			else:
				var x := _s24(motion, i + 1)
				var y := motion.decode_s16(i + 4)
				entity.place(x, y, _s24(motion, i + 6), motion[i + 9], since, server_ms)
		at = end
	return true


static func _s24(bytes: PackedByteArray, at: int) -> int:
	return bytes.decode_u16(at) | bytes.decode_s8(at + 2) << 16
