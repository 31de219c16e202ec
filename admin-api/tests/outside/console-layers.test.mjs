// The npm package and the console's map on a real world of 64 km with a layer. It needs MARCHLAND_BIN and a browser.
// `MARCHLAND_PICTURES` names a folder for screenshots.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '../../../clients/web/index.js';
import { launch } from '../../../clients/web/test/browser.mjs';
import { until } from './cheat.mjs';
import { binary, up } from './cluster.mjs';

const RULES = `extends MarchlandRules

enum Kind { GRASS, ROCK }

class Ground extends Message:
	var kind: Kind
	var ore: int

func plugin(app: App) -> void:
	app.open_ground(64000).route("go", go).route("fill", fill)
	app.layer("ground", Ground).server_only("ore")

func go(ctx: Ctx, who: Entity, to: Vector2) -> void:
	ctx.teleport(who, to)

func fill(ctx: Ctx, _who: Entity, cell: Vector2i) -> void:
	var rock := Ground.new()
	rock.kind = Kind.ROCK
	rock.ore = 99
	ctx.set_cell("ground", cell, rock)
`;
/** On either side of the border between the two regions. */
const ROCKS = [{ x: 31_999, y: 9000 }, { x: 32_000, y: 9001 }];

const folder = mkdtempSync(join(tmpdir(), 'marchland-layers-'));
process.on('exit', () => rmSync(folder, { recursive: true }));
mkdirSync(join(folder, 'rules'));
writeFileSync(join(folder, 'marchland.toml'), 'name = "quarry"\n');
writeFileSync(join(folder, 'rules/main.gd'), RULES);
execFileSync(binary, ['build'], { cwd: folder, stdio: 'inherit' });

const browser = await launch();
const cluster = await up('--grid 2x1', 5500, { program: join(folder, 'target/quarry') });
let client;
try {
  const { schema } = await (await fetch(`${cluster.origin}/play/game.json`)).json();
  client = new Client({ url: cluster.origin, name: 'Ada', schema });
  await client.enter();
  await client.call('go', { to: { x: 31_980, y: 9000 } });
  const isLoaded = () => ROCKS.every((cell) => client.mapLayers.get('ground', cell));
  await new Promise((resolve) => client.on('frame', () => isLoaded() && resolve()));
  for (const cell of ROCKS) {
    await client.call('fill', { cell });
    assert.deepEqual(client.mapLayers.get('ground', cell), { kind: 'ROCK' });
  }

  const picture = async (query) => (await cluster.api(`layers/ground?${query}`)).json();
  const rocksIn = ({ squares, palette, values }) => squares.filter((_, at) => palette[values[at]] === '0801');
  // The node draws its own replicas, and a follower applies an edit after its reply.
  const border = 'min_x=31998&min_z=9000&max_x=32002&max_z=9002';
  await until(async () => rocksIn(await picture(border)).length === ROCKS.length);
  const near = await picture(border);
  assert.deepEqual([near.x, near.z, near.step, near.width, near.regions], [31_998, 9000, 1, 4, [1, 2]]);
  assert.deepEqual([near.squares.length, near.palette.length, rocksIn(near)], [8, 2, [1, 6]], 'the ore is left out');
  const far = await picture('');
  assert.deepEqual([far.step, far.width, far.height], [256, 250, 250]);
  assert.ok(far.squares.includes(35 * 250 + 124) && far.squares.length < 20, 'only explored land is drawn');
  assert.equal((await cluster.api('layers/water')).status, 404);

  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.stack));
  const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
  const screenshot = (name) =>
    process.env.MARCHLAND_PICTURES && page.screenshot({ path: join(process.env.MARCHLAND_PICTURES, name) });
  await page.goto(cluster.link);
  await page.goto(`${cluster.origin}/#/map`);
  await shows('.hint', 'One sample for 256 × 256 cells');
  await screenshot('layer-far.png');
  await page.goto(`${cluster.origin}/#/map?at=31999.5,9000.5,40`);
  await shows('.key', 'ROCK');
  await page.hover('canvas');
  assert.equal(await page.getAttribute('canvas', 'title'), 'Cell 31999, 9000: kind ROCK');
  const history = { kind: 'service_command', name: 'cells.history', target: '', arguments: { cell: ROCKS[0] } };
  await until(async () => {
    const reply = await (await cluster.api('game/calls', { ...history, key: crypto.randomUUID() })).json();
    assert.ok(reply.result, JSON.stringify(reply));
    return reply.result.edits.length > 0;
  });
  await page.click('canvas');
  await shows('.card', /Cell 31999, 9000.*Ada.*ground: .*Grass.* → .*Rock/);
  await screenshot('layer-near.png');
  assert.deepEqual(problems, []);
  console.log('the package and the console showed a layer');
} finally {
  client?.leave();
  await browser.close();
  await cluster.stop();
}
