extends MarchlandRules
## Admin commands: marchland admin call gold.grant '{"gold": 5}' --character Ada, and gold.count.


class Gold:
	extends Message
	const FIELDS := {gold = {type = "u64"}}
	var gold: int


func plugin(app: App) -> void:
	app.character_command("gold.grant", grant).command("gold.count", count)


func grant(ctx: Ctx, who: Entity, request: Gold) -> Gold:
	print("granting %d gold to %s" % [request.gold, ctx.account(who)])
	ctx.mint(who, {"gold": request.gold}, "operator")
	var reply := Gold.new()
	reply.gold = ctx.balance(who, "gold")
	return reply


## The gold of the players in one region.
func count(ctx: Ctx) -> Gold:
	var reply := Gold.new()
	for who in ctx.all(Rpg.Hero):
		reply.gold += ctx.balance(who, "gold")
	return reply


func test_an_operator_grants_gold(world: TestWorld) -> void:
	world.use_grid(2, 1)
	world.join("Ada")
	expect_equal(world.character_command("gold.grant", "Ada", {"gold": 5}), {"gold": 5})
	expect_equal(world.command("gold.count"), [{"gold": 5}, {"gold": 0}])
