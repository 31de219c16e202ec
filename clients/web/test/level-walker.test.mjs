// `node --test`: prediction in levels against a model of a region, in virtual time.

import assert from 'node:assert/strict';
import test from 'node:test';
import { Entity } from '../entities.js';
import { NO_WALLS } from '../ground.js';
import { readLevel } from '../level-file.js';
import { withJumps } from '../level-jumps.js';
import { step } from '../level-step.js';
import { Walker } from '../walker.js';
import { World } from '../world.js';
import { FLOOR, box, edge, levelFile } from './level-builder.mjs';

const DELAY_MS = 75;
let now = 0;
performance.now = () => now;

// Stairs lead west to a landing at 1.5 m, and a wall is in the north.
const stairs = [1, 2, 3, 4].flatMap((stair) => box([-30, 0, -2], [-1 - stair / 2, 0.375 * stair, 2]));
const yard = await readLevel(levelFile({ solid: [...FLOOR, ...stairs, ...box([-9, 0, -6], [9, 3, -5])] }));
const side = await readLevel(
  levelFile({ isSideView: true, solid: edge([-50, 1], [50, 1]), oneWay: edge([-2, 0], [2, 0]) }),
);
const near = (found, wanted, by = 0.01) => assert.ok(Math.abs(found - wanted) <= by, `${found} is not ${wanted}`);

/** A walker, its session, the link and the region. */
class Scene {
  state = 'playing';
  ackMs = 2 * DELAY_MS + 50;
  appliedSeq = 0;
  pose = { position: [0, 0, 0], rise: undefined };
  gait = { speed: 5, dash_x: 16, dash_z: 0, dash_left_ms: 0, ahead_ms: 0 };
  blocks = [];
  sent = [];
  stallsUntil = 0;
  lateMs = 0;
  longestQueue = 0;
  timerMs = 50;
  #last = { seq: 0, duration_ms: 0, move: { x: 0, z: 0 } };
  #queue = [];
  #link = [];

  constructor(level = yard) {
    now = 0;
    this.level = level;
    this.walker = new Walker(NO_WALLS);
    this.walker.useLevel(level);
    this.prediction = this.walker.prediction;
    this.play(200);
  }

  input(input) {
    assert.ok(input.duration_ms % 25 === 0 && input.duration_ms <= 250 && Math.hypot(input.move.x, input.move.z) <= 1);
    const seq = this.sent.push(input);
    this.#send(() => this.#queue.push({ seq, buttons: input.move.yaw, ...input }));
    return seq;
  }

  /** Returns the least and the greatest shown velocity along an axis. */
  play(ms, axis = 'x') {
    const speeds = [];
    for (const end = now + ms; now < end; ) {
      const before = this.walker.position3d[axis];
      now += 5;
      while (this.#link[0]?.due <= now) this.#link.shift().arrive();
      if (now % 50 === 0) this.#tick();
      if (now % this.timerMs === 10) this.walker.step(this, 100);
      speeds.push((this.walker.position3d[axis] - before) * 200);
    }
    return [Math.min(...speeds), Math.max(...speeds)];
  }

  /** At rest, the client shows exactly the server's position, and sends nothing. */
  settle(corrections) {
    this.walker.walk({ x: 0, y: 0 });
    this.play(3000);
    const { length } = this.sent;
    this.play(200);
    assert.deepEqual([Object.values(this.walker.position3d), this.sent.length], [this.pose.position, length]);
    assert.equal(this.prediction.corrections, corrections);
  }

  #send(arrive) {
    this.#link.push({ due: Math.max(now + DELAY_MS, this.stallsUntil), arrive });
  }

