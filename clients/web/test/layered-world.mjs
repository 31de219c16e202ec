// The mock world with a game that has layers, and the messages for them.

import { Code } from '../codec.js';
import { Codec } from '../schema.js';
import { DescribedWorld, SCHEMA as BASE } from './described-world.mjs';

export const [GROUND, SOIL] = [401, 402];
export const SIDE = 16;
const KINDS = ['GRASS', 'ROCK', 'DEEP_WATER', 'SAND'];
const field = (name, number, type) => ({ name, number, type });

export const SCHEMA = {
  ...BASE,
  types: {
    ...BASE.types,
    Kind: { kind: 'enum', fields: KINDS.map((name, number) => field(name, number, 'unit')) },
    Ground: { kind: 'struct', fields: [field('kind', 1, { named: 'Kind' }), field('height', 2, 'u32')] },
    Soil: { kind: 'struct', fields: [field('tilled', 1, 'bool')] },
    Vec2i: { kind: 'struct', fields: [field('x', 1, 'i32'), field('y', 2, 'i32')] },
    Fill: { kind: 'struct', fields: [field('kind', 1, { named: 'Kind' }), field('cell', 2, { named: 'Vec2i' })] },
  },
  routes: [BASE.routes[1], { name: 'fill', code: 205, request: 'Fill', reply: 'Empty', notify: false }],
  layers: [{ name: 'soil', code: SOIL, type: 'Soil', shape: 6 }, { name: 'ground', code: GROUND, type: 'Ground' }],
};

const codec = new Codec(SCHEMA);

/** A cell of the layer `ground`, as it is sent. */
export const ground = (kind, height = 0) =>
  ({ shown: codec.encode('Ground', { kind, height }), blocks: { ROCK: 3, DEEP_WATER: 2 }[kind] ?? 0 });

export const layout = (changes = {}) => ({
  id: 1, revision: 1, cell_m: 1, side: SIDE, ...changes,
  layers: [{ code: 0, name: '' }, ...SCHEMA.layers.map(({ code, name }) => ({ code, name }))],
});

/** A chunk whose cells have the values that `valueAt(x, z)` gives them. */
export function chunk(x, z, layer, valueAt, { version = 1, side = SIDE } = {}) {
  const palette = new Map();
  const cells = Array.from({ length: side * side }, (_, at) => {
    const value = valueAt(x * side + (at % side), z * side + Math.floor(at / side));
    return palette.getOrInsert(`${value.shown} ${value.blocks}`, { value, index: palette.size }).index;
  });
  const bits = [0, 1, 2, 4, 8, 16].find((width) => palette.size <= 2 ** width);
  const indexes = new Uint8Array(Math.ceil((cells.length * bits) / 8));
  for (let at = 0; at < cells.length * bits; at++) {
    indexes[at >> 3] |= ((cells[Math.floor(at / bits)] >> (at % bits)) & 1) << (at % 8);
  }
  return { x, z, layer, version, palette: [...palette.values()].map(({ value }) => value), indexes };
}

/** A change of one cell of `ground`. */
export function change({ x, y }, value, version) {
  const cells = [{ index: (y & (SIDE - 1)) * SIDE + (x & (SIDE - 1)), ...value }];
  return { x: Math.floor(x / SIDE), z: Math.floor(y / SIDE), layer: GROUND, version, cells };
}

function landscape(x, z) {
  const height = Math.sin(x / 4) + Math.cos(z / 3 + x / 9);
  if (Math.hypot(x - 41, z - 47) < 5) return 'GRASS';
  return height > 1.1 ? 'ROCK' : height < -1.2 ? 'DEEP_WATER' : height < -0.8 ? 'SAND' : 'GRASS';
}

export class LayeredWorld extends DescribedWorld {
  description = { kinds: [], actions: [], events: [], own: null, schema: SCHEMA };
  map = { open: true, side_m: 96 };
  /** The edited cells of `ground`, and the versions of their chunks. */
  edits = new Map();
  versions = new Map();
  /** For the next frame that is not a full one. */
  nextLayers = { changes: [] };

  /** Without a connection, the change is seen only in the next full frame. */
  set({ x, y }, kind) {
    const plot = `${Math.floor(x / SIDE)} ${Math.floor(y / SIDE)}`;
    this.edits.set(`${x} ${y}`, kind);
    this.versions.set(plot, (this.versions.get(plot) ?? 1) + 1);
    this.nextLayers.changes.push(change({ x, y }, ground(kind), this.versions.get(plot)));
  }

  act(session, action) {
    if (action.code !== 205) return super.act(session, action);
    const { cell, kind } = codec.decode('Fill', action.body);
    this.set(cell, kind);
    return [Code.Ok];
  }

  step() {
    super.step();
    this.nextLayers = { changes: [] };
  }

  hello(connection, hello) {
    const { send } = connection;
    connection.send = (message) => {
      if (message.frame && hello.wants_layers) {
        message.frame.layers = message.frame.full ? this.#everything() : this.nextLayers;
      }
      send(message);
    };
    super.hello(connection, hello);
  }

  #everything() {
    const isTilled = (x, z) => x > 42 && x < 46 && z > 44 && z < 50;
    const soil = (x, z) => ({ shown: codec.encode('Soil', { tilled: isTilled(x, z) }), blocks: 0 });
    const chunks = [1, 2, 3].flatMap((x) => [2, 3].flatMap((z) => [
      chunk(x, z, 0, () => ({ shown: new Uint8Array(), blocks: 0 })),
      chunk(x, z, SOIL, soil),
      chunk(x, z, GROUND, (...cell) => ground(this.edits.get(cell.join(' ')) ?? landscape(...cell)), {
        version: this.versions.get(`${x} ${z}`),
      }),
    ]));
    return { layout: layout(), window: { x: 1, z: 2, width: 3, height: 2 }, chunks };
  }
}
