// @ts-check
// Chooses the sprites for a map, by the rules in `clients/art/README.md`. The Godot demo has the same in `terrain.gd`.
//
// The map is drawn in cells of 16 sheet pixels. A cell is one tile, or a part of a tile that is much wider than 2 m.

import { MATERIALS, VILLAGE } from './atlas.js';
import { TileGround } from './ground.js';

/** @import { OpenGround } from './ground.js' */
/** @import { Stamp } from './sprites.js' */

/**
 * Something tall, which is sorted with the entities.
 * @typedef {object} Prop
 * @property {number} y - where it stands, in sheet pixels
 * @property {Stamp[]} stamps
 * @property {number[]} [room] - the left, top, right and bottom of a house
 */

export const CELL_PX = 16;
export const CHUNK_CELLS = 16;
export const HOUSE_MAX_CELLS = 12;
const CELL_M = 2;
const WALKABLE = ['grass', 'meadow', 'forest', 'field', 'path', 'sand', 'floor', 'bridge', 'water'];
const SOLID = ['water', 'rock', 'tree', 'wall', 'roof', 'table'];
/** By an instance's template. */
const FLOORS = new Map([['arena', 'sand'], ['house', 'floor'], ['inn', 'floor']]);
/** @type {Record<string, number[]>} frames of `detail`, each as likely as 1 in 32 */
const DETAILS = { grass: [0, 0, 0, 0, 1], meadow: [0, 0, 1, 1, 2, 3], forest: [0, 0], path: [4], water: [5, 5, 5, 5] };

/** @type {(x: number, y: number) => number} a number that looks random, and is the same in every client */
function scatter(x, y) {
  const mixed = (x * 7919 + y * 104729 + 12345) % 65521;
  return ((mixed * mixed) % 65521) >> 2;
}

/** The map behind the sign-in form. */
export function village() {
  const names = ['grass', 'meadow', 'path', 'sand', 'bridge', 'field', 'floor', 'water', 'tree', 'wall'];
  const letters = VILLAGE.map((row) => row.repeat(3)).join('').repeat(3);
  const kinds = [...letters].map((letter) => '.,=:Bf_~T#'.indexOf(letter));
  const [width, height, solid] = [3 * VILLAGE[0].length, 3 * VILLAGE.length, kinds.map((kind) => kind >= 7)];
  return new TileGround({ width, height, tile_m: CELL_M, solid, kinds, kind_names: names });
}

/**
 * The map of an instance, of which the page knows only the walls.
 * @param {import('./index.js').Walls} walls
 * @param {string} template
 */
export function interior(walls, template) {
  const { wide: width, deep: height, tileM, firstColumn, firstRow } = walls;
  const solid = Array.from({ length: width * height }, (_, at) =>
    +walls.isSolid(firstColumn + (at % width), firstRow + Math.floor(at / width)));
  const names = [FLOORS.get(template) ?? 'path', ...(template === 'inn' ? ['wall', 'table'] : ['rock', 'rock'])];
  const isInner = (/** @type {number} */ at) => (at + 1) % width > 1 && at > width && at < solid.length - width;
  const kinds = solid.map((one, at) => one && 1 + Number(isInner(at)));
  return new TileGround({
    width, height, tile_m: tileM, solid, kinds, kind_names: names, first_column: firstColumn, first_row: firstRow,
  });
}

export class Terrain {
  #ground;
  #cellsPerTile;
  #joint;

