// `node --test`: what frames make of the client's layers, and their colours.

import assert from 'node:assert/strict';
import test from 'node:test';
import { ChunkStore } from '../chunks.js';
import { Client } from '../index.js';
import { swatchOf } from '../layer-colours.js';
import { GROUND, LayeredWorld, SCHEMA, SOIL, change, chunk, ground, layout } from './layered-world.mjs';
import { startMock } from './mock.mjs';

const uniform = (x, z, kind, version, layer = GROUND) => chunk(x, z, layer, () => ground(kind), { version });

/** `apply` returns the news, in words. */
function storeWith(grid) {
  const store = new ChunkStore();
  const apply = (layers, isFull) => {
    store.apply(layers && { chunks: [], changes: [], ...layers }, isFull);
    const lines = [];
    for (let news; (news = store.takeNews());) {
      const { x, y } = news.cell ?? news.cells;
      lines.push(`${news.what} ${news.layer} ${x} ${y}`);
    }
    return lines;
  };
  apply({ layout: layout(grid) });
  return { store, apply };
}

async function enter(t) {
  const { url, world, stop } = await startMock({ world: new LayeredWorld() });
  const client = new Client({ url, name: 'Ada', schema: SCHEMA });
  t.after(() => {
    client.leave();
    stop();
  });
  await client.enter();
  return { client, world };
}

test('indexes of every width are unpacked', () => {
  const { store, apply } = storeWith({ side: 32 });
  for (const count of [1, 2, 3, 5, 17, 257]) {
    const valueAt = (x, z) => ground('SAND', (x + 32 * z) % count);
    apply({ chunks: [chunk(-1, 2, GROUND, valueAt, { side: 32 })] });
    for (const cell of [[-32, 64], [-7, 70], [-1, 95]]) {
      assert.deepEqual(store.valueAt('ground', ...cell), valueAt(...cell), `${count} values`);
    }
  }
  assert.equal(chunk(0, 0, GROUND, (x) => ground('SAND', x % 3)).indexes[0], 0b00_10_01_00);
});

test('an older version never replaces a newer one', () => {
  const { store, apply } = storeWith();
  const cell = { x: -1, y: 2 };
  const first = apply({ chunks: [uniform(-1, 0, 'GRASS', 5)], changes: [change(cell, ground('ROCK'), 6)] });
  assert.deepEqual(first, ['chunk ground -16 0', 'cell ground -1 2']);
  assert.deepEqual(apply({ chunks: [uniform(-1, 0, 'SAND', 5)], changes: [change(cell, ground('SAND'), 6)] }), []);
  assert.throws(() => apply({ changes: [change(cell, ground('SAND'), 8)] }), /plot \(-1, 0\) was missed/);
  assert.deepEqual(store.valueAt('ground', -1, 2), ground('ROCK'));
  assert.deepEqual(apply({ chunks: [uniform(-1, 0, 'GRASS', 9)] }), ['cell ground -1 2']);
  assert.deepEqual(apply({ window: { x: -1, z: 0, width: 1, height: 1 } }), []);
  assert.deepEqual(apply({ window: { x: -3, z: 0, width: 2, height: 1 } }), ['chunkUnloaded ground -16 0']);
  assert.equal(store.valueAt('ground', -1, 2), undefined);
});

test('a publish keeps the cells, and another map does not', () => {
  const { store, apply } = storeWith();
  apply({ chunks: [uniform(0, 0, 'ROCK', 9)] });
  assert.deepEqual(apply({ layout: layout({ revision: 2 }) }, true), []);
  apply({ chunks: [uniform(0, 0, 'SAND', 1)] });
  assert.deepEqual(store.valueAt('ground', 0, 0), ground('SAND'));
  assert.deepEqual(apply({ layout: layout({ id: 2, revision: 2 }) }), ['chunkUnloaded ground 0 0']);
  assert.equal(store.cellM, 1);
  apply(undefined, true);
  assert.equal(store.cellM, 0);
});

test('a publish that adds or removes a layer keeps the cells of the others', () => {
  const { store, apply } = storeWith();
  apply({ chunks: [uniform(0, 0, 'ROCK', 9), uniform(0, 0, 'GRASS', 1, SOIL), uniform(0, 0, 'GRASS', 1, 0)] });
  const withFog = layout({ revision: 2 });
  withFog.layers.push({ code: 99, name: 'fog' });
  assert.deepEqual(apply({ layout: withFog }), []);
  assert.equal(store.blocksAt(0, 0), -1);
  assert.deepEqual(apply({ chunks: [uniform(0, 0, 'GRASS', 1, 99)] }), ['chunk fog 0 0']);
  assert.deepEqual(apply({ layout: layout({ revision: 3 }) }), ['chunkUnloaded fog 0 0']);
  assert.deepEqual([store.valueAt('ground', 0, 0), store.blocksAt(0, 0)], [ground('ROCK'), ground('ROCK').blocks]);
});

