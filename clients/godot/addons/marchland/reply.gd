@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandReply
extends RefCounted
## The server's reply to an action. See [method MarchlandClient.act].

## The reply is complete. [method MarchlandClient.act] awaits this for you.
signal arrived

## [constant MarchlandCode.OK], or why the action had no effect.
var code := MarchlandCode.OK
## The game's answer, as an encoded message.
var body := PackedByteArray()
## Whether the session ended before the reply arrived. The action may or may not have been applied,
## so check the state that it would have changed.
var is_unknown := false
## Whether [signal arrived] was emitted.
var is_complete := false


## Whether the action was applied.
func is_ok() -> bool:
	return is_complete and not is_unknown and code == MarchlandCode.OK


## Why the action was not applied: the game's own text if it gave one, or else an English sentence.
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
