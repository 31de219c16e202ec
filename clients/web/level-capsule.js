// @ts-check
// Moves a capsule. It repeats the server's `level/capsule.rs` and `limit.rs` bit for bit, which explain the rules.

import { cross, dot, minus, offsetTo } from './level-face.js';
import { Figure, GAP_M, PUSHES_MAX, STANDING, offsetToBlock } from './level-figure.js';

/** @typedef {{ normal: number[], depth: number }} Limit */

const SKIN_M = 1 / 4096;
const HEAD_ON_SQ = 1 / 15;
const TINY = 1 / 1048576;
const [WALK, SIDEWAYS, VERTICAL] = [0, 1, 2];
const { fround, max, min, sqrt } = Math;

/** @type {(a: number[], b: number[]) => number} */
const besideSq = (a, b) => (a[0] - b[0]) * (a[0] - b[0]) + (a[2] - b[2]) * (a[2] - b[2]);
/** @type {(a: number[], b: number[]) => boolean} in lexicographic order */
const isLess = (a, b) => a.reduce((order, part, at) => order || part - b[at], 0) < 0;

/** @type {(limit: Limit, other?: Limit) => number[]|undefined} */
function pushOnto({ normal: a, depth }, other) {
  const aa = dot(a, a);
  if (aa < TINY) return undefined;
  if (!other || (depth / aa) * dot(a, other.normal) >= other.depth - GAP_M) return a.map((part) => part * (depth / aa));
  const b = other.normal, ab = dot(a, b), bb = dot(b, b), determinant = aa * bb - ab * ab;
  const s = (depth * bb - other.depth * ab) / determinant, t = (other.depth * aa - depth * ab) / determinant;
  return determinant < TINY ? undefined : a.map((part, axis) => part * s + b[axis] * t);
}

/** @type {(a: Limit, b: Limit, slope: number) => number[]|undefined} */
function intoCrease(a, b, slope) {
  const [x, y, z] = cross(a.normal, b.normal);
  const runSq = x * x + z * z;
  const [aAcross, bAcross] = [a, b].map(({ normal }) => normal[0] * z - normal[2] * x);
  if (runSq < TINY || y * y > runSq * slope * slope || aAcross <= 0 || bAcross >= 0) return undefined;
  const across = (a.depth * b.normal[1] - b.depth * a.normal[1]) / runSq;
  return [across * z, (b.depth * aAcross - a.depth * bAcross) / runSq, -across * x];
}

export class Capsule extends Figure {
  /** @type {number[]|undefined} the height of the feet, the offset to the contact, and 1 on an edge */
  #support;

  /** @type {(dx: number, dz: number) => void} */
  steer(dx, dz) {
    const { feet: from, phase, level: { slope } } = this;
    const waySq = dx * dx + dz * dz;
    if (!this.shift(dx, 0, dz) || phase !== STANDING || this.phase !== STANDING || waySq === 0) return;
    const runSq = besideSq(from, this.feet), rise = this.feet[1] - from[1];
    if (runSq < HEAD_ON_SQ * waySq) {
      this.feet = from;
    } else if (!this.#support?.[4] && rise > GAP_M && rise * rise <= runSq * slope * slope) {
      const pace = runSq / (runSq + rise * rise);
      this.feet = from;
      this.shift(dx * pace, 0, dz * pace);
    }
  }

  /** @type {(dx: number, dy: number, dz: number) => boolean} */
  shift(dx, dy, dz) {
    const { level: { radius, slope, stepHeight, bounds }, feet: from } = this;
    const x = from[0] + dx, y = fround(max(from[1] + dy, bounds[1])), z = from[2] + dz;
    if (dy > 0 && y > bounds[4]) return false;
    this.knee = this.kneeOn(slope);
    this.findFaces(this.knee + stepHeight + radius);
    this.findBlocks();
    const way = sqrt(dx * dx + dz * dz);
    const lift = way === 0 && dy === 0 ? this.knee : min(way * slope + GAP_M, this.knee);
    const sunk = y - min(way * slope + radius / 8, radius / 2);
    let found = this.phase === STANDING ? this.#place([x, sunk, z], lift, WALK) : undefined;
    if (!found?.stands || besideSq(found.at, from) > way * way + radius * GAP_M) {
      found = this.#place([x, y, z], lift, dy === 0 ? SIDEWAYS : VERTICAL);
    }
    if (!found) return false;
    this.arrive(found.at, found.stands);
    return dy <= 0 || found.at[1] - from[1] >= (y - from[1]) / 2;
  }

