// @ts-check
// Draws which server owns which region: over the world, and as a small map.

/** @import { Region } from './servers.js' */

const COLOURS = ['#5cc8ff', '#ffb347', '#ff7eb6', '#b79bef', '#7be0a5', '#f7e967'];

/** @param {Region} region */
const colourOf = ({ owner }) => (owner ? COLOURS[(owner - 1) % COLOURS.length] : '#a5a3ab');

/** @param {Region} region */
export const captionOf = ({ region, owner }) => `Region ${region} · ${owner ? `server ${owner}` : 'no owner'}`;

/**
 * Tints and outlines each region.
 * @param {CanvasRenderingContext2D} context
 * @param {Region[]} regions
 * @param {(x: number, z: number) => number[]} toScreen
 * @param {{ opacity: number, line: number }} style
 */
export function drawRegions(context, regions, toScreen, { opacity, line }) {
  context.lineWidth = line;
  return regions.map((region) => {
    const [[left, top], [right, bottom]] = [toScreen(region.min_x, region.min_z), toScreen(region.max_x, region.max_z)];
    context.fillStyle = context.strokeStyle = colourOf(region);
    context.globalAlpha = opacity;
    context.fillRect(left, top, right - left, bottom - top);
    context.globalAlpha = 1;
    context.strokeRect(left + line, top + line, right - left - 2 * line, bottom - top - 2 * line);
    return { region, colour: colourOf(region), left, top, right, bottom };
  });
}

/**
 * All regions with the numbers of their owners, and a dot for the player.
 * @param {HTMLCanvasElement} canvas
 * @param {Region[]} regions
 * @param {number[]} player - in metres
 */
export function drawOverview(canvas, regions, [x, z]) {
  const context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  context.clearRect(0, 0, canvas.width, canvas.height);
  if (regions.length === 0) return;
  const [west, north] = [Math.min(...regions.map((one) => one.min_x)), Math.min(...regions.map((one) => one.min_z))];
  const scale = canvas.width / Math.max(...regions.flatMap((one) => [one.max_x - west, one.max_z - north]));
  /** @type {(x: number, z: number) => [number, number]} */
  const toScreen = (east, south) => [(east - west) * scale, (south - north) * scale];
  const unit = canvas.width / 128;
  context.textAlign = 'center';
  context.textBaseline = 'middle';
  for (const box of drawRegions(context, regions, toScreen, { opacity: 0.3, line: unit })) {
    context.font = `700 ${Math.min(20 * unit, 0.7 * (box.right - box.left), 0.7 * (box.bottom - box.top))}px system-ui`;
    context.fillStyle = box.colour;
    context.fillText(String(box.region.owner ?? '?'), (box.left + box.right) / 2, (box.top + box.bottom) / 2);
  }
  context.fillStyle = '#fff';
  context.beginPath();
  context.arc(...toScreen(x, z), 3.5 * unit, 0, 2 * Math.PI);
  context.fill();
}
