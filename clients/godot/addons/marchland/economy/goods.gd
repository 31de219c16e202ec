@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandGoods
extends RefCounted
## Connects the economy's panels to a game, and has their settings.
##
## Each game generates its own classes, so the panels find routes, messages and fields by name.

## The panels have something new to show.
signal changed
## The result of an action. It is empty when an action starts.
signal reported(text: String, is_refusal: bool)
## An event that the player should see even while the panels are closed.
signal announced(text: String)

const _CHARACTER_KIND := 1
## An older class or world lacks these. The panels work without them, so that is not reported.
const _OPTIONAL_ROUTES: Array[String] = [
	"assets_categories", "bag_wear", "market_browse", "vendor_accept", "vendor_quote", "vendor_sold"
]

var client: MarchlandClient
## An instance of the game's generated class.
var game: Object
## The asset of prices in the mail and the market.
var currency: String
## Returns an asset's picture: [code]func(asset: String) -> Texture2D[/code].
var icon_of := func(_asset: String) -> Texture2D: return null
## Returns the lines for an item's data, which is parsed JSON. By default, each field is a line.
var data_lines_of := func(_asset: String, data: Variant) -> PackedStringArray:
	return MarchlandItemData.lines(data)
## Whether an entity is listed as a partner for trade.
var is_player := func(entity: MarchlandEntity) -> bool: return entity.kind == _CHARACTER_KIND
## The server's [code]Inventory.reach_m[/code].
var pick_up_reach_m := 3.0
## The server's [code]Trade.reach_m[/code].
var trade_reach_m := 10.0
## The rows of the game's table, by id.
var assets: Dictionary[String, Object] = {}
var item_data: MarchlandItemData

var _pending: Array[String] = []
var _unknown_routes: Dictionary[String, bool] = {}


func _init(its_client: MarchlandClient, its_game: Object, its_currency: String) -> void:
	client = its_client
	game = its_game
	currency = its_currency
	item_data = MarchlandItemData.new(client, game)


## Tells lots apart, whatever their counts are.
static func key_of(lot: Object) -> String:
	return "%s %d" % [lot["asset"], lot["item"]]


## One of the character's components, or [code]null[/code].
func own(component: String) -> Object:
	var components: Object = game["own"]
	return components.get(component)


## A new message of a generated class. Optional fields that are named count as present.
func make(type: String, fields := {}) -> Object:
	var script: GDScript = game.get(type)
	var message: Object = script.new()
	for field: String in fields:
		message[field] = fields[field]
		message.set("has_" + field, true)
	return message


## A copy with another count. It has no item data, which could make a request too large.
func part_of(lot: Object, count: int) -> Object:
	if lot["has_item"]:
		return make("Lot", {"asset": lot["asset"], "count": 1, "item": lot["item"]})
	return make("Lot", {"asset": lot["asset"], "count": count})


## Lots as the typed array that a generated function takes.
func list_of(lots: Array) -> Array:
	var copies := lots.map(func(lot: Object) -> Object: return part_of.call(lot, lot["count"]))
	return Array(copies, TYPE_OBJECT, &"RefCounted", game.get("Lot"))


## False if the generated class lacks the function, or the world has not known its route.
func has_route(route: String) -> bool:
	return game.has_method(route) and route not in _unknown_routes


## Forgets item data and unknown routes. An upgrade of the world can change both.
func clear_caches() -> void:
	item_data.forget()
	_unknown_routes.clear()


## Calls a generated function. It reports a refusal, and then returns [code]null[/code].
func ask(route: String, arguments := []) -> MarchlandReply:
	if route in _OPTIONAL_ROUTES and not has_route(route):
		return null
	var reply: MarchlandReply = await game.callv(route, [client] + arguments)
	if reply.is_ok():
		return reply
	if route in _OPTIONAL_ROUTES and reply.code == MarchlandCode.UNKNOWN_ACTION:
		_unknown_routes[route] = true
	else:
		reported.emit(MarchlandUi.sentence(reply.reason()), true)
	return null


