// @ts-check
// One of the game's layers on the map. The node samples the area in view, so the cost is the same at any zoom.

import { CodecError } from '/play/codec.js';
import { swatchOf } from '/play/layer-colours.js';
import { Codec } from '/play/schema.js';
import { inWords } from '/play/text.js';
import { h } from './dom.js';
import { watch } from './live.js';
import { banner, hint, row } from './widgets.js';

/** @import { LayerSchema, Schema } from '/play/index.js' */
/** @import { Camera } from '/play/level-picture.js' */
/** @import { Live } from './live.js' */

const EVERY_MS = 5000;
const KEYS_MAX = 12;
/** Explored land that seems to be empty, or whose value is unknown. */
const EXPLORED = '#fff5';

export class LayerImage {
  #canvas = document.createElement('canvas');
  /** @type {Map<number, string>} the value of each square, in words */
  #words = new Map();
  /** @type {Map<string, string>} the colours, by name */
  keys = new Map();

  /**
   * @param {Schema} schema
   * @param {LayerSchema} layer
   * @param {LayerPicture} picture
   */
  constructor(schema, { name, type }, picture) {
    this.name = name;
    this.picture = picture;
    const codec = new Codec(schema);
    const palette = picture.palette.map((hex) => {
      try {
        const value = codec.decode(type, Uint8Array.from(hex.match(/../g) ?? [], (byte) => parseInt(byte, 16)));
        return { words: inWords(schema, { named: type }, value), swatch: swatchOf(schema, type, value) };
      } catch (error) {
        // The regions and this node have different rules during a publish.
        if (error instanceof CodecError) return undefined;
        throw error;
      }
    });
    const { width, height, squares, values } = picture;
    Object.assign(this.#canvas, { width, height });
    const context = /** @type {CanvasRenderingContext2D} */ (this.#canvas.getContext('2d'));
    squares.forEach((square, at) => {
      const { words = 'unknown value', swatch = undefined } = palette[values[at]] ?? {};
      if (swatch) this.keys.set(swatch.name, swatch.colour);
      this.#words.set(square, words);
      context.fillStyle = swatch?.colour ?? EXPLORED;
      context.fillRect(square % width, Math.floor(square / width), 1, 1);
    });
  }

  /** @type {(context: CanvasRenderingContext2D, camera: Camera) => void} */
  draw(context, { left, top, scale }) {
    const { cell_m: cellM, x, z, step, width, height } = this.picture;
    if (width * height === 0) return;
    const pixels = step * cellM * scale;
    context.imageSmoothingEnabled = false;
    context.drawImage(this.#canvas, (x * cellM - left) * scale, (z * cellM - top) * scale, width * pixels,
      height * pixels);
  }

  /** @type {(metres: number[]) => number[] | undefined} nothing while one sample stands for several cells */
  cellAt(metres) {
    const { cell_m: cellM, step } = this.picture;
    return step === 1 ? metres.map((it) => Math.floor(it / cellM)) : undefined;
  }

  /** @type {(metres: number[]) => string} the value at a position, or else nothing */
  describe(metres) {
    const { cell_m: cellM, x, z, step, width } = this.picture;
    const cell = metres.map((it) => Math.floor(it / cellM));
    const [column, line] = [cell[0] - x, cell[1] - z].map((it) => Math.floor(it / step));
    const words = column >= 0 && column < width ? this.#words.get(line * width + column) : undefined;
    return words === undefined ? '' : `${step > 1 ? 'Near cell' : 'Cell'} ${cell.join(', ')}: ${words}`;
  }
}

/** @type {LayerImage | undefined} it stays on the map until the picture of another area has arrived */
let latest;

/** @type {() => Schema | undefined} */
export function gameSchema() {
  /** @type {Live<{ schema?: Schema } | null>} */
  const game = watch('/play/game.json', 60_000);
  return game.data?.schema;
}

/**
 * @param {Schema} schema
 * @param {LayerSchema} layer
 * @param {Omit<Ground, 'region'> | undefined} area - undefined is the whole world
 * @param {Region[]} regions
 */
export function watchLayer(schema, layer, area, regions) {
  const edges = new URLSearchParams(Object.entries(area ?? {}).map(([edge, metres]) => [edge, String(metres)]));
  /** @type {Live<LayerPicture>} */
  const { data, error } = watch(`layers/${encodeURIComponent(layer.name)}?${edges}`, EVERY_MS);
  if (latest?.name !== layer.name) latest = undefined;
  if (data && data !== latest?.picture) latest = new LayerImage(schema, layer, data);
  const overlaps = (/** @type {Ground} */ it) => !area
    || (it.max_x > area.min_x && it.min_x < area.max_x && it.max_z > area.min_z && it.min_z < area.max_z);
  const answered = new Set(data?.regions);
  const missing = data ? regions.filter((it) => overlaps(it) && !answered.has(it.region)).length : 0;
  const keys = [...(latest?.keys ?? [])].sort().slice(0, KEYS_MAX);
  const { step = 1 } = latest?.picture ?? {};
  const notes = [
    error && banner('warn', `The layer cannot be drawn: ${error.message}`),
    missing > 0 && banner('warn', `The layer is incomplete: ${missing} of the regions in view did not answer.`),
    h('div.head', {}, row(keys.map(([name, colour]) => h('span.key', { style: `--series: ${colour}` }, name))),
      step > 1 && hint(`One sample for ${step} × ${step} cells`)),
  ];
  return { image: latest, notes };
}
