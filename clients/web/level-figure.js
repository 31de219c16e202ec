// @ts-check
// What the two shapes of a character have in common.

/** @import { Box } from './level-index.js' */

export const GAP_M = 1 / 512;
export const PUSHES_MAX = 8;
export const [STANDING, RISING, FALLING] = [0, 1, 2];
const { abs, max, min } = Math;

/** @type {(box: Box, x: number, z: number) => number[]} */
export const offsetToBlock = (box, x, z) => [min(max(x, box[0]), box[3]) - x, min(max(z, box[2]), box[5]) - z];

/** A character in the level's own coordinates, with its surroundings. */
export class Figure {
  phase = STANDING;
  /** @type {import('./level-face.js').Face[]} */
  faces = [];
  /** @type {Box[]} */
  blocks = [];
  knee = 0;

  /**
   * @param {import('./level-file.js').Level} level
   * @param {number[]} feet
   * @param {Box[]} allBlocks
   */
  constructor(level, feet, allBlocks) {
    this.level = level;
    this.feet = feet;
    this.allBlocks = allBlocks;
  }

  /** @param {number} slope */
  kneeOn(slope) {
    const { radius, height, stepHeight } = this.level;
    return max(min(1.5 * radius * slope, height - radius), stepHeight);
  }

  /** @param {number} reach - below the feet and above the head */
  findFaces(reach) {
    const { level: { radius, height, index }, feet: [x, y, z] } = this;
    const wide = 2 * radius + GAP_M, tall = reach + GAP_M;
    this.faces = [];
    index.eachFace([x - wide, y - tall, z - wide, x + wide, y + height + tall, z + wide], (it) => this.faces.push(it));
  }

  findBlocks() {
    const [x, y, z] = this.feet;
    this.blocks = this.allBlocks.filter((block) => {
      const [dx, dz] = offsetToBlock(block, x, z);
      const apart = max(abs(dx), abs(dz));
      return apart < 2 * this.level.radius + GAP_M && !(apart < 2 * GAP_M && this.isLevelWith(block, y));
    });
  }

  /** @type {(block: Box, y: number) => boolean} */
  isLevelWith(block, y) {
    return block[4] > y + this.knee && block[1] < y + this.level.height;
  }

  /** @type {(feet: number[], stands: boolean) => void} */
  arrive(feet, stands) {
    this.feet = feet;
    if (this.phase !== RISING) this.phase = stands ? STANDING : FALLING;
  }
}