  /** @param {TileGround|OpenGround} ground */
  constructor(ground) {
    this.#ground = ground instanceof TileGround ? ground : undefined;
    const tileM = this.#ground?.tileM ?? CELL_M;
    this.#cellsPerTile = Math.max(1, Math.round(tileM / CELL_M));
    this.#joint = this.#ground?.kindNames.includes('grass') ? 'grass' : 'paving';
    this.pixelsPerM = (CELL_PX * this.#cellsPerTile) / tileM;
    this.leftPx = (this.#ground?.firstColumn ?? 0) * this.#cellsPerTile * CELL_PX;
    this.topPx = (this.#ground?.firstRow ?? 0) * this.#cellsPerTile * CELL_PX;
    this.rightPx = this.leftPx + ground.widthM * this.pixelsPerM;
    this.bottomPx = this.topPx + ground.depthM * this.pixelsPerM;
  }

  /**
   * What a cell is: a material, or `tree`. The outermost tiles continue beyond the map.
   * @param {number} x
   * @param {number} y
   */
  at(x, y) {
    const ground = this.#ground;
    if (!ground) return 'grass';
    const { firstColumn, firstRow } = ground;
    const column = Math.max(firstColumn, Math.min(firstColumn + ground.wide - 1, Math.floor(x / this.#cellsPerTile)));
    const row = Math.max(firstRow, Math.min(firstRow + ground.deep - 1, Math.floor(y / this.#cellsPerTile)));
    if (ground.isJoint(column, row)) return this.#joint;
    const name = ground.kind(column, row).toLowerCase().replace(/^building$/, 'roof');
    if (ground.isSolid(column, row)) return SOLID.includes(name) ? name : 'wall';
    return WALKABLE.includes(name) ? name : 'paving';
  }

  /**
   * The flat sprites of a square of cells, in drawing order, and the props whose upper left cell is in it.
   * @param {number} column
   * @param {number} row
   */
  chunk(column, row) {
    const [flat, details, props] = /** @type {[Stamp[], Stamp[], Prop[]]} */ ([[], [], []]);
    const [left, top] = [column * CHUNK_CELLS, row * CHUNK_CELLS];
    for (let y = top; y <= top + CHUNK_CELLS; y++) {
      for (let x = left; x <= left + CHUNK_CELLS; x++) {
        flat.push(...this.#corner(x, y));
        const isOutside = x * CELL_PX < this.leftPx || x * CELL_PX >= this.rightPx
          || y * CELL_PX < this.topPx || y * CELL_PX >= this.bottomPx;
        if (x === left + CHUNK_CELLS || y === top + CHUNK_CELLS || isOutside) continue;
        const name = this.at(x, y);
        const frame = DETAILS[name]?.[scatter(x, y) % 32];
        if (frame !== undefined) details.push({ sprite: 'detail', frame, x: x * CELL_PX, y: y * CELL_PX });
        const prop = name === 'tree' ? tree(x, y) : name === 'wall' && this.#building(x, y);
        if (prop) props.push(prop);
      }
    }
    return { flat: [...flat, ...details], props };
  }

  /** @type {(x: number, y: number) => Stamp[]} the ground around a cell's upper left corner */
  #corner(x, y) {
    const levels = [[-1, -1], [0, -1], [-1, 0], [0, 0]].map(([east, south]) => {
      const name = this.#isFountain(x + east, y + south) ? 'path' : this.at(x + east, y + south);
      return MATERIALS.indexOf(name === 'tree' ? 'grass' : name);
    });
    return [...new Set(levels)].sort((a, b) => a - b).map((level) => {
      const corners = levels.reduce((bits, other, at) => bits | (Number(other >= level) << at), 0);
      const frame = corners === 15 ? 15 + (scatter(x, y) % 4) : corners;
      return { sprite: MATERIALS[level], frame, x: (x - 0.5) * CELL_PX, y: (y - 0.5) * CELL_PX };
    });
  }

  /** @type {(x: number, y: number) => boolean} */
  #isFountain(x, y) {
    if (this.at(x, y) !== 'wall') return false;
    const [left, top] = [x - Number(this.at(x - 1, y) === 'wall'), y - Number(this.at(x, y - 1) === 'wall')];
    return this.at(left - 1, top) === 'path' && this.#isAlone(left, top, 2, 2);
  }

  /**
   * Whether a rectangle is filled with floor inside wall and doors, and touches no other building.
   * @type {(left: number, top: number, width: number, height: number) => boolean}
   */
  #isAlone(left, top, width, height) {
    for (let y = -1; y <= height; y++) {
      for (let x = -1; x <= width; x++) {
        const [name, depth] = [this.at(left + x, top + y), Math.min(x, y, width - 1 - x, height - 1 - y)];
        if (depth > 0 ? name !== 'floor' : isBuilt(name) !== (depth === 0)) return false;
      }
    }
    return true;
  }

  /** @type {(left: number, top: number) => Prop|undefined} the house or fountain that begins at this cell */
  #building(left, top) {
    if (isBuilt(this.at(left - 1, top)) || isBuilt(this.at(left, top - 1))) return undefined;
    const [x, y] = [left * CELL_PX, top * CELL_PX];
    if (this.#isFountain(left, top)) {
      return { y: y + 24, stamps: [{ sprite: 'fountain', frame: 0, x: x - 2, y: y - 2 }] };
    }
    let [width, height] = [1, 1];
    while (width < HOUSE_MAX_CELLS && isBuilt(this.at(left + width, top))) width++;
    while (height < HOUSE_MAX_CELLS && isBuilt(this.at(left, top + height))) height++;
    if (width < 3 || height < 3 || !this.#isAlone(left, top, width, height)) return undefined;
    const room = [x, y, x + width * CELL_PX, y + height * CELL_PX];
    return { y: room[3] - 1, room, stamps: this.#house(left, top, width, height) };
  }

  /** @type {(left: number, top: number, width: number, height: number) => Stamp[]} */
  #house(left, top, width, height) {
    const [roof, ridge] = [`house${scatter(left, top) % 3}`, (height - 2) >> 1];
    /** @type {Stamp[]} */
    const stamps = [];
    for (let y = 0; y < height; y++) {
      for (let x = 0; x < width; x++) {
        /** @type {(sprite: string, frame: number) => unknown} */
        const add = (sprite, frame) => stamps.push({ sprite, frame, x: (left + x) * CELL_PX, y: (top + y) * CELL_PX });
        const column = x === 0 ? 0 : x === width - 1 ? 2 : 1;
        const isDoor = this.at(left + x, top + y) === 'floor' && (column !== 1 || y === 0 || y === height - 1);
        if (y === height - 1) {
          add('facade', isDoor ? 2 : Number(column === 1));
          continue;
        }
        add(roof, 3 * (y === 0 ? 0 : y === height - 2 ? 4 : 2 + Math.sign(y - ridge)) + column);
        if (isDoor) add('facade', 3);
        else if (y === 0 && x === width - 2) add(roof, 15);
        else if (y === ridge + 1 && column === 1 && x % 2 === 1) add(roof, 16);
      }
    }
    return stamps;
  }
}

/** @param {string} name */
const isBuilt = (name) => name === 'wall' || name === 'floor';

/** @type {(x: number, y: number) => Prop} */
function tree(x, y) {
  const stamp = { sprite: 'tree', frame: scatter(x, y) % 4, x: x * CELL_PX - 4, y: y * CELL_PX - 16 };
  return { y: y * CELL_PX + 13, stamps: [stamp] };
}
