// @ts-check
// Reads a `.level` file. `docs/design/levels.md` describes the format.

import { HeightMap, Index } from './level-index.js';
import { SPEED_MAX } from './level-jumps.js';

/** @typedef {Awaited<ReturnType<typeof readLevel>>} Level */

const MAGIC = 'MLVL\r\n\x1a\n';
const VERSIONS = [1, 2];
const HEADER_BYTES = 24;
const PAYLOAD_MAX_BYTES = 1 << 28;

const damaged = (/** @type {string} */ why) => new Error(`the level file is damaged: ${why}`);
/** @type {(file: Uint8Array, at: number) => number} */
const u32 = (file, at) => new DataView(file.buffer, file.byteOffset).getUint32(at, true);

/**
 * Checks the header, and returns the file's `Walls.level_id`.
 * @param {Uint8Array} file
 */
export function levelIdOf(file) {
  const magic = String.fromCharCode(...file.subarray(0, MAGIC.length));
  if (!magic.startsWith('MLVL')) throw new Error('this is not a level file');
  if (file.length < HEADER_BYTES) throw damaged('it is truncated');
  if (magic !== MAGIC) throw damaged('its line ends were converted');
  const version = u32(file, 8);
  if (!VERSIONS.includes(version)) throw new Error(`the level file has version ${version}, which needs a newer client`);
  return Array.from(file.subarray(12, 20), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** @param {Uint8Array} file */
async function inflate(file) {
  const size = u32(file, 20);
  if (size > PAYLOAD_MAX_BYTES) throw damaged(`it declares ${size} bytes`);
  const payload = new Uint8Array(size);
  const packed = new Blob([file.slice(HEADER_BYTES)]);
  const reader = packed.stream().pipeThrough(new DecompressionStream('deflate')).getReader();
  for (let filled = 0; ; ) {
    const { value } = await reader.read().catch(() => Promise.reject(damaged('it cannot be decompressed')));
    if (!value && filled === size) return payload.buffer;
    if (!value || filled + value.length > size) throw damaged(`it does not have the ${size} bytes that it declares`);
    payload.set(value, filled);
    filled += value.length;
  }
}

/** @param {Uint8Array} file */
export async function readLevel(file) {
  const [id, payload] = [levelIdOf(file), await inflate(file)];
  let at = 0;
  const take = (/** @type {number} */ count) => {
    if ((at += 4 * count) > payload.byteLength) throw damaged('a list is longer than the file');
    return at - 4 * count;
  };
  const floats = (/** @type {number} */ count) => new Float32Array(payload, take(count), count);
  const integers = (/** @type {number} */ count) => new Uint32Array(payload, take(count), count);

  const settings = floats(12);
  const [radius, height, stepHeight, slope, gravity, jumpSpeed, ...bounds] = settings;
  // The work of a step grows without limit as the radius or the slope approaches zero.
  const isPlausible = Math.min(radius, height, slope) >= 0.1 && Math.min(stepHeight, gravity, jumpSpeed) >= 0;
  if (!isPlausible || !settings.every(Number.isFinite)) throw damaged('a setting is out of range');
  const isSideView = integers(1)[0] === 1;
  const [releasedSpeed, airJumpSpeed, airJumps, coyoteMs, bufferMs, shape] =
    u32(file, 8) === 1 ? [SPEED_MAX, 0, 0, 0, 100, 0] : [...floats(2), ...integers(4)];
  if (!(releasedSpeed >= 0 && airJumpSpeed <= SPEED_MAX)) throw damaged('a setting is out of range');
  const movement = { releasedSpeed, airJumpSpeed, airJumps, coyoteMs, bufferMs, isCapsule: shape === 1 };
  const vertices = floats(3 * integers(1)[0]);
  if (!vertices.every(Number.isFinite)) throw damaged('a vertex is not finite');
  const lists = Array.from({ length: 3 }, () => integers(3 * integers(1)[0]));
  if (lists.some((list) => list.some((vertex) => 3 * vertex >= vertices.length))) throw damaged('a vertex is missing');
  const maps = [];
  for (let [left] = integers(1); left > 0; left--) {
    const layout = [...floats(4), ...integers(2)];
    const [, , spacingX, spacingZ, columns, rows] = layout;
    const isGrid = layout.every(Number.isFinite) && Math.min(spacingX, spacingZ) > 0 && Math.min(columns, rows) >= 2;
    if (!isGrid) throw damaged(`a height map has ${columns} × ${rows} samples, ${spacingX} × ${spacingZ} m apart`);
    maps.push(new HeightMap(layout, floats(columns * rows)));
  }
  const index = new Index(vertices, lists, maps);
  return { id, isSideView, radius, height, stepHeight, slope, gravity, jumpSpeed, ...movement, bounds, index };
}
