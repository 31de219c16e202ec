// @ts-check
// Closed doors and other walls that rules place at run time, and the server's rule for walking among them.

import { GAP_M, WALKER_RADIUS_M } from './ground.js';
import { metres } from './world.js';

/** @import { Ground, Obstacle } from './index.js' */

/** @type {(box: import('./codec.js').client_Obstacle) => Obstacle} */
export const obstacleFrom = ({ x, z, half_x, half_z, y, height }) => ({
  min: { x: metres(x - half_x), y: metres(z - half_z) },
  max: { x: metres(x + half_x), y: metres(z + half_z) },
  ...(height > 0 && { bottom: metres(y), top: metres(y + height) }),
});

/** @type {(box: Obstacle, axis: number) => number[]} the range that a character's centre cannot enter */
export const sides = ({ min, max }, axis) =>
  [(axis ? min.y : min.x) - WALKER_RADIUS_M, (axis ? max.y : max.x) + WALKER_RADIUS_M];

/** @type {(box: Obstacle, at: number[], way: number[]) => boolean} whether a move comes near enough to hit a box */
export const touches = ({ min, max }, [x, z], [dx, dz]) =>
  Math.min(x, x + dx) < max.x + WALKER_RADIUS_M && Math.max(x, x + dx) > min.x - WALKER_RADIUS_M &&
  Math.min(z, z + dz) < max.y + WALKER_RADIUS_M && Math.max(z, z + dz) > min.y - WALKER_RADIUS_M;

/**
 * Like `Ground.walk`. A box does not hold a character that is inside it.
 * @type {(ground: Ground, obstacles: readonly Obstacle[], at: number[], way: number[]) => number[]}
 */
export function walkAmong(ground, obstacles, at, way) {
  const near = obstacles.filter((box) => touches(box, at, way));
  if (near.length === 0) return ground.walk([at[0], at[1]], [way[0], way[1]]);
  return [0, 1].reduce((from, axis) => {
    const to = [...ground.walk([from[0], from[1]], axis ? [0, way[1]] : [way[0], 0])];
    for (const box of near) {
      const [[low, high], [first, last]] = [sides(box, axis), sides(box, 1 - axis)];
      if (from[1 - axis] <= first || from[1 - axis] >= last) continue;
      if (from[axis] <= low && to[axis] > low) to[axis] = Math.max(from[axis], low - GAP_M);
      if (from[axis] >= high && to[axis] < high) to[axis] = Math.min(from[axis], high + GAP_M);
    }
    return to;
  }, at);
}
