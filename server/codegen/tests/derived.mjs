// Decodes and encodes messages with the npm package's codec, for `all/bindings.rs`.
//
// The input is a schema on one line, and then a type and hex on each line. Each output line has the message encoded
// again, and its values in the JSON format of the rules.

import { readFileSync } from 'node:fs';
import { Codec } from '../../../clients/web/index.js';

/**
 * @param {any} value
 * @returns {string}
 */
function json(value) {
  if (value === undefined) return 'null';
  if (typeof value === 'bigint') return String(value);
  // As text, a float keeps its last digit.
  if (typeof value !== 'object') return JSON.stringify(String(value));
  if (Array.isArray(value)) return `[${value.map(json)}]`;
  if (value instanceof Uint8Array) return `[${value.join()}]`;
  if ('kind' in value) return json({ [value.kind]: value.value });
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  return `{${entries.map(([key, member]) => `${JSON.stringify(String(key))}:${json(member)}`)}}`;
}

const [schema, ...cases] = readFileSync(0, 'utf8').split('\n').filter(Boolean);
const codec = new Codec(JSON.parse(schema));
for (const [type, hex] of cases.map((line) => line.split(' '))) {
  const value = codec.decode(type, Buffer.from(hex, 'hex'));
  console.log(Buffer.from(codec.encode(type, value)).toString('hex'), json(value));
}
