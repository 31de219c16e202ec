// `marchland test --debug`, with a client that is not ours. It needs MARCHLAND_BIN.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, test } from 'node:test';
import { Session, listen } from './client.mjs';

const SCRIPT = `extends MarchlandRules
const DAMAGE := 10
class Boar extends Component:
	var hp := 30
	var loot: Dictionary[String, int] = {"tusk": 2}
	func hurt(amount: int) -> void:
		hp -= amount # hurt

func plugin(app: App) -> void:
	app.open_ground(100.0).route("hit", hit) # plugin

func hit(ctx: Ctx, who: Entity, target: Entity, parts: int) -> void:
	# comment
	var boar: Boar = ctx.component(target, Boar) # read
	require(parts >= 0, "too few") # require
	boar.hurt(DAMAGE / parts) # call
	print(boar) # print
# between
func test_hit(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var boar := world.spawn(world.position(ada), Boar.new())
	world.act(ada, "hit", {"target": boar, "parts": 1}) # act
	expect_equal(world.component(boar, Boar).hp, 20) # expect

func test_values() -> void:
	var many := range(20000)
	var odd := {"\\u001b[2J": [Vector2(1, 2), "a\\n\\"<b>\\u009b"]}
	var at := 1
	print("\\u001b[2J")
	breakpoint # keyword

func test_error(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var boar := world.spawn(world.position(ada), Boar.new())
	world.refusal(ada, "hit", {"target": boar, "parts": -1}) # refused
	world.act(ada, "hit", {"target": boar, "parts": 0}) # fails

class Wolf extends Component:
	enum Mood { CALM, ANGRY }
	var mood := Mood.CALM
	var name := ""
	var prey: Entity

func test_pack(world: TestWorld) -> void:
	var ada := world.join("Ada")
	var cells := {Vector2i(3, -4): "den"}
	for at in 10:
		var wolf := Wolf.new()
		wolf.name = "wolf %d" % at
		wolf.mood = Wolf.Mood.ANGRY if at % 2 == 1 else Wolf.Mood.CALM
		wolf.prey = ada
		var it := world.spawn(world.position(ada), wolf) # spawn
		assert(it != ada) # wolf

func test_endless() -> void:
	while true: pass # loop
`;

const game = realpathSync(mkdtempSync(join(tmpdir(), 'marchland-debugger-')));
const main = join(game, 'rules', 'main.gd');
mkdirSync(join(game, 'rules'));
writeFileSync(join(game, 'marchland.toml'), 'name = "hunt"');
writeFileSync(main, SCRIPT);
after(() => rmSync(game, { recursive: true }));

/** @param {string} mark the comment at the end of a line */
const line = (mark) => SCRIPT.split('\n').findIndex((text) => text.endsWith(`# ${mark}`)) + 1;

/**
 * @param {import('node:test').TestContext} context
 * @param {string} filter
 */
async function command(context, filter) {
  const started = await listen(process.env.MARCHLAND_BIN, ['test', filter], game);
  context.after(() => started.child.kill());
  return started;
}

test('it stops at a breakpoint in a handler, reads a component, and steps', async (context) => {
  const session = await new Session(await command(context, 'test_hit')).connect();
  const set = await session.setBreakpoints(main, [line('comment'), line('between')]);
  assert.deepEqual(set.map((it) => [it.verified, it.line]), [[true, line('read')], [false, line('between')]]);
  await session.run('launch');

  const { reason, stack, frames: [handler, caller] } = await session.stopped();
  assert.deepEqual([reason, handler.source.path], ['breakpoint', main]);
  assert.deepEqual(stack, [`hit:${line('read')}`, `test_hit:${line('act')}`]);
  const boar = await session.variables(handler.id, ['Locals', 'target', 'Boar']);
  assert.deepEqual(boar, { hp: '30', loot: '{ "tusk": 2 }' });
  assert.deepEqual(Object.keys(await session.variables(handler.id, ['Locals'])), ['ctx', 'who', 'target', 'parts']);
  assert.deepEqual(await session.variables(handler.id, ['Constants']), { DAMAGE: '10' });
  assert.equal(await session.evaluate('boar.Boar.loot.tusk', caller.id), '2');
  await assert.rejects(session.evaluate('boar'), /there is no variable `boar` here/);

  assert.equal((await session.step('next')).stack[0], `hit:${line('require')}`);
  assert.equal((await session.step('stepIn')).stack[0], `hit:${line('call')}`);
  const inner = await session.step('stepIn');
  assert.deepEqual([inner.reason, inner.stack[0]], ['step', `hurt:${line('hurt')}`]);
  assert.equal((await session.variables(inner.frames[0].id, ['Members'])).hp, '30');
  assert.equal((await session.step('stepOut')).stack[0], `hit:${line('print')}`);
  assert.equal(await session.evaluate('target.Boar.hp'), '20', 'the change is not stored yet');
  assert.deepEqual((await session.step('next')).stack, [`test_hit:${line('expect')}`]);
  assert.equal(await session.evaluate('boar.Boar.hp'), '20');

  assert.equal(await session.finish(), 0);
  const expected = 'Boar { hp: 20, loot: { "tusk": 2 } }\nok     rules/main.gd::test_hit\n1 passed, 0 failed\n';
  assert.equal(session.output, expected);
});

