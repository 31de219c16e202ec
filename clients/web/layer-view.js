// @ts-check
// Draws the game's layers in plain colours, and outlines the cells that block. Each chunk's picture is cached.

import { swatchOf } from './layer-colours.js';
import { Codec } from './schema.js';

/** @import { CellRect, Client, LayerSchema, Schema, Vec2 } from './index.js' */

/** Smaller cells get no outlines, which bounds the work for each picture. */
const OUTLINED_MIN_PX = 8;

export class LayerView {
  #client;
  /** @type {Schema|undefined} the one that the pictures were made with */
  #schema;
  /** @type {LayerSchema[]} from the bottom up */
  #layers = [];
  /** @type {Map<string, HTMLCanvasElement>} a pixel for each cell */
  #pictures = new Map();
  #side = 1;
  /** @type {(() => void)[]} */
  #stops = [];
  /** @type {Set<string>} */
  hidden = new Set();
  /** @type {Vec2|undefined} the cell under the pointer */
  marked;

  /** @param {Client} client */
  constructor(client) {
    this.#client = client;
    client.on('chunk', (_, { width }) => (this.#side = width));
    client.on('chunkUnloaded', (layer, cells) => this.#pictures.delete(this.#keyOf(layer, cells)));
  }

  /**
   * @param {CanvasRenderingContext2D} context - whose unit is a metre
   * @param {number[]} from - the north-west corner of the view
   * @param {number[]} to - its south-east corner
   */
  draw(context, from, to) {
    const { mapLayers, schema } = this.#client;
    if (schema !== this.#schema) this.#describe(schema);
    if (mapLayers.cellM === 0) return;
    const [first, last] = [from, to].map(([x, y]) => mapLayers.cellAt({ x, y }));
    const isVisible = (/** @type {CellRect} */ { x, y, width, height }) =>
      x <= last.x && y <= last.y && x + width > first.x && y + height > first.y;
    context.save();
    context.scale(mapLayers.cellM, mapLayers.cellM);
    for (const layer of this.#layers.filter(({ name }) => !this.hidden.has(name))) {
      for (const cells of mapLayers.chunks(layer.name).filter(isVisible)) {
        context.drawImage(this.#pictureOf(layer, cells), cells.x, cells.y);
      }
    }
    const cellPx = context.getTransform().a;
    if (cellPx >= OUTLINED_MIN_PX) this.#outlineWalls(context, first, last);
    Object.assign(context, { strokeStyle: '#fdf6e3', lineWidth: 2 / cellPx });
    if (this.marked) context.strokeRect(this.marked.x, this.marked.y, 1, 1);
    context.restore();
  }

  /** @type {(layer: string, cell: Vec2) => string} the key of the chunk with this cell */
  #keyOf(layer, { x, y }) {
    return `${layer} ${Math.floor(x / this.#side)} ${Math.floor(y / this.#side)}`;
  }

  /** @param {Schema|undefined} schema */
  #describe(schema) {
    this.#schema = schema;
    this.#pictures.clear();
    for (const stop of this.#stops) stop();
    // A layer whose zero value has a colour, such as grass, would hide the others.
    const covers = (/** @type {LayerSchema} */ { type }) =>
      Number(Boolean(schema && swatchOf(schema, type, new Codec(schema).decode(type, new Uint8Array()))));
    this.#layers = (schema?.layers ?? []).toSorted((a, b) => covers(b) - covers(a));
    this.#stops = this.#layers
      .map(({ name }) => this.#client.onCell(name, (cell) => this.#pictures.delete(this.#keyOf(name, cell))));
  }

  /** @type {(layer: LayerSchema, cells: CellRect) => HTMLCanvasElement} */
  #pictureOf({ name, type }, cells) {
    const known = this.#pictures.get(this.#keyOf(name, cells));
    if (known) return known;
    const picture = Object.assign(document.createElement('canvas'), { width: cells.width, height: cells.height });
    const context = /** @type {CanvasRenderingContext2D} */ (picture.getContext('2d'));
    /** @type {Map<unknown, string|undefined>} equal cells share their value */
    const colours = new Map([[undefined, undefined]]);
    for (let at = 0; at < cells.width * cells.height; at++) {
      const [x, y] = [at % cells.width, Math.floor(at / cells.width)];
      const value = this.#client.mapLayers.get(name, { x: cells.x + x, y: cells.y + y });
      if (!colours.has(value)) colours.set(value, this.#schema && swatchOf(this.#schema, type, value)?.colour);
      const colour = colours.get(value);
      if (!colour) continue;
      // A faint chequer shows the cells, and makes movement visible.
      for (const fillStyle of (x + y) % 2 ? [colour] : [colour, '#0000000a']) {
        Object.assign(context, { fillStyle }).fillRect(x, y, 1, 1);
      }
    }
    this.#pictures.set(this.#keyOf(name, cells), picture);
    return picture;
  }

  /** @type {(context: CanvasRenderingContext2D, first: Vec2, last: Vec2) => void} */
  #outlineWalls(context, first, last) {
    const { mapLayers } = this.#client;
    context.beginPath();
    for (let y = first.y; y <= last.y; y++) {
      for (let x = first.x; x <= last.x; x++) {
        const isBlocked = mapLayers.isBlocked({ x, y });
        if (isBlocked !== mapLayers.isBlocked({ x: x - 1, y })) context.rect(x - 1 / 16, y, 1 / 8, 1);
        if (isBlocked !== mapLayers.isBlocked({ x, y: y - 1 })) context.rect(x, y - 1 / 16, 1, 1 / 8);
      }
    }
    context.fillStyle = '#2b2433a0';
    context.fill();
  }
}
