// @ts-check
// Draws a level on a canvas, for /play and the console: a 3D level from above in cached tiles, or a side view.

import { ONE_WAY, SOLID } from './level-face.js';
import { Relief, TILE_PX } from './level-relief.js';

/** @typedef {{ left: number, top: number, scale: number, width: number, height: number }} Camera - pixels a metre */

const TILES_MAX = 1024;
/** On a screen with more pixels, tiles are enlarged. */
const RENDERED_MAX_PX = 1_500_000;
/** The time for rendering tiles in one picture. A gap looks like the void, so it is worth a dropped frame. */
const BUDGET_MS = { missing: 60, outdated: 5 };
const [SKY, EARTH, OUTLINE, PLANK] = ['#a9d3ea', '#8c6d52', '#2b2433', '#c9772e'];

export class LevelPicture {
  /** @type {Map<string, { canvas: HTMLCanvasElement, cut: number }>} */
  #tiles = new Map();
  /** The height of the player's storey. */
  #floor = Infinity;

  /** @param {import('./level-file.js').Level} level */
  constructor(level) {
    this.level = level;
  }

  /** Just below the top of the player's head, in steps, so that a slope does not renew the tiles for each picture. */
  get #cut() {
    const stepM = this.level.height / 4;
    return (Math.floor(this.#floor / stepM + 0.05) + 3.9) * stepM;
  }

  /** @type {(y: number, isAirborne: boolean) => void} cuts away what is above a player. A low jump changes nothing. */
  follow(y, isAirborne) {
    this.#floor = isAirborne ? Math.min(y, Math.max(this.#floor, y - 0.7 * this.level.height)) : y;
  }

  /** @type {(x: number, y: number, z: number) => boolean} whether a place is cut away, or hidden under a floor */
  isOnOtherStorey(x, y, z) {
    const [cut, { height, index, isSideView }] = [this.#cut, this.level];
    if (isSideView || Math.abs(y - this.#floor) < height / 2) return false;
    let [drawn, own] = [-Infinity, -Infinity];
    index.eachFace([x, -Infinity, z, x, Math.max(cut, y + height / 2), z], (face) => {
      const [distanceSq, surface] = face.heights(x, z);
      if (distanceSq > 0) return;
      if (surface <= cut) drawn = Math.max(drawn, surface);
      if (surface <= y + height / 2) own = Math.max(own, surface);
    });
    return drawn > -Infinity && Math.abs(drawn - own) > height / 2;
  }

  /**
   * Renders some tiles, from the centre outwards. Returns whether the picture is complete.
   * @type {(context: CanvasRenderingContext2D, camera: Camera) => boolean}
   */
  draw(context, camera) {
    if (!this.level.isSideView) return this.#drawFromAbove(context, camera);
    this.#drawFromSide(context, camera);
    return true;
  }

  /** @type {(context: CanvasRenderingContext2D, camera: Camera) => boolean} */
  #drawFromAbove(context, { left, top, scale, width, height }) {
    const pixelM = 2 ** Math.ceil(Math.log2(Math.max(1, Math.sqrt((width * height) / RENDERED_MAX_PX)) / scale));
    const [tileM, { box }] = [TILE_PX * pixelM, this.level.index];
    const [east, south] = [Math.min(box[3], left + width / scale), Math.min(box[5], top + height / scale)];
    const places = [];
    for (let z = Math.floor(Math.max(box[2], top) / tileM) * tileM; z < south; z += tileM) {
      for (let x = Math.floor(Math.max(box[0], left) / tileM) * tileM; x < east; x += tileM) {
        const sides = [x - left, z - top, x + tileM - left, z + tileM - top].map((it) => Math.round(it * scale));
        const key = `${x} ${z} ${pixelM}`;
        const away = Math.hypot(sides[0] + sides[2] - width, sides[1] + sides[3] - height);
        places.push({ x, z, key, sides, turn: away + (this.#tiles.has(key) ? width + height : 0) });
      }
    }
    let [isComplete, spentMs] = [true, 0];
    context.imageSmoothingEnabled = false;
    for (const { x, z, key, sides } of places.sort((a, b) => a.turn - b.turn)) {
      let tile = this.#tiles.get(key);
      if (tile?.cut !== this.#cut && spentMs < (tile ? BUDGET_MS.outdated : BUDGET_MS.missing)) {
        const began = performance.now();
        const canvas = tile?.canvas ?? document.createElement('canvas');
        const pixels = new Relief(this.level, [x, z], pixelM, this.#cut).pixels();
        canvas.width = canvas.height = TILE_PX;
        canvas.getContext('2d')?.putImageData(new ImageData(pixels, TILE_PX), 0, 0);
        tile = { canvas, cut: this.#cut };
        spentMs += performance.now() - began;
      }
      isComplete &&= tile?.cut === this.#cut;
      if (!tile) continue;
      context.drawImage(tile.canvas, sides[0], sides[1], sides[2] - sides[0], sides[3] - sides[1]);
      // The map's order is that of the last use.
      this.#tiles.delete(key);
      this.#tiles.set(key, tile);
      if (this.#tiles.size > TILES_MAX) this.#tiles.delete(this.#tiles.keys().next().value ?? '');
    }
    return isComplete;
  }

  /** @type {(context: CanvasRenderingContext2D, camera: Camera) => void} */
  #drawFromSide(context, { left, top, scale, width, height }) {
    const { bounds, index } = this.level;
    const toScreen = (/** @type {number[]} */ [x, y]) => [x - left, -y - top].map((it) => Math.round(it * scale));
    const [solids, outlines, platforms] = [new Path2D(), new Path2D(), new Path2D()];
    const lineWidth = Math.max(1, Math.round((this.level.height * scale) / 20));
    index.eachFace([left, -top - height / scale, -1, left + width / scale, Infinity, 1], ({ corners, kind }) => {
      const [[ax, ay], [bx, by]] = corners.map(toScreen);
      const [path, down] = kind === ONE_WAY ? [platforms, 1.5 * lineWidth] : [outlines, 0];
      path.moveTo(ax, ay + down);
      path.lineTo(bx, by + down);
      if (kind !== SOLID) return;
      // Each edge fills all that is below it. An underside winds the other way, and cancels that.
      solids.moveTo(ax, height);
      for (const [x, y] of [[ax, ay], [bx, by], [bx, height]]) solids.lineTo(x, y);
    });
    const [[west, bottom], [east]] = [toScreen(bounds), toScreen(bounds.slice(3))];
    context.save();
    context.fillStyle = SKY;
    context.fillRect(west, 0, east - west, bottom);
    Object.assign(context, { fillStyle: EARTH, strokeStyle: OUTLINE, lineWidth, lineCap: 'round' });
    context.fill(solids);
    context.stroke(outlines);
    Object.assign(context, { strokeStyle: PLANK, lineWidth: 3 * lineWidth, lineCap: 'butt' });
    context.stroke(platforms);
    context.restore();
  }
}
