@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandPages
extends RefCounted
## One page of a list on the server.

## The page has arrived.
signal changed

var entries := []

var _fetch: Callable
var _field: String
# One for each page after the first, up to this one.
var _cursors := []
var _next: Variant
var _loads := 0


## [param fetch] gets a cursor, except for the first page, and returns a reply or [code]null[/code].
## [param field] is the reply's list.
func _init(fetch: Callable, field: String) -> void:
	_fetch = fetch
	_field = field


## Fetches the same page again, or with [code][][/code] the first.
func turn(cursors := _cursors) -> void:
	_loads += 1
	var serial := _loads
	var reply: MarchlandReply = await _fetch.callv(cursors.slice(-1) if cursors else [])
	if reply != null and serial == _loads:
		_cursors = cursors
		entries = reply["message"][_field]
		_next = reply["message"]["next"]
		changed.emit()


## A control for each entry, and the buttons for other pages.
func rows(row_of: Callable, if_empty: String) -> Array:
	var shown := entries.map(row_of).filter(is_instance_valid)
	if shown.is_empty() and _next != null:
		shown.append(MarchlandUi.label(if_empty, &"Hint"))
	var buttons := MarchlandUi.line()
	if _cursors:
		buttons.add_child(MarchlandUi.button("Previous page", turn.bind(_cursors.slice(0, -1))))
	if _next:
		buttons.add_child(MarchlandUi.button("Next page", turn.bind(_cursors + [_next])))
	buttons.visible = buttons.get_child_count() > 0
	return [buttons] + shown
