// @ts-check
// Picks and draws frames of the sprite sheet, which `clients/art` builds.

import { SPRITES } from './atlas.js';

/** A sprite's position is this far above its lower edge, in sheet pixels. */
export const FEET_PX = 3;
const FIGURES = ['player', 'villager', 'deer', 'sheep', 'chicken'];
const STEP_MS = 130;
const WALK_CYCLE = [1, 0, 2, 0];

/** @typedef {{ sprite: string, frame: number, x: number, y: number }} Stamp - a frame and its upper left corner */

/**
 * The name of a variant of a sprite, such as `deer2`. Variants wrap around. Undefined if the sheet has no such family.
 * @param {string} family
 * @param {number} variant
 */
export function variantOf(family, variant) {
  let count = 0;
  while (Object.hasOwn(SPRITES, `${family}${count}`)) count++;
  return count > 0 ? `${family}${variant % count}` : undefined;
}

/**
 * The sprite for an entity of any game, if the sheet has one with the name of its kind.
 * @param {string} kindName
 * @param {bigint} id
 */
export function spriteByName(kindName, id) {
  const name = kindName.toLowerCase();
  if (name === 'well' || name === 'tree') return name;
  return FIGURES.includes(name) ? variantOf(name, Number(id % 97n)) : undefined;
}

/**
 * The frame of a figure.
 * @param {number} facing - in radians; 0 is east
 * @param {number|undefined} walkingMs - a clock while it walks
 */
export function poseOf(facing, walkingMs) {
  // Diagonals are shown from the side.
  const [east, south] = [Math.cos(facing), Math.sin(facing)];
  const side = Math.abs(east) > 0.6 ? (east > 0 ? 0 : 2) : south > 0 ? 1 : 3;
  return 3 * side + (walkingMs === undefined ? 0 : WALK_CYCLE[Math.floor(walkingMs / STEP_MS) % WALK_CYCLE.length]);
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {CanvasImageSource} sheet
 * @param {Stamp} stamp
 */
export function drawStamp(context, sheet, { sprite, frame, x, y }) {
  const [left, top, width, height, frames] = SPRITES[sprite];
  context.drawImage(sheet, left + Math.min(frame, frames - 1) * width, top, width, height, x, y, width, height);
}

/**
 * An element that shows one frame, enlarged.
 * @param {string} sprite
 * @param {number} frame
 */
export function icon(sprite, frame) {
  const [left, top, width, height, frames] = SPRITES[sprite];
  const element = document.createElement('i');
  element.className = 'sprite';
  element.style.cssText = `width: ${width}px; height: ${height}px;
    background-position: ${-left - Math.min(frame, frames - 1) * width}px ${-top}px`;
  return element;
}
