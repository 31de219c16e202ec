// `marchland replay --failure` against a world with three replicas, also with a debugger that is not ours. It needs
// MARCHLAND_BIN, and the ports above MARCHLAND_BASE_PORT. MARCHLAND_NODES can ask for more than three nodes.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { start } from './client.mjs';

const WORKING = `extends MarchlandRules
class Boar extends Component:
	var hp := 30
	var tusks := 0
class Nest extends Component: pass
class Sting extends Message: pass
class Howl extends Message: pass
class Cave extends Message: pass
class Soil extends Message:
	var depth := 0
class Larder extends Message:
	var hams := 0
class Ham extends Message:
	var weight := 0
class Visit extends Message: pass
class Stock extends Message: pass
class Carve extends Message: pass
class Spoil extends Message: pass
class Steal extends Message: pass

func plugin(app: App) -> void:
	app.open_ground(100.0).assets("content/assets.csv").route("poke", poke).bot(play).on(sting).on(howl)
	app.every_tick(count).each(Boar, graze).on_add(Nest, nest).command("breed", breed).command("ghost", ghost)
	app.template("cave", Cave).on_opened(dig)
	app.serve(visit).serve(spoil).serve(steal).serve(changed).rows(Ham).on_character_export("larder", entry)
	app.service_command("stock", stock).service_command("carve", carve)
	app.route("visit", func(_ctx: Ctx, _who: Entity) -> Forward: return forward(Larder, "inn", Visit.new()))

func play(bot: Bot) -> void:
	bot.act("poke")
	bot.act("visit")

func count(_ctx: Ctx) -> void:
	print("a tick begins") # count

func breed(ctx: Ctx) -> void:
	var boar := Boar.new()
	boar.hp = 41
	var it := ctx.spawn(Vector2(5, 5), boar)
	ctx.after(0.1, it, Sting.new())
	ctx.send(it, Howl.new())

func graze(ctx: Ctx, it: Entity) -> void:
	var boar: Boar = ctx.component(it, Boar)
	print("grazing \\u001b[2J with ", boar.hp)
	boar.hp /= boar.tusks + ONE # graze

func poke(_ctx: Ctx, _who: Entity) -> void: assert(ONE == 1, "no route")
func sting(_ctx: Ctx, _it: Entity, _sting: Sting) -> void: assert(ONE == 1, "no timer")
func howl(_ctx: Ctx, _it: Entity, _howl: Howl) -> void: assert(ONE == 1, "no message")
func dig(_ctx: Ctx, _cave: Cave) -> void: assert(ONE == 1, "no instance")
func ghost(ctx: Ctx) -> void: ctx.spawn(Vector2(6, 6), Nest.new())
func nest(_ctx: Ctx, _it: Entity) -> void: assert(false, "no hook")

func visit(cx: ServiceCtx, _larder: Larder, _visit: Visit) -> void:
	cx.track(cx.caller().id)
	assert(ONE == 1, "no call")

func stock(cx: ServiceCtx, larder: Larder, _stock: Stock) -> void:
	var ham := Ham.new()
	ham.weight = 17
	cx.put_row(0, ham)
	larder.hams += 1
	cx.start_timer("rot", Schedule.after(0.1), Spoil.new())
	cx.send(To.key(Larder, "cellar"), Steal.new())

func carve(cx: ServiceCtx, larder: Larder, _carve: Carve) -> void:
	var ham: Ham = cx.row(Ham, 0)
	var text := "no knife for %d kg at %d by roll %d" % [ham.weight, cx.now() * 1000, cx.random_int(0, 1 << 30)]
	assert(larder.hams == ONE, text) # carve

func spoil(_cx: ServiceCtx, _larder: Larder, _spoil: Spoil) -> void: assert(ONE == 1, "no alarm")
func steal(_cx: ServiceCtx, _larder: Larder, _steal: Steal) -> void: assert(ONE == 1, "no letter")
func changed(_cx: ServiceCtx, _larder: Larder, _event: Marchland.CharacterEvent) -> void: assert(ONE == 1, "no news")
func entry(_cx: ServiceCtx, larder: Larder, _id: CharacterId) -> Larder:
	assert(ONE == 1, "no export")
	return larder
const ONE := 1
`;
const BROKEN = WORKING.replace('ONE := 1', 'ONE := 0');
/** Only there to end a test that hangs. */
const WITHIN_MS = 120_000;

