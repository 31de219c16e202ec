extends SpringArm3D
## Turns the camera around the player with the mouse. The arm keeps it out of walls.

const RADIANS_PER_PIXEL := 0.004


func _unhandled_input(event: InputEvent) -> void:
	if event is InputEventMouseButton and event.is_pressed():
		Input.mouse_mode = Input.MOUSE_MODE_CAPTURED
	elif event.is_action_pressed("ui_cancel"):
		Input.mouse_mode = Input.MOUSE_MODE_VISIBLE
	elif event is InputEventMouseMotion and Input.mouse_mode == Input.MOUSE_MODE_CAPTURED:
		var turn := (event as InputEventMouseMotion).screen_relative * RADIANS_PER_PIXEL
		rotation.y -= turn.x
		rotation.x = clampf(rotation.x - turn.y, -1.3, 0.5)
