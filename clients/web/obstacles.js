// @ts-check
// Closed doors and other walls that rules place at run time, and the server's rule for walking among them.

import { roundingOn } from './cell-ground.js';
import { GAP_M, WALKER_RADIUS_M } from './ground.js';
import { metres } from './world.js';

/** @import { Ground, Obstacle } from './index.js' */

/** @type {(box: import('./codec.js').client_Obstacle) => Obstacle} */
export const obstacleFrom = ({ x, z, half_x, half_z, y, height }) => ({
  min: { x: metres(x - half_x), y: metres(z - half_z) },
  max: { x: metres(x + half_x), y: metres(z + half_z) },
  ...(height > 0 && { bottom: metres(y), top: metres(y + height) }),
});

/** @typedef {(value: number) => number} Rounding */

/** @type {(box: Obstacle, axis: number, round: Rounding) => number[]} the range that no character's centre enters */
export const sides = ({ min, max }, axis, round) =>
  [(axis ? min.y : min.x) - round(WALKER_RADIUS_M), (axis ? max.y : max.x) + round(WALKER_RADIUS_M)].map(round);

/** @type {(box: Obstacle, at: number[], way: number[], round: Rounding) => boolean} whether a move may hit a box */
export const touches = (box, at, way, round) => reaches(box, at, way, round, 0) && reaches(box, at, way, round, 1);

/** @type {(box: Obstacle, at: number[], way: number[], round: Rounding, axis: number) => boolean} */
function reaches({ min, max }, at, way, round, axis) {
  const to = round(at[axis] + way[axis]);
  return Math.min(at[axis], to) < round((axis ? max.y : max.x) + round(WALKER_RADIUS_M)) &&
    Math.max(at[axis], to) > round((axis ? min.y : min.x) - round(WALKER_RADIUS_M));
}

/**
 * Like `Ground.walk`. A box does not hold a character that is inside it.
 * @type {(ground: Ground, obstacles: readonly Obstacle[], at: number[], way: number[]) => number[]}
 */
export function walkAmong(ground, obstacles, at, way) {
  const round = roundingOn(ground);
  const near = obstacles.filter((box) => touches(box, at, way, round));
  if (near.length === 0) return ground.walk([at[0], at[1]], [way[0], way[1]]);
  return [0, 1].reduce((from, axis) => {
    const to = [...ground.walk([from[0], from[1]], axis ? [0, way[1]] : [way[0], 0])];
    for (const box of near) {
      const [[low, high], [first, last]] = [sides(box, axis, round), sides(box, 1 - axis, round)];
      if (from[1 - axis] <= first || from[1 - axis] >= last) continue;
      if (from[axis] <= low && to[axis] > low) to[axis] = Math.max(from[axis], round(low - GAP_M));
      if (from[axis] >= high && to[axis] < high) to[axis] = Math.min(from[axis], round(high + GAP_M));
    }
    return to;
  }, at);
}
