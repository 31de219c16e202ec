// Encodes pictures as PNG, and writes or checks the output.

import { readFileSync, writeFileSync } from 'node:fs';
import { crc32, deflateSync, inflateSync } from 'node:zlib';

/** @typedef {{ picture: import('./picture.mjs').Picture, left: number, top: number }} Placed */

/** The signature and the header. */
const HEAD_BYTES = 33;

/** @param {number} value */
const u32 = (value) => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');

/** @type {(type: string, ...parts: Buffer[]) => Buffer} */
function chunk(type, ...parts) {
  const body = Buffer.concat([Buffer.from(type), ...parts]);
  return Buffer.concat([u32(body.length - 4), body, u32(crc32(body))]);
}

/** @type {(width: number, height: number, parts: Placed[]) => Buffer} */
export function sheet(width, height, parts) {
  // Each row of a PNG starts with a filter byte, which stays 0.
  const stride = 1 + 4 * width;
  const pixels = Buffer.alloc(stride * height);
  for (const { picture, left, top } of parts) {
    picture.rows.forEach((row, y) => row.forEach((_, x) => {
      picture.rgba(x, y).copy(pixels, (top + y) * stride + 1 + 4 * (left + x));
    }));
  }
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', u32(width), u32(height), Buffer.from([8, 6, 0, 0, 0])),
    chunk('IDAT', deflateSync(pixels, { level: 9 })),
    chunk('IEND'),
  ]);
}

/**
 * Versions of zlib compress differently, so images are compared by their pixels.
 * @type {(path: string, file: Buffer) => Buffer}
 */
function content(path, file) {
  if (!path.endsWith('.png')) return file;
  return Buffer.concat([file.subarray(0, HEAD_BYTES), inflateSync(file.subarray(HEAD_BYTES + 8))]);
}

/** @param {Record<string, Buffer>} files - by their paths in the repository */
export function save(files) {
  for (const [path, wanted] of Object.entries(files)) {
    const file = new URL(`../../${path}`, import.meta.url);
    if (!process.argv.includes('--check')) {
      writeFileSync(file, wanted);
    } else if (!content(path, readFileSync(file)).equals(content(path, wanted))) {
      console.error(`${path} is out of date: run node clients/art/build.mjs`);
      process.exitCode = 1;
    }
  }
}
