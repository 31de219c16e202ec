// @ts-check
// Paints the ground, the regions and the players. The cost depends on the canvas, not on the size of the world.

import { TileGround } from '/play/ground.js';
import { LevelPicture } from '/play/level-picture.js';

/** @typedef {import('/play/level-picture.js').Camera} Camera */
/** @typedef {{ axis: 'x' | 'z', at: number }} Line */
/**
 * @typedef {object} Scene
 * @property {Region[]} regions
 * @property {unknown} ground - undefined while it loads
 * @property {import('./map-layer.js').LayerImage} [layer]
 * @property {Region | undefined} chosen
 * @property {boolean} byLoad
 * @property {import('./map-entities.js').Found} [found]
 */

const GRASS = [163, 190, 140];
/** @type {Map<string, number[]>} muted, so that regions and players stand out */
const TILES = new Map(Object.entries({
  grass: GRASS, meadow: [178, 200, 148], forest: [134, 168, 122], tree: [92, 132, 98], field: [205, 193, 135],
  path: [217, 201, 168], sand: [228, 217, 180], bridge: [176, 147, 112], floor: [198, 174, 148], water: [128, 170, 200],
  rock: [140, 142, 142],
}));
const [WALL, PAVING] = [[110, 100, 96], [190, 200, 172]];
const LABEL_PX = { full: 130, short: 44 };
const backdrop = document.createElement('canvas');
let backdropOf = '';
/** @type {TileGround | undefined} */
let backdropGround;

export const ownerHue = (/** @type {number} */ node) => (215 + (node - 1) * 82) % 360;
export const loadHue = (/** @type {number} */ percent) => (percent < 50 ? 205 : percent < 85 ? 42 : 0);

/** @type {(context: CanvasRenderingContext2D, camera: Camera, ground: TileGround) => void} */
function paintGround(context, { left, top, scale, width, height }, ground) {
  // One sample for each tile, or for every two pixels if tiles are smaller.
  const step = Math.max(1, Math.round(2 / (scale * ground.tileM)));
  const metres = step * ground.tileM;
  const [x0, z0] = [left, top].map((it) => Math.floor(it / metres));
  const [wide, deep] = [width, height].map((it) => Math.ceil(it / scale / metres) + 1);
  const key = [step, x0, z0, wide, deep].join();
  if (key !== backdropOf || ground !== backdropGround) {
    backdropGround = ground;
    const image = new ImageData(wide, deep);
    for (let at = 0; at < wide * deep; at++) {
      const x = (x0 + at % wide) * step;
      const z = (z0 + Math.floor(at / wide)) * step;
      if (!ground.contains(x, z)) continue;
      const colour = TILES.get(ground.kind(x, z)) ?? (ground.isSolid(x, z) ? WALL : PAVING);
      for (let part = 0; part < 4; part++) image.data[4 * at + part] = part < 3 ? colour[part] : 255;
    }
    [backdrop.width, backdrop.height, backdropOf] = [wide, deep, key];
    backdrop.getContext('2d')?.putImageData(image, 0, 0);
  }
  context.imageSmoothingEnabled = false;
  const pixels = metres * scale;
  context.drawImage(backdrop, x0 * pixels - left * scale, z0 * pixels - top * scale, wide * pixels, deep * pixels);
}

/** @type {(context: CanvasRenderingContext2D, camera: Camera, found: import('./map-entities.js').Found) => void} */
function paintFound(context, { left, top, scale }, { area: [west, north, east, south], places, chosen }) {
  context.setLineDash([4, 3]);
  context.strokeRect((west - left) * scale, (north - top) * scale, (east - west) * scale, (south - north) * scale);
  context.setLineDash([]);
  for (const place of chosen ? [...places, chosen] : places) {
    context.fillStyle = place === chosen ? '#e8402a' : '#ffc933';
    context.beginPath();
    context.arc((place[0] - left) * scale, (place[1] - top) * scale, place === chosen ? 6 : 3.5, 0, 2 * Math.PI);
    context.fill();
    context.stroke();
  }
}