const program = resolve(process.env.MARCHLAND_BIN ?? assert.fail('set MARCHLAND_BIN'));
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'marchland-replay-')));
const [game, desk, readyFile] = ['game', 'desk', 'ready.json'].map((name) => join(folder, name));
const cluster = ['--ready-file', readyFile];
const ready = () => JSON.parse(readFileSync(readyFile, 'utf8'));
const lineOf = (/** @type {string} */ mark) => BROKEN.split('\n').findIndex((line) => line.endsWith(`# ${mark}`)) + 1;
/** @type {import('node:child_process').ChildProcess} */
let up;
/** The failure of `graze`. */
let id = '';
/** That of `carve`. */
let carveId = '';

/**
 * @param {string} path within the game
 * @param {string} text
 */
function write(path, text) {
  mkdirSync(dirname(join(game, path)), { recursive: true });
  writeFileSync(join(game, path), text);
}

/**
 * Runs a command, by default in a folder without the game.
 * @param {string[]} args
 * @returns {Promise<{ code: unknown, text: string }>}
 */
const run = (args, cwd = desk) => new Promise((done) => {
  execFile(program, args, { cwd, timeout: WITHIN_MS }, (error, out, errors) => {
    done({ code: error ? error.code : 0, text: out + errors });
  });
});

/** @param {string[]} args */
async function succeed(args, cwd = desk) {
  const { code, text } = await run(args, cwd);
  assert.equal(code, 0, text);
  return text;
}

/**
 * Waits until a text matches, and returns the first group.
 * @param {RegExp} pattern
 * @param {() => string | Promise<string>} read
 */
async function until(pattern, read) {
  for (const deadline = Date.now() + WITHIN_MS; ; await pause(250)) {
    const text = await read();
    const found = pattern.exec(text);
    if (found) return found[1];
    assert.ok(Date.now() < deadline, `${pattern} is not in: ${text}`);
  }
}

const admin = (/** @type {string[]} */ ...args) => run(['admin', ...cluster, ...args]);
const health = async () => (await admin('health')).text;
const logs = () => globSync(join(game, 'marchland-data/**/node*.log')).map((it) => readFileSync(it, 'utf8')).join('');
const listed = () => succeed(['replay', ...cluster, '--failures']);
const replay = (/** @type {string} */ failure) => succeed(['replay', ...cluster, '--failure', failure]);

/** @param {string} script */
async function publish(script) {
  write('rules/main.gd', script);
  return succeed(['publish', ...cluster, '--yes', '--reason', 'thanks to Ada'], game);
}

/** @param {string} cause */
async function reproduce(cause) {
  const printed = await replay(await until(new RegExp(`^(\\w{8}) .*${cause}`, 'm'), listed));
  assert.match(printed, new RegExp(`^WARN .*${cause}[^]*^Reproduced`, 'm'));
}

/** @param {string[]} options */
async function startWorld(...options) {
  const port = process.env.MARCHLAND_BASE_PORT ?? '6000';
  const size = ['--nodes', process.env.MARCHLAND_NODES ?? '3', '--replicas', '3', '--bots', '2'];
  rmSync(readyFile, { force: true });
  up = spawn(program, ['up', ...size, '--base-port', port, ...cluster, ...options], { cwd: game, stdio: 'ignore' });
  await until(/(true)/, () => `${existsSync(readyFile) || (up.exitCode !== null && assert.fail('up has exited'))}`);
}

before(async () => {
  mkdirSync(desk);
  write('marchland.toml', 'name = "boars"\n');
  write('content/assets.csv', 'id,form\ngold,currency\n');
  write('rules/main.gd', WORKING);
  await startWorld();
});

after(async () => {
  if (up.kill('SIGTERM')) await once(up, 'exit');
  rmSync(folder, { recursive: true });
});

test('a finding has the command that replays its failure', async () => {
  assert.match(await listed(), /No failed ticks are kept/);
  await until(/(larder)/, async () => (await admin('player', 'export', '--id', '1')).text);
  await publish(BROKEN);
  await succeed(['admin', ...cluster, 'call', 'breed']);
  await succeed(['admin', ...cluster, 'instance', 'spawn', 'cave']).catch(() => 'its hook fails');
  id = await until(/graze failed[^]*?`marchland replay --failure (\w{8})`/, health);
  const printed = await replay(id);
  assert.match(printed, new RegExp(`^WARN .*division by zero, in graze \\(rules/main.gd:${lineOf('graze')}\\)`, 'm'));
  assert.ok(printed.includes('grazing \\u{1b}[2J with 41') && !printed.includes('\x1b'), printed);
  assert.equal(printed.match(/a tick begins/g)?.length, 1, 'only the failed tick is shown');
});

