// `node --test`: reading, finding and drawing levels.

import assert from 'node:assert/strict';
import test from 'node:test';
import { deflateSync } from 'node:zlib';
import { Client } from '../index.js';
import { levelIdOf, readLevel } from '../level-file.js';
import { LevelPicture } from '../level-picture.js';
import { Relief, TILE_PX } from '../level-relief.js';
import { World } from '../world.js';
import { FLOOR, box, edge, levelFile } from './level-builder.mjs';
import { startMock } from './mock.mjs';

const plain = levelFile({ solid: FLOOR });
const side = levelFile({ isSideView: true, solid: edge([0, 90], [90, 90]) });
// A bridge, a pillar that is sunk into the floor, and a wall without thickness.
const bridge = levelFile({
  solid: [...FLOOR, ...box([-12, 3, -12], [-8, 4, -4]), ...box([-6, -0.5, -12], [-4, 9, -10])],
  surface: [-1.95, 0, -16, -1.95, 0, 0, -1.95, 3, -8],
});
const next = (client, what) => new Promise((resolve) => client.on(what, resolve));
const wallsOf = (file, fields) => ({ content_hash: 1, level_id: levelIdOf(file), level: file, ...fields });

/** Enters the mock world, which sends `walls` before its welcome and serves the file `served`. */
async function enter(t, walls, { levels, served } = {}) {
  const { url, world, stop } = await startMock({ bots: 0 });
  Object.assign(world, { walls, level: served });
  const [client, mismatches] = [new Client({ url, name: 'Ada', levels }), []];
  t.after(() => {
    client.leave();
    stop();
  });
  client.on('levelMismatch', (id, reason) => mismatches.push(reason.replace(`the server's level ${id}: `, '')));
  await client.enter();
  return { client, world, mismatches };
}

test('a damaged file is refused with a reason', async () => {
  const spoilt = (write, value, at) => levelFile({ solid: FLOOR }, (payload) => payload[write](value, at));
  for (const [file, message] of [
    [Buffer.from('<html>'), /not a level file/],
    [plain.subarray(0, 20), /truncated/],
    [plain.filter((byte) => byte !== 13), /line ends/],
    [plain.with(8, 3), /version 3, which needs a newer client/],
    [plain.with(23, 255), /it declares \d+ bytes/],
    [plain.with(21, 0), /does not have the \d+ bytes/],
    [plain.subarray(0, 90), /damaged/],
    [plain.with(90, ~plain[90]), /damaged/],
    [spoilt('writeFloatLE', 0, 0), /a setting/],
    [spoilt('writeUInt32LE', 2 ** 32 - 1, 52), /longer than the file/],
    [spoilt('writeFloatLE', NaN, 56), /not finite/],
    [spoilt('writeUInt32LE', 36, 60 + 4 * FLOOR.length), /vertex is missing/],
    [levelFile({ maps: [{ origin: [0, 0], size: [1, 1], heights: [0] }] }), /1 × 1 samples/],
  ]) await assert.rejects(readLevel(file), message);
  assert.throws(() => new Client({ url: 'http://127.0.0.1', name: 'Ada', levels: ['map.level'] }), /not a level file/);
});

test('a level comes from the options, the message or the HTTP port, and a mismatch is reported once', async (t) => {
  const large = wallsOf(plain, { level: undefined });
  for (const [walls, options, isLoaded, mismatch] of [
    [wallsOf(plain), {}, true, /^$/],
    [large, { levels: [bridge, new Uint8Array(plain).buffer] }, true, /^$/],
    [large, { served: plain }, true, /^$/],
    [wallsOf(side), { levels: [bridge] }, true, /^$/],
    [wallsOf(plain), { levels: [bridge] }, true, /^it is not in the option levels$/],
    [wallsOf(plain), { levels: [plain.subarray(0, 90)] }, true, /^the level file is damaged.*$/],
    [large, { served: bridge }, false, /^the file has the id .*not predicted$/],
    [large, {}, false, /^.*404.*not predicted$/],
  ]) {
    const { client, mismatches } = await enter(t, walls, options);
    assert.deepEqual([client.isInLevel, client.currentLevel?.id], [true, isLoaded ? walls.level_id : undefined]);
    client.reconnect();
    await next(client, 'welcome');
    await next(client, 'frame');
    assert.match(mismatches.join('\n'), mismatch);
  }
});