## Returns whether the action was applied. A route is ignored until its reply, so impatience does
## not pay twice.
func act(route: String, arguments := [], done := "") -> bool:
	if route in _pending:
		return false
	_pending.append(route)
	reported.emit("", false)
	var is_done := await ask(route, arguments) != null
	_pending.erase(route)
	if is_done and done:
		reported.emit(done, false)
	return is_done


func announce(news: String) -> void:
	announced.emit(news)
	changed.emit()


func load_assets(from := "") -> void:
	var page := await ask("assets_list", ["", from])
	if page != null:
		for asset: Object in page["assets"]:
			assets[asset["id"]] = asset
		changed.emit()
		if page["next"]:
			load_assets.call(str(page["next"]))


func name_of(asset: String) -> String:
	return assets[asset]["name"] if asset in assets and assets[asset]["has_name"] else asset


## [param form] is a key of the generated [code]AssetForm[/code], such as "UNIQUE".
func has_form(asset: String, form: String) -> bool:
	return asset in assets and assets[asset]["form"] == game.get("AssetForm")[form]


## The alternative ways to wear an asset. Each has all the places that it takes.
func places_of(asset: String) -> Array[PackedStringArray]:
	var choices: Array[PackedStringArray] = []
	var equip: String = assets[asset]["equip"] if asset in assets else ""
	for choice in equip.split("|", false):
		var places := PackedStringArray()
		for place in choice.split("+"):
			places.append(place.strip_edges())
		choices.append(places)
	return choices


## A lot's data and binding, as lines of plain text.
func details(lot: Object) -> PackedStringArray:
	var lines := PackedStringArray()
	var data: Variant = item_data.of(lot)
	if data != null:
		var written: PackedStringArray = data_lines_of.call(lot["asset"], data)
		lines.append_array(written)
	var binds: int = assets[lot["asset"]]["binds"] if lot["asset"] in assets else 0
	if item_data.is_bound(lot):
		lines.append("Bound to you")
	elif binds == game.get("Binding")["PICKUP"]:
		lines.append("Binds when picked up")
	elif binds == game.get("Binding")["EQUIP"]:
		lines.append("Binds when equipped")
	return lines


## Such as "Wood ×3, Sword".
func text(lots: Array, times := 1) -> String:
	var parts := PackedStringArray()
	for lot: Object in lots:
		var count := "" if lot["has_item"] else " ×%d" % (lot["count"] * times)
		parts.append(name_of(str(lot["asset"])) + count)
	return ", ".join(parts)


func money(count: Variant) -> String:
	return "%s ×%d" % [name_of(currency), count]


## All amounts, and the unique items that are in a slot.
func held() -> Array[Object]:
	var lots: Array[Object] = []
	var amounts: Dictionary = own("wallet")["amounts"] if own("wallet") else {}
	for asset: String in amounts:
		lots.append(make("Lot", {"asset": asset, "count": amounts[asset]}))
	var slots: Dictionary = own("bag")["slots"] if own("bag") else {}
	lots.append_array(slots.values().filter(func(lot: Object) -> bool: return lot["has_item"]))
	return lots


## The lots of each pile within reach, by entity.
func piles() -> Dictionary[int, Array]:
	var found: Dictionary[int, Array] = {}
	for entity: MarchlandEntity in client.world.entities.values():
		if _distance_m(entity) <= pick_up_reach_m:
			var pile: Object = game.call("components_of", entity)["pile"]
			if pile != null:
				found[entity.id] = pile["lots"]
	return found


## The name of each player within reach, by entity.
func players() -> Dictionary[int, String]:
	var found: Dictionary[int, String] = {}
	for entity: MarchlandEntity in client.world.entities.values():
		if _distance_m(entity) <= trade_reach_m and is_player.call(entity):
			found[entity.id] = entity.name
	return found


func _distance_m(entity: MarchlandEntity) -> float:
	var place := Vector2(entity.position.x, entity.position.z)
	return client.to_world(client.position).distance_to(place)
