@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandReply
extends RefCounted
## The world's answer to an action: see [method MarchlandClient.act].

## The answer is there. [method MarchlandClient.act] waits for this by itself.
signal arrived

## [constant MarchlandCode.OK], or why the action had no effect.
var code := MarchlandCode.OK
## What the game answers, in a message of its own.
var body := PackedByteArray()
## Whether no answer can come any more, since the session ended. Nobody knows whether the action was
## done: look at what it would have changed.
var is_unknown := false
## Whether [signal arrived] was emitted.
var is_complete := false


## Whether the action was done.
func is_ok() -> bool:
	return is_complete and not is_unknown and code == MarchlandCode.OK


## Why the action was not done, in English. The game's own words if it gave any.
func reason() -> String:
	if is_unknown:
		return "The session ended before the answer came."
	if code == MarchlandCode.REFUSED and not body.is_empty():
		return body.get_string_from_utf8()
	return MarchlandCode.meaning(code)


## Passes the body of a successful reply to a message's [code]merge_from[/code]. For generated code.
func read_into(merge_from: Callable) -> void:
	if is_ok():
		var reader := MarchlandReader.new(body)
		merge_from.call(reader)
		if reader.failed:
			push_error("The reply does not match the generated script. Run `marchland generate`.")


## Fills in the answer. For the addon.
func complete(with_code: int, with_body: PackedByteArray, unknown := false) -> void:
	code = with_code
	body = with_body
	is_unknown = unknown
	is_complete = true
	arrived.emit()
