class_name DemoInstances
extends Node
## The demo's cave, arena and house: their buttons, the fighters' health and the messages. The main
## scene changes the map.

## [method health_of] has new values.
signal fight_changed
signal fight_ended(outcome: String)

const MATCH_NEWS: Dictionary[FrontierGame.MatchState, String] = {
	FrontierGame.MatchState.QUEUED: "Waiting for an opponent.",
	FrontierGame.MatchState.CANCELLED: "The duel is cancelled.",
	FrontierGame.MatchState.FOUND: "An opponent was found.",
}

var _client: MarchlandClient
var _hud: DemoHud
var _game: FrontierGame
var _is_available := false
var _is_queued := false
var _fight := FrontierGame.FightState.new()


func _init(client: MarchlandClient, hud: DemoHud) -> void:
	_client = client
	_hud = hud
	_game = FrontierGame.new(client)
	_game.fight_state.connect(_show_fight)
	_game.match_changed.connect(_on_match_changed)
	_game.entry_refused.connect(_on_entry_refused)
	_game.fight_news.connect(_on_fight_news)
	client.resync.connect(_refresh)
	client.resync.connect(_load_ticket)
	client.instance_changed.connect(_on_instance_changed)
	_button("Cave").pressed.connect(_act.bind(FrontierGame.cave_enter.bind(1)))
	_button("House").pressed.connect(_act.bind(FrontierGame.house_enter))
	_button("Leave").pressed.connect(_act.bind(FrontierGame.instance_leave))
	_button("Duel").pressed.connect(_toggle_duel)
	_button("Strike").pressed.connect(strike)


func strike() -> void:
	if _is_available:
		_act(FrontierGame.fight_strike)


## Presses Cave, Duel, House or Leave, if it is offered.
func press(title: String) -> void:
	if _button(title).is_visible_in_tree():
		_button(title).pressed.emit()


## From 0 to 1, or -1 for an entity that does not fight.
func health_of(entity_id: int) -> float:
	for fighter in _fight.fighters:
		if fighter.entity == entity_id:
			return float(fighter.health) / fighter.health_max
	return -1.0


func _button(title: String) -> Button:
	return _hud.get_node("%" + title)


func _act(route: Callable) -> void:
	var reply: MarchlandReply = await route.call(_client)
	_hud.check(reply)


func _toggle_duel() -> void:
	_act(FrontierGame.match_cancel if _is_queued else FrontierGame.match_join.bind("duel"))
	# The event of a cancellation can be lost, so the button does not wait for it.
	_is_queued = false
	_show_buttons()


func _load_ticket() -> void:
	var status := await FrontierGame.match_status(_client)
	if status.is_ok():
		if status.queue and not _is_queued:
			_hud.add_line(MATCH_NEWS[FrontierGame.MatchState.QUEUED])
		_is_queued = not status.queue.is_empty()
		_show_buttons()


# The demo publishes no schema, so only a call shows whether a world has these routes.
func _refresh() -> void:
	var reply := await FrontierGame.fight_show(_client)
	if reply.is_ok():
		_is_available = true
		_show_fight(reply.message)
	elif reply.code == MarchlandCode.UNKNOWN_ACTION:
		_is_available = false
	_show_buttons()


func _show_fight(fight: FrontierGame.FightState) -> void:
	if _client.instance == null:
		return
	var has_ended := not fight.outcome.is_empty() and fight.outcome != _fight.outcome
	_fight = fight
	_show_buttons()
	fight_changed.emit()
	if has_ended:
		fight_ended.emit(fight.outcome)


func _show_buttons() -> void:
	var is_inside := _client.instance != null
	var row: Control = _hud.get_node("%Instances")
	row.visible = _is_available
	_button("Cave").visible = not is_inside
	_button("House").visible = not is_inside
	_button("Duel").visible = not is_inside or _is_queued
	_hud.caption(_button("Duel"), "Cancel duel" if _is_queued else "Duel")
	_button("Strike").visible = not _fight.fighters.is_empty() and _fight.outcome.is_empty()
	_button("Leave").visible = is_inside
	_hud.caption(_button("Leave"), "Leave " + _client.map)


func _on_instance_changed(instance: MarchlandMessages.InstanceMessage) -> void:
	_fight = FrontierGame.FightState.new()
	# The event of a match can be lost.
	if instance != null and instance.template == "arena":
		_is_queued = false
	_show_buttons()
	fight_changed.emit()
	if instance != null:
		_refresh()


func _on_match_changed(event: FrontierGame.MatchChanged) -> void:
	_is_queued = event.state == FrontierGame.MatchState.QUEUED
	_show_buttons()
	if event.state in MATCH_NEWS:
		_hud.add_line(MATCH_NEWS[event.state])


func _on_entry_refused(event: FrontierGame.EntryRefused) -> void:
	_hud.add_line("You cannot enter: %s." % event.reason)


func _on_fight_news(news: FrontierGame.FightNews) -> void:
	fight_ended.emit(news.text)
