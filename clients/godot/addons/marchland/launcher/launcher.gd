@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandLauncher
extends Control
## A launcher: signs a player in, updates the game, and starts it with a ticket.
##
## Inherit from [code]launcher.tscn[/code], set its properties, and export it as its own project.

## The game is running. The launcher quits afterwards, unless [member stays_open] is set.
signal started(process_id: int)

## Addresses of the edges of any one world.
@export var edges := PackedStringArray(["ws://127.0.0.1:7301"])
## Address of the file that [code]marchland manifest[/code] wrote. Use https outside of tests.
@export var manifest_url := "http://127.0.0.1:8000/manifest.json"
## Where the game is installed.
@export var folder := "user://game"
@export var stays_open := false

@onready var lobby: MarchlandLobby = %Lobby
@onready var updater: MarchlandUpdater = %Updater
@onready var _progress: ProgressBar = %Progress


func _ready() -> void:
	lobby.accounts.edges = edges
	lobby.chosen.connect(_on_chosen)
	updater.progressed.connect(_progress.set_value)
	await lobby.open()


func _on_chosen(character: MarchlandAnswer.Character) -> void:
	lobby.hide()
	_progress.show()
	var problem := await _start(character.name)
	_progress.hide()
	if problem or stays_open:
		await lobby.open(problem)
	else:
		# The game has a login of its own.
		await lobby.accounts.sign_out()
		get_tree().quit()


## Returns why the game did not start, or nothing.
func _start(character_name: String) -> String:
	var problem := await updater.update(manifest_url, folder)
	if problem:
		return problem
	var ban := (await lobby.accounts.list_characters()).ban()
	var answer := await lobby.accounts.create_ticket()
	if ban or not answer.is_ok():
		return ban + answer.error
	# Other users can read a command line, but not an environment.
	OS.set_environment("MARCHLAND_TICKET", answer.ticket())
	OS.set_environment("MARCHLAND_EDGES", " ".join(lobby.accounts.edges))
	OS.set_environment("MARCHLAND_CHARACTER", character_name)
	var process_id := OS.create_process(updater.program, updater.arguments)
	OS.unset_environment("MARCHLAND_TICKET")
	if process_id < 0:
		return "Cannot start %s." % updater.program
	started.emit(process_id)
	return ""
