// @ts-check
// A ground together with the cells of its layers, and the server's rule for walking on it.
//
// Such a world can be 100 km wide, where the server's 32-bit positions are 8 mm apart. Every operation is therefore
// rounded as on the server, and a step has the same result to the bit.

import { GAP_M, OpenGround, TileGround, WALKER_RADIUS_M } from './ground.js';

/** @import { Ground } from './index.js' */
/** @typedef {Pick<import('./chunks.js').ChunkStore, 'cellM'|'blocksAt'>} Masks */

const round = Math.fround;
const RADIUS_M = round(WALKER_RADIUS_M);
/** The mask of a character whose gait names no other kind of mover. */
const WALKER = 2;

/** @type {(wallM: number) => number} far from the origin, rounding would swallow `GAP_M` */
const gapM = (wallM) => Math.max(GAP_M, Math.abs(wallM) / 2 ** 22);

/** @type {(value: number) => number} */
const unrounded = (value) => value;

/** @type {(ground: Ground) => (value: number) => number} how to round a step on this ground */
export const roundingOn = (ground) => (ground instanceof CellGround ? round : unrounded);

export class CellGround {
  #ground;
  #masks;
  #mover;
  /** @type {TileGround|undefined} the map's tiles, which are its cells */
  #tiles;
  /** @type {number|undefined} the side of open ground */
  #sideM;

  /**
   * @param {Ground} ground
   * @param {Masks} masks
   * @param {number} [mover] - from the character's gait
   */
  constructor(ground, masks, mover) {
    this.cellM = masks.cellM;
    this.#ground = ground;
    this.#masks = masks;
    this.#mover = mover || WALKER;
    // The protocol describes open ground as one tile.
    if (ground instanceof OpenGround || (ground instanceof TileGround && ground.wide * ground.deep === 1)) {
      this.#sideM = round(ground.widthM);
    } else if (ground instanceof TileGround && round(ground.tileM) === this.cellM) {
      this.#tiles = ground;
    }
  }

  /** @type {Ground['walk']} */
  walk([x, z], [east, south]) {
    const turn = this.#slide([round(x), round(z)], 0, round(east));
    return [turn, this.#slide([turn, round(z)], 1, round(south))];
  }

  /** @type {(at: number[]) => boolean} whether the character overlaps no tile or cell that blocks it */
  isFree(at) {
    const [columns, rows] = at.map((part) => this.#lanes(part));
    return !columns.some((x) => rows.some((z) => this.#stops(x, z, 0)));
  }

  /** @type {(at: number[]) => boolean} whether a chunk next to a place has not arrived yet */
  awaitsChunks([x, z]) {
    return [[0, 0], [-1, -1], [-1, 1], [1, -1], [1, 1]].some(([east, south]) => {
      const [column, row] = this.#ground.walk([x, z], [east * this.cellM, south * this.cellM]);
      return this.#masks.blocksAt(this.#cell(column), this.#cell(row)) < 0;
    });
  }

  /** @type {(metres: number) => number} */
  #cell(metres) {
    return Math.floor(round(round(metres) / this.cellM));
  }

  /** @type {(centre: number) => number[]} the columns or rows that the character overlaps */
  #lanes(centre) {
    return [this.#cell(centre - RADIUS_M), this.#cell(centre + RADIUS_M)];
  }

  /**
   * A cell that blocks nothing more than the one under the character does not stop it. An unknown one does.
   * @type {(x: number, z: number, under: number) => boolean}
   */
  #stops(x, z, under) {
    const mask = this.#masks.blocksAt(x, z);
    return mask < 0 || ((mask & this.#mover) !== 0 && (mask & ~under) !== 0) || Boolean(this.#tiles?.isSolid(x, z));
  }

  /** @type {(at: number[], axis: number, by: number) => number} */
  #slide(at, axis, by) {
    const stop = this.#sweep(at, axis, round(at[axis] + by));
    if (this.#tiles) return stop;
    if (this.#sideM) return Math.min(Math.max(stop, RADIUS_M), round(this.#sideM - RADIUS_M));
    const limit = round(this.#ground.walk([at[0], at[1]], axis ? [0, by] : [by, 0])[axis]);
    return by > 0 ? Math.min(limit, stop) : Math.max(limit, stop);
  }

  /** @type {(at: number[], axis: number, to: number) => number} */
  #sweep(at, axis, to) {
    const from = at[axis];
    const sign = Math.sign(to - from);
    const lanes = this.#lanes(at[1 - axis]);
    const under = Math.max(this.#masks.blocksAt(this.#cell(at[0]), this.#cell(at[1])), 0);
    const [first, last] = [from, to].map((centre) => this.#cell(centre + sign * RADIUS_M));
    for (let steps = 1; steps <= Math.abs(last - first); steps++) {
      const along = first + sign * steps;
      if (!lanes.some((lane) => (axis ? this.#stops(lane, along, under) : this.#stops(along, lane, under)))) continue;
      const wall = round((sign > 0 ? along : along + 1) * this.cellM);
      const stop = round(round(wall - sign * RADIUS_M) - sign * gapM(wall));
      return sign > 0 ? Math.max(from, stop) : Math.min(from, stop);
    }
    return to;
  }
}
