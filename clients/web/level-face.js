// @ts-check
// One triangle of a level. It repeats the server's `level/face.rs` bit for bit, so the order of operations matters.

/** In the order of the file's lists. */
export const [SOLID, SURFACE, ONE_WAY] = [0, 1, 2];

/** @typedef {{ offset: number[], y: number, isEdge: boolean }} Touch */

/** @type {(a: number[], b: number[]) => number[]} */
export const minus = (a, b) => [a[0] - b[0], a[1] - b[1], a[2] - b[2]];
/** @type {(a: number[], b: number[]) => number} */
export const dot = (a, b) => a[0] * b[0] + a[1] * b[1] + a[2] * b[2];
/** @type {(a: number[], b: number[]) => number[]} */
export const cross = (a, b) => [a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]];
const clamped = (/** @type {number} */ share) => Math.min(Math.max(share, 0), 1);

export class Face {
  /**
   * @param {number[]} a
   * @param {number[]} b
   * @param {number[]} c
   * @param {number} kind
   */
  constructor(a, b, c, kind) {
    const ux = b[0] - a[0], uy = b[1] - a[1], uz = b[2] - a[2];
    const vx = c[0] - a[0], vy = c[1] - a[1], vz = c[2] - a[2];
    const x = uy * vz - uz * vy, y = uz * vx - ux * vz, z = ux * vy - uy * vx;
    this.corners = [a, b, c];
    this.kind = kind;
    /** It points into a solid, and has any length. */
    this.normal = [x, y, z];
    /** Rise over run. It is infinite for a vertical face, and NaN for one without an area. */
    this.slope = Math.sqrt(x * x + z * z) / Math.abs(y);
    this.low = [Math.min(a[0], b[0], c[0]), Math.min(a[1], b[1], c[1]), Math.min(a[2], b[2], c[2])];
    this.high = [Math.max(a[0], b[0], c[0]), Math.max(a[1], b[1], c[1]), Math.max(a[2], b[2], c[2])];
  }

  /** @type {(x: number, z: number, reach: number) => boolean} a quick test on its bounding box, seen from above */
  isWithin(x, z, reach) {
    return this.low[0] < x + reach && x - reach < this.high[0] && this.low[2] < z + reach && z - reach < this.high[2];
  }

  /** @type {(bottom: number, top: number) => number[][]} the outline of its part between two heights */
  between(bottom, top) {
    const outline = [];
    for (let edge = 0; edge < 3; edge++) {
      const a = this.corners[edge], b = this.corners[(edge + 1) % 3];
      if ((a[1] < bottom && b[1] < bottom) || (a[1] > top && b[1] > top)) continue;
      for (const end of [a, b]) {
        const y = Math.min(Math.max(end[1], bottom), top);
        const share = y === end[1] ? 0 : (y - end[1]) / (b[1] - a[1]);
        outline.push([end[0] + (b[0] - a[0]) * share, y, end[2] + (b[2] - a[2]) * share]);
      }
    }
    return outline;
  }

  /** @type {(x: number, z: number) => number} */
  planeAt(x, z) {
    const a = this.corners[0], n = this.normal;
    return a[1] - (n[0] * (x - a[0]) + n[2] * (z - a[2])) / n[1];
  }

  /**
   * The squared horizontal distance to it, the height of its plane, and that of its nearest point.
   * @type {(x: number, z: number) => number[]}
   */
  heights(x, z) {
    const [dx, dz] = offsetTo(this.corners, x, z);
    const plane = this.planeAt(x, z), n = this.normal;
    return [dx * dx + dz * dz, plane, plane - (n[0] * dx + n[2] * dz) / n[1]];
  }

  /** @type {(x: number, z: number, radius: number) => Touch|undefined} where a sphere that is lowered touches it */
  touch(x, z, radius) {
    const n = this.normal;
    if (n[1] !== 0) {
      const scale = (n[1] > 0 ? -radius : radius) / Math.sqrt(dot(n, n));
      const dx = n[0] * scale, dz = n[2] * scale, y = this.planeAt(x + dx, z + dz);
      if (this.#covers([x + dx, y, z + dz])) return { offset: [dx, dz], y, isEdge: false };
    }
    let best, highest = -Infinity;
    for (const [start, [ex, ey, ez]] of this.#edges()) {
      const ax = start[0] - x, az = start[2] - z, runSq = ex * ex + ez * ez, turn = ax * ez - az * ex;
      const room = radius * radius * runSq - turn * turn;
      if (room <= 0) continue;
      const share = clamped((ey * Math.sqrt(room / (runSq + ey * ey)) - (ax * ex + az * ez)) / runSq);
      const dx = ax + ex * share, y = start[1] + ey * share, dz = az + ez * share;
      const belowSq = radius * radius - (dx * dx + dz * dz);
      if (belowSq > 0 && y + Math.sqrt(belowSq) > highest) {
        highest = y + Math.sqrt(belowSq);
        best = { offset: [dx, dz], y, isEdge: true };
      }
    }
    return best;
  }

  /** @type {(at: number[]) => number[]} the offset from a point to its nearest point */
  offsetFrom(at) {
    if (this.#covers(at)) {
      const scale = dot(this.normal, minus(this.corners[0], at)) / dot(this.normal, this.normal);
      return this.normal.map((part) => part * scale);
    }
    const offsets = this.#edges().map(([corner, edge]) => {
      const start = minus(corner, at), share = clamped(-dot(start, edge) / dot(edge, edge));
      return start.map((part, axis) => part + edge[axis] * share);
    });
    return offsets.reduce((best, it) => (dot(it, it) < dot(best, best) ? it : best));
  }

  #edges() {
    return this.corners.map((start, at) => [start, minus(this.corners[(at + 1) % 3], start)]);
  }

  /** @param {number[]} at */
  #covers(at) {
    return this.#edges().every(([start, edge]) => dot(cross(edge, minus(at, start)), this.normal) >= 0);
  }
}

/**
 * The offset to the nearest point of a convex outline, seen from above.
 * @type {(outline: number[][], x: number, z: number) => number[]}
 */
export function offsetTo(outline, x, z) {
  const last = outline[outline.length - 1];
  let nearest = [0, 0], nearestSq = Infinity, left = 0, right = 0;
  let ax = last[0] - x, az = last[2] - z;
  for (const corner of outline) {
    const bx = corner[0] - x, bz = corner[2] - z;
    const ex = bx - ax, ez = bz - az, turn = ax * bz - az * bx;
    if (turn > 0) left += turn;
    else right -= turn;
    const along = -(ax * ex + az * ez);
    const share = along > 0 ? Math.min(along / (ex * ex + ez * ez), 1) : 0;
    const px = ax + ex * share, pz = az + ez * share;
    if (px * px + pz * pz < nearestSq) [nearest, nearestSq] = [[px, pz], px * px + pz * pz];
    ax = bx;
    az = bz;
  }
  // A vertical face has no inside, whatever rounding makes of its turns.
  return (left === 0 || right === 0) && left + right > 1e-7 ? [0, 0] : nearest;
}
