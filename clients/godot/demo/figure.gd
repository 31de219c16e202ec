class_name DemoFigure
extends Node2D
## An animal or a person, which faces one of four ways and moves its legs while it walks.

const FORMS: Dictionary[int, String] = {
	Frontier.Form.VILLAGER: "villager",
	Frontier.Form.SHEEP: "sheep",
	Frontier.Form.CHICKEN: "chicken",
}
const WALK_CYCLE: Array[int] = [1, 0, 2, 0]
const STEP_MS := 130.0
## It keeps walking for this long after it last moved.
const STRIDE_MS := 120
const BOSS_NAME := "Cave beast"
const BOSS_SIZE := 2.0
const BAR := Rect2(-7, 4, 14, 3)

## Set by the spawner. The player's own character has none.
var entity: MarchlandEntity
## In radians; 0 is east.
var facing := 0.0
var sprite := "player0":
	set(value):
		sprite = value
		queue_redraw()
## East, south, west and north have three frames each: standing, and two steps.
var frame := 0
## From 0 to 1. A negative value hides the bar.
var health := -1.0:
	set(value):
		if value != health:
			health = value
			queue_redraw()

var _walks_until := 0

@onready var _last_position := position


func _ready() -> void:
	if entity != null:
		entity.look_changed.connect(_dress)
		_dress()
		if entity.kind == Frontier.Kind.ANIMAL and entity.name == BOSS_NAME:
			scale = Vector2.ONE * BOSS_SIZE


func _process(_delta: float) -> void:
	var now := Time.get_ticks_msec()
	if position.distance_to(_last_position) > 0.02:
		_walks_until = now + STRIDE_MS
	_last_position = position
	var way := Vector2.from_angle(facing if entity == null else entity.facing)
	# Diagonals are shown from the side.
	var side := (0 if way.x > 0.0 else 2) if absf(way.x) > 0.6 else (1 if way.y > 0.0 else 3)
	var step := WALK_CYCLE[int(now / STEP_MS) % WALK_CYCLE.size()] if now < _walks_until else 0
	if frame != 3 * side + step:
		frame = 3 * side + step
		queue_redraw()


func _draw() -> void:
	DemoSprites.draw_standing(self, sprite, frame)
	if health >= 0.0:
		var inside := BAR.grow(-1.0)
		draw_rect(BAR, Color("2b2433"))
		draw_rect(Rect2(inside.position, inside.size * Vector2(health, 1.0)), Color("e0524a"))


func _dress() -> void:
	var look := Frontier.Look.decode(entity.look)
	if look != null:
		var plain := "deer" if entity.kind == Frontier.Kind.ANIMAL else "player"
		var family: String = FORMS.get(look.form, plain)
		sprite = DemoSprites.variant_of(family, look.variant)
