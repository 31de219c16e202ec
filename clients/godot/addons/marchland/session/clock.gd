@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandClock
extends RefCounted
## The world's time, as far as frames tell it.
##
## Others are drawn a little in the past, between two positions that are known. Which moment that is
## follows the frames that were delayed least, and never leaps: time only runs a little faster or
## slower until it is right again.

## How far behind the newest frame others are drawn.
const BEHIND_MS := 100.0
## How long a frame's delay is remembered.
const REMEMBERED_MS := 2000.0
## Share by which time runs faster or slower to correct itself.
const CORRECTION := 0.1
## A larger error is corrected at once: after a pause, nobody would want to see the time in between.
const ERROR_MAX_MS := 500.0

## Percent of real time at which the world runs.
var rate := 100

## The moment that is drawn, in the world's milliseconds.
var moment_ms := 0.0

var _heard_at := PackedFloat64Array()
var _offsets := PackedFloat64Array()
var _best := 0.0
var _offset := 0.0
var _advanced_at := 0.0


## A frame of the world's time [param server_ms] came at [param now_ms] on the client's clock.
func hear(server_ms: int, now_ms: float, time_rate: int) -> void:
	rate = time_rate if time_rate > 0 else 100
	var first := _offsets.is_empty()
	_heard_at.append(now_ms)
	_offsets.append(server_ms - now_ms)
	while _heard_at[0] < now_ms - REMEMBERED_MS:
		_heard_at.remove_at(0)
		_offsets.remove_at(0)
	_best = _offsets[0]
	for offset in _offsets:
		_best = maxf(_best, offset)
	if first:
		_offset = _best - BEHIND_MS * 100.0 / rate
		_advanced_at = now_ms


## Goes on to what is drawn at [param now_ms].
func advance(now_ms: float) -> void:
	var passed := now_ms - _advanced_at
	_advanced_at = now_ms
	var error := _best - BEHIND_MS * 100.0 / rate - _offset
	if absf(error) > ERROR_MAX_MS:
		_offset += error
	else:
		_offset += clampf(error, -passed * CORRECTION, passed * CORRECTION)
	moment_ms = now_ms + _offset