  /** @type {(target: number[], lift: number, motion: number) => { at: number[], stands: boolean }|undefined} */
  #place(target, lift, motion) {
    const { level: { radius, slope, bounds }, feet } = this;
    let at = target, lastSurface, lastLimit;
    /** @type {number[]|undefined} */
    let crease;
    for (let pushes = 0; pushes < PUSHES_MAX; pushes++) {
      const [x, z] = [0, 2].map((axis) => fround(min(max(at[axis], bounds[axis] + radius), bounds[axis + 3] - radius)));
      at = [x, fround(at[1]), z];
      if (besideSq(at, feet) + (at[1] - feet[1]) * (at[1] - feet[1]) > radius * radius) return undefined;
      /** @type {number} */
      const lowest = motion === WALK && !crease ? feet[1] - this.knee - GAP_M : at[1];
      const support = (this.#support = this.#highestSupport(x, z, lowest, lift, motion === WALK));
      if (support) at[1] = support[0];
      const offset = this.#obstacle(at);
      if (!offset) return { at, stands: Boolean(support || crease) };
      const distance = sqrt(dot(offset, offset));
      if (distance < GAP_M) return undefined;
      const [nx, ny, nz] = offset.map((part) => -part / distance);
      let direction = [nx, !support && (ny <= 0 || motion === VERTICAL) ? ny : 0, nz];
      if (support && ny < 0) {
        const share = ny / min(support[2], -GAP_M);
        direction = [nx - share * support[1], 0, nz - share * support[3]];
      }
      const [surface, limit] = [[nx, ny, nz], direction]
        .map((normal) => ({ normal, depth: dot(normal, minus(at, target)) + (radius + GAP_M - distance) }));
      crease = lastSurface && intoCrease(surface, lastSurface, slope);
      const push = crease ?? pushOnto(limit, lastLimit);
      if (!push) return undefined;
      at = target.map((part, axis) => part + push[axis]);
      lastSurface = surface;
      lastLimit = limit;
    }
    return undefined;
  }

  /** @type {(x: number, z: number, lowest: number, lift: number, walks: boolean) => number[]|undefined} */
  #highestSupport(x, z, lowest, lift, walks) {
    const { level: { radius, slope, stepHeight }, feet } = this;
    /** @type {number[]|undefined} */
    let best;
    /** @type {(touch: import('./level-face.js').Touch, steps: boolean) => void} */
    const consider = ({ offset: [dx, dz], y, isEdge }, steps) => {
      const asideSq = dx * dx + dz * dz;
      if (asideSq >= radius * radius) return;
      const below = sqrt(radius * radius - asideSq), feetY = fround(y + (below - radius));
      const support = [feetY, dx, -below, dz, Number(isEdge)];
      if (feetY < lowest || feetY > feet[1] + this.knee + GAP_M || (best && !isLess(best, support))) return;
      const isSlope = asideSq <= below * below * slope * slope && feetY <= feet[1] + lift;
      if (isSlope || (steps && this.#hasBase(x, z, y, asideSq))) best = support;
    };
    for (const face of this.faces) {
      const touch = face.isWithin(x, z, radius + GAP_M) && face.touch(x, z, radius);
      const isLow = face.slope <= slope || face.high[1] - face.low[1] <= stepHeight;
      if (touch) consider(touch, walks && (touch.isEdge || isLow));
    }
    for (const block of this.blocks) consider({ offset: offsetToBlock(block, x, z), y: block[4], isEdge: true }, walks);
    return best;
  }

  /** @type {(x: number, z: number, top: number, asideSq: number) => boolean} */
  #hasBase(x, z, top, asideSq) {
    const { slope, stepHeight } = this.level;
    const floors = this.faces.filter((face) => face.slope <= slope).map((face) => face.heights(x, z));
    for (const block of this.blocks) {
      const [dx, dz] = offsetToBlock(block, x, z);
      floors.push([dx * dx + dz * dz, block[4], block[4]]);
    }
    const lowest = top - stepHeight - GAP_M;
    return floors.some(([distanceSq, , y]) => distanceSq <= asideSq / 2 && lowest <= y && y <= top + GAP_M);
  }

  /** @type {(at: number[]) => number[]|undefined} the offset from the axis to the nearest thing in the way */
  #obstacle([x, y, z]) {
    const { radius, height } = this.level;
    const bottom = y + radius, top = y + height - radius, reachSq = (radius - SKIN_M) * (radius - SKIN_M);
    let nearest = [reachSq, -Infinity, 0, 0];
    const consider = (/** @type {number[]} */ offset) => {
      const obstacle = [dot(offset, offset), ...offset];
      if (isLess(obstacle, nearest)) nearest = obstacle;
    };
    for (const face of this.faces) {
      if (face.high[1] <= y || face.low[1] >= y + height || !face.isWithin(x, z, radius + GAP_M)) continue;
      if (face.low[1] < bottom) consider(face.offsetFrom([x, bottom, z]));
      if (face.high[1] > top) consider(face.offsetFrom([x, top, z]));
      if (face.high[1] >= bottom && face.low[1] <= top) {
        const [dx, dz] = offsetTo(face.between(bottom, top), x, z);
        consider([dx, 0, dz]);
      }
    }
    for (const block of this.blocks) {
      const [dx, dz] = offsetToBlock(block, x, z);
      consider([dx, max(block[1] - top, 0) + min(block[4] - bottom, 0), dz]);
    }
    return nearest[0] < reachSq ? nearest.slice(1) : undefined;
  }
}
