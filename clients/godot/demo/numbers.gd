class_name DemoNumbers
extends RefCounted
## A long list of numbers in JSON, of which only the parts that are read get parsed.
##
## A map can have 16 million tiles. As an [Array], they would take seconds and gigabytes.

const PIECE_BYTES := 8192
const PARSED_MAX := 256
const COMMA := 44

## How many numbers there are.
var size := 0

var _pieces: Array[PackedByteArray] = []
# The index of the first number in each piece.
var _firsts := PackedInt32Array()
var _parsed: Dictionary[int, PackedFloat64Array] = {}


## [param text] is what stands between the brackets.
func _init(text := PackedByteArray()) -> void:
	var from := 0
	while from < text.size():
		var to := text.find(COMMA, from + PIECE_BYTES)
		to = text.size() if to < 0 else to
		_pieces.append(text.slice(from, to))
		_firsts.append(size)
		size += _pieces[-1].count(COMMA) + 1
		from = to + 1


## Returns 0 beyond the end.
func at(index: int) -> int:
	if index >= size:
		return 0
	var piece := _firsts.bsearch(index, false) - 1
	if piece not in _parsed:
		if _parsed.size() >= PARSED_MAX:
			_parsed.clear()
		_parsed[piece] = _pieces[piece].get_string_from_ascii().split_floats(",")
	return int(_parsed[piece][index - _firsts[piece]])
