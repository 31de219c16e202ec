// @ts-check
// Moves a character through a level. It repeats the server's `level/step.rs` bit for bit, which explains the rules.
// `Math.hypot` and `**` are not exact, and must not be used here.

import { ONE_WAY, offsetTo } from './level-face.js';

/** @import { Level } from './level-file.js' */
/** @import { Box } from './level-index.js' */
/**
 * @typedef {object} Pose - all that one step passes to the next
 * @property {number[]} position - x, y and z, as in the protocol
 * @property {number|undefined} rise - the upward speed, or undefined on the ground
 */

export const STEP_MS = 25;
const FALL_SPEED_MAX = 50;
const GAP_M = 1 / 512;
const PUSHES_MAX = 8;
const STRIDE = 0.8;
const ONE_WAY_M = 1 / 64;
const [STANDING, RISING, FALLING] = [0, 1, 2];
const { abs, fround, max, min, sqrt } = Math;

/** @type {(level: Level, obstacle: import('./index.js').Obstacle) => Box} */
export const blockOf = ({ isSideView }, { min: a, max: b, bottom = 0, top = 0 }) =>
  (isSideView ? [a.x, -b.y, -1, b.x, -a.y, 1] : [a.x, bottom, a.y, b.x, top, b.y]);

/**
 * @param {Level} level
 * @param {Pose} pose
 * @param {number[]} direction - east and south. Like `speed`, they must be rounded to 32 bits.
 * @param {number} speed
 * @param {number} ms
 * @param {boolean} jumps
 * @param {Box[]} blocks
 * @returns {Pose}
 */
export function step(level, pose, direction, speed, ms, jumps, blocks) {
  const { isSideView } = level;
  const [x, y, z] = pose.position;
  const body = new Cylinder(level, isSideView ? [x, fround(-z - level.height / 2), 0] : [x, y, z], blocks);
  const seconds = ms / 1000, way = speed * seconds;
  const dx = direction[0] * way, dz = isSideView ? 0 : direction[1] * way;
  let before = pose.rise ?? 0;
  if (jumps && pose.rise === undefined) {
    if (isSideView && direction[1] > 0.5) body.feet[1] = fround(body.feet[1] - 4 * ONE_WAY_M);
    else before = level.jumpSpeed;
  }
  let rise = max(before - level.gravity * seconds, -FALL_SPEED_MAX);
  let dy = ((before + rise) / 2) * seconds;
  if (jumps || pose.rise !== undefined) body.phase = dy > 0 ? RISING : FALLING;
  const longest = max(sqrt(dx * dx + dz * dz), abs(dy) / min(level.slope, 1));
  const parts = Math.floor(longest / (STRIDE * level.radius)) + 1;
  for (let part = 0; part < parts; part++) {
    if (dx !== 0 || dz !== 0 || body.phase === STANDING) body.shift(dx / parts, 0, dz / parts);
    if (body.phase !== STANDING && dy !== 0 && !body.shift(0, dy / parts, 0)) {
      body.phase = before === 0 ? STANDING : FALLING;
      rise = dy = 0;
    }
    if (body.phase === STANDING) rise = dy = 0;
  }
  const position = isSideView ? [body.feet[0], 0, fround(-body.feet[1] - level.height / 2)] : body.feet;
  return { position, rise: body.phase === STANDING ? undefined : fround(rise) };
}

/** @type {(block: Box, x: number, z: number) => number[]} */
const offsetToBlock = (block, x, z) => [min(max(x, block[0]), block[3]) - x, min(max(z, block[2]), block[5]) - z];

/** A character in the level's own coordinates, with its surroundings. */
class Cylinder {
  phase = STANDING;
  /** @type {import('./level-face.js').Face[]} */
  #faces = [];
  /** @type {Box[]} */
  #blocks = [];
  #knee = 0;

  /**
   * @param {Level} level
   * @param {number[]} feet
   * @param {Box[]} allBlocks
   */
  constructor(level, feet, allBlocks) {
    this.level = level;
    this.feet = feet;
    this.allBlocks = allBlocks;
  }