test('a client follows portals and upgrades between 2D maps, 3D levels and side views', async (t) => {
  const tiles = { content_hash: 1, width: 1, height: 1, tile_m: 96, columns: 1, rows: 1, solid: deflateSync('\0') };
  const { client, world: { connections: [connection] } } = await enter(t, tiles);
  const { send } = connection;
  for (const [serial, walls, isInLevel] of [
    [1, wallsOf(plain), true],
    [2, wallsOf(side), true],
    [0, tiles, false],
    [0, wallsOf(plain, { content_hash: 2 }), true],
    [3, { ...tiles, content_hash: 2 }, false],
    [0, wallsOf(plain, { content_hash: 2 }), true],
    [0, { content_hash: 3 }, true],
    [0, wallsOf(bridge, { content_hash: 3 }), true],
    [0, { ...tiles, content_hash: 4 }, false],
  ]) {
    const instance = serial ? { serial, template: `map${serial}` } : undefined;
    send({ walls });
    connection.send = (message) => send(message.frame?.full ? { frame: { ...message.frame, instance } } : message);
    connection.started = false;
    await new Promise((resolve) => client.on('level', (level) => level?.id === walls.level_id && resolve()));
    assert.deepEqual([client.isInLevel, client.currentLevel?.id], [isInLevel, walls.level_id]);
    assert.deepEqual(client.position3d, client.serverPosition3d);
  }
});

test('the height of an entity is interpolated, unless it is teleported', () => {
  const heights = [1, 9].map((metres) => {
    const [world, frame] = [new World(), { leaves: [], enters: [], still: [], looks: [], area_events: [] }];
    world.apply({ ...frame, server_ms: 0, enters: [{ alias: 0, x: 0, y: 0, z: 0 }], motion: new Uint8Array() }, 0);
    const motion = Uint8Array.of(3, 1, 0, 0, 0, 0, 64 * metres, metres >> 2, 0, 0, 0, 0);
    world.apply({ ...frame, server_ms: 50, motion }, 50);
    return world.at(125)[0].y;
  });
  assert.deepEqual(heights, [0.5, 0]);
});

/** The brightness at each place of the 16 m north-west of the origin. */
async function render(file, cut) {
  const pixels = new Relief(await readLevel(file), [-16, -16], 1 / 8, cut).pixels();
  return (x, z) => pixels.subarray(4 * 8 * ((z + 16) * TILE_PX + x + 16)).slice(0, 3).reduce((sum, it) => sum + it, 0);
}

test('a bridge is cut away above the player, and walls are dark', async () => {
  const [under, over] = [await render(bridge, 2), await render(bridge, 6)];
  const ground = under(-14, -8);
  assert.ok(under(-10, -8) < ground && under(-10, -8) > 0.85 * ground, 'only its shadow is left');
  assert.ok(over(-10, -8) > ground + 100);
  assert.ok(under(-5, -11) < ground - 30, 'the pillar is filled');
  assert.equal(under(-2, -8), 62 + 52 + 70);
});

test('a height map is shaded by its slope, also above the cut, and its holes are empty', async () => {
  const heights = Array.from({ length: 17 * 17 }, (_, at) => 4 - Math.abs((at % 17) - 8) / 2).with(2 * 17 + 2, NaN);
  const at = await render(levelFile({ maps: [{ origin: [-16, -16], size: [17, 17], heights }] }), 3);
  assert.ok(at(-12, -8) > at(-4, -8) + 50);
  assert.deepEqual([at(-14, -14), at(-8, -8) > 0], [0, true]);
});

test('an entity is dimmed if the picture shows another floor at its place', async () => {
  const picture = new LevelPicture(await readLevel(bridge));
  const dimmed = (y, isAirborne) => {
    picture.follow(y, isAirborne);
    return [[-10, 0, -8], [-10, 4, -8], [-14, 0, -8]].map((place) => picture.isOnOtherStorey(...place));
  };
  assert.deepEqual(dimmed(0, false), [false, true, false]);
  assert.deepEqual(dimmed(1.3, true), [false, true, false]);
  assert.deepEqual(dimmed(4, false), [true, false, false]);
});

test('a side view has its exact outlines, and its platforms in another stroke', async () => {
  globalThis.Path2D = class {
    points = [];
    moveTo = (...point) => this.points.push(...point);
    lineTo = this.moveTo;
  };
  const strokes = [];
  const context = new Proxy({}, { get: (_, name) => (path) => name === 'stroke' && strokes.push(path.points) });
  const file = levelFile({ isSideView: true, solid: edge([1, 5], [4, 3.5]), oneWay: edge([2, 1], [3, 1]) });
  new LevelPicture(await readLevel(file)).draw(context, { left: 1, top: 0, scale: 20, width: 200, height: 200 });
  assert.deepEqual(strokes, [[0, 100, 60, 70], [20, 23, 40, 23]]);
});
