extends Camera2D
## Scales the interface and the world to the window, from a phone to a large monitor.

## About this many pixels of the sprite sheet fit in the shorter side of the window.
const VIEW_PIXELS := 272.0
## The shorter side that the interface is designed for, on a desktop and on a phone.
const DESKTOP_SIDE := 720.0
const PHONE_SIDE := 390.0
## The range of aspect ratios that phones have and monitors do not.
const PHONE_SHAPES := Vector2(2.1, 2.3)


func _ready() -> void:
	get_window().size_changed.connect(_fit, CONNECT_DEFERRED)
	_fit()


func _fit() -> void:
	var window := get_window()
	var short := float(maxi(1, mini(window.size.x, window.size.y)))
	var shape := maxi(window.size.x, window.size.y) / short
	var density := DisplayServer.screen_get_scale()
	# Browsers report the pixel density reliably. Elsewhere, the shape reveals a phone.
	if not OS.has_feature("web") and shape > PHONE_SHAPES.x and shape < PHONE_SHAPES.y:
		density = short / PHONE_SIDE
	var factor := maxf(1.0, maxf(density, short / DESKTOP_SIDE))
	if not is_equal_approx(window.content_scale_factor, factor):
		window.content_scale_factor = factor
	# Sprites stay sharp if each of their pixels covers a whole number of the screen's.
	zoom = Vector2.ONE * roundf(maxf(2.0 * factor, short / VIEW_PIXELS)) / factor