test('routes, timers, messages and instances are replayed', async () => {
  for (const cause of ['no route', 'no timer', 'no message', 'no instance']) await reproduce(cause);
});

test("a service's handler is replayed with its rows, its time and its random numbers", async () => {
  await succeed(['admin', ...cluster, 'service', 'call', 'stock', '--on', 'inn']);
  assert.equal((await admin('service', 'call', 'carve', '--on', 'inn')).code, 1);
  // It has failed only once, so it is no finding.
  carveId = await until(/run `marchland replay --failure (\w{8})`.*no knife/, logs);
  const failure = await until(/(no knife for 17 kg at \d+ by roll \d+)/, listed);
  assert.match(await replay(carveId), new RegExp(`in service group [^]*^WARN .*${failure}[^]*^Reproduced`, 'm'));
  for (let call = 0; call < 10; call++) await admin('service', 'call', 'carve', '--on', 'inn');
  assert.deepEqual((await listed()).match(/^\w{8}(?= .*no knife)/gm), [carveId]);
});

test("so are a service's calls, timers, messages and privacy hooks", async () => {
  const call = await until(/no call[^]*?`marchland replay --failure (\w{8})`/, health);
  assert.match(await replay(call), /^WARN .*no call, in visit[^]*^Reproduced/m);
  assert.equal((await admin('player', 'export', '--id', '1')).code, 1);
  // That ends a bot's session. The other one stays for the later tests.
  await succeed(['admin', ...cluster, 'player', 'rename', '--id', '1', '--to', 'Ada', '--reason', 'test']);
  for (const cause of ['no alarm', 'no letter', 'no export', 'no news']) await reproduce(cause);
});

test('the finding about kept messages has a command', async () => {
  const printed = await replay(await until(/failed on them[^]*?`marchland replay --failure (\w{8})`/, health));
  assert.match(printed, /^WARN .*\(rules\/main.gd:\d+\)[^]*^WARN +\w+ is kept for an operator[^]*^Reproduced/m);
});

test('operators get the error with its line, and a failure has one ID', async () => {
  /** @param {string} cause */
  const error = (cause) => new RegExp(`(the script has an error: .*${cause} \\(rules/main.gd:\\d+)`);
  assert.match((await admin('service', 'call', 'carve', '--on', 'inn')).text, error('in carve'));
  for (const cause of ['no message, in howl', 'no letter, in steal']) {
    await until(error(cause), async () => (await admin('message', 'list')).text);
  }
  await until(error('no timer, in sting'), health);
  const all = await listed();
  for (const cause of ['no message', 'no letter', 'no alarm']) assert.equal(all.split(cause).length, 2, all);
  assert.doesNotMatch(all, /the script has an error/);
});

test('after a publish of only comments, a failure has the new lines, and players get none of the text', async () => {
  const commented = `# A secret.\n\n${BROKEN}`;
  assert.match(await publish(commented), /^only comments, layout or unused files differ/m);
  assert.doesNotMatch(await succeed(['publish', ...cluster, '--list']), /<id:/);
  const moved = await until(new RegExp(`^(\\w{8}) .*in graze \\(rules/main.gd:${lineOf('graze') + 2}\\)`, 'm'), listed);
  const session = await start(program, ['replay', ...cluster, '--failure', moved], desk);
  const script = join(desk, 'target', `failure-${moved}`, 'rules', 'main.gd');
  assert.equal(readFileSync(script, 'utf8'), commented);
  await session.setBreakpoints(script, [{ line: lineOf('graze') + 2, condition: 'boar.hp == 41' }]);
  await session.client.setExceptionBreakpointsRequest({ filters: [] });
  await session.run();
  assert.deepEqual((await session.stopped()).stack, [`graze:${lineOf('graze') + 2}`]);
  assert.equal(await session.finish(), 0, session.command.printed);

  const page = async (/** @type {string} */ path) => (await fetch(`${ready().nodes[0].http}/${path}`)).text();
  assert.match(await page('play/game.json'), /poke/);
  for (const path of ['play/game.json', 'play/map.json', 'play/rules.pack', 'play/level/rules.pack', 'status.json']) {
    assert.doesNotMatch(await page(path), /A secret|tusks/, path);
  }
});

