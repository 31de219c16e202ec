class_name DemoLobby
extends MarchlandLobby
## The addon's sign-in and character screens, with the demo's figures and its choice of a look.

const LOOKS := 8

var _look := Button.new()


func _ready() -> void:
	super()
	portrait = _portrait_of
	_look.custom_minimum_size.x = 64
	_look.expand_icon = true
	_look.icon_alignment = HORIZONTAL_ALIGNMENT_CENTER
	_look.texture_filter = CanvasItem.TEXTURE_FILTER_NEAREST
	_look.tooltip_text = "Choose another look"
	_look.add_to_group(MarchlandPressGuard.REPEATS)
	_look.pressed.connect(_next_look)
	%NewCharacter.add_child(_look)
	%NewCharacter.move_child(_look, 0)
	_next_look()


## Unless the player chose a look, the rules derive it from the character's id.
static func sprite_of(character: MarchlandAnswer.Character) -> String:
	var look: int = character.options.get("look", character.id)
	return DemoSprites.variant_of("player", look)


func _portrait_of(character: MarchlandAnswer.Character) -> Texture2D:
	return DemoSprites.texture(sprite_of(character), 3)


func _next_look() -> void:
	var look: int = (new_options.get("look", -1) + 1) % LOOKS
	new_options["look"] = look
	_look.icon = DemoSprites.texture(DemoSprites.variant_of("player", look), 3)
