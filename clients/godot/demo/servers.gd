class_name DemoServers
extends Node
## Asks the world's nodes who owns which region, and explains pauses in the stream of frames.

## A pause has ended that the player should know about.
signal explained(note: String)
## A node has answered or timed out.
signal asked

const PAGE := "/play/regions.json"
const SURVEY_MS := 2000
const ANSWER_S := 2.0
## A request advances once in each frame, so a slow client must wait longer.
const ANSWER_FRAMES := 20.0

@export var client: MarchlandClient

var latest := DemoSurvey.new()

var _origin := ""
# The HTTP address of each node.
var _addresses: Dictionary[int, String] = {}
var _next_survey_ms := 0
var _frames := 0
var _reconnects := 0
var _last: DemoMoment
# The frames around the longest pause since the latest survey.
var _longest: Array[DemoMoment] = []
var _explained_ms := 0


func _ready() -> void:
	client.connection_restored.connect(func() -> void: _reconnects += 1)
	client.session_ended.connect(set_process.bind(false).unbind(2))
	set_process(false)


func _process(_delta: float) -> void:
	if client.world.frames != _frames:
		_frames = client.world.frames
		_on_frame()
	if Time.get_ticks_msec() >= _next_survey_ms:
		_next_survey_ms = Time.get_ticks_msec() + SURVEY_MS
		_survey()


func _exit_tree() -> void:
	set_process(false)
	# Godot leaks nested coroutines that never resume.
	for pages: HTTPRequest in get_children():
		pages.request_completed.emit(HTTPRequest.RESULT_REQUEST_FAILED, 0, [], PackedByteArray())


## Watches until the session ends. [param origin] is the HTTP address of any node.
func watch(origin: String) -> void:
	_origin = origin
	_addresses.clear()
	_last = null
	_longest.clear()
	_next_survey_ms = 0
	latest = DemoSurvey.new()
	set_process(true)


## The HTTP addresses of the nodes that are known so far.
func addresses() -> PackedStringArray:
	return PackedStringArray(_addresses.values())


func _on_frame() -> void:
	var before := _last
	_last = _now()
	if before == null:
		return
	var after := _now()
	if after.follows_pause(before):
		_longest.clear()
		_explained_ms = after.at_ms
		after.survey = await _survey()
		_explain(before, after)
		return
	if _longest.is_empty() or after.at_ms - before.at_ms > _longest[1].at_ms - _longest[0].at_ms:
		_longest = [before, after]
	if before.survey != latest:
		_longest[1].survey = latest
		if before.survey.asked_ms >= _explained_ms:
			_explain(_longest[0], _longest[1])
		_longest.clear()


func _explain(before: DemoMoment, after: DemoMoment) -> void:
	var note := after.explain(before)
	if not note.is_empty() and is_processing():
		explained.emit(note)


func _now() -> DemoMoment:
	var now := DemoMoment.new()
	now.at_ms = Time.get_ticks_msec()
	now.region = client.world.region
	now.tick = client.world.tick
	now.applied_seq = client.applied_seq
	now.session_epoch = client.welcome.session_epoch
	now.reconnects = _reconnects
	now.handovers = client.handovers
	now.survey = latest
	return now


func _survey() -> DemoSurvey:
	if _addresses.is_empty():
		await _ask(_origin, DemoSurvey.new())
	var survey := DemoSurvey.new()
	var nodes := addresses()
	for address in nodes:
		_ask(address, survey)
	while survey.results < nodes.size():
		await asked
	if survey.regions.is_empty():
		survey.regions = latest.regions
	if survey.asked_ms >= latest.asked_ms and not survey.uptimes_ms.is_empty():
		latest = survey
	return survey


func _ask(address: String, survey: DemoSurvey) -> void:
	var pages := DemoServerPages.new()
	pages.address = address
	pages.timeout = maxf(ANSWER_S, ANSWER_FRAMES / maxf(Engine.get_frames_per_second(), 1.0))
	add_child(pages)
	var page := await pages.fetch(PAGE)
	pages.queue_free()
	if "members" in page:
		var node: int = page["node"]
		_addresses[node] = address
		for member: Dictionary in page["members"]:
			var other: int = member["node"]
			_addresses.get_or_add(other, _from_here(str(member["http"])))
	survey.take(page)
	asked.emit()


# A loopback address means the machine that the first node is on.
func _from_here(address: String) -> String:
	var socket := MarchlandEdges.from_here("ws" + address.substr(4), "ws" + _origin.substr(4))
	return "http" + socket.substr(2)
