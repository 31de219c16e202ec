// @ts-check
// Finds a level's faces in a box: a tree of bounding boxes over triangles and height maps, in typed arrays.

import { Face, ONE_WAY, SOLID, SURFACE } from './level-face.js';

/** @typedef {number[]} Box - the least x, y and z, and the greatest */

/** The children of a node. */
const FAN = 8;
const CURVE_BITS = 15;

export class HeightMap {
  /**
   * @param {number[]} layout - the x and z of the first sample, the spacing in x and z, the columns and the rows
   * @param {Float32Array} heights - NaN is a hole
   */
  constructor([x, z, spacingX, spacingZ, columns, rows], heights) {
    this.origin = [x, z];
    this.spacing = [spacingX, spacingZ];
    this.size = [columns, rows];
    this.heights = heights;
    let [low, high] = [Infinity, -Infinity];
    for (let at = 0; at < heights.length; at++) {
      if (heights[at] < low) low = heights[at];
      if (heights[at] > high) high = heights[at];
    }
    this.box = [x, low, z, this.along(0, columns - 1), high, this.along(1, rows - 1)];
  }

  /** @type {(axis: number, sample: number) => number} */
  along(axis, sample) {
    return this.origin[axis] + sample * this.spacing[axis];
  }

  /** @type {(area: Box, each: (face: Face) => void) => void} */
  eachFace(area, each) {
    const [west, north, east, south] = [area[0], area[2], area[3], area[5]].map((at, side) => {
      const axis = side % 2;
      return Math.max(0, Math.min(Math.floor((at - this.origin[axis]) / this.spacing[axis]), this.size[axis] - 2));
    });
    /** @type {(x: number, z: number) => number[]} */
    const corner = (x, z) => [this.along(0, x), this.heights[z * this.size[0] + x], this.along(1, z)];
    for (let z = north; z <= south; z++) {
      for (let x = west; x <= east; x++) {
        each(new Face(corner(x, z), corner(x + 1, z), corner(x, z + 1), SURFACE));
        each(new Face(corner(x + 1, z), corner(x + 1, z + 1), corner(x, z + 1), SURFACE));
      }
    }
  }
}

export class Index {
  #vertices;
  #corners;
  /** Items are numbered: the triangles of each kind up to its end, and then the height maps. */
  #ends;
  #maps;
  #items;
  /** The first tier has a box for each item. A box of a later tier covers `FAN` of the tier before it. */
  #tiers;

