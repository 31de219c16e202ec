// @ts-check
// The chunks around the character, kept up to date from frames. A chunk is one layer's cells in one plot, a square of
// `side` by `side` cells. It is never replaced by an older version.

/** @import { client_CellValue, client_Chunk, client_ChunkChange, client_LayerLayout } from './codec.js' */
/** @import { client_Layers, client_PlotWindow } from './codec.js' */
/** @import { CellRect, Vec2 } from './index.js' */

/**
 * @typedef {{ version: number, values: client_CellValue[] }} Chunk - row by row; equal cells usually share a value
 * @typedef {{ x: number, z: number, chunks: Map<number, Chunk> }} Plot
 * @typedef {{ what: 'chunk'|'chunkUnloaded', layer: string, cells: CellRect }
 *   | { what: 'cell', layer: string, cell: Vec2 }} News
 */

import { sameBytes } from './entities.js';

const SIDE_MAX = 32;
/** The layer of occupied cells has only masks. */
const OCCUPANCY = 0;
const INDEX_BITS = [0, 1, 2, 4, 8, 16];
/** No map is this many plots wide, so two plots never have one key. */
const KEY_STRIDE = 2 ** 26;

export class ChunkStore {
  /** The side of a cell, or 0 on a map without layers. */
  cellM = 0;
  side = 1;
  /** Rises whenever `blocksAt` may have another result. */
  blocksRevision = 0;
  /** @type {Map<string, number>} the codes of the game's layers */
  codes = new Map();
  /** @type {News[]} oldest first */
  #news = [];
  #newsTaken = 0;
  /** @type {client_LayerLayout|undefined} */
  #layout;
  /** @type {Map<number, string>} */
  #names = new Map();
  /** @type {Map<number, Plot>} */
  #plots = new Map();

  /**
   * Throws if the layers are malformed: the client then needs a full frame.
   * @param {client_Layers|undefined} layers
   */
  apply(layers, isFull = false) {
    if (isFull && !layers?.layout) this.clear();
    if (!layers) return;
    if (layers.layout) this.#takeLayout(layers.layout);
    if (layers.window) this.#keep(layers.window);
    for (const chunk of layers.chunks) this.#takeChunk(chunk);
    for (const change of layers.changes) this.#takeChange(change);
  }

  /** Forgets the grid and all chunks. */
  clear() {
    if (!this.#layout) return;
    this.#keep({ x: 0, z: 0, width: 0, height: 0 });
    this.#layout = undefined;
    this.#names.clear();
    this.codes.clear();
    this.cellM = 0;
    this.blocksRevision++;
  }

  /** @returns {News|undefined} the oldest change that was not taken yet */
  takeNews() {
    if (this.#newsTaken < this.#news.length) return this.#news[this.#newsTaken++];
    this.#news.length = this.#newsTaken = 0;
    return undefined;
  }

  /** @type {(x: number, z: number) => number} the union of all layers' masks, or -1 if a chunk is missing there */
  blocksAt(x, z) {
    const plot = this.#plotAt(x, z);
    if (!plot || plot.chunks.size < this.#names.size) return -1;
    const index = this.#indexOf(x, z);
    let mask = 0;
    for (const { values } of plot.chunks.values()) mask |= values[index].blocks;
    return mask;
  }

  /** @type {(layer: string, x: number, z: number) => client_CellValue|undefined} */
  valueAt(layer, x, z) {
    return this.#plotAt(x, z)?.chunks.get(this.codes.get(layer) ?? -1)?.values[this.#indexOf(x, z)];
  }

  /** @type {(layer: string) => CellRect[]} the cells of each of its chunks */
  rectangles(layer) {
    const code = this.codes.get(layer) ?? -1;
    return this.#plots.values().filter(({ chunks }) => chunks.has(code)).map((plot) => this.#cellsOf(plot)).toArray();
  }

  /** @type {(x: number, z: number) => Plot|undefined} */
  #plotAt(x, z) {
    return this.#plots.get(keyOf({ x: Math.floor(x / this.side), z: Math.floor(z / this.side) }));
  }

  /** @type {(x: number, z: number) => number} */
  #indexOf(x, z) {
    return (z & (this.side - 1)) * this.side + (x & (this.side - 1));
  }

  /** @type {(plot: Plot) => CellRect} */
  #cellsOf({ x, z }) {
    return { x: x * this.side, y: z * this.side, width: this.side, height: this.side };
  }

