// @ts-check
// An A* search for a path around walls. Points are `[x, z]` in metres.
//
// The lines of its grid run through the tiles, along the sides of obstacles, and through both ends of the path. Each
// edge is tested by walking it, so the search also obeys a game's own ground.

import { CellGround, roundingOn } from './cell-ground.js';
import { TileGround, WALKER_RADIUS_M, distance, minus } from './ground.js';
import { sides, touches, walkAmong } from './obstacles.js';

/**
 * @typedef {{ ground: import('./index.js').Ground, obstacles: readonly import('./index.js').Obstacle[] }} Level
 * @typedef {{ column: number, row: number, at: number[], cost: number, estimate: number, parent?: Node }} Node
 */

/** These two limits make the cost independent of the size of the map. */
const NODES_MAX = 8192;
const RADIUS_CELLS = 128;
/** Larger tiles are divided. */
const CELL_MAX_M = 2;
const CLEARANCE_M = 0.02;
/** A walk that ends further from its aim was blocked. */
export const EXACT_M = 0.01;
export const STEP_M = 0.25;
/** Shortcuts leave room for moves of this length. */
const MOVE_MAX_M = 0.75;
const NEIGHBOURS = [[1, 0], [0, 1], [-1, 0], [0, -1]];

/**
 * The path to `to`, or to the nearest point that was found, without its start.
 * @type {(level: Level, from: number[], to: number[]) => number[][]}
 */
export function findPath(level, from, to) {
  let goal = to;
  // A target in a wall means the near side of that wall.
  for (let step = 0; step < RADIUS_CELLS && !isFree(level, goal); step++) goal = stepToward(goal, from);
  const [xs, zs] = [0, 1].map((axis) => lines(level, from[axis], goal[axis], axis));
  /** @type {Node} */
  let nearest = { column: xs.indexOf(from[0]), row: zs.indexOf(from[1]), at: from, cost: 0, estimate: 0 };
  const costs = new Map([[nearest.row * xs.length + nearest.column, 0]]);
  // Sorted, so the best is the last.
  const open = [nearest];
  while (open.length > 0 && costs.size < NODES_MAX && distance(nearest.at, goal) > 0) {
    const parent = /** @type {Node} */ (open.pop());
    if (distance(parent.at, goal) < distance(nearest.at, goal)) nearest = parent;
    for (const [east, south] of NEIGHBOURS) {
      const [column, row] = [parent.column + east, parent.row + south];
      if (!(column in xs && row in zs)) continue;
      const [at, key] = [[xs[column], zs[row]], row * xs.length + column];
      const cost = parent.cost + distance(parent.at, at);
      if (cost >= (costs.get(key) ?? Infinity) - EXACT_M || !canStep(level, parent.at, at)) continue;
      costs.set(key, cost);
      // The last term breaks ties between the many paths of equal length.
      const estimate = cost + Math.abs(goal[0] - at[0]) + Math.abs(goal[1] - at[1]) + distance(at, goal) * 0.01;
      const place = open.findLastIndex((other) => other.estimate >= estimate) + 1;
      open.splice(place, 0, { column, row, at, cost, estimate, parent });
    }
  }
  const path = [];
  for (let node = nearest; node.parent; node = node.parent) path.push(node.at);
  return path.reverse();
}

/**
 * Whether a character can walk the straight line. A move runs along x first, and the server splits moves at its ticks,
 * so a line that grazes a corner would be mispredicted.
 * @type {(level: Level, from: number[], to: number[]) => boolean}
 */
export function isClear(level, from, to) {
  for (let at = from; at !== to; at = stepToward(at, to)) {
    const [next, aside] = [stepToward(at, to), [stepToward(at, to, MOVE_MAX_M)[0], at[1]]];
    if (!(canStep(level, at, next) && canStep(level, next, at) && canStep(level, at, aside))) return false;
  }
  return true;
}

/** @type {(level: Level, from: number[], to: number[]) => boolean} */
const canStep = ({ ground, obstacles }, from, to) =>
  distance(walkAmong(ground, obstacles, from, minus(to, from)), to) < EXACT_M;

/** @type {(from: number[], to: number[], stepM?: number) => number[]} */
function stepToward(from, to, stepM = STEP_M) {
  const share = stepM / distance(from, to);
  return share < 1 ? from.map((part, axis) => part + (to[axis] - part) * share) : to;
}

/** @type {(level: Level, at: number[]) => boolean} */
function isFree({ ground, obstacles }, at) {
  if (obstacles.some((box) => touches(box, at, [0, 0], roundingOn(ground)))) return false;
  if (ground instanceof CellGround) return ground.isFree(at);
  if (!(ground instanceof TileGround)) return true;
  const tiles = at.map((part) => [-1, 0, 1].map((side) => Math.floor((part + side * WALKER_RADIUS_M) / ground.tileM)));
  return !tiles[0].some((column) => tiles[1].some((row) => ground.isSolid(column, row)));
}

/** @type {(level: Level, from: number, goal: number, axis: number) => number[]} */
function lines({ ground, obstacles }, from, goal, axis) {
  const tileM = ground instanceof TileGround ? ground.tileM : 1;
  const squareM = ground instanceof CellGround ? ground.cellM : tileM;
  const cell = squareM / Math.ceil(squareM / CELL_MAX_M);
  // The middle of the narrowest corridor that a character fits in.
  const middle = (Math.floor((2 * WALKER_RADIUS_M) / cell) + 1) / 2;
  const wanted = new Set([from, goal]);
  for (let i = -RADIUS_CELLS; i < RADIUS_CELLS; i++) wanted.add((Math.floor(from / cell) + i + middle) * cell);
  for (const [low, high] of obstacles.map((box) => sides(box, axis, roundingOn(ground)))) {
    wanted.add(low - CLEARANCE_M).add(high + CLEARANCE_M);
  }
  return [...wanted].filter((line) => Math.abs(line - from) <= RADIUS_CELLS * cell).sort((a, b) => a - b);
}
