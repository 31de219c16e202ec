extends MarchlandRules
## A cooldown whose length depends on health, made of two filters. For a fixed length, use app.cooldown.


## After a spell, a wounded caster must rest.
class Rest:
	extends Component
	const SEEN_BY := SeenBy.OWNER
	const FIELDS := {until = {type = "time"}}
	var until: float


func plugin(app: App) -> void:
	app.every_character(Rest).before("spell.*", refuse_while_resting).after("spell.*", start_rest)


func refuse_while_resting(ctx: Ctx, who: Entity, called: RouteCall) -> void:
	var rest: Rest = ctx.component(who, Rest)
	require(ctx.now() >= rest.until, "you are too tired for " + called.route())


func start_rest(ctx: Ctx, who: Entity, _called: RouteCall) -> void:
	var health: Rpg.Health = ctx.component(who, Rpg.Health)
	var rest: Rest = ctx.component(who, Rest)
	rest.until = ctx.now() + 0.1 * (100 - health.left)


func test_a_wounded_caster_waits_longer(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var east := {"direction": Vector2.RIGHT}
	var wounded := Rpg.Health.new()
	wounded.left = 50
	world.insert(ada, wounded)
	world.act(ada, "spell.fireball", east)
	world.advance(4.0)
	expect_equal(world.refusal(ada, "spell.fireball", east), "you are too tired for spell.fireball")
	world.advance(1.0)
	world.act(ada, "spell.fireball", east)