test('the keyword stops, large values have pages, and control characters stay text', async (context) => {
  const session = await new Session(await command(context, 'test_values')).connect();
  await session.run('launch', { stopOnEntry: true });
  assert.deepEqual((await session.stopped()).stack, [`plugin:${line('plugin')}`]);
  const { stack, frames: [{ id }] } = await session.step('continue');
  assert.deepEqual(stack, [`test_values:${line('keyword')}`]);

  const page = { filter: 'indexed', start: 19998, count: 5 };
  assert.deepEqual(await session.variables(id, ['Locals', 'many'], page), { 19998: '19998', 19999: '19999' });
  assert.deepEqual(await session.variables(id, ['Locals', 'many'], { filter: 'named' }), {});
  assert.equal((await session.variables(id, ['Locals', 'many']))['...'], '10000 more');
  assert.equal((await session.client.evaluateRequest({ expression: 'many' })).body.indexedVariables, 20000);
  const odd = await session.variables(id, ['Locals', 'odd', String.raw`"\u{1b}[2J"`]);
  assert.deepEqual(odd, { 0: '(1.0, 2.0)', 1: String.raw`"a\n\"<b>\u{9b}"` });
  assert.deepEqual([await session.evaluate('many[at]'), await session.evaluate('many[-1]')], ['1', '19999']);
  await assert.rejects(session.evaluate('many[20000]'), /`many` has no `20000`/);
  await assert.rejects(session.evaluate('at + 1'), /only paths/);
  await assert.rejects(session.client.variablesRequest({ variablesReference: 999999 }), /earlier stop/);
  await assert.rejects(session.client.customRequest('dance'), /dance/);

  assert.equal(await session.finish(), 0);
  for (const text of [session.output, session.command.printed]) {
    assert.ok(text.includes(String.raw`\u{1b}[2J`) && !text.includes('\x1b'), text);
  }
});

test('it stops at an error, and at a refusal if asked', async (context) => {
  const session = await new Session(await command(context, 'test_error')).connect();
  await session.client.setExceptionBreakpointsRequest({ filters: ['errors', 'refusals'] });
  await session.run();
  const refusal = await session.stopped();
  assert.deepEqual([refusal.text, ...refusal.stack], ['too few', `hit:${line('require')}`,
    `test_error:${line('refused')}`]);
  const error = await session.step('continue');
  assert.deepEqual([error.reason, error.text], ['exception', 'division by zero']);
  assert.deepEqual([error.stack[0], await session.evaluate('parts')], [`hit:${line('call')}`, '0']);
  assert.deepEqual((await session.step('continue')).stack, [`test_error:${line('fails')}`]);
  assert.equal(await session.finish(), 1);
});

