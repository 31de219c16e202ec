// Writes small level files for tests.

import { createHash } from 'node:crypto';
import { deflateSync } from 'node:zlib';

const floats = (values) => Buffer.from(Float32Array.from(values).buffer);
const integers = (values) => Buffer.from(Uint32Array.from(values).buffer);

/** The coordinates of a box's twelve triangles, clockwise from outside. */
export const box = (low, high) => [0, 1, 2].flatMap((axis) => [0, 1].flatMap((side) =>
  (side ? [0, 2, 1, 1, 2, 3] : [0, 1, 2, 1, 3, 2]).flatMap((corner) =>
    [0, 1, 2].map((part) => ([side, corner & 1, corner >> 1][(part + 3 - axis) % 3] ? high : low)[part]))));

/** An edge of a side view, in the coordinates of its 2D map. */
export const edge = ([ax, az], [bx, bz]) => [ax, -az, 0, bx, -bz, 0, ax, -az, 1];

/** A character is 0.5 m in radius and 2 m tall, and jumps 1.6 m high in 0.8 s. `spoil` changes the payload. */
export function levelFile({ solid = [], surface = [], oneWay = [], maps = [], isSideView = false }, spoil) {
  const lists = [solid, surface, oneWay];
  let vertex = 0;
  const payload = Buffer.concat([
    floats([0.5, 2, 0.4, 1, 20, 8, -4000, -50, -4000, 4000, 100, 4000]),
    integers([Number(isSideView), lists.reduce((sum, list) => sum + list.length / 3, 0)]),
    ...lists.map(floats),
    ...lists.flatMap(({ length }) => [[length / 9], new Uint32Array(length / 3).map(() => vertex++)]).map(integers),
    integers([maps.length]),
    ...maps.flatMap(({ origin, size, heights }) => [floats([...origin, 1, 1]), integers(size), floats(heights)]),
    Buffer.from('[]'),
  ]);
  spoil?.(payload);
  const hash = createHash('sha1').update(payload).digest().subarray(0, 8);
  const header = [Buffer.from('MLVL\r\n\x1a\n'), integers([1]), hash, integers([payload.length])];
  return Buffer.concat([...header, deflateSync(payload, { level: 1 })]);
}

export const FLOOR = box([-3000, -1, -3000], [3000, 0, 3000]);
