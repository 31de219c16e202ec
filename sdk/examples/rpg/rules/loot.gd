class_name Loot
extends MarchlandRules
## Party loot. The nearest hero's party shares a monster's gold, and one of them wins its ring.

const GOLD := 60
const RANGE := 20.0


## A message, because a member may be across a border.
class Share:
	extends Message
	var goods := Goods.new()


func plugin(app: App) -> void:
	app.friends().parties().on(receive)


func receive(ctx: Ctx, who: Entity, message: Share) -> void:
	ctx.grant(who, message.goods, "loot")


static func share(ctx: Ctx, monster: Entity) -> void:
	var hero := ctx.nearest_with(monster, RANGE, Rpg.Hero)
	if hero == null:
		return
	var members := ctx.party_members_near(hero, RANGE)
	var winner: Entity = ctx.pick_random(members)
	for member in members:
		var message := Share.new()
		@warning_ignore("integer_division")
		message.goods = message.goods.plus({"ring": int(member == winner), "gold": GOLD / members.size()})
		ctx.send(member, message)


func test_a_party_shares_across_a_border(world: TestWorld) -> void:
	world.use_grid(2, 1)
	var ada := world.join("Ada")
	var bob := world.join("Bob")
	var stranger := world.join("Cy")
	world.act(ada, "party.invite", {"name": "Bob"})
	world.advance(1.0)
	var invitation: Marchland.GroupInvitation = world.events(bob, Marchland.GroupInvitation)[0]
	world.act(bob, "party.accept", {"key": invitation.key})
	world.place(ada, Vector2(52.0, 31.0))
	world.place(bob, Vector2(70.0, 31.0))
	world.place(stranger, Vector2(54.0, 31.0))
	assert(world.region_of(ada) != world.region_of(bob))
	var monster := world.spawn(Vector2(50.0, 31.0), Rpg.Health.new())
	world.run(monster, func(ctx: Ctx) -> void: ctx.send(monster, Rpg.Hit.new(100)))
	world.advance(1.0)
	expect_equal([ada, bob, stranger].map(world.balance.bind("gold")), [30, 30, 0])
	expect_equal(world.balance(ada, "ring") + world.balance(bob, "ring"), 1)
