class_name ScriptedClient
extends MarchlandClient
## A client of the demo's routes without a connection.

## By route: a message, a refusal's text, a code, or a function of the request that returns one.
## Any other route is unknown.
var answers: Dictionary[String, Variant] = {}
## The latest request of each route.
var requests: Dictionary[String, PackedByteArray] = {}
## All routes that were called, in order.
var calls: Array[String] = []
## The routes whose replies wait until they are removed from here.
var delayed: Array[String] = []

var _routes: Dictionary[int, String] = {Frontier.DROP: "drop", Frontier.INVENTORY: "inventory"}
var _events: Dictionary[String, int] = {}


func _ready() -> void:
	var source := FileAccess.get_file_as_string("res://demo/frontier_game.gd")
	var route := RegEx.create_from_string("\\nstatic func (\\w+)[^#]*?client.act\\((\\d+)")
	for found in route.search_all(source):
		_routes[found.get_string(2).to_int()] = found.get_string(1)
	var pushed := RegEx.create_from_string("if code == (\\d+):\\s+var event := _(\\w+)")
	for found in pushed.search_all(source):
		_events[found.get_string(2)] = found.get_string(1).to_int()


func act(code: int, body := PackedByteArray(), reply := MarchlandReply.new()) -> MarchlandReply:
	var route: String = _routes.get(code, str(code))
	calls.append(route)
	# A typed route's shape comes first: three bytes of tag, and one of length.
	requests[route] = body.slice(4 + body[3]) if code > Frontier.INVENTORY else body
	while route in delayed:
		await get_tree().process_frame
	var answer: Variant = answers.get(route, MarchlandCode.UNKNOWN_ACTION)
	if answer is Callable:
		answer = answer.call(requests[route])
	if answer is int:
		reply.complete(answer, [])
	elif answer is String:
		reply.complete(MarchlandCode.REFUSED, answer.to_utf8_buffer())
	else:
		reply.complete(MarchlandCode.OK, answer.encode())
	return reply


## Delivers an event, whose generated class is [param type].
func push(type: String, message: Object) -> void:
	event.emit(_events[type], message.encode())
