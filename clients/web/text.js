// @ts-check
// Shows a game's values as text, and reads a route's request from what a player typed. Both are driven by the schema.

/** @import { FieldSchema, FieldType, Schema } from './index.js' */

const BYTES_SHOWN = 32;
const WIDE = ['u64', 'i64', 'duration', 'time', 'entity', 'character', 'item'];

/**
 * A field of a route's form. `path` leads to it through nested structs.
 * @typedef {object} Input
 * @property {string[]} path
 * @property {FieldType} type
 * @property {string} hint
 * @property {string[]} [choices]
 */

/** @param {Uint8Array} bytes */
function hex(bytes) {
  const shown = Array.from(bytes.subarray(0, BYTES_SHOWN), (byte) => byte.toString(16).padStart(2, '0')).join(' ');
  return bytes.length > BYTES_SHOWN ? `${shown} … (${bytes.length} bytes)` : shown;
}

/**
 * An event that the game does not describe.
 * @param {number} code
 * @param {Uint8Array} body
 */
export const unknownEvent = (code, body) => (body.length > 0 ? `event ${code}: ${hex(body)}` : `event ${code}`);

/**
 * A value on one line.
 * @param {Schema} schema
 * @param {FieldType} type
 * @param {any} value
 * @returns {string}
 */
export function inWords(schema, type, value) {
  if (value === undefined) return 'none';
  if (typeof type === 'string') return scalarInWords(type, value);
  if ('optional' in type) return inWords(schema, type.optional, value);
  if (!('named' in type)) return `[${items(schema, type, value).join(', ')}]`;
  const { kind, fields } = schema.types[type.named];
  if (kind === 'enum') return String(value);
  if (kind === 'struct') return fields.map((field) => fieldInWords(schema, field, value[field.name])).join(', ');
  const variant = /** @type {FieldSchema} */ (fields.find(({ name }) => name === value.kind));
  return `${variant.name} ${nested(schema, variant.type, value.value)}`.trim();
}

/**
 * @param {string} type
 * @param {any} value
 */
function scalarInWords(type, value) {
  if (type === 'bytes') return hex(value);
  if (type === 'f32' || type === 'f64') return String(Number(value.toPrecision(6)));
  if (type === 'duration') return value % 1000n === 0n ? `${value / 1000n} s` : `${value} ms`;
  const date = type === 'time' && new Date(Number(value));
  return date && !Number.isNaN(date.getTime()) ? date.toISOString() : String(value);
}

/**
 * @param {Schema} schema
 * @param {FieldType} type
 */
function structFields(schema, type) {
  const named = typeof type === 'object' && 'named' in type ? schema.types[type.named] : undefined;
  return named?.kind === 'struct' ? named.fields : undefined;
}

/**
 * @param {Schema} schema
 * @param {FieldType} type
 * @param {unknown} value
 */
function nested(schema, type, value) {
  const text = inWords(schema, type, value);
  return structFields(schema, type)?.length ? `(${text})` : text;
}

/**
 * @param {Schema} schema
 * @param {FieldSchema} field
 * @param {unknown} value
 */
function fieldInWords(schema, { name, type }, value) {
  return `${name === 'value' ? '' : `${name} `}${nested(schema, type, value)}`;
}

/**
 * The entries of a list or map, like the rows of a table: without field names. Empty for other types.
 * @param {Schema} schema
 * @param {FieldType} type
 * @param {any} value
 * @returns {string[]}
 */
function items(schema, type, value) {
  /** @type {(of: FieldType, item: any) => string} */
  const row = (of, item) =>
    structFields(schema, of)?.map((field) => nested(schema, field.type, item[field.name])).join(' ')
      ?? inWords(schema, of, item);
  if (typeof type === 'string') return [];
  if ('list' in type) return [...value].map((item) => row(type.list, item));
  if (!('map' in type)) return [];
  const keyInWords = (/** @type {unknown} */ key) => (typeof key === 'string' ? key : row(type.map[0], key));
  return [...value].map(([key, item]) => `${keyInWords(key)}: ${row(type.map[1], item)}`);
}

/**
 * A component, taken apart for display: its simple fields as one text, its bars, and a row for each list entry.
 * @param {Schema} schema
 * @param {string} typeName
 * @param {any} value
 */
