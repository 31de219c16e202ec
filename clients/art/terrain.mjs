// Ground, trees and houses, in cells of 16 pixels.
//
// Ground sprites are drawn on the corners of the cells. Frame N of a material covers the neighbouring cells whose bits
// are set in N: 1 north-west, 2 north-east, 4 south-west, 8 south-east. Frames 16 to 18 are variations of frame 15.

import { Picture, grid } from './picture.mjs';

const CELL = 16;

/**
 * @typedef {(x: number, y: number, seed: number) => string} Texture
 * @typedef {object} Material
 * @property {Texture} top
 * @property {string} rim - the colour of its outermost pixels
 * @property {boolean} [isSquare] - built things have straight edges
 * @property {(x: number, up: number) => string} [face] - the southern side of something tall, from the ground up
 * @property {number} [height] - of that side, in pixels
 * @property {string} [halo] - the colour just outside it
 */

/** @type {(x: number, y: number, seed: number) => number} from 0 to 1 */
export function noise(x, y, seed) {
  let hash = Math.imul(x + 1, 0x9e3779b1) ^ Math.imul(y + 1, 0x85ebca6b) ^ Math.imul(seed + 1, 0xc2b2ae35);
  hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
  return ((hash ^ (hash >>> 13)) >>> 0) / 2 ** 32;
}

/** @type {(base: string, dark: string, light: string, length?: number) => Texture} */
export const speckled = (base, dark, light, length = 2) => (x, y, seed) => {
  const chance = noise(Math.floor((x + y) / length), y, seed);
  return chance < 0.035 ? dark : chance > 0.97 ? light : base;
};

const [planks, bricks, shingles] = ['planks', 'bricks', 'shingles'].map(grid);
const ROOFS = [
  { c: 'cf5f48', C: 'b54a3f', '#': '963a3a', light: 'e5805c' },
  { c: '5f7fa8', C: '506b94', '#': '41567d', light: '7fa0c4' },
  { c: 'a8744a', C: '94623d', '#': '7a4e33', light: 'c4915c' },
];

/**
 * From the lowest to the highest.
 * @type {Record<string, Material>}
 */
export const MATERIALS = {
  water: { top: speckled('Z', '4d96cf', 'z', 4), rim: 'Z' },
  sand: { top: speckled('a', 'A', 'f5e8bd', 1), rim: 'A', halo: 'dff3f799' },
  path: { top: speckled('d', 'D', 'e0c596'), rim: 'D' },
  paving: { top: grid('paving').recoloured({ i: 'cfc8b8', j: 'bdb5a4' }).repeated, rim: 'j', isSquare: true },
  grass: { top: speckled('g', '6dab50', 'm'), rim: 'G', halo: '1d24301c' },
  meadow: { top: speckled('86bf5b', 'g', 'l'), rim: '80ba58' },
  forest: { top: speckled('G', 'f', 'g'), rim: '6dab50' },
  field: { top: grid('field').repeated, rim: 'b', isSquare: true },
  bridge: { top: (x, y) => planks.recoloured({ t: 'u', u: 'U' }).repeated(y, x), rim: 'b', isSquare: true, halo: '-' },
  floor: { top: planks.repeated, rim: 'u', isSquare: true },
  table: { top: speckled('U', '7a4e33', 'u', 6), rim: '#', isSquare: true, face: () => 'b', halo: '-' },
  rock: { top: speckled('j', 'k', 'i', 3), rim: 'K', face: (x, up) => ((x + (up >> 1)) % 4 ? 'k' : 'K'), halo: '-' },
  wall: { top: speckled('k', '7a7785', '918e9a'), rim: '#', isSquare: true, face: bricks.repeated, halo: '-' },
  roof: { top: shingles.recoloured(ROOFS[0]).repeated, rim: '#', isSquare: true, face: (x) => (x % 8 ? 'w' : 'U') },
};

/** @type {(material: Material, frame: number) => Picture} */
function ground(material, frame) {
  const { isSquare } = material;
  const corners = Math.min(frame, 15);
  /** @type {(x: number, y: number) => boolean} */
  const covers = (x, y) => {
    const [east, south] = [x, y].map((at) => (isSquare ? Number(at >= 8) : Math.min(1, Math.max(0, (at + 0.5) / 16))));
    const weights = [(1 - east) * (1 - south), east * (1 - south), (1 - east) * south, east * south];
    const ragged = isSquare ? 0 : (noise((x & 15) >> 1, (y & 15) >> 1, 0) - 0.5) * 0.12;
    return weights.reduce((sum, weight, bit) => sum + weight * ((corners >> bit) & 1), ragged) > 0.46;
  };
  return painted(material, covers, frame);
}

/**
 * One cell of a material.
 * @param {Material} material
 * @param {(x: number, y: number) => boolean} covers - whether it is at a pixel, which can be just outside the cell
 * @param {number} seed
 */
export function painted({ top, rim, face, height = 5, halo }, covers, seed) {
  return new Picture(CELL, CELL, (x, y) => {
    const around = [covers(x - 1, y), covers(x + 1, y), covers(x, y - 1), covers(x, y + 1)];
    if (!covers(x, y)) return halo && (around.includes(true) || (face && covers(x, y - 2))) ? halo : '.';
    if (around.includes(false)) return rim;
    const up = Array.from({ length: height + 1 }, (_, at) => covers(x, y + 2 + at)).indexOf(false);
    if (face && up >= 0) return up === height ? 'i' : face(x, up);
    return top(x, y, seed);
  });
}

/**
 * A crown of overlapping balls, lit from the upper left.
 * @param {number[][]} balls - x, y and radius, from back to front
 * @param {string[]} shades - from light to dark
 */