test('breakpoints have conditions, hit counts and log messages', async (context) => {
  const session = await new Session(await command(context, 'test_pack')).connect();
  const angry = { line: line('wolf'), condition: 'it.Wolf.mood == Wolf.Mood.ANGRY && it.Wolf.prey == ada' };
  const kept = [
    { ...angry, hitCondition: '% 2' },
    { line: line('spawn'), hitCondition: '>=9', logMessage: '{wolf.name} is {at > 8} {cub} {' },
  ];
  await session.setBreakpoints(main, kept);
  await session.run();
  await session.stopped();
  const expected = {
    at: '3',
    "not (at < 3 or at >= 3.5) and it.Wolf.name != 'wolf 2'": 'true',
    'at <= -1 and cub': 'false',
    'cells[Vector2i(3, -4)] == &"den"': 'true',
    'wolf.prey == null': 'false',
  };
  for (const [text, value] of Object.entries(expected)) assert.equal(await session.evaluate(text), value, text);
  const mistakes = { 'at == "3"': /==.*int.*String/, 'at = 3': /the end of the expression/, '': /an expression/ };
  for (const [text, why] of Object.entries(mistakes)) await assert.rejects(session.evaluate(text), why);

  await session.setBreakpoints(main, [...kept, { line: line('spawn'), condition: 'at == 4 and wolf.age > 1' }]);
  const why = 'cannot evaluate the condition `at == 4 and wolf.age > 1`: `wolf` has no `age`';
  assert.deepEqual([(await session.step('continue')).text, await session.evaluate('at')], [why, '4']);
  await session.setBreakpoints(main, [...kept, { line: line('spawn'), hitCondition: '% 0' }]);
  assert.match((await session.step('continue')).text, /a hit count is a number/);
  await session.setBreakpoints(main, kept);
  await session.step('continue');
  assert.equal(await session.evaluate('at'), '7', 'the other breakpoints have kept their hits');
  assert.equal(await session.finish(), 0);
  const logged = ['"wolf 8" is false', '"wolf 9" is true'].map((it) => `${it} <there is no variable \`cub\` here> {\n`);
  assert.ok(session.output.startsWith(why) && session.output.includes(logged.join('')), session.output);
});

test('a manifest for players refuses the files that have the scripts', () => {
  const run = (/** @type {string[]} */ ...args) => spawnSync(resolve(process.env.MARCHLAND_BIN), args, { cwd: game });
  writeFileSync(join(game, 'base'), 'a program');
  for (const [at, args] of [['publish', '--export'], ['build', '--base', 'base', '--out']].entries()) {
    mkdirSync(join(game, `export${at}`));
    const made = run(...args, `export${at}/rules`);
    assert.ok(made.status === 0 && readFileSync(join(game, `export${at}/rules`)).includes('# between'), made.stderr);
    const refused = run('manifest', `export${at}`, '--out', 'site', '--start', 'rules');
    assert.match(`${refused.stderr}`, /rules has the server's rules/);
  }
});

test('it pauses a running script', async (context) => {
  const session = await new Session(await command(context, 'test_endless')).connect();
  await session.setBreakpoints(main, [line('loop')]);
  await session.run();
  await session.stopped();
  await session.setBreakpoints(main, []);
  await Promise.all([session.client.continueRequest({ threadId: 1 }), session.client.pauseRequest({ threadId: 1 })]);
  const { reason, stack } = await session.stopped();
  assert.deepEqual([reason, stack], ['pause', [`test_endless:${line('loop')}`]]);
});

test('it finishes alone when its client vanishes', async (context) => {
  const session = await new Session(await command(context, 'test_hit')).connect();
  await session.setBreakpoints(main, [line('read'), line('print')]);
  await session.run();
  await session.stopped();
  session.client.stopAdapter();
  assert.equal(await session.command.exit, 0);
});

test('it outlives invalid clients, and binds no breakpoint in another text', async (context) => {
  const started = await command(context, 'test_hit');
  for (const text of ['GET / HTTP/1.1\r\n\r\n', 'Content-Length: 99999999999999\r\n\r\n', '']) {
    await once(connect(started.port, '127.0.0.1').end(text).resume(), 'close');
  }
  const session = await new Session(started).connect();
  const copy = join(game, 'copy', 'rules', 'main.gd');
  mkdirSync(join(copy, '..'), { recursive: true });
  writeFileSync(copy, `\n${SCRIPT}`);
  const [refused] = await session.setBreakpoints(copy, [line('read')]);
  const message = `this file differs from the script that runs; use ${main}`;
  assert.deepEqual([refused.verified, refused.message], [false, message]);
  writeFileSync(copy, SCRIPT.replaceAll('\n', '\r\n').replaceAll('\t', '  '));
  assert.ok((await session.setBreakpoints(copy, [line('read')]))[0].verified);
  await session.setBreakpoints(copy, [line('read'), line('call')]);
  await session.setBreakpoints(main, [line('print')]);
  await session.run();
  assert.equal((await session.stopped()).stack[0], `hit:${line('read')}`);
  writeFileSync(copy, '# edited');
  await session.setBreakpoints(copy, []);
  assert.equal((await session.step('continue')).stack[0], `hit:${line('print')}`);
  await session.client.stop();
  assert.equal(await started.exit, 0);
  assert.match(started.printed, /does not start with a Content-Length.*but the limit is.*1 passed/s);
});
