// `node --test`: which sprites are drawn and in which order, on a canvas that records the calls.

import assert from 'node:assert/strict';
import test from 'node:test';
import { AnyGame } from '../any.js';
import { SPRITES } from '../atlas.js';
import { frontier } from '../codec.js';
import { DemoWorld } from '../demo.js';
import { Drawing, KIND } from '../draw.js';
import { TileGround } from '../ground.js';
import { Terrain, interior } from '../terrain.js';

function canvas() {
  const drawn = [];
  const drawImage = (image, x, y) => {
    for (const [name, [left, top, width, , frames]] of image === 'sheet' ? Object.entries(SPRITES) : []) {
      if (y === top && x >= left && x < left + width * frames) drawn.push(`${name}:${(x - left) / width}`);
    }
  };
  const fillText = (text) => drawn.push(text);
  const context = new Proxy({ drawImage, fillText }, { get: (own, name) => own[name] ?? (() => ({ width: 10 })) });
  return { clientWidth: 800, clientHeight: 600, getContext: () => context, drawn };
}

globalThis.window = { devicePixelRatio: 1 };
globalThis.document = { createElement: canvas };

const CLASSES = {
  '.': 'grass', _: 'floor', '?': 'carpet', '=': 'Path', '#': 'wall', T: 'tree', '!': 'lava', G: 'grass',
};

function ground(rows, fields = {}) {
  const letters = [...rows.join('')];
  const [kinds, solid] = [letters.map((letter) => CLASSES[letter]), letters.map((letter) => '#T!G'.includes(letter))];
  return new TileGround({ width: rows[0].length, height: rows.length, tile_m: 2, kinds, solid, ...fields });
}

// The props and entities of a scene, as `sprite:frame`.
function drawn(entities, { on = ground(['.']), centre = [1, 1], now = 0 } = {}) {
  const element = canvas();
  const drawing = new Drawing(element, 'sheet');
  drawing.show(on);
  drawing.draw({ centre, entities: entities.map((entity) => ({ x: 1, z: 1, facing: 0, ...entity })), now });
  return element.drawn;
}

const demo = (kind, look) => new DemoWorld({}).sprite({ kind, look: frontier.Look.encode(look) });

test('an animal is drawn as one, with its own coat', () => {
  const coats = [0, 1, 2, 3].flatMap((variant) => drawn([demo(KIND.animal, { variant })]));
  assert.deepEqual(coats, ['deer0:0', 'deer1:0', 'deer2:0', 'deer0:0']);
});

test('forms and item kinds have their own sprites, and unknown ones fall back', () => {
  for (const [kind, look, expected] of [
    [KIND.character, { variant: 7 }, 'player7:0'],
    [KIND.character, { form: 1 }, 'villager0:0'],
    [KIND.animal, { form: 2, variant: 2 }, 'sheep0:0'],
    [KIND.animal, { form: 3 }, 'chicken0:0'],
    [KIND.animal, { form: 99 }, 'deer0:0'],
    [KIND.ore, { variant: 4, left: 1 }, 'source4:0'],
    [KIND.ore, { variant: 4, left: 0 }, 'source4:1'],
    [KIND.item, { variant: 6 }, 'item:6'],
    [KIND.item, { variant: 99 }, 'item:10'],
  ]) assert.deepEqual(drawn([demo(kind, look)]), [expected]);
});

test('another game gets sprites for its characters and for kinds with a known name', () => {
  const kinds = ['', 'Well', 'Sheep', 'House'].map((name, at) => ({ code: at + 1, name }));
  const game = new AnyGame({ kinds, actions: [] }, { hud: { actions() {}, talking() {} } });
  const sprites = kinds.map(({ code }) => game.sprite({ id: 3n, kind: code, name: 'Ada' }).sprite);
  assert.deepEqual(sprites, ['player3', 'well', 'sheep0', undefined]);
});

test('a figure faces four ways, and moves its legs only while it walks', () => {
  const facings = [0, 1, 2, 3].flatMap((turn) => drawn([{ sprite: 'player0', facing: (turn * Math.PI) / 2 }]));
  assert.deepEqual(facings, ['player0:0', 'player0:3', 'player0:6', 'player0:9']);
  const frames = (isWalking) => [0, 130, 260].flatMap((now) => drawn([{ sprite: 'player0', isWalking }], { now }));
  assert.deepEqual([new Set(frames(true)).size, new Set(frames(false)).size], [3, 1]);
});

