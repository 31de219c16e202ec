// Small pictures, and the grids that they start from.

import { readFileSync } from 'node:fs';
import { PALETTE } from './palette.mjs';

/** A colour is a character of the palette, RGB or RGBA in hex, or a dot for none. */
export class Picture {
  /**
   * @param {number} width
   * @param {number} height
   * @param {(x: number, y: number) => string} paint
   */
  constructor(width, height, paint = () => '.') {
    this.width = width;
    this.height = height;
    this.rows = Array.from({ length: height }, (_, y) => Array.from({ length: width }, (_, x) => paint(x, y)));
  }

  /** @type {(x: number, y: number) => string} */
  at = (x, y) => this.rows[y]?.[x] ?? '.';

  /** @type {(x: number, y: number) => string} */
  repeated = (x, y) => this.at(x % this.width, y % this.height);

  /** @param {(colour: string, x: number, y: number) => string} change */
  map(change) {
    return new Picture(this.width, this.height, (x, y) => change(this.at(x, y), x, y));
  }

  /** @param {Record<string, string>} colours */
  recoloured(colours) {
    return this.map((colour) => colours[colour] ?? colour);
  }

  mirrored() {
    return this.map((_, x, y) => this.at(this.width - 1 - x, y));
  }

  /**
   * This picture with another on top, which is centred unless `left` is given.
   * @param {Picture} other
   * @param {number} top
   */
  with(other, top, left = (this.width - other.width) >> 1) {
    return this.map((colour, x, y) => (other.at(x - left, y - top) === '.' ? colour : other.at(x - left, y - top)));
  }

  /** One pixel larger on each side. */
  outlined(outline = '#') {
    return new Picture(this.width + 2, this.height + 2, (x, y) => {
      const around = this.at(x - 2, y - 1) + this.at(x, y - 1) + this.at(x - 1, y - 2) + this.at(x - 1, y);
      return this.at(x - 1, y - 1) === '.' && around !== '....' ? outline : this.at(x - 1, y - 1);
    });
  }

  /**
   * Centred in a frame, on a shadow. The clients put a sprite's position 3 pixels above its lower edge.
   * @param {number} width
   * @param {number} height
   */
  standing(width, height, radius = this.width / 2) {
    const isShade = (/** @type {number} */ x, /** @type {number} */ y) =>
      Math.hypot((x + 0.5 - width / 2) / radius, (y + 3.5 - height) / 3) < 1;
    return new Picture(width, height, (x, y) => (isShade(x, y) ? '-' : '.')).with(this, height - 1 - this.height);
  }

  /** @type {(x: number, y: number) => Buffer} */
  rgba = (x, y) => {
    const colour = this.at(x, y);
    const hex = colour === '.' ? '00000000' : (PALETTE[colour] ?? colour);
    if (!/^[0-9a-f]{6,8}$/.test(hex)) throw new Error(`the palette has no colour "${colour}"`);
    return Buffer.from(hex.padEnd(8, 'f'), 'hex');
  };
}

const TEXT = readFileSync(new URL('grids.txt', import.meta.url), 'utf8').replace(/\r|^;.*\r?\n/gm, '');
const BLOCKS = TEXT.trim().split(/\n\n+/).map((block) => block.split('\n').map((line) => line.split(/ +/)));

/** @param {string} name - of a grid in `grids.txt` */
export function grid(name) {
  const [names, ...lines] = BLOCKS.find(([first]) => first.includes(name)) ?? [];
  if (!names) throw new Error(`grids.txt has no grid "${name}"`);
  const rows = lines.map((line) => line[names.indexOf(name)]);
  if (rows.some((row) => row?.length !== rows[0].length)) throw new Error(`the rows of "${name}" differ in length`);
  return new Picture(rows[0].length, rows.length, (x, y) => rows[y][x]);
}
