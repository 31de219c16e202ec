// @ts-check
// The game's view of the chunks: decoded values by layer and cell. `index.d.ts` documents its members.

/** @import { ChunkStore } from './chunks.js' */
/** @import { client_CellValue } from './codec.js' */
/** @import { LayerSchema, Schema, Vec2 } from './index.js' */

/** The bit of a cell's mask that stops the default kind of mover. */
const WALKERS = 2;

export class MapLayers {
  #chunks;
  #schema;
  #decode;
  /** @type {WeakMap<client_CellValue, { described: LayerSchema, value: unknown }>} */
  #decoded = new WeakMap();

  /**
   * @param {ChunkStore} chunks
   * @param {() => Schema|undefined} schema
   * @param {(described: LayerSchema, bytes: Uint8Array) => unknown} decode
   */
  constructor(chunks, schema, decode) {
    this.#chunks = chunks;
    this.#schema = schema;
    this.#decode = decode;
  }

  get cellM() {
    return this.#chunks.cellM;
  }

  /** @type {(layer: string, cell: Vec2) => any} */
  get(layer, { x, y }) {
    const described = this.#schema()?.layers?.find(({ name }) => name === layer);
    if (!described) throw new RangeError(`the client's schema has no layer ${layer}`);
    if (!Number.isInteger(x) || !Number.isInteger(y)) {
      throw new RangeError(`(${x}, ${y}) is not a cell: convert a position with cellAt`);
    }
    const sent = this.#chunks.valueAt(layer, x, y);
    if (!sent) return undefined;
    let known = this.#decoded.get(sent);
    if (known?.described !== described) {
      // Many cells share it.
      known = { described, value: Object.freeze(this.#decode(described, sent.shown)) };
      this.#decoded.set(sent, known);
    }
    return known.value;
  }

  /** @param {Vec2} cell */
  isBlocked({ x, y }) {
    return this.cellM > 0 && (this.#chunks.blocksAt(x, y) & WALKERS) !== 0;
  }

  /** @param {string} layer */
  chunks(layer) {
    return this.#chunks.rectangles(layer);
  }

  /** @param {Vec2} position */
  cellAt({ x, y }) {
    // The server divides in single precision.
    const cellOf = (/** @type {number} */ metres) => Math.floor(Math.fround(Math.fround(metres) / (this.cellM || 1)));
    return { x: cellOf(x), y: cellOf(y) };
  }

  /** @param {Vec2} cell */
  cellCenter({ x, y }) {
    const cellM = this.cellM || 1;
    return { x: (x + 0.5) * cellM, y: (y + 0.5) * cellM };
  }
}
