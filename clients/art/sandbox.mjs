// The art of the sandbox template: a Godot tile set with terrains, sprites, and the icons of its items.
//
// Unlike the demo's ground, these tiles lie on the cells. A terrain has a tile for each of the 47 ways in which its
// neighbours can continue it, and some variations of the one that is surrounded.

import { figures } from './figures.mjs';
import { sheet } from './files.mjs';
import { Picture, grid } from './picture.mjs';
import { MATERIALS, noise, painted, speckled, terrain } from './terrain.mjs';

const CELL = 16;
const COLUMNS = 18;
const ROWS_PER_TERRAIN = 3;
const GAME = 'games/sandbox';

/** Godot's names of the neighbours. A mask has a bit for each, and a corner lies between two sides. */
const NEIGHBOURS = [
  'right_side', 'bottom_right_corner', 'bottom_side', 'bottom_left_corner',
  'left_side', 'top_left_corner', 'top_side', 'top_right_corner',
];
/** The bit of each neighbour, by row and column. */
const BITS = [[5, 6, 7], [4, -1, 0], [3, 2, 1]];
const SURROUNDED = 255;

/** @type {(mask: number, bit: number) => boolean} */
const has = (mask, bit) => (mask >> bit % 8 & 1) === 1;

/** A corner counts only if both of its sides do. */
const MASKS = Array.from({ length: 256 }, (_, mask) => mask).filter((mask) =>
  [1, 3, 5, 7].every((corner) => !has(mask, corner) || (has(mask, corner - 1) && has(mask, corner + 1))));

/**
 * @typedef {object} Terrain
 * @property {import('./terrain.mjs').Material} material
 * @property {string} colour - in Godot's editor
 * @property {number} inset - the pixels between its edge and that of the cell
 * @property {string[]} [details] - grids that are scattered over it
 */

/** @type {import('./terrain.mjs').Texture} */
const furrows = (x, y, seed) => (y % 4 === 3 ? '6f492f' : speckled('U', '7a4e33', 'u', 1)(x, y, seed));

/** @type {import('./terrain.mjs').Texture} */
function boards(x, y, seed) {
  const row = y >> 2;
  if (y % 4 === 3 || (row % 2 === seed % 2 && x === (5 * row + 3) % CELL)) return 'u';
  return noise(x >> 2, y, seed) < 0.12 ? 'c8975e' : row % 2 ? 't' : 'd8ab73';
}

/** The centres of the boulders in a cell of rock. The pattern continues in the next cell. */
const BOULDERS = [[2, 2], [11, 5], [5, 11], [13, 13]].flatMap(([x, y]) =>
  [-CELL, 0, CELL].flatMap((east) => [-CELL, 0, CELL].map((south) => [x + east, y + south])));

/** @type {import('./terrain.mjs').Texture} */
function boulders(x, y, seed) {
  const found = BOULDERS.map(([east, south]) => ({ distance: Math.hypot(x - east, y - south), south }));
  const [nearest, next] = found.sort((one, other) => one.distance - other.distance);
  const gap = next.distance - nearest.distance;
  if (gap < 0.9) return noise(x >> 2, y >> 2, seed) < 0.7 ? '7f7c8b' : '8d8a97';
  if (gap < 2.4) return y < nearest.south ? 'a9a7b0' : '8d8a97';
  return speckled('9997a2', '8d8a97', 'j')(x, y, seed);
}

/** @type {(x: number, up: number) => string} */
function cliff(x, up) {
  const column = (x + (up >> 2)) % CELL;
  if (up === 0 || [0, 5, 9, 13].includes(column)) return '524f60';
  return [1, 6, 10].includes(column) && up > 2 ? 'k' : up < 3 ? 'K' : '716e7e';
}

/** @type {(x: number, up: number) => string} */
function masonry(x, up) {
  const course = Math.floor(up / 3);
  const along = (x + 4 * course) % CELL;
  if (up % 3 === 0 || along % 8 === 7) return '7d6f68';
  return ['b3a08a', 'c2b097', 'a89582'][Math.floor(3 * noise(along >> 3, course, 2))];
}

