// `node --test`: gaits, obstacles and trips against a model of a region, in virtual time.

import assert from 'node:assert/strict';
import test from 'node:test';
import { OpenGround, TileGround, distance } from '../ground.js';
import { walkAmong } from '../obstacles.js';
import { Walker } from '../walker.js';

const DELAY_MS = 75;
let now = 0;
performance.now = () => now;

const draw = (rows, tile_m) => new TileGround({
  width: rows[0].length, height: rows.length, tile_m, solid: [...rows.join('')].map((tile) => tile === '#'),
});
const box = (x, z, width, depth) =>
  ({ x: 64 * x + 32 * width, z: 64 * z + 32 * depth, half_x: 32 * width, half_z: 32 * depth });

/** A walker, its session, the link and the region. */
class Scene {
  state = 'playing';
  ackMs = 2 * DELAY_MS + 50;
  self = { x: 1, z: 1, move_seq: 0, move_left_ms: 0, gait: { speed: 5, dash_x: 16, dash_z: 0, dash_left_ms: 0 } };
  appliedSeq = 0;
  stallsUntil = 0;
  #seq = 0;
  #queue = [];
  #link = [];

  constructor(ground = new OpenGround(100_000)) {
    this.walker = new Walker(ground);
    this.prediction = this.walker.prediction;
    this.play(200);
    this.longestQueue = this.longestStepM = 0;
  }

  input(input) {
    const seq = ++this.#seq;
    this.#send(() => this.#queue.push({ seq, ...input }));
    return seq;
  }

  play(ms) {
    for (const end = now + ms; now < end; ) {
      const before = Object.values(this.walker.position);
      now += 5;
      while (this.#link[0]?.due <= now) this.#link.shift().arrive();
      if (now % 50 === 0) this.#tick();
      if (now % 50 === 10) this.walker.step(this, 100);
      this.longestStepM = Math.max(this.longestStepM, distance(before, Object.values(this.walker.position)));
    }
  }

  async travel([x, y], arrives, endsAt = [x, y], meanwhile = () => {}) {
    const trip = this.walker.walkTo({ x, y }, 0);
    this.play(500);
    meanwhile();
    for (let second = 0; second < 200 && this.walker.trip; second++) this.play(1000);
    this.play(500);
    assert.equal(this.walker.trip, undefined);
    assert.ok(distance([this.self.x, this.self.z], endsAt) < 0.3, `it ends at ${this.self.x}, ${this.self.z}`);
    assert.deepEqual([await trip, this.prediction.corrections], [arrives, 0]);
  }

  #send(arrive) {
    this.#link.push({ due: Math.max(now + DELAY_MS, this.stallsUntil), arrive });
  }

  #tick() {
    const { self, self: { gait }, prediction: { ground, obstacles } } = this;
    const walk = (x, z, by) => ([self.x, self.z] = walkAmong(ground, obstacles, [self.x, self.z], [x * by, z * by]));
    this.longestQueue = Math.max(this.longestQueue, this.#queue.length);
    const appliedSeq = this.#queue.at(-1)?.seq ?? self.move_seq;
    const dashMs = Math.min(50, gait.dash_left_ms);
    gait.dash_left_ms -= dashMs;
    walk(gait.dash_x, gait.dash_z, dashMs / 1000);
    for (let budgetMs = dashMs > 0 ? 0 : 50; budgetMs > 0 && this.#queue.length > 0; ) {
      const [input] = this.#queue;
      const ms = Math.min(budgetMs, input.duration_ms);
      walk(input.move.x, input.move.z, (gait.speed * ms) / 1000);
      budgetMs -= ms;
      input.duration_ms -= ms;
      [self.move_seq, self.move_left_ms] = [input.seq, input.duration_ms];
      if (input.duration_ms === 0) this.#queue.shift();
    }
    const frame = structuredClone({ self });
    this.#send(() => (this.appliedSeq = appliedSeq));
    this.#send(() => this.walker.apply(frame));
  }
}

test('a change of speed costs one correction', () => {
  const scene = new Scene();
  scene.walker.walk({ x: 1, y: 0 });
  for (const speed of [5, 8, 0, 50, 2]) {
    scene.self.gait.speed = speed;
    scene.play(1000);
  }
  assert.equal(scene.prediction.corrections, 4);
});

test('a dash is smooth and costs one correction, also into a wall', () => {
  for (const ms of [120, 250, 2000]) {
    const scene = new Scene();
    scene.walker.apply({ obstacles: { boxes: [box(4, 0, 1, 100)] } });
    scene.walker.walk({ x: 0, y: 1 });
    scene.play(1000);
    scene.self.gait.dash_left_ms = ms;
    scene.play(3000);
    assert.equal(scene.prediction.corrections, 1);
    assert.ok(scene.longestStepM < 0.125, `it jumps by ${scene.longestStepM} m`);
    assert.ok(scene.longestQueue <= 6, `${scene.longestQueue} moves pile up`);
  }
});

test('a teleport cancels a dash', () => {
  const scene = new Scene();
  scene.self.gait.dash_left_ms = 2000;
  scene.play(500);
  assert.ok(scene.prediction.isDashing);
  scene.self.gait.dash_left_ms = 0;
  scene.self.discontinuity = 1;
  scene.play(DELAY_MS + 50);
  assert.equal(scene.walker.position.x, scene.self.x);
});

test('a stall does not overflow the queue of moves', () => {
  const scene = new Scene();
  scene.stallsUntil = now + 2000;
  scene.walker.walk({ x: 1, y: 0 });
  scene.play(3000);
  assert.ok(scene.longestQueue > 20 && scene.longestQueue <= 32, `${scene.longestQueue} moves are queued`);
});

test('obstacles block from outside only, until a full frame clears them', () => {
  const { walker, prediction } = new Scene();
  const walk = (at, way) => walkAmong(prediction.ground, prediction.obstacles, at, way);
  walker.apply({ obstacles: { boxes: [box(9, 9, 2, 2)] } });
  walker.apply({});
  assert.deepEqual(walk([5, 10], [20, 1]), [8.7 - 1 / 1024, 11]);
  assert.deepEqual(walk([12, 15], [-2, -10]), [10, 11.3 + 1 / 1024]);
  assert.deepEqual(walk([10, 10], [5, 0]), [15, 10]);
  walker.apply({ full: true });
  assert.deepEqual(walk([5, 10], [20, 1]), [25, 11]);
});

test('a trip leads around tiles of any size', async () => {
  const rows = ['...#.....', '...#.....', '...#..#..', '......#..', '......#..'];
  for (const tileM of [0.5, 1, 2, 5]) await new Scene(draw(rows, tileM)).travel([8 * tileM, 4 * tileM], true);
});

test('a trip follows doors, and finds a narrow gap', async () => {
  const scene = new Scene(new OpenGround(40));
  const boxes = [box(10, 0, 0.5, 7.6), box(10, 8.3, 0.5, 40)];
  await scene.travel([20, 1], true, [20, 1], () => scene.walker.apply({ obstacles: { boxes } }));
});

test('a trip without a path ends nearby', async () => {
  const scene = new Scene(draw(['...#..', '...#..'], 2));
  await scene.travel([7, 1], false, [5.7, 1]);
  await scene.travel([-3, 1], false, [0.3, 1]);
  await scene.travel([11, 3], false, [5, 3]);
});

test('a trip may be longer than one search', async () => {
  const scene = new Scene();
  scene.walker.apply({ obstacles: { boxes: [box(600, 0, 1, 100_000)] } });
  await scene.travel([700, 30], false, [599.7, 30]);
});
