// @ts-check
// Moves a cylinder. It repeats the server's `level/cylinder.rs` bit for bit, which explains the rules.

import { ONE_WAY, offsetTo } from './level-face.js';
import { FALLING, Figure, GAP_M, PUSHES_MAX, STANDING, offsetToBlock } from './level-figure.js';

export const ONE_WAY_M = 1 / 64;
const { abs, fround, max, min, sqrt } = Math;

export class Cylinder extends Figure {
  /** @type {(dx: number, dz: number) => void} */
  steer(dx, dz) {
    this.shift(dx, 0, dz);
  }

  /** @type {(dx: number, dy: number, dz: number) => boolean} returns false, and stays, if there is no room */
  shift(dx, dy, dz) {
    const { level: { radius, bounds, isSideView }, feet: [x0, y0, z0] } = this;
    const wanted = fround(max(y0 + dy, bounds[1]));
    if (dy > 0 && wanted > bounds[4]) return false;
    this.#lookAround();
    const lowest = this.phase === STANDING ? y0 - this.knee : wanted;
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
        this.arrive([x, y, z], floor !== undefined);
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
    const { level: { radius, stepHeight, slope }, feet: [x, y, z] } = this;
    this.findFaces(max(this.kneeOn(slope), radius));
    this.knee = stepHeight;
    for (const face of this.faces) {
      if (face.slope > slope || this.kneeOn(face.slope) <= this.knee) continue;
      const [distanceSq, , nearest] = face.heights(x, z);
      if (distanceSq < radius * radius && abs(nearest - y) <= stepHeight) this.knee = this.kneeOn(face.slope);
    }
    this.findBlocks();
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
    for (const face of this.faces) {
      const isHillside = face.slope > slope && face.high[1] - face.low[1] > radius / 2;
      const bottom = y + (isHillside ? min(this.knee, radius * face.slope) : this.knee);
      if (face.high[1] > bottom && face.low[1] < top && face.kind !== ONE_WAY && face.isWithin(x, z, radius + GAP_M)) {
        consider(offsetTo(face.between(bottom, top), x, z));
      }
    }
    for (const block of this.blocks) if (this.isLevelWith(block, y)) consider(offsetToBlock(block, x, z));
    return nearestSq < radius * radius ? nearest : undefined;
  }

  /** @type {(x: number, z: number, lowest: number, run: number) => number|undefined} the height to stand at */
  #floor(x, z, lowest, run) {
    const { level: { radius, slope }, feet: [, y] } = this;
    let highest = -Infinity;
    /** @type {(distanceSq: number, height: number) => void} */
    const consider = (distanceSq, height) => {
      if (distanceSq < radius * radius && lowest <= height && height <= y + this.knee) highest = max(highest, height);
    };
    for (const face of this.faces) {
      if (face.slope > slope || face.low[1] > y + this.knee || !face.isWithin(x, z, radius + GAP_M)) continue;
      const [distanceSq, plane, nearest] = face.heights(x, z);
      const height = min(plane, nearest);
      const comesFromAbove = this.phase === FALLING && height <= y + ONE_WAY_M + run * face.slope;
      if (face.kind !== ONE_WAY || this.phase === STANDING || comesFromAbove) consider(distanceSq, height);
    }
    for (const block of this.blocks) {
      const [dx, dz] = offsetToBlock(block, x, z);
      consider(dx * dx + dz * dz, block[4]);
    }
    return Number.isFinite(highest) ? highest : undefined;
  }
}
