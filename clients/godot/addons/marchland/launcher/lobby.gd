@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLobby
extends PanelContainer
## Screens for signing in and for choosing a world and a character.
##
## Restyle [code]lobby.tscn[/code] with a theme, or rearrange a copy. The script finds its nodes by
## their unique names.

## The player wants to play this character, in the world of [member MarchlandAccounts.edges].
signal chosen(character: MarchlandAnswer.Character)
## The player has pressed Back.
signal cancelled

## Whether the sign-in screen has a Back button.
@export var can_cancel := false

## The options for the next new character. Put controls that set them into the node NewCharacter.
var new_options := {}
## Returns a character's picture: [code]func(character) -> Texture2D[/code].
var portrait: Callable

var _worlds: Array[MarchlandAnswer.World] = []
var _is_busy := false

@onready var accounts: MarchlandAccounts = %Accounts
@onready var _username: LineEdit = %Username
@onready var _password: LineEdit = %Password
@onready var _new_name: LineEdit = %NewName
@onready var _world: OptionButton = %World
@onready var _rows: Container = %Characters
@onready var _problem: Label = %Problem
@onready var _account: Label = %Account
@onready var _sign_in_screen: Control = %SignInScreen
@onready var _character_screen: Control = %CharacterScreen


func _ready() -> void:
	var actions: Dictionary[String, Callable] = {
		"SignIn": _with_password.bind(accounts.sign_in),
		"SignUp": _with_password.bind(accounts.sign_up),
		"Guest": accounts.guest,
		"Create": _create,
		"SignOut": accounts.sign_out,
	}
	for button in actions:
		get_node("%" + button).connect("pressed", _run.bind(actions[button]))
	_password.text_submitted.connect(_run.bind(actions["SignIn"]).unbind(1))
	_new_name.text_submitted.connect(_run.bind(_create).unbind(1))
	_world.item_selected.connect(_on_world_selected)
	var back: Button = %Back
	back.visible = can_cancel
	back.pressed.connect(cancelled.emit)


## Shows the screen that fits, with the reason why the player is back.
func open(problem := "") -> void:
	show()
	await _run(MarchlandAnswer.failed.bind("", problem))


func _with_password(action: Callable) -> MarchlandAnswer:
	return await action.call(_username.text.strip_edges(), _password.text)


func _create() -> MarchlandAnswer:
	var answer := await accounts.create_character(_new_name.text.strip_edges(), new_options)
	if answer.is_ok():
		_new_name.clear()
	return answer


func _on_world_selected(index: int) -> void:
	if not _is_busy:
		accounts.edges = _worlds[index].edges
		await open()


func _run(action: Callable) -> void:
	if _is_busy:
		return
	_is_busy = true
	_problem.text = ""
	var answer: MarchlandAnswer = await action.call()
	var problem := answer.error
	if accounts.is_signed_in():
		_password.clear()
		_list_worlds(await accounts.list_worlds())
		var list := await accounts.list_characters()
		_list_characters(list)
		problem = problem if problem else list.error + list.ban()
	_problem.text = problem.left(1).to_upper() + problem.substr(1)
	_problem.visible = not problem.is_empty()
	_character_screen.visible = accounts.is_signed_in()
	_sign_in_screen.visible = not accounts.is_signed_in()
	(_new_name if accounts.is_signed_in() else _username).grab_focus()
	_is_busy = false


func _list_worlds(answer: MarchlandAnswer) -> void:
	# The last list stays, so that the player can leave a world that does not answer.
	if not answer.is_ok():
		return
	_worlds = answer.worlds()
	_world.clear()
	for world in _worlds:
		var status := "%d playing" % world.players if world.is_online else "offline"
		_world.add_item("%s · %s" % [world.name, status])
		_world.set_item_disabled(-1, not world.is_online)
		if world.is_here:
			_world.select(_world.item_count - 1)


func _list_characters(list: MarchlandAnswer) -> void:
	var who := accounts.username if accounts.username else "Guest"
	_account.text = "%s · %d of %d" % [who, list.characters().size(), list.slots()]
	for row in _rows.get_children():
		_rows.remove_child(row)
		row.queue_free()
	for character: MarchlandAnswer.Character in list.characters() + list.characters(true):
		var row := %Row.duplicate()
		row.unique_name_in_owner = false
		row.set("visible", true)
		row.get_node("Portrait").set("visible", portrait.is_valid())
		row.get_node("Portrait").set("texture", portrait.call(character) if portrait else null)
		row.get_node("Text/Name").set("text", character.name)
		row.get_node("Text/Summary").set("text", _describe(character))
		var actions: Dictionary[String, Callable] = {
			"Play": chosen.emit.bind(character),
			"Delete": _run.bind(accounts.delete_character.bind(character.id)),
			"Undelete": _run.bind(accounts.undelete_character.bind(character.id)),
		}
		for button in actions:
			var is_offered := (button == "Undelete") == (character.erase_at_ms != 0)
			row.get_node(button).set("visible", is_offered)
			row.get_node(button).connect("pressed", actions[button])
		_rows.add_child(row)


## Override this to show your game's summary.
func _describe(character: MarchlandAnswer.Character) -> String:
	if character.erase_at_ms != 0:
		var day := Time.get_date_string_from_unix_time(floori(character.erase_at_ms / 1000.0))
		return "Deleted, kept until " + day
	var facts := PackedStringArray()
	var summary: Dictionary = character.summary if character.summary is Dictionary else {}
	for key: String in summary:
		if key not in character.options:
			facts.append("%s: %s" % [key, str(summary[key]).trim_suffix(".0")])
	return " · ".join(facts) if character.summary != null else "New"