test('two publishes later, a debugger stops in the script of that time', async () => {
  await publish(`# Every line has moved.\n${WORKING.replace('hp := 30', 'hp := 35')}`);
  await publish(`${WORKING.replace('app.template', 'app.layer("soil", Soil).generate(erode)\n\tapp.template')}
func erode(chunk: MarchlandChunk) -> void: assert(chunk.cells.position != Vector2i(32, 0), "no generator")
`);
  const session = await start(program, ['replay', ...cluster, '--failure', id], game);
  const [today] = await session.setBreakpoints(join(game, 'rules/main.gd'), [lineOf('graze')]);
  const script = /use (.*main\.gd)$/.exec(today.message)?.[1] ?? assert.fail(JSON.stringify(today));
  assert.equal(readFileSync(script, 'utf8'), BROKEN);
  await session.setBreakpoints(script, [lineOf('count'), lineOf('graze')]);
  // Other handlers fail in the same tick.
  await session.client.setExceptionBreakpointsRequest({ filters: [] });
  await session.run();
  assert.deepEqual((await session.stopped()).stack, [`count:${lineOf('count')}`]);
  const { reason, stack, frames } = await session.step('continue');
  assert.deepEqual([reason, stack, frames[0].source.path], ['breakpoint', [`graze:${lineOf('graze')}`], script]);
  assert.deepEqual(await session.variables(frames[0].id, ['Locals', 'boar']), { hp: '41', tusks: '0' });
  assert.equal(await session.finish(), 0, session.command.printed);
  assert.match(session.output, /Reproduced/);
});

test("it also stops in a service's handler", async () => {
  const session = await start(program, ['replay', ...cluster, '--failure', carveId], desk);
  await session.setBreakpoints(join(desk, `target/failure-${carveId}/rules/main.gd`), [lineOf('carve')]);
  await session.client.setExceptionBreakpointsRequest({ filters: [] });
  await session.run();
  const { stack, frames } = await session.stopped();
  assert.deepEqual(stack, [`carve:${lineOf('carve')}`]);
  assert.deepEqual(await session.variables(frames[0].id, ['Locals', 'ham']), { weight: '17' });
  assert.equal(await session.finish(), 0, session.command.printed);
});

test('a generator is replayed, although no handler has called it', async () => {
  const printed = await replay(await until(/no generator[^]*?`marchland replay --failure (\w{8})`/, health));
  assert.match(printed, /^WARN +layer "soil" cannot generate .*no generator, in erode[^]*^Reproduced/m);
});

test('failures outlast the nodes, and a later one starts from a checkpoint', async () => {
  for (const [at, { pid }] of ready().nodes.entries()) {
    process.kill(pid, 'SIGTERM');
    await until(/(true)/, async () => `${ready().nodes[at].pid !== pid && !/down|missing/.test(await health())}`);
  }
  await replay(id);
  await replay(carveId);
  const call = async () => (await admin('call', 'ghost')).text;
  await until(/(the script has an error: .*no hook, in nest \(rules\/main.gd:\d+\))/, call);
  await reproduce('no hook');
});

test('it needs the admin role and is audited, and an unknown failure is explained', async () => {
  const audit = await succeed(['admin', ...cluster, 'operation', 'list', '--lookups']);
  assert.match(audit, new RegExp(`the tick of failure ${id}`));
  const { authority, admin_token: token, nodes } = ready();
  await succeed(['certs', 'operator', '--name', 'gm', '--role', 'game-master', '--authority', dirname(authority),
    '--out', 'gm']);
  writeFileSync(join(desk, 'token'), token, { mode: 0o600 });
  const refused = await run(['replay', '--failure', id, '--endpoint', nodes[0].grpc, '--authority', authority,
    '--certificate', 'gm.pem', '--key', 'gm.key', '--token-file', 'token']);
  assert.deepEqual([refused.code, /replaying a failure requires the admin role/.test(refused.text)], [1, true]);
  const gone = await run(['replay', ...cluster, '--failure', '0000abcd']);
  assert.deepEqual([gone.code, /no node has its tick any more/.test(gone.text)], [1, true]);
});

test('a published world gets the comments that have changed while it was stopped', async () => {
  const published = readFileSync(join(game, 'rules/main.gd'), 'utf8');
  up.kill('SIGINT');
  await once(up, 'exit');
  write('rules/main.gd', `# Only a comment.\n${published}`);
  await startWorld('--upgrade');
  await until(/(has these files already)/, async () => (await run(['publish', ...cluster, '--dry-run'], game)).text);
});
