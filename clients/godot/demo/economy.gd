class_name DemoEconomy
extends MarchlandEconomy
## The addon's economy window, with the demo's pictures, button and starter kit.

## By frame of the sprite [code]goods[/code]. Its last frame stands for any other asset.
const PICTURED := (
	"copper silver gold crystal berries mushrooms firewood " + "pickaxe hat coin plank bread torch"
)

var _hud: DemoHud
var _toggle: Button
var _has_claimed := false


func _init(client: MarchlandClient, game: FrontierGame, hud: DemoHud) -> void:
	super(MarchlandGoods.new(client, game, "coin"))
	_hud = hud
	_toggle = hud.get_node("%EconomyToggle")
	_toggle.pressed.connect(toggle)
	texture_filter = TEXTURE_FILTER_NEAREST
	goods.trade_reach_m = 20.0
	goods.is_player = _is_player
	goods.icon_of = func(id: String) -> Texture2D: return DemoSprites.texture("goods", frame_of(id))
	goods.announced.connect(hud.add_line)
	game.bag_changed.connect(_on_bag_changed)
	visibility_changed.connect(func() -> void: _toggle.button_pressed = visible)
	hud.people.visibility_changed.connect(hide)
	hud.resized.connect(_arrange)
	minimum_size_changed.connect(_arrange)


static func frame_of(asset: String) -> int:
	var assets := PICTURED.split(" ")
	return assets.find(asset) if asset in assets else assets.size()


func toggle() -> void:
	if visible or not _toggle.visible:
		hide()
		return
	if not _has_claimed:
		_has_claimed = true
		# It is refused if the character got its kit in an earlier session.
		FrontierGame.kit_claim(goods.client)
	if _hud.people.visible:
		_hud.toggle_people()
	_arrange()
	open()


# Villagers are characters too.
func _is_player(entity: MarchlandEntity) -> bool:
	var look := Frontier.Look.decode(entity.look)
	return entity.kind == Frontier.Kind.CHARACTER and look and look.form == Frontier.Form.PLAIN


func _arrange() -> void:
	size = SIZE.min(_hud.size - Vector2(20, 20))
	position = Vector2(_hud.size.x - size.x - 10, 10)


# Only a world with the economy sends a bag.
func _on_bag_changed(bag: FrontierGame.Bag) -> void:
	_toggle.visible = bag != null
