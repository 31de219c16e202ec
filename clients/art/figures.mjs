// People, animals and things. A figure has 12 frames: east, south, west and north, each standing and in two steps.

import { Picture, grid } from './picture.mjs';

/** @typedef {Record<string, string>} Colours */

/** @type {Colours[]} */
const PLAYERS = [
  {},
  { c: 'r', C: 'R', h: '3d3347', H: '2f283a' },
  { c: '3fb8a0', C: '2a857f', h: 'y', H: 'Y' },
  { c: 'y', C: 'Y', h: '3d3347', H: '2f283a', s: 'b57a50', S: '915c3d' },
  { c: '9a68d6', C: '6f47a8', h: 'd9702e', H: 'a84d26' },
  { c: 'o', C: 'c4642a', s: 'dba577', S: 'b98158' },
  { c: 'f08cb4', C: 'c45f8e', h: 'H', H: '422619', s: '9c6644', S: '7d4e34' },
  { c: 'w', C: 'W', h: 'b5432f', H: '85302b' },
];
/** @type {Colours[]} */
const VILLAGERS = [
  { c: 'f', C: 'F' },
  { c: 'u', C: 'U', h: 'i', H: 'j', r: 'f', R: 'F' },
  { c: 'R', C: '7d2a3a', r: 'Z', R: 'C', s: 'b57a50', S: '915c3d' },
  { c: 'k', C: 'K', h: 'd9702e', H: 'a84d26' },
];
const DEER = [{ c: 'c4854a', C: '96602f' }, { c: 'a36a3e', C: '7a4a2b' }, { c: 'd9a566', C: 'b07f4c' }];
const CHICKENS = [{ c: 'w', C: 'W' }, { c: 'd98a45', C: 'a85c2e' }];
/** Copper, silver, gold and crystal. */
const ORES = [
  { c: 'e8834a', C: 'b0532e' }, { c: 'e3ecf5', C: '9fb2cc' }, { c: 'y', C: 'Y' }, { c: '6fe0e0', C: '35a3bd' },
];

/**
 * @param {string} name
 * @param {Colours} colours
 * @param {Picture} [hat]
 */
function figure(name, colours, hat) {
  const [front, back, side, stride] = ['front', 'back', 'side', 'stride'].map((view) => grid(`${name}.${view}`));
  const hips = side.height - stride.height;
  const striding = side.map((colour, x, y) => (y < hips ? colour : stride.at(x, y - hips)));
  /** @type {(view: Picture, isLeft: boolean) => Picture} */
  const lifting = (view, isLeft) =>
    view.map((colour, x, y) => (y >= hips && x < view.width / 2 === isLeft ? view.at(x, y + 1) : colour));
  const steps = (/** @type {Picture} */ view) => [view, lifting(view, true), lifting(view, false)];
  const east = [side, striding, striding];
  return [...east, ...steps(front), ...east.map((view) => view.mirrored()), ...steps(back)].map((view, frame) => {
    const bounce = frame % 3 === 0 ? 0 : 1;
    const body = new Picture(16, view.height + 2).with(view, 2 - bounce);
    const dressed = hat ? body.with(hat, 1 - bounce) : body;
    return dressed.recoloured(colours).outlined().standing(18, 20, view.width / 2 + 1);
  });
}

const thing = (/** @type {Picture} */ picture) => picture.outlined().standing(18, 18);

/**
 * @param {string} name
 * @param {Picture[][]} variants
 */
const numbered = (name, variants) => Object.fromEntries(variants.map((frames, at) => [`${name}${at}`, frames]));

/** @returns {Record<string, Picture[]>} */
export function figures() {
  const rubble = grid('ore').map((colour, x, y) => (y < 6 ? '.' : 'cCw'.includes(colour) ? 'jk'[x % 2] : colour));
  const sources = [
    ...ORES.map((ore) => [grid('ore').recoloured(ore), rubble]),
    [grid('bush'), grid('bush').recoloured({ r: 'G', w: 'g' })],
    [grid('mushrooms'), grid('mushrooms.empty')],
    [grid('stump'), grid('stump.empty')],
  ];
  const items = [
    ...ORES.map((ore, kind) => grid(kind === 3 ? 'crystal' : 'nugget').recoloured(ore)),
    ...['berries', 'mushroom', 'log'].map(grid),
  ];
  const itemsAnd = (/** @type {string[]} */ ...names) =>
    [...items, ...names.map(grid)].map((item) => new Picture(12, 12).with(item.outlined(), 1));
  return {
    ...numbered('player', PLAYERS.map((colours) => figure('person', colours))),
    ...numbered('villager', VILLAGERS.map((colours) => figure('person', colours, grid('hat')))),
    ...numbered('deer', DEER.map((colours) => figure('deer', colours))),
    ...numbered('chicken', CHICKENS.map((colours) => figure('chicken', colours))),
    sheep0: figure('sheep', {}),
    // By item kind: full, then empty.
    ...numbered('source', sources.map((states) => states.map(thing))),
    // By item kind. The last frame stands for any other kind.
    item: itemsAnd('sack', 'pickaxe', 'straw.hat', 'sack'),
    // The economy's assets. The last frame stands for any other asset.
    goods: itemsAnd('pickaxe', 'straw.hat', 'coin', 'plank', 'bread', 'torch', 'sack'),
    well: [grid('well').outlined().standing(18, 18)],
  };
}