  /** @type {(dx: number, dy: number, dz: number) => boolean} returns false, and stays, if there is no room */
  shift(dx, dy, dz) {
    const { level: { radius, bounds, isSideView }, feet: [x0, y0, z0] } = this;
    const wanted = fround(max(y0 + dy, bounds[1]));
    if (dy > 0 && wanted > bounds[4]) return false;
    this.#lookAround();
    const lowest = this.phase === STANDING ? y0 - this.#knee : wanted;
    let x = x0 + dx, y = y0, z = z0 + dz;
    for (let pushes = 0; pushes < PUSHES_MAX; pushes++) {
      x = fround(min(max(x, bounds[0] + radius), bounds[3] - radius));
      z = isSideView ? 0 : fround(min(max(z, bounds[2] + radius), bounds[5] - radius));
      if ((x - x0) * (x - x0) + (z - z0) * (z - z0) > radius * radius) return false;
      let wall = this.#wall(x, y, z), floor;
      if (!wall) {
        floor = this.#floor(x, z, lowest, abs(dx));
        const next = fround(floor ?? wanted);
        if (next !== y) wall = this.#wall(x, next, z);
        y = next;
      }
      if (!wall) {
        this.feet = [x, y, z];
        if (this.phase !== RISING) this.phase = floor === undefined ? FALLING : STANDING;
        return true;
      }
      const distance = sqrt(wall[0] * wall[0] + wall[1] * wall[1]);
      if (distance < GAP_M) return false;
      const push = (radius + GAP_M - distance) / distance;
      x -= wall[0] * push;
      z -= wall[1] * push;
    }
    return false;
  }

  #lookAround() {
    const { level: { radius, height, stepHeight, slope, index }, feet: [x, y, z] } = this;
    const kneeOn = (/** @type {number} */ incline) => max(min(1.5 * radius * incline, height - radius), stepHeight);
    const wide = 2 * radius + GAP_M, tall = max(kneeOn(slope), radius) + GAP_M;
    this.#faces = [];
    index.eachFace([x - wide, y - tall, z - wide, x + wide, y + height + tall, z + wide], (it) => this.#faces.push(it));
    this.#knee = stepHeight;
    for (const face of this.#faces) {
      if (face.slope > slope || kneeOn(face.slope) <= this.#knee) continue;
      const [distanceSq, , nearest] = face.heights(x, z);
      if (distanceSq < radius * radius && abs(nearest - y) <= stepHeight) this.#knee = kneeOn(face.slope);
    }
    this.#blocks = this.allBlocks.filter((block) => {
      const [dx, dz] = offsetToBlock(block, x, z);
      const apart = max(abs(dx), abs(dz));
      return apart < wide && !(apart < 2 * GAP_M && this.#isLevelWith(block, y));
    });
  }

  /** @type {(block: Box, y: number) => boolean} */
  #isLevelWith(block, y) {
    return block[4] > y + this.#knee && block[1] < y + this.level.height;
  }

  /** @type {(x: number, y: number, z: number) => number[]|undefined} the offset to the nearest thing in the way */
  #wall(x, y, z) {
    const { radius, height, slope } = this.level;
    const top = y + height;
    let nearest = [0, 0], nearestSq = radius * radius;
    const consider = (/** @type {number[]} */ [dx, dz]) => {
      const distanceSq = dx * dx + dz * dz;
      const order = distanceSq - nearestSq || dx - nearest[0] || dz - nearest[1];
      if (order < 0) [nearest, nearestSq] = [[dx, dz], distanceSq];
    };
    for (const face of this.#faces) {
      const isHillside = face.slope > slope && face.high[1] - face.low[1] > radius / 2;
      const bottom = y + (isHillside ? min(this.#knee, radius * face.slope) : this.#knee);
      if (face.high[1] > bottom && face.low[1] < top && face.kind !== ONE_WAY && face.isWithin(x, z, radius + GAP_M)) {
        consider(offsetTo(face.between(bottom, top), x, z));
      }
    }
    for (const block of this.#blocks) if (this.#isLevelWith(block, y)) consider(offsetToBlock(block, x, z));
    return nearestSq < radius * radius ? nearest : undefined;
  }

  /** @type {(x: number, z: number, lowest: number, run: number) => number|undefined} the height to stand at */
  #floor(x, z, lowest, run) {
    const { level: { radius, slope }, feet: [, y] } = this;
    let highest = -Infinity;
    /** @type {(distanceSq: number, height: number) => void} */
    const consider = (distanceSq, height) => {
      if (distanceSq < radius * radius && lowest <= height && height <= y + this.#knee) highest = max(highest, height);
    };
    for (const face of this.#faces) {
      if (face.slope > slope || face.low[1] > y + this.#knee || !face.isWithin(x, z, radius + GAP_M)) continue;
      const [distanceSq, plane, nearest] = face.heights(x, z);
      const height = min(plane, nearest);
      const comesFromAbove = this.phase === FALLING && height <= y + ONE_WAY_M + run * face.slope;
      if (face.kind !== ONE_WAY || this.phase === STANDING || comesFromAbove) consider(distanceSq, height);
    }
    for (const block of this.#blocks) {
      const [dx, dz] = offsetToBlock(block, x, z);
      consider(dx * dx + dz * dz, block[4]);
    }
    return Number.isFinite(highest) ? highest : undefined;
  }
}
