// @ts-check
// Renders a square of a 3D level from above, with a depth buffer: colour shows height, and shade shows slope.
//
// A pixel shows the highest surface below the cut. Inside a solid that the cut passes through, and where nothing is
// below the cut, it shows the lowest surface above it. Anything above the cut casts a shadow.

import { SOLID } from './level-face.js';

/** @import { Face } from './level-face.js' */

export const TILE_PX = 128;
/** With a margin, so that each pixel has its neighbours. */
const SIDE = TILE_PX + 2;
/** From the lowest face to the highest. */
const HEIGHTS = [[84, 140, 92], [140, 180, 100], [208, 198, 128], [200, 160, 120], [232, 222, 210]];
const [ROCK, WALL] = [[142, 134, 130], [62, 52, 70]];
/** A steeper face can fall between two pixels, so its outline is drawn too. */
const SHEER = 8;
/** Flat ground has faint squares of this size, which make movement visible. */
const SQUARE_M = 2;

/** The height and the gradient of a surface, for each pixel. */
const layer = (/** @type {number} */ empty) =>
  ({ y: new Float32Array(SIDE * SIDE).fill(empty), gradient: new Float32Array(2 * SIDE * SIDE) });

export class Relief {
  #below = layer(-Infinity);
  #above = layer(Infinity);
  /** The number of solids that contain the cut. */
  #solids = new Int16Array(SIDE * SIDE);
  #wallTops = new Float32Array(SIDE * SIDE).fill(-Infinity);

  /**
   * @param {import('./level-file.js').Level} level
   * @param {number[]} corner - in the north-west, in metres
   * @param {number} pixelM
   * @param {number} cut - a height
   */
  constructor(level, corner, pixelM, cut) {
    this.level = level;
    /** The centre of the margin's first pixel. */
    this.origin = corner.map((metres) => metres - pixelM / 2);
    this.pixelM = pixelM;
    this.cut = cut;
    const area = [this.#metres(0, 0), -Infinity, this.#metres(1, 0)];
    area.push(this.#metres(0, SIDE), Infinity, this.#metres(1, SIDE));
    level.index.eachFace(area, (face) => this.#addFace(face), (map) => this.#addMap(map));
  }

  /** @type {(axis: number, pixel: number) => number} */
  #metres(axis, pixel) {
    return this.origin[axis] + pixel * this.pixelM;
  }

  /** @type {(axis: number, metres: number) => number} the first pixel whose centre is not before a place */
  #pixel(axis, metres) {
    return Math.max(0, Math.min(SIDE, Math.ceil((metres - this.origin[axis]) / this.pixelM)));
  }

  /** @type {(at: number, y: number, east: number, south: number) => void} ignores NaN */
  #put(at, y, east, south) {
    const into = y > this.cut ? this.#above : this.#below;
    if (!(y > this.cut ? y < into.y[at] : y > into.y[at])) return;
    into.y[at] = y;
    into.gradient[2 * at] = east;
    into.gradient[2 * at + 1] = south;
  }

