extends SceneTree
## Takes pictures of the demo in a running cluster: [code]godot --path . --rendering-driver opengl3
## -s test/pictures.gd -- FOLDER ready.json[/code]. It kills one of the cluster's nodes, and counts
## how often another player is on screen at the spawn.

const REACH_M := 1.6
const SAMPLES := 240
const SCREENS: Dictionary[String, Vector2i] = {
	"large": Vector2i(1920, 1080),
	"portrait": Vector2i(1170, 2532),
	"landscape": Vector2i(844, 390),
	"desktop": Vector2i(1280, 720),
}

var _folder := ""
var _demo: Node
var _client: MarchlandClient


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	_folder = arguments[0]
	# Without a graphics card, drawing every frame would slow down the cluster.
	RenderingServer.render_loop_enabled = false
	var cluster := TestCluster.new(arguments[1])
	root.add_child(cluster)
	_take_all(cluster)


func _take_all(cluster: TestCluster) -> void:
	root.size = SCREENS["desktop"]
	_demo = (load("res://demo/main.tscn") as PackedScene).instantiate()
	root.add_child(_demo)
	await create_timer(0.5).timeout
	_client = _demo.get("client")
	await _take_on_each_screen("sign-in")
	_demo.call(&"enter", cluster.nodes()[0]["http"], "Wren")
	await _client.entered
	await _count_company()
	for variant: int in [5, 6, 4]:
		await _walk_to_ore(variant)
		for i in 2:
			await create_timer(1.1).timeout
			_demo.call(&"gather")
	_demo.call(&"say", "Good morning!")
	await create_timer(0.7).timeout
	await _take_on_each_screen("world")
	var hud: DemoHud = _demo.get("hud")
	var servers: DemoServers = _demo.get("servers")
	hud.toggle_borders()
	cluster.kill(await cluster.owner_of(_client.world.region))
	await servers.explained
	await _take_on_each_screen("failure")
	(_demo.get("overlay") as Control).show()
	await create_timer(1.2).timeout
	await _take("statistics")
	_demo.queue_free()
	await process_frame
	quit()


func _count_company() -> void:
	var is_company := func(node: Node) -> bool:
		var other := node as DemoCharacter
		if other == null or other.entity == null or not other.sprite.begins_with("player"):
			return false
		return root.get_visible_rect().has_point(other.get_global_transform_with_canvas().origin)
	var seen := 0
	for i in SAMPLES:
		await create_timer(0.25).timeout
		seen += int(_demo.get_node("World").get_children().any(is_company))
	print("another player was on screen in %d of %d samples" % [seen, SAMPLES])


## Holds the keys that lead to the nearest source of an item, for a while.
func _walk_to_ore(variant: int) -> void:
	for step in 120:
		var way := Vector2.INF
		for id in _client.world.entities:
			var entity := _client.world.entities[id]
			var look := Frontier.Look.decode(entity.look)
			if entity.kind == Frontier.Kind.ORE and look.left > 0 and look.variant == variant:
				var place := Vector2(entity.position.x, entity.position.z)
				var there := place - _client.position / _client.units_per_metre
				way = there if there.length() < way.length() else way
		if way.length() < REACH_M or not way.is_finite():
			break
		var direction := way.normalized() * clampf(way.length() / 6.0, 0.4, 1.0)
		Input.action_press("right", maxf(direction.x, 0.0))
		Input.action_press("left", maxf(-direction.x, 0.0))
		Input.action_press("down", maxf(direction.y, 0.0))
		Input.action_press("up", maxf(-direction.y, 0.0))
		await create_timer(0.1).timeout
	for action: String in ["left", "right", "up", "down"]:
		Input.action_release(action)


func _take_on_each_screen(name: String) -> void:
	for screen in SCREENS:
		root.size = SCREENS[screen]
		for i in 12:
			await process_frame
		await _take("%s-%s" % [screen, name])


func _take(name: String) -> void:
	await process_frame
	RenderingServer.force_draw()
	root.get_texture().get_image().save_png(_folder.path_join(name + ".png"))
