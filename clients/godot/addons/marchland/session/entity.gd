class_name MarchlandEntity
extends RefCounted
## Somebody or something that is in view: another player, an animal, a thing on the ground.

## It looks different now: see [member look].
signal look_changed
## It is out of view.
signal left

## How many positions are kept: enough for a delay of 300 ms.
const KEPT := 8
## Time in which one that fell behind, since frames were late, makes up most of it.
const CATCH_UP_MS := 100.0
## Whoever is further away is shown there at once.
const BEHIND_MAX_M := 3.0
## Packed positions are multiples of this part of a metre.
const QUANTUM_M := 1.0 / 64.0

## The same for every player, for as long as the entity exists.
var id := 0
## What it is: the game's number.
var kind := 0
## Its name; most things have none.
var name := ""
## What it looks like, as a message of the game.
var look := PackedByteArray()
## [member look] as generated code has decoded it, or [code]null[/code] after a change.
var decoded_look: RefCounted
## Where to draw it now: east, up and south, in metres.
var position := Vector3.ZERO
## Where it looks, in radians: 0 is east, a quarter turn more is south.
var facing := 0.0
## How fast it moves on the ground, in metres a second. Good for choosing an animation.
var speed := 0.0

# Where it was by the newest frame, exactly.
var _quanta := Vector3i.ZERO
# The last known positions, in a ring.
var _newest := 0
var _times := PackedFloat64Array()
var _places := PackedVector3Array()
var _facings := PackedFloat32Array()
# Nothing changes until it moves again.
var _at_rest := false
# It was shown at its newest position the last time, and has a newer one since.
var _waited := false
var _has_news := false
# How far from where it was at that moment it is shown.
var _behind := Vector3.ZERO
var _shown_ms := 0.0


func _init() -> void:
	_times.resize(KEPT)
	_places.resize(KEPT)
	_facings.resize(KEPT)


## It comes into view, or is told anew by a complete frame. For the addon.
func enter(told: MarchlandMessages.EnterMessage, since_ms: float, server_ms: float) -> void:
	var is_new := id == 0
	id = told.entity
	kind = told.kind
	name = told.name
	place(told.x, told.y, told.z, told.yaw, since_ms, server_ms)
	if is_new:
		look = told.look
		# It was here before it came into view.
		_times.fill(0.0)
		_places.fill(_places[_newest])
		_facings.fill(_facings[_newest])
		advance(server_ms)
	else:
		change_look(told.look)


## For the addon.
func change_look(to: PackedByteArray) -> void:
	if to != look:
		look = to
		decoded_look = null
		look_changed.emit()


## It is out of view. For the addon.
func leave() -> void:
	left.emit()


## It moved by so many quanta until [param server_ms], and not before [param since_ms]. For the
## addon. Nearly all of a frame's time is spent here, so it calls nothing.
func move(by: Vector3i, yaw: int, since_ms: float, server_ms: float) -> void:
	var at := (_newest + 1) % KEPT
	if _times[_newest] < since_ms:
		_times[at] = since_ms
		_places[at] = _places[_newest]
		_facings[at] = _facings[_newest]
		at = (at + 1) % KEPT
	_quanta += by
	_times[at] = server_ms
	_places[at] = _quanta * QUANTUM_M
	_facings[at] = yaw * (TAU / 256.0)
	_newest = at
	_at_rest = false
	_has_news = true


## It moved to a place on the ground, at its height. For the addon.
func move_to(x: int, z: int, yaw: int, since_ms: float, server_ms: float) -> void:
	place(x, _quanta.y, z, yaw, since_ms, server_ms)


## It moved to a place, in quanta. For the addon.
func place(x: int, y: int, z: int, yaw: int, since_ms: float, server_ms: float) -> void:
	move(Vector3i(x, y, z) - _quanta, yaw & 255, since_ms, server_ms)


## Goes to where it was at a moment of the world. When frames were late it stood still meanwhile,
## and catches up gently. For the addon.
func advance(moment_ms: float) -> void:
	if _at_rest:
		return
	var before := position
	_show(moment_ms)
	if _waited and _has_news:
		_behind = before - position
		if _behind.length_squared() > BEHIND_MAX_M * BEHIND_MAX_M:
			_behind = Vector3.ZERO
	elif _behind != Vector3.ZERO:
		_behind *= exp((_shown_ms - moment_ms) / CATCH_UP_MS)
		if _behind.length_squared() < QUANTUM_M * QUANTUM_M:
			_behind = Vector3.ZERO
	position += _behind
	_shown_ms = moment_ms
	_has_news = false
	_waited = moment_ms >= _times[_newest]
	_at_rest = _waited and _behind == Vector3.ZERO


## On the line between two known positions, or at the newest.
func _show(moment_ms: float) -> void:
	if moment_ms >= _times[_newest]:
		position = _places[_newest]
		facing = _facings[_newest]
		speed = 0.0
		return
	var after := _newest
	var before := (_newest + KEPT - 1) % KEPT
	while before != _newest and _times[before] > moment_ms:
		after = before
		before = (before + KEPT - 1) % KEPT
	if before == _newest:
		# Older than all that is kept.
		position = _places[after]
		facing = _facings[after]
		return
	var span := _times[after] - _times[before]
	var share := (moment_ms - _times[before]) / span if span > 0.0 else 1.0
	var way := _places[after] - _places[before]
	position = _places[before] + way * share
	facing = lerp_angle(_facings[before], _facings[after], share)
	speed = Vector2(way.x, way.z).length() * 1000.0 / span if span > 0.0 else 0.0