  /** @param {Face} face */
  #addFace(face) {
    const { corners, normal, low, high, slope } = face;
    if (slope > SHEER && high[1] - low[1] > Math.max(1.1 * this.level.stepHeight, this.pixelM)) {
      const outline = face.between(-Infinity, this.cut);
      outline.forEach((corner, at) => this.#addWall(corner, outline[(at + 1) % outline.length]));
    }
    if (slope === Infinity) return;
    for (let row = this.#pixel(1, low[2]), rows = this.#pixel(1, high[2]); row < rows; row++) {
      const z = this.#metres(1, row);
      let west = Infinity, east = -Infinity;
      // Two neighbours compute their common edge alike, so no pixel counts twice.
      for (const a of corners) {
        for (const b of corners) {
          if (a[2] > z || b[2] <= z) continue;
          const x = a[0] + ((b[0] - a[0]) * (z - a[2])) / (b[2] - a[2]);
          west = Math.min(west, x);
          east = Math.max(east, x);
        }
      }
      for (let column = this.#pixel(0, west), columns = this.#pixel(0, east); column < columns; column++) {
        const y = face.planeAt(this.#metres(0, column), z);
        this.#put(row * SIDE + column, y, -normal[0] / normal[1], -normal[2] / normal[1]);
        if (face.kind === SOLID && y > this.cut) this.#solids[row * SIDE + column] -= Math.sign(normal[1]);
      }
    }
  }

  /** @type {(a: number[], b: number[]) => void} */
  #addWall(a, b) {
    const axis = Number(Math.abs(b[2] - a[2]) > Math.abs(b[0] - a[0]));
    const along = 2 * axis, across = 2 - along, end = this.#pixel(axis, Math.max(a[along], b[along]));
    for (let pixel = this.#pixel(axis, Math.min(a[along], b[along])); pixel < end; pixel++) {
      const share = (this.#metres(axis, pixel) - a[along]) / (b[along] - a[along]);
      const other = Math.round((a[across] + (b[across] - a[across]) * share - this.origin[1 - axis]) / this.pixelM);
      const at = axis ? pixel * SIDE + other : other * SIDE + pixel;
      if (other >= 0 && other < SIDE) this.#wallTops[at] = Math.max(this.#wallTops[at], a[1] + (b[1] - a[1]) * share);
    }
  }

  /** @param {import('./level-index.js').HeightMap} map - sampled for each pixel, however many cells are in view */
  #addMap({ box, origin, spacing, size: [wide], heights }) {
    for (let row = this.#pixel(1, box[2]), rows = this.#pixel(1, box[5]); row < rows; row++) {
      const z = (this.#metres(1, row) - origin[1]) / spacing[1], v = z - Math.floor(z);
      for (let column = this.#pixel(0, box[0]), columns = this.#pixel(0, box[3]); column < columns; column++) {
        const x = (this.#metres(0, column) - origin[0]) / spacing[0], u = x - Math.floor(x);
        const cell = Math.floor(z) * wide + Math.floor(x), half = Number(u + v > 1);
        const east = heights[cell + half * wide + 1] - heights[cell + half * wide];
        const south = heights[cell + half + wide] - heights[cell + half];
        const y = heights[cell + 1] + east * (u - 1) + south * v;
        this.#put(row * SIDE + column, y, east / spacing[0], south / spacing[1]);
      }
    }
  }

  /** @param {number} at */
  #visible(at) {
    return this.#solids[at] > 0 || this.#below.y[at] === -Infinity ? this.#above : this.#below;
  }

  /** RGBA, row by row. The void is transparent. */
  pixels() {
    const pixels = new Uint8ClampedArray(4 * TILE_PX * TILE_PX);
    const { level: { index: { box }, slope, height }, pixelM } = this;
    const stopsPerM = (HEIGHTS.length - 1) / Math.max(box[4] - box[1], 2 * height);
    const ledgeM = 2 * slope * pixelM;
    for (let out = 0; out < TILE_PX * TILE_PX; out++) {
      const column = (out % TILE_PX) + 1, row = Math.floor(out / TILE_PX) + 1, at = row * SIDE + column;
      const surface = this.#visible(at);
      const y = surface.y[at], east = surface.gradient[2 * at], south = surface.gradient[2 * at + 1];
      if (y === Infinity) continue;
      const stop = Math.max(0, Math.min((y - box[1]) * stopsPerM, HEIGHTS.length - 1.001));
      const lower = HEIGHTS[Math.floor(stop)], upper = HEIGHTS[Math.floor(stop) + 1], share = stop - Math.floor(stop);
      const steepness = Math.sqrt(east * east + south * south);
      const square = Math.floor(this.#metres(0, column) / SQUARE_M) + Math.floor(this.#metres(1, row) / SQUARE_M);
      // The sun is in the north-west.
      let light = 1 + (0.3 * east + 0.2 * south) / (1 + steepness) - (pixelM < SQUARE_M / 8 ? 0.03 * (square & 1) : 0);
      const dropM = y - Math.min(this.#y(at - 1), this.#y(at + 1), this.#y(at - SIDE), this.#y(at + SIDE));
      if (dropM > ledgeM + 2 * steepness * pixelM) light *= 0.65;
      const isWall = this.#wallTops[at] > y + pixelM;
      const wall = isWall ? 1 : this.#solids[at] > 0 ? 0.85 : this.#above.y[at] < Infinity ? 0.2 : 0;
      for (let part = 0; part < 3; part++) {
        const ground = steepness > slope ? ROCK[part] : lower[part] + (upper[part] - lower[part]) * share;
        pixels[4 * out + part] = ground * light * (1 - wall) + WALL[part] * wall;
      }
      pixels[4 * out + 3] = 255;
    }
    return pixels;
  }

  /** @param {number} at */
  #y(at) {
    return this.#visible(at).y[at];
  }
}
