// A game in GDScript with something of everything that the inspector shows, for its test and its benchmark.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { binary } from './cluster.mjs';

const RULES = `extends MarchlandRules

enum Mood { CALM, ON_EDGE }

class Loot extends Message:
	var asset: String
	var chance: float

class Monster extends Component:
	var level: int

class Boar extends Monster:
	var mood: Mood
	var home: Vector2
	var loot: Array[Loot]
	var threat: Dictionary[String, int]

class Health extends Component:
	var left: int = 30

class Notice extends Component:
	var text: String
	var marks: Dictionary[String, int]
	var reader: Entity

class Runner extends Component:
	var east: bool
	var stamina := INF

class Clock extends Component:
	const SEEN_BY := SeenBy.OWNER
	var ticks: int

class Weather extends RegionResource:
	var rain: bool
	var herds: int = 7

class Heal extends Message:
	var amount: int

class Sharpness extends Message:
	var edge: int = 5

class Board extends Message:
	var posted: int

class Post extends Message:
	var text: String
	var copies: int

class Den extends Message:
	var boars: int

func plugin(app: App) -> void:
	app.open_ground(400).maps("content").assets("content/assets.csv").item_data(Sharpness, ["tusk"])
	app.every_character(Clock).every_tick(tick).on(heal).rows(Post).serve(expire).service_command("post", post)
	app.command("herd", herd).command("notice", notice).command("runners", runners).command("donate", donate)
	app.character_command("cheer", func(_ctx: Ctx, _who: Entity) -> void: pass)
	app.route("visit", visit).serve(keep).standbys(1).instance_limits(4, 4)
	app.template("den", Den).persistent().on_opened(fill)

func boar(ctx: Ctx, at: Vector2, level: int) -> Entity:
	var it := Boar.new()
	it.level = level
	it.mood = Mood.ON_EDGE if level % 4 == 0 else Mood.CALM
	it.home = at
	var loot := Loot.new()
	loot.asset = "tusk"
	loot.chance = 0.25
	it.loot.append(loot)
	it.threat["Ada"] = level
	var health := Health.new()
	health.left = level % 30 + 1
	var entity := ctx.spawn(at, [it, health])
	ctx.start_timer(entity, "regrowth", Schedule.every(3600), Heal.new())
	return entity

func herd(ctx: Ctx, first: int, count: int, x: float, z: float, spacing: float) -> void:
	for n in range(first, first + count):
		var entity := boar(ctx, Vector2(x + n % 8 * spacing, z + (n >> 3) % 40 * spacing), n)
		if n == 12:
			ctx.mint(entity, {"gold": 40, "tusk": 1}, "spawn")
	var weather: Weather = ctx.resource(Weather)
	weather.herds += 1

func notice(ctx: Ctx, text: String) -> void:
	var it := Notice.new()
	it.text = text
	it.marks[text] = 9223372036854775807
	ctx.start_timer(ctx.spawn(Vector2(100, 300), it), text, Schedule.after(3600), Heal.new())

func runners(ctx: Ctx, count: int) -> void:
	for n in count:
		ctx.spawn(Vector2(160 + n * 2, 350), Runner.new())

func donate(ctx: Ctx) -> void:
	var giver := boar(ctx, Vector2(20, 380), 1001)
	ctx.mint(giver, {"gold": 9}, "spawn")
	ctx.send(To.key(Board, "town"), Den.new().enclose(giver, {"gold": 9}))

func tick(ctx: Ctx) -> void:
	for who in ctx.all(Clock):
		var clock: Clock = ctx.component(who, Clock)
		clock.ticks += 1
		ctx.start_timer(who, "idle", Schedule.after(60), Heal.new())
	for entity in ctx.all(Runner):
		var runner: Runner = ctx.component(entity, Runner)
		var x := ctx.position(entity).x
		if absf(x - 200) > 20:
			runner.east = x < 200
		ctx.walk(entity, Vector2(1 if runner.east else -1, 0))

func heal(_ctx: Ctx, _entity: Entity, _heal: Heal) -> void:
	pass

func visit(ctx: Ctx, who: Entity) -> void:
	ctx.travel(who, "cellar")

func fill(ctx: Ctx, den: Den) -> void:
	for n in den.boars:
		boar(ctx, Vector2(5 + n, 5), 500 + n)

func post(cx: ServiceCtx, board: Board, message: Post) -> void:
	for _copy in message.copies:
		board.posted += 1
		cx.put_row(board.posted, message)
	cx.start_timer("cleanup", Schedule.after(7200), Heal.new())

func expire(_cx: ServiceCtx, _board: Board, _heal: Heal) -> void:
	pass

func keep(cx: ServiceCtx, _board: Board, _den: Den) -> void:
	cx.transfer(ENCLOSED, "donations", {"gold": 9}, "gift")
`;

const CELLAR = `<map version="1.10" orientation="orthogonal" width="2" height="2" tilewidth="16" tileheight="16">
 <tileset firstgid="1" name="floor" tilewidth="16" tileheight="16" tilecount="1" columns="1"><tile id="0"/></tileset>
 <layer id="1" name="ground" width="2" height="2"><data encoding="csv">1,1,1,1</data></layer>
 <objectgroup id="2" name="spawn"><object id="1" x="16" y="16"><point/></object></objectgroup>
</map>`;

/** Builds the game, and returns the path of its server. */
export function buildHunt() {
  const folder = mkdtempSync(join(tmpdir(), 'marchland-hunt-'));
  process.on('exit', () => rmSync(folder, { recursive: true }));
  const files = {
    'marchland.toml': 'name = "hunt"\n',
    'rules/main.gd': RULES,
    'content/assets.csv': 'id,form\ngold,currency\ntusk,unique\n',
    'content/cellar.tmx': CELLAR,
  };
  for (const name of ['rules', 'content']) mkdirSync(join(folder, name));
  for (const [path, text] of Object.entries(files)) writeFileSync(join(folder, path), text);
  execFileSync(binary, ['build'], { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] });
  return join(folder, 'target/hunt');
}

/** Runs one of the game's commands in a region. */
export async function command({ api }, region, name, values = {}) {
  const response = await api('calls', { command: name, region, arguments: values });
  if (!response.ok) throw new Error(`${name} failed: ${await response.text()}`);
}