/** @type {Record<string, Terrain>} */
const TERRAINS = {
  Beach: { material: { ...MATERIALS.sand, halo: 'dff3f7cc' }, colour: '0.93, 0.86, 0.65', inset: 1.5 },
  Grass: {
    material: MATERIALS.grass,
    colour: '0.47, 0.71, 0.34',
    inset: 1.5,
    details: ['tuft', 'tuft', 'daisies', 'poppies', 'violets'],
  },
  Field: { material: { top: furrows, rim: 'b', isSquare: true }, colour: '0.53, 0.35, 0.21', inset: 0 },
  Floor: { material: { top: boards, rim: 'U', isSquare: true }, colour: '0.82, 0.64, 0.41', inset: 0 },
  Rock: {
    material: { top: boulders, rim: '403d4e', face: cliff, height: 7 },
    colour: '0.65, 0.64, 0.67',
    inset: 1,
    details: ['pebbles', 'tuft'],
  },
  Wall: {
    material: { top: MATERIALS.paving.top, rim: '4a3f45', isSquare: true, face: masonry, height: 9 },
    colour: '0.7, 0.63, 0.54',
    inset: 0,
  },
};

/** @type {(terrain: Terrain, mask: number, seed: number) => Picture} */
function tile({ material, inset }, mask, seed) {
  /** @type {(x: number, y: number) => boolean} */
  const isInside = (x, y) => {
    const [column, row] = [x, y].map((at) => Math.sign(Math.floor(at / CELL)) + 1);
    const bit = BITS[row][column];
    return bit < 0 || has(mask, bit);
  };
  /** @type {(x: number, y: number) => boolean} */
  const covers = (x, y) => {
    if (material.isSquare || !isInside(x, y)) return isInside(x, y);
    // The nearest edges, of which two make a rounded corner.
    const [east, south] = [x, y].map((at) => ((at & 15) < 8 ? -8 : 8));
    const [across, down] = [x, y].map((at) => Math.min(at & 15, 15 - (at & 15)) + 0.5);
    const [isOpenX, isOpenY] = [!isInside(x + east, y), !isInside(x, y + south)];
    const radius = 7;
    let depth = Math.min(isOpenX ? across : CELL, isOpenY ? down : CELL);
    if (isOpenX && isOpenY) depth = radius - Math.hypot(Math.max(0, radius - across), Math.max(0, radius - down));
    if (!isOpenX && !isOpenY && !isInside(x + east, y + south)) depth = Math.hypot(across, down);
    return depth > inset + noise((x & 15) >> 2, (y & 15) >> 2, 1) * 1.2 - 0.3;
  };
  return painted(material, covers, seed);
}

/** The tiles' pictures, and the lines that describe them in the tile set. */
function tiles() {
  /** @type {import('./files.mjs').Placed[]} */
  const parts = [];
  /** @type {string[]} */
  const lines = [];
  /** @type {(column: number, row: number, properties: string[]) => void} */
  const describe = (column, row, properties) => {
    lines.push(...['0 = 0', '0/terrain_set = 0', ...properties].map((line) => `${column}:${row}/${line}`));
  };
  Object.values(TERRAINS).forEach((kind, index) => {
    const plain = [...MASKS, SURROUNDED, SURROUNDED].map((mask, seed) => ({ mask, picture: tile(kind, mask, seed) }));
    const detailed = (kind.details ?? []).map((name, seed) =>
      ({ mask: SURROUNDED, picture: tile(kind, SURROUNDED, seed).with(grid(name), 3 + seed, 2 + seed) }));
    [...plain, ...detailed].forEach(({ mask, picture }, at) => {
      const [column, row] = [at % COLUMNS, ROWS_PER_TERRAIN * index + Math.floor(at / COLUMNS)];
      parts.push({ picture, left: column * CELL, top: row * CELL });
      const bits = NEIGHBOURS.filter((_, bit) => has(mask, bit));
      describe(column, row, [
        `0/terrain = ${index}`,
        ...(at < plain.length ? [] : ['0/probability = 0.1']),
        ...bits.map((name) => `0/terrains_peering_bit/${name} = ${index}`),
      ]);
    });
  });
  const count = Object.keys(TERRAINS).length;
  const row = ROWS_PER_TERRAIN * count;
  terrain().tree.forEach((picture, at) => {
    parts.push({ picture, left: 2 * at * CELL + 4, top: row * CELL });
    lines.push(`${2 * at}:${row}/size_in_atlas = Vector2i(2, 2)`);
    describe(2 * at, row, [`0/terrain = ${count}`, '0/texture_origin = Vector2i(0, 9)', '0/y_sort_origin = 4']);
  });
  return { png: sheet(COLUMNS * CELL, (row + 2) * CELL, parts), lines };
}

