class_name DemoCharacter
extends DemoFigure
## A player or a villager: a figure with a name and a speech bubble.

const BUBBLE_WIDTH := 190.0
const VILLAGER_COLOUR := Color("f7d154")

## The name above its head.
var title := "":
	set(value):
		title = value
		if is_node_ready():
			_name_label.text = value

@onready var _tag: Node2D = $Tag
@onready var _name_label: Label = %Name
@onready var _bubble: Node2D = %Bubble
@onready var _panel: PanelContainer = %Panel
@onready var _text: Label = %Text
@onready var _timer: Timer = $Timer


func _ready() -> void:
	super()
	title = title if entity == null else entity.name
	if sprite.begins_with("villager"):
		_name_label.add_theme_color_override(&"font_color", VILLAGER_COLOUR)
	if entity == null:
		# The player's own name stays readable in a crowd.
		_tag.z_index += 1
	_timer.timeout.connect(_bubble.hide)


func _process(delta: float) -> void:
	super(delta)
	# Text keeps the size of the interface, whatever the camera's zoom.
	_tag.scale = Vector2.ONE / get_canvas_transform().get_scale()
	if _bubble.visible:
		_panel.reset_size()
		# The bubble of a visible speaker stays inside the window.
		var x := get_global_transform_with_canvas().origin.x
		var left := maxf(-_panel.size.x / 2.0, minf(-x, -14.0))
		left = minf(left, maxf(get_viewport_rect().size.x - x, 14.0) - _panel.size.x)
		_panel.position = Vector2(left, -_panel.size.y)


func _draw() -> void:
	if entity == null:
		draw_set_transform(Vector2.ZERO, 0.0, Vector2(1.0, 0.5))
		draw_circle(Vector2.ZERO, 7.0, Color("fdf6e3"), false, 1.3)
		draw_set_transform(Vector2.ZERO)
	super()


## Where the names of these characters would overlap, shows only the one nearest to the player.
static func thin_out_names(nodes: Array[Node], player: DemoCharacter) -> void:
	var by_distance := []
	for node in nodes:
		var one := node as DemoCharacter
		if one != null:
			var distance := -1.0 if one == player else one.position.distance_to(player.position)
			by_distance.append([distance, by_distance.size(), one._name_label])
	by_distance.sort()
	var taken: Array[Rect2] = []
	for entry: Array in by_distance:
		var label: Label = entry[2]
		var size := label.get_minimum_size() + Vector2(8.0, 0.0)
		var box := label.get_global_transform() * Rect2((label.size - size) / 2.0, size)
		label.visible = not taken.any(func(other: Rect2) -> bool: return other.intersects(box))
		if label.visible:
			taken.append(box)


## Shows a speech bubble for a few seconds.
func say(text: String) -> void:
	DemoHud.fit(_text, MarchlandUi.plain(text), BUBBLE_WIDTH)
	_bubble.show()
	_timer.start()


func hide_bubble() -> void:
	_bubble.hide()