  /** @param {client_LayerLayout} layout */
  #takeLayout(layout) {
    const { side, cell_m: cellM, layers } = layout;
    if (layers.length === 0) return this.clear();
    if (SIDE_MAX % side !== 0 || !Number.isFinite(cellM) || cellM <= 0) {
      throw new Error(`the grid has ${side} cells of ${cellM} m in a plot`);
    }
    const before = this.#layout;
    const names = new Map(layers.map(({ code, name }) => [code, name]));
    if (!before || before.id !== layout.id || before.side !== side || before.cell_m !== cellM) {
      this.clear();
      this.blocksRevision++;
    } else if (before.revision !== layout.revision) {
      this.#revise(names);
      this.blocksRevision++;
    }
    this.#layout = layout;
    this.#names = names;
    this.codes = new Map(layers.filter(({ code }) => code !== OCCUPANCY).map(({ code, name }) => [name, code]));
    this.cellM = cellM;
    this.side = side;
  }

  /**
   * Unloads the layers that a patch has removed or renamed. Any version replaces the other chunks.
   * @param {Map<number, string>} names
   */
  #revise(names) {
    for (const plot of this.#plots.values()) {
      for (const [code, chunk] of plot.chunks) {
        if (names.get(code) === this.#names.get(code)) {
          chunk.version = 0;
        } else {
          plot.chunks.delete(code);
          this.#noteChunk('chunkUnloaded', plot, code);
        }
      }
    }
  }

  /** @param {client_PlotWindow} window */
  #keep({ x, z, width, height }) {
    for (const [key, plot] of this.#plots) {
      if (plot.x >= x && plot.x < x + width && plot.z >= z && plot.z < z + height) continue;
      this.#plots.delete(key);
      this.blocksRevision++;
      for (const code of plot.chunks.keys()) this.#noteChunk('chunkUnloaded', plot, code);
    }
  }

  /** @param {client_Chunk} sent */
  #takeChunk(sent) {
    if (!this.#names.has(sent.layer)) throw new Error(`a chunk has the unknown layer ${sent.layer}`);
    const values = unpack(sent, this.side ** 2);
    const version = Number(sent.version);
    const plot = this.#plots.get(keyOf(sent)) ?? { x: sent.x, z: sent.z, chunks: new Map() };
    const chunk = plot.chunks.get(sent.layer);
    if (!chunk) {
      this.#plots.set(keyOf(sent), plot);
      plot.chunks.set(sent.layer, { version, values });
      this.blocksRevision++;
      this.#noteChunk('chunk', plot, sent.layer);
    } else if (version >= chunk.version) {
      chunk.version = version;
      values.forEach((value, index) => this.#setValue(sent, chunk, index, value));
    }
  }

  /** @param {client_ChunkChange} sent */
  #takeChange(sent) {
    const chunk = this.#plots.get(keyOf(sent))?.chunks.get(sent.layer);
    const version = Number(sent.version);
    // An earlier connection has shown it.
    if (chunk && chunk.version >= version) return;
    if (chunk?.version !== version - 1) throw new Error(`a change of plot (${sent.x}, ${sent.z}) was missed`);
    const outside = sent.cells.find(({ index }) => index >= chunk.values.length);
    if (outside) throw new Error(`a chunk of ${chunk.values.length} cells has no cell ${outside.index}`);
    chunk.version = version;
    for (const { index, shown, blocks } of sent.cells) this.#setValue(sent, chunk, index, kept({ shown, blocks }));
  }

  /** @type {(sent: client_Chunk|client_ChunkChange, chunk: Chunk, index: number, value: client_CellValue) => void} */
  #setValue({ x, z, layer }, chunk, index, value) {
    const before = chunk.values[index];
    chunk.values[index] = value;
    if (before.blocks !== value.blocks) this.blocksRevision++;
    if (layer === OCCUPANCY || sameBytes(before.shown, value.shown)) return;
    const cell = { x: x * this.side + (index % this.side), y: z * this.side + Math.floor(index / this.side) };
    this.#news.push({ what: 'cell', layer: String(this.#names.get(layer)), cell });
  }

  /** @type {(what: 'chunk'|'chunkUnloaded', plot: Plot, code: number) => void} */
  #noteChunk(what, plot, code) {
    if (code === OCCUPANCY) return;
    this.#news.push({ what, layer: String(this.#names.get(code)), cells: this.#cellsOf(plot) });
  }
}

const keyOf = (/** @type {{ x: number, z: number }} */ { x, z }) => z * KEY_STRIDE + x;

/** @type {(value: client_CellValue) => client_CellValue} a view of the frame's bytes would keep all of them alive */
const kept = ({ shown, blocks }) => ({ shown: shown.slice(), blocks });

/** @type {(chunk: client_Chunk, count: number) => client_CellValue[]} */
function unpack({ palette: sent, indexes }, count) {
  const palette = sent.map(kept);
  const bits = INDEX_BITS.find((width) => palette.length <= 2 ** width);
  if (bits === undefined || indexes.length !== Math.ceil((count * bits) / 8)) {
    throw new Error(`a chunk with ${palette.length} values has ${indexes.length} bytes of indexes`);
  }
  return Array.from({ length: count }, (_, cell) => {
    const at = cell * bits;
    // Bytes beyond the end count as zero, and are masked off.
    const index = ((indexes[at >> 3] | (indexes[(at >> 3) + 1] << 8)) >> (at & 7)) & (2 ** bits - 1);
    if (index >= palette.length) throw new Error(`a chunk with ${palette.length} values has the index ${index}`);
    return palette[index];
  });
}