/** @param {string[]} tileLines */
function tileSet(tileLines) {
  const colours = Object.entries(TERRAINS).map(([name, { colour }]) => [name, colour]);
  colours.push(['Tree', '0.18, 0.39, 0.25']);
  const terrains = colours.flatMap(([name, colour], at) =>
    [`name = "${name}"`, `color = Color(${colour}, 1)`].map((line) => `terrain_set_0/terrain_${at}/${line}`));
  return `[gd_resource type="TileSet" format=3]

[ext_resource type="Texture2D" path="res://art/tiles.png" id="1"]

[sub_resource type="TileSetAtlasSource" id="tiles"]
texture = ExtResource("1")
${tileLines.join('\n')}

[resource]
terrain_set_0/mode = 0
${terrains.join('\n')}
sources/0 = SubResource("tiles")
`;
}

/** @param {Picture[][]} rows - of frames of one size */
function frames(rows) {
  const { width, height } = rows[0][0];
  const parts = rows.flatMap((row, y) => row.map((picture, x) => ({ picture, left: x * width, top: y * height })));
  return sheet(width * rows[0].length, height * rows.length, parts);
}

/** @param {number} stage */
function crop(stage) {
  const stalk = grid(`wheat.${stage}`);
  const places = [[1, 0], [1, 10], [3, 5], [7, 1], [7, 10]];
  return places.reduce((field, [top, left]) => field.with(stalk, top, left), new Picture(CELL, 18));
}

function icons() {
  const pictures = {
    pickaxe: grid('pickaxe'),
    stone: grid('nugget').recoloured({ c: 'j', C: 'k', w: 'i' }),
    wood: grid('log'),
    seeds: grid('sack').with(grid('wheat.1').recoloured({ l: 'G', m: 'f', G: 'F' }), -3),
    wheat: grid('sheaf'),
    gem: grid('crystal').recoloured({ c: '6fe0e0', C: '35a3bd' }),
    wall: grid('wall.icon').recoloured({ i: 'cfc8b8', j: 'b3a08a', k: '7d6f68' }),
    floor: grid('plank'),
    chest: grid('chest'),
  };
  return Object.entries(pictures).map(([name, picture]) => {
    const icon = new Picture(14, 14).with(picture.outlined(), (12 - picture.height) >> 1);
    return /** @type {const} */ ([`${GAME}/rules/shared/icons/${name}.png`, frames([[icon]])]);
  });
}

/** @returns {Record<string, Buffer>} the files, by their paths in the repository */
export function sandbox() {
  const { png, lines } = tiles();
  const people = Object.entries(figures()).filter(([name]) => name.startsWith('player'));
  const water = new Picture(4 * CELL, 4 * CELL, (x, y) => MATERIALS.water.top(x, y, 0)).with(grid('ripple'), 20, 9);
  return {
    [`${GAME}/godot/art/tiles.png`]: png,
    [`${GAME}/godot/art/tile_set.tres`]: Buffer.from(tileSet(lines)),
    [`${GAME}/godot/art/water.png`]: frames([[water]]),
    [`${GAME}/godot/art/people.png`]: frames(people.map(([, row]) => row)),
    [`${GAME}/godot/art/crop.png`]: frames([[0, 1, 2, 3].map(crop)]),
    [`${GAME}/godot/art/chest.png`]: frames([[grid('chest').outlined().standing(18, 18)]]),
    ...Object.fromEntries(icons()),
  };
}