  #tick() {
    const { gait } = this;
    const run = ({ x, z }, speed, buttons = 0) => {
      this.pose = withJumps(this.level, this.pose, speed > 0 ? buttons : 0, 25, (from, jumps) =>
        step(this.level, from, [x, z], speed, 25, jumps, this.blocks));
      if (this.pose.rise === undefined) this.lateMs = 0;
    };
    this.longestQueue = Math.max(this.longestQueue, this.#queue.length);
    const appliedSeq = (this.#queue.at(-1) ?? this.#last).seq;
    for (let steps = 0; steps < 2; steps++) {
      if (gait.dash_left_ms > 0) {
        gait.dash_left_ms -= 25;
        run({ x: gait.dash_x, z: gait.dash_z }, 1);
      } else if (this.#queue.length > 0) {
        const input = (this.#last = this.#queue[0]);
        if (gait.ahead_ms > 0) [gait.ahead_ms, steps] = [gait.ahead_ms - 25, steps - 1];
        else run(input.move, gait.speed, input.buttons);
        input.buttons = 0;
        if ((input.duration_ms -= 25) === 0) this.#queue.shift();
      } else if (this.pose.rise !== undefined && (this.lateMs += 25) > 250) {
        run(this.#last.move, gait.speed);
        gait.ahead_ms += 25;
      }
    }
    const [{ position: [x, y, z], rise }, { seq: move_seq, duration_ms: move_left_ms }] = [this.pose, this.#last];
    const self = { x, y, z, move_seq, move_left_ms, discontinuity: 0 };
    self.gait = { ...gait, rise, airborne: rise !== undefined, jump_state: this.pose.jumpState };
    this.#send(() => (this.appliedSeq = appliedSeq));
    this.#send(() => this.walker.apply({ self }));
  }
}

test('a walk is shown at an even speed, also with a slow timer', () => {
  for (const timerMs of [50, 55, 85]) {
    const scene = Object.assign(new Scene(), { timerMs });
    scene.walker.walk({ x: 3, y: 4 });
    scene.play(200);
    scene.play(2000).forEach((speed) => near(speed, 3));
    scene.settle(0);
  }
});

test('an expected frame replays nothing', (t) => {
  const scene = new Scene();
  const { mock } = t.mock.method(yard.index, 'eachFace');
  scene.walker.walk({ x: 1, y: 0 });
  scene.play(1000);
  scene.settle(0);
  assert.equal(mock.callCount(), 2 * 40, 'each step runs once in the client and once in the region');
});

test('stairs are smooth in both directions', () => {
  const scene = new Scene();
  for (const [x, height] of [[-1, 1.5], [1, 0]]) {
    scene.walker.walk({ x, y: 0 });
    scene.play(1200, 'y').forEach((speed) => near(speed, 0, 4));
    scene.settle(0);
    assert.equal(scene.pose.position[1], height);
  }
});

test('a jump shows at once, and is kept only just before a landing', () => {
  for (const [againMs, jumps] of [[500, 1], [750, 2]]) {
    const scene = new Scene();
    scene.walker.jump();
    scene.play(60);
    near(scene.walker.position3d.y, 0.375);
    assert.deepEqual([scene.prediction.isAirborne, scene.pose.rise], [true, undefined]);
    scene.play(againMs - 60);
    scene.walker.jump();
    scene.settle(0);
    assert.equal(scene.sent.filter(({ move }) => move.yaw >= 4096).length, jumps);
  }
});

test('a change of speed costs one correction, and a rooted character cannot jump', () => {
  const scene = new Scene();
  scene.walker.walk({ x: 1, y: 0 });
  for (const speed of [5, 8, 50, 0]) {
    scene.gait.speed = speed;
    scene.play(1000);
  }
  scene.walker.jump();
  assert.deepEqual(scene.play(500, 'y'), [0, 0]);
  scene.settle(3);
});

test('a dash is smooth, passes under a door upstairs, and ends at one on its storey', () => {
  const scene = new Scene();
  const door = (x, y) => ({ x: 64 * x, z: 0, half_x: 64, half_z: 6400, y: 64 * y, height: 128 });
  scene.walker.apply({ obstacles: { boxes: [door(3, 3), door(9, 0)] } });
  scene.blocks = [[2, 3, -100, 4, 5, 100], [8, 0, -100, 10, 2, 100]];
  scene.walker.walk({ x: 0, y: 1 });
  scene.play(500);
  scene.gait.dash_left_ms = 1000;
  scene.play(2000).forEach((speed) => near(speed, 12, 12.1));
  scene.settle(1);
  near(scene.pose.position[0], 7.5);
  assert.ok(scene.longestQueue <= 6, `${scene.longestQueue} moves pile up`);
});

test('a launch by the rules costs one correction, walking or standing', () => {
  for (const x of [1, 0]) {
    const scene = new Scene();
    scene.walker.walk({ x, y: 0 });
    scene.play(500);
    [scene.pose.rise, scene.lateMs] = [10, 250];
    scene.play(400);
    assert.ok(scene.prediction.isAirborne && scene.walker.position3d.y > 2);
    scene.settle(1);
  }
});

test('a jump through a stall lands where it was predicted', () => {
  const scene = new Scene();
  scene.walker.walk({ x: 1, y: 0 });
  scene.walker.jump();
  scene.play(200);
  scene.stallsUntil = now + 2000;
  scene.play(1500);
  assert.ok(scene.gait.ahead_ms >= 600);
  scene.play(1500);
  scene.settle(0);
  assert.ok(scene.longestQueue <= 32);
});

test('idle moves pay for a flight that continued without a connection', () => {
  const scene = new Scene();
  scene.walker.walk({ x: 1, y: 0 });
  scene.walker.jump();
  scene.play(200);
  scene.state = 'waiting';
  scene.play(1500);
  scene.state = 'playing';
  const [{ length }, { ahead_ms: aheadMs }] = [scene.sent, scene.gait];
  scene.settle(scene.prediction.corrections);
  const paid = scene.sent.slice(length).map((input) => input.duration_ms);
  assert.deepEqual([paid, scene.gait.ahead_ms], [[250, 250, aheadMs - 500], 0]);
});

test('without the file, the character follows the server smoothly, and still jumps', () => {
  const scene = new Scene();
  scene.walker.useLevel(undefined);
  scene.walker.walk({ x: 1, y: 0 });
  scene.walker.jump();
  assert.deepEqual(scene.play(2 * DELAY_MS), [0, 0]);
  scene.play(450);
  near(scene.walker.position3d.y, 1.6, 0.2);
  scene.play(1000).forEach((speed) => near(speed, 5, 0.05));
  scene.walker.useLevel(yard);
  scene.settle(0);
});

test('a trip walks straight, and gives up at a wall', async () => {
  for (const level of [yard, undefined]) {
    for (const [x, y, arrives, end] of [[-8, 1, true, [-8, 1.5, 1]], [0, -9, false, [0, 0, -4.5]]]) {
      const scene = new Scene();
      scene.walker.useLevel(level);
      const trip = scene.walker.walkTo({ x, y }, 0);
      scene.play(4000);
      assert.equal(scene.walker.trip, undefined);
      assert.equal(await trip, arrives);
      end.forEach((part, axis) => near(scene.pose.position[axis], part, 0.12));
    }
  }
});

test('in a side view, a character jumps onto a platform, drops through it, and walks only sideways', async () => {
  const scene = new Scene(side);
  for (const [isDrop, y] of [[false, -1], [true, 0]]) {
    scene.walker.walk({ x: 0, y: 1 });
    scene.walker.jump(isDrop);
    scene.play(100);
    scene.settle(0);
    near(scene.walker.position.y, y);
  }
  const trip = scene.walker.walkTo({ x: 5, y: -9 }, 0);
  scene.play(1500);
  scene.settle(0);
  assert.equal(await trip, true);
});

test('released, double and buffered jumps are predicted exactly', () => {
  const scene = new Scene({ ...yard, isCapsule: true, releasedSpeed: 2, airJumps: 1, airJumpSpeed: 6, bufferMs: 400 });
  scene.walker.jump();
  scene.walker.releaseJump();
  scene.play(100);
  assert.ok(scene.play(100, 'y')[1] < 2);
  scene.walker.jump();
  near(scene.play(450, 'y')[1], 5.75);
  scene.walker.jump();
  assert.ok(scene.play(150, 'y')[1] < 0);
  near(scene.play(400, 'y')[1], 7.75);
  scene.settle(0);
});

test('a difference of less than 5 cm counts as a correction', () => {
  const scene = new Scene();
  scene.pose.position = [2 ** -10, 0, 0];
  scene.settle(1);
});

test('another entity tells a jump from a walk', () => {
  for (const [level, up] of [[yard, { y: 32 }], [side, { z: -32 }]]) {
    const { prediction } = new Scene(level);
    const start = { t: 0, x: 640, y: 0, z: 0 };
    const history = [start, { ...start, t: 50, x: 656 }, { ...start, t: 100, x: 656, ...up }];
    const seen = [25, 75].map((t) => {
      const world = Object.assign(new World(), { clock: { drawn: () => t } });
      const { speed, verticalSpeed, isAirborne } = new Entity(world, { entity: 1, history }, () => prediction);
      return [speed, verticalSpeed, isAirborne];
    });
    assert.deepEqual(seen, [[5, 0, false], [0, 10, true]]);
  }
});