  /**
   * @param {Float32Array} vertices
   * @param {Uint32Array[]} lists - the triangles of each kind
   * @param {HeightMap[]} maps
   */
  constructor(vertices, lists, maps) {
    const corners = new Uint32Array(lists.reduce((sum, list) => sum + list.length, 0));
    let count = 0;
    this.#ends = lists.map((list) => {
      corners.set(list, 3 * count);
      return (count += list.length / 3);
    });
    this.#vertices = vertices;
    this.#corners = corners;
    this.#maps = maps;
    const boxes = new Float32Array(6 * (count + maps.length));
    for (let at = 0; at < corners.length; at += 3) {
      const a = 3 * corners[at], b = 3 * corners[at + 1], c = 3 * corners[at + 2];
      for (let axis = 0; axis < 3; axis++) {
        boxes[2 * at + axis] = Math.min(vertices[a + axis], vertices[b + axis], vertices[c + axis]);
        boxes[2 * at + axis + 3] = Math.max(vertices[a + axis], vertices[b + axis], vertices[c + axis]);
      }
    }
    maps.forEach((map, at) => boxes.set(map.box, 6 * (count + at)));
    /** Around all faces. */
    this.box = [...unions(boxes, boxes.length || 1)];
    const items = (this.#items = arrange(boxes, this.box));
    let tier = new Float32Array(boxes.length);
    for (let at = 0; at < tier.length; at++) tier[at] = boxes[6 * items[Math.floor(at / 6)] + (at % 6)];
    this.#tiers = [tier];
    while (tier.length > 6 * FAN) this.#tiers.push((tier = unions(tier, FAN)));
  }

  /**
   * @param {Box} area
   * @param {(face: Face) => void} each - gets neither holes nor faces without an area
   * @param {(map: HeightMap) => void} [eachMap] - gets height maps in place of their faces
   */
  eachFace(area, each, eachMap) {
    const [ends, vertices] = [this.#ends, this.#vertices];
    const offer = (/** @type {Face} */ face) => Number.isNaN(face.slope) || each(face);
    const corner = (/** @type {number} */ at) => {
      const first = 3 * this.#corners[at];
      return [vertices[first], vertices[first + 1], vertices[first + 2]];
    };
    this.#visit(this.#tiers.length - 1, 0, area.map(Math.fround), (item) => {
      const kind = item < ends[SOLID] ? SOLID : item < ends[SURFACE] ? SURFACE : ONE_WAY;
      if (item < ends[ONE_WAY]) offer(new Face(corner(3 * item), corner(3 * item + 1), corner(3 * item + 2), kind));
      else if (eachMap) eachMap(this.#maps[item - ends[ONE_WAY]]);
      else this.#maps[item - ends[ONE_WAY]].eachFace(area, offer);
    });
  }

  /** @type {(tier: number, first: number, area: Box, each: (item: number) => void) => void} */
  #visit(tier, first, area, each) {
    const boxes = this.#tiers[tier];
    for (let node = first; node < first + FAN && 6 * node < boxes.length; node++) {
      let axis = 0;
      while (axis < 3 && area[axis] <= boxes[6 * node + axis + 3] && boxes[6 * node + axis] <= area[axis + 3]) axis++;
      if (axis < 3) continue;
      if (tier === 0) each(this.#items[node]);
      else this.#visit(tier - 1, node * FAN, area, each);
    }
  }
}

/** @type {(boxes: Float32Array, run: number) => Float32Array<ArrayBuffer>} a box around each run of boxes */
function unions(boxes, run) {
  return new Float32Array(6 * Math.ceil(boxes.length / 6 / run)).map((_, at) => {
    const side = at % 6, first = (at - side) * run, end = Math.min(boxes.length, first + 6 * run);
    let outermost = boxes[first + side];
    for (let next = first + side; next < end; next += 6) {
      outermost = side < 3 ? Math.min(outermost, boxes[next]) : Math.max(outermost, boxes[next]);
    }
    return outermost;
  });
}

/**
 * Orders boxes along a Morton curve, in four classes of size, so that a large one does not widen a node of small ones.
 * @type {(boxes: Float32Array, all: Box) => Uint32Array}
 */
function arrange(boxes, all) {
  // A side view extends upwards instead of southwards.
  const across = all[4] - all[1] > all[5] - all[2] ? 1 : 2;
  const scale = (2 ** CURVE_BITS - 1) / Math.max(all[3] - all[0], all[across + 3] - all[across]);
  const keys = new BigUint64Array(boxes.length / 6);
  const halves = new Uint32Array(keys.buffer);
  for (let item = 0, at = 0; item < keys.length; item++, at += 6) {
    const u = (boxes[at] - all[0]) * scale, v = (boxes[at + across] - all[across]) * scale;
    const sizeM = Math.max(boxes[at + 3] - boxes[at], boxes[at + across + 3] - boxes[at + across]);
    let key = Number(sizeM > 4) + Number(sizeM > 32) + Number(sizeM > 256);
    for (let bit = CURVE_BITS - 1; bit >= 0; bit--) key = (key << 2) | (((u >> bit) & 1) << 1) | ((v >> bit) & 1);
    halves[2 * item] = item;
    halves[2 * item + 1] = key;
  }
  keys.sort();
  return new Uint32Array(keys.length).map((_, at) => halves[2 * at]);
}
