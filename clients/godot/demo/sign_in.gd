class_name DemoSignIn
extends PanelContainer
## Asks for a character's name and a server's address.

signal chosen(address: String, character_name: String)
signal account_wanted

## A number is added to the offered name, so that two windows get two characters.
const NAMES: Array[String] = ["Wren", "Finch", "Rowan", "Hazel", "Robin", "Sage", "Linden", "Fern"]
const CAST: Array[String] = ["sheep0", "player0", "villager0", "player2", "chicken0"]

@onready var _server: LineEdit = %Server
@onready var _name: LineEdit = %Name
@onready var _enter: Button = %Enter
@onready var _problem: Label = %Problem


func _ready() -> void:
	for sprite in CAST:
		var picture := TextureRect.new()
		picture.texture = DemoSprites.texture(sprite, 3)
		picture.custom_minimum_size = picture.texture.get_size() * 3.0
		%Cast.add_child(picture)
	_name.text = "%s%d" % [NAMES.pick_random(), randi_range(1000, 9999)]
	_enter.pressed.connect(_on_chosen)
	%UseAccount.connect("pressed", account_wanted.emit)
	for argument in OS.get_cmdline_user_args():
		if argument.begins_with("--server="):
			_server.text = argument.trim_prefix("--server=")
	_name.text_submitted.connect(func(_text: String) -> void: _on_chosen())
	if OS.has_feature("web"):
		# The export is expected on the same origin as the server's pages.
		_server.text = JavaScriptBridge.eval("location.origin")
		# A link can set the name: /?name=Ada
		var named: Variant = JavaScriptBridge.eval(
			"new URLSearchParams(location.search).get('name')"
		)
		if named is String:
			_name.text = named
	_name.grab_focus()
	print("Ready to enter.")


## Shows the form again, with the reason.
func ask(problem := "") -> void:
	_problem.text = MarchlandUi.sentence(problem)
	print(problem)
	_enter.disabled = false
	show()
	_name.grab_focus()


## The HTTP address of a node.
func address() -> String:
	return _server.text.strip_edges().trim_suffix("/")


func _on_chosen() -> void:
	if _enter.disabled:
		return
	if _name.text.strip_edges().is_empty():
		ask("Enter a name.")
		return
	_problem.text = ""
	_enter.disabled = true
	chosen.emit(address(), _name.text.strip_edges())