/**
 * Returns whether the picture is complete. A large level takes several calls.
 * @type {(context: CanvasRenderingContext2D, camera: Camera, scene: Scene, line?: Line) => boolean}
 */
export function paint(context, camera, { regions, ground, layer, chosen, byLoad, found }, line) {
  const { left, top, scale, width, height } = camera;
  /** @type {(it: Ground) => [number, number, number, number]} */
  const box = (it) => [(it.min_x - left) * scale, (it.min_z - top) * scale, (it.max_x - it.min_x) * scale,
    (it.max_z - it.min_z) * scale];
  const visible = regions.filter((it) =>
    it.max_x > left && it.max_z > top && it.min_x < left + width / scale && it.min_z < top + height / scale);
  /** @type {(it: Region, lightness: number, alpha?: number) => string} */
  const colour = (it, lightness, alpha = 1) => (it.owner
    ? `hsl(${byLoad ? loadHue(it.load_percent) : ownerHue(it.owner)} 70% ${lightness}% / ${alpha})` : '#000b');

  context.fillStyle = `rgb(${GRASS})`;
  let isComplete = true;
  if (ground instanceof LevelPicture) isComplete = ground.draw(context, camera);
  else if (ground instanceof TileGround) paintGround(context, camera, ground);
  else visible.forEach((it) => context.fillRect(...box(it)));
  layer?.draw(context, camera);
  for (const region of visible) {
    const [x, y, w, d] = box(region);
    const isSmall = Math.min(w, d) < LABEL_PX.short;
    const rim = context.lineWidth = isSmall ? 0.5 : 3;
    const strength = byLoad ? 0.08 + Math.min(region.load_percent, 100) / 250 : isSmall && !layer ? 0.45 : 0.06;
    [context.fillStyle, context.strokeStyle] = [colour(region, 50, strength), colour(region, 42)];
    context.fillRect(x, y, w, d);
    context.strokeRect(x + rim / 2, y + rim / 2, w - rim, d - rim);
  }

  const radius = Math.max(1.5, Math.min(6, 1.5 + scale));
  Object.assign(context, { fillStyle: '#fff', strokeStyle: '#14201a', lineWidth: 1 });
  for (const [x, z] of visible.flatMap((it) => it.positions ?? [])) {
    context.beginPath();
    context.arc((x - left) * scale, (z - top) * scale, radius, 0, 2 * Math.PI);
    context.fill();
    context.stroke();
  }

  if (found) paintFound(context, camera, found);

  context.font = '600 12px system-ui, sans-serif';
  for (const region of visible) {
    const [x, y, w, d] = box(region);
    const [labelX, labelY] = [Math.max(0, x), Math.max(0, y)];
    if (Math.min(x + w - labelX, y + d - labelY) < LABEL_PX.short) continue;
    const load = region.asleep ? 'asleep' : `${region.load_percent}%`;
    const detail = !region.owner ? 'no owner' : byLoad ? load : `node ${region.owner}`;
    const text = `${region.region}${x + w - labelX < LABEL_PX.full ? '' : ` · ${detail}`}`;
    context.fillStyle = colour(region, 28);
    context.fillRect(labelX, labelY, context.measureText(text).width + 14, 22);
    context.fillStyle = '#fff';
    context.fillText(text, labelX + 7, labelY + 16);
  }

  if (!chosen) return isComplete;
  for (const [strokeStyle, lineWidth] of [['#14201a', 5], ['#fff', 2]]) {
    Object.assign(context, { strokeStyle, lineWidth });
    context.strokeRect(...box(chosen));
    if (line) context.strokeRect(...box({ ...chosen, [`min_${line.axis}`]: line.at, [`max_${line.axis}`]: line.at }));
  }
  return isComplete;
}
