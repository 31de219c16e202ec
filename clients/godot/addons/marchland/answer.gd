# gdlint: disable=constant-name
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandAnswer
extends RefCounted
## The answer to a call of [MarchlandAccounts].

# Unlike an inner class, a constant may have the name of one of the project's classes.
const Character := _Character
const World := _World
const Login := _Login

## Empty, or why the call was refused, such as [code]name_taken[/code]. With
## [code]unavailable[/code], a change may still take effect.
var code := ""
## The same in English, for the player.
var error := ""
## The answer's JSON.
var data := {}


func _init(json: Dictionary = {}) -> void:
	data = json
	code = json.get("code", "")
	error = json.get("error", "")


## A refusal that did not come from the server.
static func failed(with_code: String, with_error: String) -> MarchlandAnswer:
	return MarchlandAnswer.new({"code": with_code, "error": with_error})


func is_ok() -> bool:
	return code.is_empty()


## The character that was shown, created or changed.
func character() -> _Character:
	return _Character.new(data) if is_ok() else null


## The characters of a list, oldest first, or else those that can still be undeleted.
func characters(deleted := false) -> Array[_Character]:
	var all: Array[_Character] = []
	for json: Dictionary in data.get("deleted" if deleted else "characters", []):
		all.append(_Character.new(json))
	return all


## In a list of characters: how many the account may have.
func slots() -> int:
	return data.get("slots", 0)


## In a list of characters: why and for how long the account is banned. Empty if it is not.
func ban() -> String:
	return data["ban"]["notice"] if data.get("ban") != null else ""


func worlds() -> Array[_World]:
	var all: Array[_World] = []
	for json: Dictionary in data.get("worlds", []):
		all.append(_World.new(json))
	return all


func logins() -> Array[_Login]:
	var all: Array[_Login] = []
	for json: Dictionary in data.get("logins", []):
		all.append(_Login.new(json))
	return all


## The result of [method MarchlandAccounts.create_ticket].
func ticket() -> String:
	return data.get("ticket", "")


class _Character:
	var id: int
	var name: String
	var is_online: bool
	## As they were given when it was created.
	var options: Dictionary
	## The game defines it. It is null before the character has played.
	var summary: Variant
	## When a deleted character is erased for good, in milliseconds since 1970. Otherwise 0.
	var erase_at_ms: int

	func _init(json: Dictionary) -> void:
		id = json["id"]
		name = json["name"]
		is_online = json["online"]
		options = json["options"]
		summary = json["summary"]
		erase_at_ms = json["erase_at_ms"] if json["erase_at_ms"] != null else 0


class _World:
	var name: String
	var is_online: bool
	var players: int
	var edges: PackedStringArray
	## Whether this is the world that was asked.
	var is_here: bool

	func _init(json: Dictionary) -> void:
		name = json["name"]
		is_online = json["status"] == "online"
		players = json["players"]
		edges = json["edges"]
		is_here = json["here"]


class _Login:
	var id: String
	var label: String
	var refreshed_ms: int
	## Whether the list was asked for with this login.
	var is_current: bool

	func _init(json: Dictionary) -> void:
		id = json["id"]
		label = json["label"]
		refreshed_ms = json["refreshed_ms"]
		is_current = json["current"]