export function layOut(schema, typeName, value) {
  const fields = structFields(schema, { named: typeName });
  if (!fields) return { text: inWords(schema, { named: typeName }, value), bars: [], rows: [] };
  const tables = fields.filter(({ type }) => typeof type === 'object' && ('list' in type || 'map' in type));
  const simple = fields.filter((field) => !field.bar && !tables.includes(field));
  return {
    text: simple.map((field) => fieldInWords(schema, field, value[field.name])).join(', '),
    bars: fields.flatMap(({ name, bar }) => (bar ? [{ name, full: bar, value: Number(value[name] ?? 0) }] : [])),
    rows: tables.flatMap(({ name, type }) => [`${name}:`, ...items(schema, type, value[name])]),
  };
}

/**
 * The fields of a form for a value of this type.
 * @param {Schema} schema
 * @param {FieldType} type
 * @param {string[]} path
 * @returns {Input[]}
 */
export function inputsFor(schema, type, path = []) {
  const fields = structFields(schema, type);
  if (fields) return fields.flatMap((field) => inputsFor(schema, field.type, [...path, field.name]));
  if (type === 'bool') return [{ path, type, hint: type, choices: ['false', 'true'] }];
  if (typeof type === 'string') return [{ path, type, hint: type === 'bytes' ? 'hex' : type }];
  if ('optional' in type && typeof type.optional === 'string') return [{ path, type, hint: `${type.optional}?` }];
  const named = 'named' in type ? schema.types[type.named] : undefined;
  if (named?.kind === 'enum') {
    return [{ path, type, hint: '', choices: named.fields.map(({ name, spelling }) => spelling ?? name) }];
  }
  return [{ path, type, hint: named ? `JSON: {"kind": "${named.fields[0].name}", "value": {}}` : 'JSON' }];
}

/**
 * The request that a form describes. Empty fields keep their zero value, and the codec checks the others.
 * @param {Schema} schema
 * @param {Input[]} inputs
 * @param {string[]} typed
 */
export function requestFrom(schema, inputs, typed) {
  /** @type {any} */
  const root = {};
  inputs.forEach(({ path, type, hint }, at) => {
    if (typed[at] === '') return;
    const keys = ['request', ...path];
    const parent = keys.slice(0, -1).reduce((object, key) => (object[key] ??= Object.create(null)), root);
    let value = typed[at];
    try {
      if (hint.startsWith('JSON')) value = JSON.parse(value);
    } catch {
      throw new SyntaxError(`${path.join('.') || 'the request'} is not valid JSON`);
    }
    parent[keys[keys.length - 1]] = convert(schema, type, value);
  });
  return root.request;
}

/**
 * Converts typed text or JSON into the codec's form. Anything that does not fit is left for the codec to refuse.
 * @param {Schema} schema
 * @param {FieldType} type
 * @param {any} value
 * @returns {unknown}
 */
function convert(schema, type, value) {
  if (typeof type === 'string') return typeof value === 'string' ? parseScalar(type, value) : value;
  if ('optional' in type) return convert(schema, type.optional, value);
  if (typeof value !== 'object' || value === null) return value;
  if ('list' in type) return Array.isArray(value) ? value.map((item) => convert(schema, type.list, item)) : value;
  if ('map' in type) {
    const [keys, values] = type.map;
    return new Map(Object.entries(value).map(([k, v]) => [convert(schema, keys, k), convert(schema, values, v)]));
  }
  const { kind, fields } = schema.types[type.named];
  const variant = kind === 'oneof' && fields.find(({ name }) => name === value.kind);
  if (variant) return { kind: variant.name, value: convert(schema, variant.type, value.value) };
  if (kind !== 'struct') return value;
  const given = fields.filter(({ name }) => Object.hasOwn(value, name));
  return Object.fromEntries(given.map((field) => [field.name, convert(schema, field.type, value[field.name])]));
}

/**
 * @param {string} type
 * @param {string} text
 */
function parseScalar(type, text) {
  if (type === 'string') return text;
  if (type === 'bool') return text === 'true' || (text === 'false' ? false : text);
  if (type === 'bytes') {
    const isHex = /^\s*([0-9a-f]{2}\s*)*$/i.test(text);
    return isHex ? Uint8Array.from(text.match(/\S\S/g) ?? [], (pair) => Number.parseInt(pair, 16)) : text;
  }
  if (WIDE.includes(type)) return /^\s*-?\d+\s*$/.test(text) ? BigInt(text) : text;
  return Number.isNaN(Number(text)) ? text : Number(text);
}
