extends SceneTree
## Uses the script that is generated from all/sample_game.rs, for all/bindings.rs.
##
## Each line of cases.txt has a type and hex. Each line of answers.txt gets the message encoded
## again, and its values in the JSON format of the rules.

const UNSIGNED: Array[String] = ["u64", "entity", "character", "item", "duration", "time"]

var _schema: Dictionary = JSON.parse_string(FileAccess.get_file_as_string("schema.json"))
var _failures := 0


func _initialize() -> void:
	var script: GDScript = load("res://demo/sample.gd")
	var classes := script.get_script_constant_map()
	var answers := FileAccess.open("answers.txt", FileAccess.WRITE)
	for line in FileAccess.get_file_as_string("cases.txt").split("\n", false):
		var type := line.get_slice(" ", 0)
		var type_class: GDScript = classes[type if type in classes else type + "Message"]
		var message: RefCounted = type_class.call(&"decode", line.get_slice(" ", 1).hex_decode())
		var bytes: PackedByteArray = message.call(&"encode")
		answers.store_line(bytes.hex_encode() + " " + _json({"named": type}, message))
	answers.close()
	await _play()
	quit(1 if _failures > 0 else 0)


## Routes, own components and events, against an edge that echoes each action.
func _play() -> void:
	await process_frame
	var edge := ScriptedEdge.new()
	var client := MarchlandClient.new()
	client.edges = [edge.address]
	root.add_child(edge)
	root.add_child(client)
	var game := SampleGame.new(client)
	var heard: Array[int] = []
	game.purse_event.connect(func(event: SampleGame.Purse) -> void: heard.append(event.gold))
	game.purse_changed.connect(
		func(purse: SampleGame.Purse) -> void: heard.append(purse.gold if purse else -1)
	)
	_check(await client.enter("token", "Ada") == OK, "enters")
	edge.answer = _echo.bind(edge)

	var reply := await SampleGame.reload(client, 5)
	_check(reply.is_ok() and reply.gold == 5 and game.own.purse.gold == 5, "a reply has fields")
	_check(SampleGame.new(client).own.purse.gold == 5, "a later instance has the components")
	reply = await SampleGame.new_action(client, 0)
	_check(reply.reason() == "no" and reply.gold == 0, "a refusal has a reason")
	_check(game.own.purse == null and heard == [5, 5, -1, 0], "signals: %s" % [heard])

	var state := SampleGame.State.new()
	state.walking = SampleGame.StateWalking.new()
	_check(state.idle == null and state.which == SampleGame.State.Which.WALKING, "one variant")
	var item: Frontier.Item = Frontier.Item.new()
	var items: Array[Frontier.Item] = Frontier.Items.new().items
	items.append(item)
	var kind: Frontier.Kind = Frontier.Kind.ORE
	_check(kind == 2 and Frontier.Inventory.new().encode().is_empty(), "names that the game took")
	var entity := MarchlandEntity.new()
	_check(SampleGame.components_of(entity).purse == null, "an empty look")
	entity.change_look(_components(9))
	_check(SampleGame.components_of(entity).purse.gold == 9, "a changed look")


func _echo(message: MarchlandMessages.ClientMessage, edge: ScriptedEdge) -> void:
	if message.commands == null or message.commands.inputs.is_empty():
		return
	var input := message.commands.inputs[0]
	var gold := SampleGame.Purse.decode(input.action.body).gold
	var removal := MarchlandWriter.new()
	removal.write_uint32(MarchlandOwnComponents.KEY_REMOVED)
	removal.write_uint32(SampleGame.EntityKind.PURSE)
	var events: Array = _schema["events"]
	var event: Dictionary = events.filter(func(e: Dictionary) -> bool: return e["name"] == "Purse")[0]
	var replies: Array[Array] = [
		[0, MarchlandOwnComponents.EVENT, _components(gold) if gold else removal.bytes],
		[0, event["code"], input.action.body],
		[input.seq, 0, input.action.body] if gold else [input.seq, 16, "no".to_utf8_buffer()],
	]
	var add_replies := func(frame: MarchlandMessages.FrameMessage) -> void:
		for values in replies:
			var reply := MarchlandMessages.ReplyMessage.new()
			reply.reply_seq = input.seq * replies.size() + frame.replies.size()
			reply.command_seq = values[0]
			reply.code = values[1]
			reply.body = values[2]
			frame.replies.append(reply)
	edge.send_frame(input.seq, add_replies)


func _components(gold: int) -> PackedByteArray:
	var components := SampleGame.Components.new()
	components.purse = SampleGame.Purse.new()
	components.purse.gold = gold
	return components.encode()


func _check(condition: bool, what: String) -> void:
	if not condition:
		_failures += 1
		printerr("FAILED: ", what)


func _json(type: Variant, value: Variant) -> String:
	if type is Dictionary:
		var container: Dictionary = type
		return "null" if value == null else _container(container, value)
	if type in UNSIGNED:
		var number: int = value
		return String.num_uint64(number)
	if value is float:
		# As text, a float keeps its last digit.
		return '"%s"' % JSON.stringify(value, "", true, true)
	return str(value) if value is PackedByteArray else JSON.stringify(value)


func _container(type: Dictionary, value: Variant) -> String:
	var parts := PackedStringArray()
	if "optional" in type:
		return _json(type["optional"], value)
	if "list" in type:
		for item: Variant in value:
			parts.append(_json(type["list"], item))
		return "[%s]" % ",".join(parts)
	if "map" in type:
		for key: Variant in value:
			var text := _json(type["map"][0], key)
			text = text if key is String else '"%s"' % text
			parts.append("%s:%s" % [text, _json(type["map"][1], value[key])])
		return "{%s}" % ",".join(parts)
	var definition: Dictionary = _schema["types"][type["named"]]
	var fields: Array = definition["fields"]
	if definition["kind"] == "enum":
		return (
			'"%s"'
			% fields.filter(func(f: Dictionary) -> bool: return f["number"] == value)[0]["name"]
		)
	var values := _values(value)
	for at in fields.size():
		if values[at] != null:
			parts.append('"%s":%s' % [fields[at]["name"], _json(fields[at]["type"], values[at])])
	return "{%s}" % ",".join(parts)


## A message's fields in the order of the schema, because some have other names here.
func _values(value: Variant) -> Array:
	if value is Vector2:
		var vector: Vector2 = value
		return [vector.x, vector.y]
	var message: RefCounted = value
	var values := []
	var previous := ""
	for property in message.get_property_list():
		var name: String = property["name"]
		if not property["usage"] & PROPERTY_USAGE_SCRIPT_VARIABLE or name == "which":
			continue
		if name != "has_" + previous:
			values.append(message.get(name))
		elif not message.get(name):
			values[-1] = null
		previous = name
	return values