test('a mask is known once all layers have arrived', () => {
  const { store, apply } = storeWith();
  apply({ chunks: [uniform(0, -1, 'GRASS', 1), uniform(0, -1, 'GRASS', 1, SOIL)] });
  assert.equal(store.blocksAt(0, -1), -1);
  assert.deepEqual(apply({ chunks: [uniform(0, -1, 'DEEP_WATER', 1, 0)] }), []);
  const before = store.blocksRevision;
  apply({ changes: [change({ x: 0, y: -1 }, ground('SAND'), 2)] });
  assert.deepEqual([store.blocksAt(0, -1), store.blocksRevision], [2, before]);
  apply({ changes: [change({ x: 0, y: -1 }, ground('ROCK'), 3)] });
  assert.deepEqual([store.blocksAt(0, -1), store.blocksRevision], [3, before + 1]);
});

test('malformed layers are refused', () => {
  const { apply } = storeWith();
  for (const grid of [{ side: 0 }, { side: 3 }, { side: 64 }, { cell_m: NaN }]) {
    assert.throws(() => apply({ layout: layout(grid) }), /the grid has/);
  }
  const stripes = chunk(0, 0, GROUND, (x) => ground('SAND', x % 4));
  for (const [values, cause] of [[3, /the index 3/], [2, /64 bytes/], [0, /64 bytes/]]) {
    assert.throws(() => apply({ chunks: [{ ...stripes, palette: stripes.palette.slice(0, values) }] }), cause);
  }
  assert.throws(() => apply({ chunks: [{ ...stripes, layer: 9 }] }), /unknown layer 9/);
  const outside = { ...change({ x: 0, y: 0 }, ground('SAND'), 2), cells: [{ index: 256, ...ground('SAND') }] };
  assert.throws(() => apply({ chunks: [stripes], changes: [outside] }), /no cell 256/);
});

test('a change precedes its reply, and one during a lost connection is reported', async (t) => {
  const { client, world } = await enter(t);
  const { mapLayers } = client;
  const cell = mapLayers.cellAt({ x: 43.9, y: 47 });
  assert.deepEqual([mapLayers.cellCenter(cell), mapLayers.get('soil', cell)], [{ x: 43.5, y: 47.5 }, { tilled: true }]);
  assert.throws(() => mapLayers.get('water', cell), /no layer water/);
  assert.throws(() => mapLayers.get('soil', { x: 43.9, y: 47 }), /cellAt/);

  const changes = [];
  client.onCell('ground', (at, value) => changes.push([at, value.kind]));
  await client.call('fill', { cell, kind: 'ROCK' });
  assert.deepEqual([changes, mapLayers.isBlocked(cell)], [[[cell, 'ROCK']], true]);

  client.reconnect();
  world.set(cell, 'SAND');
  await client.call('purse.drop');
  assert.deepEqual([changes.slice(1), mapLayers.isBlocked(cell)], [[[cell, 'SAND']], false]);

  const unloaded = [];
  client.on('chunkUnloaded', (layer, cells) => layer === 'soil' && unloaded.push(cells));
  const loaded = mapLayers.chunks('soil');
  client.leave();
  assert.deepEqual([unloaded, unloaded[0]], [loaded, { x: 16, y: 32, width: 16, height: 16 }]);
  assert.equal(mapLayers.get('ground', cell), undefined);
});

test('a cell that a patch has moved is not read', async (t) => {
  const { client, world } = await enter(t);
  // Field 19000 lists the shapes that can read it.
  const moved = chunk(0, 0, GROUND, () => ({ shown: Uint8Array.fromHex('c2a30904060000000801'), blocks: 0 }));
  world.nextLayers = { layout: layout({ id: 2 }), chunks: [moved, { ...moved, layer: SOIL }] };
  await new Promise((resolve) => client.on('chunk', resolve));
  const outdated = t.mock.fn();
  client.on('updateRequired', outdated);
  assert.deepEqual(client.mapLayers.get('soil', { x: 0, y: 0 }), { tilled: true });
  assert.deepEqual([client.mapLayers.get('ground', { x: 0, y: 0 }), outdated.mock.callCount()], [undefined, 1]);
});

test('a value has the colour of its material, and an empty one has none', () => {
  assert.deepEqual(swatchOf(SCHEMA, 'Ground', { kind: 'GRASS', height: 3 }), { name: 'GRASS', colour: '#79ad5c' });
  assert.equal(swatchOf(SCHEMA, 'Ground', { kind: 'DEEP_WATER' }).colour, '#3b6fa8');
  assert.equal(swatchOf(SCHEMA, 'Soil', { tilled: false }), undefined);
  assert.equal(swatchOf(SCHEMA, 'Shape', { kind: 'Point', value: {} }), undefined);
  const fields = [...SCHEMA.types.Ground.fields, { name: 'floor', number: 3, type: 'bool' }];
  const floored = { types: { ...SCHEMA.types, Ground: { kind: 'struct', fields } } };
  assert.match(swatchOf(floored, 'Ground', { kind: 'GRASS', floor: true }).colour, /#b98a55 75%/);
  const [one, two] = ['n1', 'n2'].map((name) => swatchOf(SCHEMA, 'Score', { name, gold: 0 }));
  assert.deepEqual([one.name, two.name, one.colour === two.colour], ['name n1', 'name n2', false]);
});