function tree(balls, shades, fruit = '') {
  const trunk = new Picture(22, 28, (x, y) =>
    Math.abs(x - 10.5) < (y > 25 ? 3 : 2) && y > 14 ? 'uUUb'[(x + 3) % 4] : '.');
  const crown = new Picture(22, 28, (x, y) => {
    const ball = balls.findLast(([cx, cy, radius]) => Math.hypot(x - cx, y - cy) < radius);
    if (!ball) return '.';
    if (fruit && noise(x, y, 5) < 0.04) return fruit;
    const shade = 0.8 + ((x - ball[0]) * 0.5 + (y - ball[1]) * 1.1) / ball[2] + y / 28 + noise(x >> 1, y, 3) * 0.7;
    return shades[Math.min(3, Math.max(0, Math.floor(shade)))];
  });
  return trunk.with(crown, 0).outlined('24402f').standing(24, 32, 9);
}

function pine() {
  const picture = new Picture(22, 28, (x, y) => {
    if (y > 23) return Math.abs(x - 10.5) < 2 ? 'Ub'[Number(x > 10)] : '.';
    const half = 1 + (y % 6) * 0.9 + Math.floor(y / 6) * 1.5;
    if (Math.abs(x - 10.5) > half) return '.';
    if ((y % 6 === 0 && y > 0) || x - 10.5 > half * 0.35) return 'F';
    return x - 10.5 + noise(x, y, 1) * 3 < 0 ? '55965a' : '3c7a4a';
  });
  return picture.outlined('24402f').standing(24, 32, 8);
}

/**
 * Frame `3 * row + column`. The rows are top, back slope, ridge, front slope and eaves; the columns are west, middle
 * and east. Frames 15 and 16 are a chimney and a dormer to draw on top.
 * @param {Record<string, string>} colours
 */
function roof(colours) {
  const back = shingles.recoloured({ c: colours.light, C: colours.c, '#': colours.C });
  const front = shingles.recoloured(colours);
  const whole = new Picture(3 * CELL, 5 * CELL, (x, y) => {
    if (x === 0 || x === 47 || y === 0 || y === 79) return '#';
    if (x < 3 || x > 44 || y < 2 || y > 76) return x === 1 || x === 45 || y === 77 ? 'u' : 'U';
    if (y >= 32 && y < 36) return [colours.C, colours.light, colours.c, colours['#']][y - 32];
    return (y < 32 ? back : front).repeated(x, y);
  });
  const part = (/** @type {number} */ frame) =>
    new Picture(CELL, CELL, (x, y) => whole.at((frame % 3) * CELL + x, Math.floor(frame / 3) * CELL + y));
  const extras = [grid('chimney'), grid('dormer').recoloured({ c: colours.light })];
  return [
    ...Array.from({ length: 15 }, (_, frame) => part(frame)),
    ...extras.map((extra) => new Picture(CELL, CELL).with(extra.recoloured({ C: colours.c }).outlined(), 3)),
  ];
}

/** Covers a block of 2 by 2 cells. */
function fountain() {
  const basin = new Picture(34, 34, (x, y) => {
    const from = (/** @type {number} */ centre) =>
      (Math.abs(x - 16.5) ** 2.6 + Math.abs((y - centre) * 1.2) ** 2.6) ** (1 / 2.6);
    if (Math.abs(x - 16.5) < 2 && y > 7 && y < 17) return y < 10 ? 'x' : 'ik'[Number(x > 16)];
    if (Math.abs(x - 16.5) < 5 && y > 4 && y < 13 && noise(x, y, 0) < 0.3) return 'w';
    if (from(14) < 13) return from(16) > 13 ? 'K' : Math.floor(from(16)) % 5 === 0 ? 'z' : 'Z';
    if (from(14) < 16.6) return from(14) < 14 ? 'j' : 'i';
    return from(19) < 16.6 ? bricks.repeated(x, y) : '.';
  });
  return basin.outlined();
}

/** @param {number} leaf - how many pixels of the doorway the door covers */
function door(leaf) {
  return new Picture(CELL, CELL, (x, y) => {
    if (x < 2 || x > 13 || y < 2) return 'ij'[((x >> 2) + (y >> 2)) % 2];
    if (x >= 2 + leaf) return y > 11 ? 'y' : 'Y';
    if (x === leaf && y === 9) return 'y';
    return y === 5 || y === 12 ? 'K' : 'Ubu'[x % 3];
  }).outlined();
}

/** @returns {Record<string, Picture[]>} */
export function terrain() {
  const frames = (/** @type {Material} */ material) =>
    Array.from({ length: 19 }, (_, frame) => ground(material, frame));
  const cell = (/** @type {Picture} */ picture) => new Picture(CELL, CELL).with(picture, (CELL - picture.height) >> 1);
  const oak = [[10.5, 6, 6.4], [5, 11, 5.4], [16, 11, 5.4], [7, 16, 5], [14.5, 16, 5], [10.5, 11, 5]];
  return {
    ...Object.fromEntries(Object.entries(MATERIALS).map(([name, material]) => [name, frames(material)])),
    ...Object.fromEntries(ROOFS.map((colours, at) => [`house${at}`, roof(colours)])),
    facade: [...['facade.plain', 'facade.window', 'facade.door'].map(grid), cell(grid('porch').outlined())],
    detail: ['tuft', 'daisies', 'poppies', 'violets', 'pebbles', 'ripple'].map(grid).map(cell),
    tree: [tree(oak, [...'mGfF']), pine(), tree(oak, [...'lgGf'], 'r'), tree(oak, [...'gGfF'])],
    fountain: [fountain()],
    door: [door(12), door(3)],
  };
}
