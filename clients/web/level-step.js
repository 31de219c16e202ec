// @ts-check
// Moves a character through a level. It repeats the server's `level/step.rs` bit for bit, which explains the rules.
// `Math.hypot` and `**` are not exact, and must not be used here.

import { Capsule } from './level-capsule.js';
import { Cylinder, ONE_WAY_M } from './level-cylinder.js';
import { FALLING, RISING, STANDING } from './level-figure.js';

/** @import { Level } from './level-file.js' */
/** @import { Box } from './level-index.js' */
/**
 * @typedef {object} Pose - all that one step passes to the next
 * @property {number[]} position - x, y and z, as in the protocol
 * @property {number|undefined} rise - the upward speed, or undefined on the ground
 * @property {number} [jumpState] - `Gait.jump_state`, for `withJumps`
 */

export const STEP_MS = 25;
const FALL_SPEED_MAX = 50;
const STRIDE = 0.8;
/** Positions of others are rounded, and those of monsters cut the corners of stairs. */
const ABOVE_FLOOR_MAX_M = 0.15;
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
  const Shape = level.isCapsule ? Capsule : Cylinder;
  const body = new Shape(level, isSideView ? [x, fround(-z - level.height / 2), 0] : [x, y, z], blocks);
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
    if (dx !== 0 || dz !== 0 || body.phase === STANDING) body.steer(dx / parts, dz / parts);
    if (body.phase !== STANDING && dy !== 0 && !body.shift(0, dy / parts, 0)) {
      body.phase = before === 0 ? STANDING : FALLING;
      rise = dy = 0;
    }
    if (body.phase === STANDING) rise = dy = 0;
  }
  const position = isSideView ? [body.feet[0], 0, fround(-body.feet[1] - level.height / 2)] : body.feet;
  return { position, rise: body.phase === STANDING ? undefined : fround(rise) };
}

/**
 * Whether another entity is in the air, which frames do not say.
 * @type {(level: Level, position: number[], blocks: Box[]) => boolean}
 */
export function isAirborneAt(level, position, blocks) {
  const { position: [, y, z], rise } = step(level, { position, rise: undefined }, [0, 0], 0, STEP_MS, false, blocks);
  return rise !== undefined || (level.isSideView ? z - position[2] : position[1] - y) > ABOVE_FLOOR_MAX_M;
}