test('entities and trees are drawn from north to south', () => {
  const entities = [{ sprite: 'sheep0', z: 5 }, { sprite: 'item', z: 0.5 }, { sprite: 'player0', z: 1 }];
  const order = drawn(entities, { on: ground(['.', 'T', '.']) }).map((stamp) => stamp.split(':')[0]);
  assert.deepEqual(order, ['item', 'player0', 'tree', 'sheep0']);
});

test('of names that would overlap, only the nearest is drawn', () => {
  const crowd = [{ name: 'Bo' }, { name: 'Di', x: 9.2 }, { name: 'Cy', x: 9 }, { name: 'Ada', own: true }];
  const texts = drawn([...crowd.map((one) => ({ sprite: 'player0', ...one })), { sprite: 'well', name: 'gold 5' }]);
  assert.deepEqual(texts.filter((text) => !text.includes(':')), ['gold 5', 'Ada', 'Cy']);
});

test('in a field of crops, only the nearest have names, and those do not overlap', () => {
  const crops = Array.from({ length: 100 }, (_, at) => ({ name: `crop ${at}`, x: 1 + 4 * Math.floor(at / 2) }));
  assert.deepEqual(drawn(crops), Array.from({ length: 16 }, (_, pair) => `crop ${2 * pair}`));
});

test('the walls of an interior fill the window', () => {
  const [element, corners] = [canvas(), []];
  element.getContext().drawImage = ({ width, height }, x, y) => corners.push(`${x},${y} ${width}x${height}`);
  const drawing = new Drawing(element, 'sheet');
  drawing.show(ground(['!']), true);
  drawing.draw({ centre: [1, 1], entities: [], now: 0 });
  for (const corner of ['-256,-256', '0,-256', '-256,0', '0,0']) assert.ok(corners.includes(`${corner} 256x256`));
});

test('layers end at the edge of the map', () => {
  const [element, calls] = [canvas(), []];
  for (const name of ['rect', 'clip', 'restore']) {
    element.getContext()[name] = (...values) => calls.push([name, ...values]);
  }
  const drawing = new Drawing(element, 'sheet');
  drawing.show(ground(['...', '...'], { first_column: -1 }));
  drawing.draw({ centre: [1, 1], entities: [], now: 0, layers: { draw: () => calls.push(['layers']) } });
  assert.deepEqual(calls, [['rect', -16, 0, 48, 32], ['clip'], ['layers'], ['restore']]);
});

test('a map that has grown is drawn from its first tile', () => {
  const on = ground(['T=', '..'], { first_column: -40, first_row: -3 });
  assert.deepEqual([-40, -39].map((x) => new Terrain(on).at(x, -3)), ['tree', 'path']);
  assert.deepEqual([-40, -39].map((x) => new Terrain(interior(on, 'inn')).at(x, -3)), ['wall', 'floor']);
  assert.match(drawn([], { on, centre: [-79, -5] }).join(), /^tree:\d$/);
});

test('a tile looks solid exactly if it is, whatever its class', () => {
  const materials = (map) => [0, 1, 2, 3, 4].map((x) => new Terrain(map).at(x, 0));
  assert.deepEqual(materials(ground(['=?!GT'])), ['path', 'paving', 'wall', 'wall', 'tree']);
  assert.deepEqual(materials(ground(['=?!GT'], { kinds: [] })), ['paving', 'paving', 'wall', 'wall', 'wall']);
  assert.deepEqual(materials(ground(['T=.'], { tile_m: 4 })), ['tree', 'tree', 'path', 'path', 'grass']);
});

test('a house has a roof and a door, unless the player is inside', () => {
  const on = ground(['......', '.####.', '.#__#.', '.#_##.', '......']);
  assert.equal(drawn([], { on }).filter((stamp) => stamp.startsWith('house')).length, 8 + 2, 'with chimney and dormer');
  assert.ok(drawn([], { on }).includes('facade:2'));
  assert.deepEqual(drawn([], { on, centre: [5, 5] }), []);
  assert.deepEqual(drawn([], { on: ground(['......', '.####.', '.#__##', '.#_##.', '......']) }), []);
});

test('a door is drawn over the roof, and under a player who stands at it', () => {
  const on = ground(['......', '.#_##.', '.#__#.', '.####.', '......']);
  const door = { sprite: 'door', name: 'Inn', x: 5, z: 3, isOnTop: true };
  for (const z of [1.5, 2.4, 4]) {
    const entities = [{ sprite: 'player0', x: 5, z, own: true }, door];
    assert.deepEqual(drawn(entities, { on, centre: [5, z] }).slice(-2), ['door:0', 'player0:0']);
  }
});
