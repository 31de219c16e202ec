// `node --test`: prediction among the cells of layers.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { ChunkStore } from '../chunks.js';
import { NO_WALLS, OpenGround, TileGround, distance } from '../ground.js';
import { Prediction } from '../prediction.js';
import { Trip } from '../trip.js';

const BOAT = 4;
/** Land, water, a ford and rock. A solid tile is `T`, and counts as land. */
const LETTERS = '.~=#';
const palette = [BOAT, 2, 0, 0xffff].map((blocks) => ({ shown: new Uint8Array(), blocks }));

/** Sends the plots that overlap a rectangle to a store, as their next version. */
function load(store, cellM, [low, high], letterAt) {
  const side = cellM > 1 ? 16 : 32;
  const [first, last] = [low, high].map((corner) => corner.map((part) => Math.floor(part / cellM / side)));
  const chunks = [];
  for (let z = first[1]; z <= last[1]; z++) {
    for (let x = first[0]; x <= last[0]; x++) {
      const indexes = new Uint8Array((side * side) / 4);
      for (let at = 0; at < side * side; at++) {
        const letter = letterAt(x * side + (at % side), z * side + Math.floor(at / side));
        indexes[at >> 2] |= Math.max(LETTERS.indexOf(letter), 0) << (2 * (at & 3));
      }
      chunks.push({ x, z, layer: 1, version: store.blocksRevision + 1, palette, indexes });
    }
  }
  const layout = { id: 1, revision: 1, cell_m: Math.fround(cellM), side, layers: [{ code: 1, name: 'ground' }] };
  store.apply({ layout, chunks, changes: [] });
}

function predictionAt([x, z], ground, gait = {}) {
  const prediction = Object.assign(new Prediction(ground, 5), { chunks: new ChunkStore() });
  prediction.reconcile({ x, z, move_seq: 0, gait: { speed: 5, ...gait } });
  return prediction;
}

function walk(prediction, direction, seconds) {
  for (let step = 0; step < 20 * seconds; step++) prediction.move(step + 1, direction, 50);
  return prediction.position;
}

const assertNear = (found, expected) => assert.ok(distance(found, expected) < 0.02, `${found} is not ${expected}`);

const vectors = new URL('../../../region-node/core/tests/cell-steps.json', import.meta.url);
const courses = JSON.parse(readFileSync(vectors, 'utf8'), (_, it) => (typeof it === 'number' ? Math.fround(it) : it));
assert.ok(courses.length > 0);

for (const { name, first, tiles, bounds, cell_m, pattern, walls, mover, speed, start, steps } of courses) {
  test(`every step has the server's bits: ${name}`, () => {
    const letterAt = (x, z) => pattern[z & 7][x & 7];
    const tileGround = () => new TileGround({
      width: tiles, height: tiles, tile_m: cell_m, first_column: first[0], first_row: first[1],
      solid: Array.from({ length: tiles ** 2 }, (_, at) =>
        letterAt(first[0] + (at % tiles), first[1] + Math.floor(at / tiles)) === 'T'),
    });
    const sideM = bounds[1][0];
    const oneTile = new TileGround({ width: 1, height: 1, tile_m: sideM, solid: [0] });
    for (const ground of tiles ? [tileGround()] : [new OpenGround(sideM), oneTile]) {
      const prediction = predictionAt(start, ground);
      const low = start.map((part, axis) => Math.max(part - 40, bounds[0][axis] + 0.1));
      const high = start.map((part, axis) => Math.min(part + 40, bounds[1][axis] - 0.1));
      load(prediction.chunks, cell_m, [low, high], letterAt);
      prediction.obstacles = walls.map(([[x, y], [width, depth]]) =>
        ({ min: { x: x - width / 2, y: y - depth / 2 }, max: { x: x + width / 2, y: y + depth / 2 } }));
      let [x, z] = start;
      for (const [index, [east, south, ms, ...end]] of steps.entries()) {
        const gait = { speed, mover, dash_x: east, dash_z: south, dash_left_ms: ms === 0 ? 50 : 0 };
        prediction.reconcile({ x, z, move_seq: index + 1, move_left_ms: 0, gait });
        if (ms > 0) prediction.move(index + 1, [east, south], ms);
        assert.deepEqual({ index, end: prediction.position }, { index, end });
        [x, z] = end;
      }
    }
  });
}

test('a walker stops at a wall and passes a gap of one cell, also 64 km from the origin', () => {
  for (const [wall, ground] of [[16, new OpenGround(64_000)], [63_984, new OpenGround(64_000)], [16, NO_WALLS]]) {
    const ends = [0, 1].map((row) => {
      const prediction = predictionAt([wall - 2, wall + row + 0.5], ground);
      load(prediction.chunks, 1, [[wall, wall], [wall, wall]], (x, z) => (x === wall && z !== wall ? '#' : '.'));
      return walk(prediction, [1, 0], 1);
    });
    assertNear(ends[0], [wall + 3, wall + 0.5]);
    assertNear(ends[1], [wall - 0.3, wall + 1.5]);
  }
});

test('a boat stays on water, a walker on land, and both in the chunks that have arrived', () => {
  const endOf = (start, direction, mover) => {
    const prediction = predictionAt(start, new OpenGround(100), { mover });
    load(prediction.chunks, 1, [[0, 0], [0, 0]], (x) => (x >= 20 ? '~' : '.'));
    return walk(prediction, direction, 3);
  };
  assertNear(endOf([25, 5], [-1, 0], BOAT), [20.3, 5]);
  assertNear(endOf([15, 5], [1, 0], 0), [19.7, 5]);
  assertNear(endOf([25, 5], [1, 0], BOAT), [31.7, 5]);
});

test('a trip waits for its chunks, and goes around each wall that is built in its way', () => {
  const prediction = predictionAt([31.5, 5.5], new OpenGround(64));
  const outcomes = [];
  const trip = new Trip({ x: 50.5, y: 5.5 }, 0, (arrived) => outcomes.push(arrived));
  const follow = (moves) => {
    for (let move = 0; move < moves && outcomes.length === 0; move++) {
      const leg = trip.nextLeg(prediction);
      const direction = leg?.map((part) => part / Math.max(Math.hypot(...leg), 0.25)) ?? [0, 0];
      prediction.position = prediction.advance(prediction.position, direction, 50);
    }
  };
  const build = (isWall) => load(prediction.chunks, 1, [[0, 0], [63, 31]], (x, z) => (isWall(x, z) ? '#' : '.'));
  load(prediction.chunks, 1, [[0, 0], [0, 0]], () => '.');
  follow(40);
  assert.deepEqual(outcomes, []);
  build(() => false);
  follow(10);
  build((x, z) => x === 40 && z !== 20);
  follow(60);
  build((x, z) => x === 40 && z !== 1);
  follow(400);
  assert.deepEqual(outcomes, [true]);
});
