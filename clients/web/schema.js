// @ts-check
// Encodes and decodes a game's messages (proto3), driven by its schema.
//
// 64-bit integers are always a BigInt, an enum is its variant's name, a oneof is `{ kind, value }`, a map is a Map, and
// an absent optional is undefined. An enum number that the schema does not know stays a number. A vector that is the
// key of a map is a text such as `3,4`, because a Map would compare objects by their identity.

import { CodecError, Reader, Writer } from './codec.js';

/** @import { ComponentSchema, FieldSchema, Schema, SingleType, TypeSchema } from './index.js' */

const FORMAT = 1;
const [VARINT, FIXED64, DELIMITED, FIXED32] = [0, 1, 2, 5];
const NO_FIELDS = new Set();

/**
 * How one value is written after its key.
 * @typedef {object} Coder
 * @property {number} wire
 * @property {() => any} zero
 * @property {(reader: Reader, before?: any) => any} read - a message is merged into `before`
 * @property {(writer: Writer, value: any) => void} write
 */

/**
 * @param {string} message
 * @returns {never}
 */
function fail(message) {
  throw new CodecError(message);
}

/**
 * @param {string} type
 * @param {unknown} value
 */
const mismatch = (type, value) => fail(`expected ${type}, found ${typeof value === 'string' ? `"${value}"` : value}`);

/**
 * @param {number} wire
 * @param {unknown} zero
 * @param {'bool'|'uint32'|'sint32'|'uint64'|'sint64'|'float'|'double'|'string'|'bytes_'} method
 * @param {string} expected
 * @param {(value: any) => boolean} fits
 * @returns {Coder}
 */
function scalar(wire, zero, method, expected, fits) {
  return {
    wire,
    zero: () => (method === 'bytes_' ? new Uint8Array() : zero),
    read: (reader) => (zero === 0n ? BigInt(/** @type {number|bigint} */ (reader[method]())) : reader[method]()),
    write: (writer, value) => (fits(value) ? writer[method](value) : mismatch(expected, value)),
  };
}

/**
 * @param {number} bits
 * @param {boolean} signed
 */
function integer(bits, signed) {
  const end = 1n << BigInt(signed ? bits - 1 : bits);
  const [low, high] = [signed ? -end : 0n, end - 1n];
  const wide = bits === 64;
  // A Number above 2^53 has already lost digits.
  const exact = (/** @type {unknown} */ value) => Number.isSafeInteger(value) || (wide && typeof value === 'bigint');
  const method = /** @type {const} */ (`${signed ? 's' : 'u'}int${wide ? 64 : 32}`);
  const expected = `${wide ? 'a BigInt or safe integer' : 'an integer'} from ${low} to ${high}`;
  return scalar(VARINT, wide ? 0n : 0, method, expected, (value) => exact(value) && value >= low && value <= high);
}

const U64 = integer(64, false);
const SCALARS = new Map(Object.entries({
  bool: scalar(VARINT, false, 'bool', 'true or false', (value) => typeof value === 'boolean'),
  u8: integer(8, false),
  u16: integer(16, false),
  u32: integer(32, false),
  i8: integer(8, true),
  i16: integer(16, true),
  i32: integer(32, true),
  i64: integer(64, true),
  u64: U64,
  entity: U64,
  character: U64,
  item: U64,
  duration: U64,
  time: U64,
  f32: scalar(FIXED32, 0, 'float', 'a finite f32', (x) => Number.isFinite(x) && Number.isFinite(Math.fround(x))),
  f64: scalar(FIXED64, 0, 'double', 'a finite number', Number.isFinite),
  string: scalar(DELIMITED, '', 'string', 'a string', (value) => typeof value === 'string'),
  bytes: scalar(DELIMITED, undefined, 'bytes_', 'a Uint8Array', (value) => value instanceof Uint8Array),
}));

/**
 * @param {Writer} writer
 * @param {number} number
 * @param {Coder} coder
 * @param {unknown} value
 */
function writeField(writer, number, coder, value) {
  writer.tag(number * 8 + coder.wire);
  coder.write(writer, value);
}

/**
 * One field of a message. `read` returns the field's new value, or undefined if it cannot have that wire type.
 * @typedef {object} Field
 * @property {string} name
 * @property {number} number
 * @property {() => any} zero
 * @property {(reader: Reader, wire: number, before: any) => any} read
 * @property {(writer: Writer, value: any) => void} write
 */

/**
 * A message without its length prefix.
 * @typedef {Omit<Coder, 'wire'>} Body
 */

/**
 * @param {Body} body
 * @returns {Coder}
 */
function delimited(body) {
  return {
    wire: DELIMITED,
    zero: body.zero,
    read(reader, before) {
      const outer = reader.enter();
      const value = body.read(reader, before);
      reader.leave(outer);
      return value;
    },
    write(writer, value) {
      const start = writer.begin();
      body.write(writer, value);
      writer.end(start);
    },
  };
}

/**
 * Reads a message to its end.
 * @param {Reader} reader
 * @param {Field[]} fields
 * @param {(field: Field) => unknown} get
 * @param {(field: Field, value: unknown) => void} set
 */
function readFields(reader, fields, get, set) {
  while (reader.pos < reader.limit) {
    const key = Number(reader.key());
    const field = fields.find(({ number }) => number === key >>> 3);
    if (!field) reader.skip(key, NO_FIELDS);
    else set(field, field.read(reader, key & 7, get(field)) ?? fail(`${field.name} has wire type ${key & 7}`));
  }
}

/**
 * @param {Writer} writer
 * @param {Field} field
 * @param {unknown} value
 */
function writeNamed(writer, field, value) {
  try {
    field.write(writer, value);
  } catch (error) {
    throw error instanceof CodecError ? new CodecError(`${field.name}: ${error.message}`) : error;
  }
}

/**
 * @param {Field[]} fields
 * @returns {Body}
 */
function struct(fields) {
  const zero = () => Object.fromEntries(fields.map((field) => [field.name, field.zero()]));
  return {
    zero,
    read(reader, value = zero()) {
      readFields(reader, fields, ({ name }) => value[name], ({ name }, read) => (value[name] = read));
      return value;
    },
    write(writer, value) {
      if (typeof value !== 'object' || value === null) mismatch('an object', value);
      for (const field of fields) {
        // Every object inherits names such as `constructor`.
        const inherited = field.name in Object.prototype && !Object.hasOwn(value, field.name);
        if (!inherited && value[field.name] != null) writeNamed(writer, field, value[field.name]);
      }
    },
  };
}

/**
 * @param {Field[]} variants
 * @returns {Body}
 */
function oneof(variants) {
  const zero = () => ({ kind: variants[0].name, value: variants[0].zero() });
  return {
    zero,
    read(reader, chosen = zero()) {
      const get = (/** @type {Field} */ { name }) => (chosen.kind === name ? chosen.value : undefined);
      readFields(reader, variants, get, ({ name }, value) => (chosen = { kind: name, value }));
      return chosen;
    },
    write(writer, chosen) {
      const variant = variants.find(({ name }) => name === chosen?.kind)
        ?? mismatch(`a kind of ${variants.map(({ name }) => name).join(', ')}`, chosen?.kind);
      writeNamed(writer, variant, chosen.value ?? variant.zero());
    },
  };
}

/**
 * @param {FieldSchema[]} variants
 * @returns {Coder}
 */
function enumeration(variants) {
  const spellings = variants.map(({ name, spelling }) => spelling ?? name);
  const values = variants.map(({ number }) => BigInt(number));
  const nameOf = (/** @type {bigint} */ value) =>
    spellings[values.indexOf(value)] ?? (Number.isSafeInteger(Number(value)) ? Number(value) : value);
  return {
    wire: VARINT,
    zero: () => nameOf(0n),
    read: (reader) => nameOf(BigInt.asIntN(64, BigInt(reader.uint64()))),
    write(writer, name) {
      const at = spellings.includes(name) ? spellings.indexOf(name) : variants.findIndex((one) => one.name === name);
      writer.uint64(BigInt.asUintN(64, values[at] ?? mismatch(`one of ${spellings.join(', ')}`, name)));
    },
  };
}

/**
 * @param {FieldSchema[]} axes
 * @param {Coder} vector
 * @returns {Coder}
 */
function vectorAsText(axes, vector) {
  const names = axes.map(({ name }) => name);
  const text = (/** @type {Record<string, number>} */ value) => names.map((name) => value[name]).join();
  return {
    wire: vector.wire,
    zero: () => text(vector.zero()),
    read: (reader) => text(vector.read(reader)),
    write(writer, key) {
      const parts = typeof key === 'string' ? key.split(',') : [];
      if (parts.length !== names.length || parts.some((part) => part.trim() === '')) {
        mismatch(`a key of the form "${names.join()}"`, key);
      }
      vector.write(writer, Object.fromEntries(names.map((name, at) => [name, Number(parts[at])])));
    },
  };
}

/**
 * @param {string} name
 * @param {number} number
 * @param {Coder} coder
 * @param {boolean} optional - whether the zero value differs from an absent field
 * @returns {Field}
 */
function single(name, number, coder, optional) {
  return {
    name,
    number,
    zero: optional ? () => undefined : coder.zero,
    read: (reader, wire, before) => (wire === coder.wire ? coder.read(reader, before) : undefined),
    write(writer, value) {
      if (optional || !Object.is(value, coder.zero())) writeField(writer, number, coder, value);
    },
  };
}

/**
 * @param {string} name
 * @param {number} number
 * @param {Coder} item
 * @returns {Field}
 */
function list(name, number, item) {
  const packed = delimited({
    zero: () => [],
    read(reader, items) {
      while (reader.pos < reader.limit) items.push(item.read(reader));
      return items;
    },
    write(writer, items) {
      for (const value of items) item.write(writer, value);
    },
  });
  return {
    name,
    number,
    zero: packed.zero,
    read(reader, wire, items) {
      if (wire !== item.wire) return wire === DELIMITED ? packed.read(reader, items) : undefined;
      items.push(item.read(reader));
      return items;
    },
    write(writer, items) {
      if (!Array.isArray(items)) mismatch('an array', items);
      if (item.wire === DELIMITED) for (const value of items) writeField(writer, number, item, value);
      else if (items.length > 0) writeField(writer, number, packed, items);
    },
  };
}

/**
 * @param {string} name
 * @param {number} number
 * @param {Coder[]} coders - of the keys and of the values
 * @returns {Field}
 */
function map(name, number, [keys, values]) {
  const entry = delimited(struct([single('key', 1, keys, false), single('value', 2, values, false)]));
  return {
    name,
    number,
    zero: () => new Map(),
    read(reader, wire, entries) {
      if (wire !== DELIMITED) return undefined;
      const { key, value } = entry.read(reader);
      return entries.set(key, value);
    },
    write(writer, entries) {
      if (!(entries instanceof Map)) mismatch('a Map', entries);
      for (const [key, value] of entries) writeField(writer, number, entry, { key, value });
    },
  };
}

export class Codec {
  /** @type {Map<string, Body>} */
  #bodies = new Map();

  /** @param {Schema} schema */
  constructor(schema) {
    if (schema.format !== FORMAT) fail(`the schema has format ${schema.format}, but this client reads ${FORMAT}`);
    this.schema = schema;
  }

  /**
   * @param {string} type
   * @param {unknown} value
   * @returns {Uint8Array}
   */
  encode(type, value) {
    const writer = new Writer();
    const body = this.#body(type);
    body.write(writer, value ?? body.zero());
    return writer.finish();
  }

  /**
   * @param {string} type
   * @param {Uint8Array} bytes
   */
  decode(type, bytes) {
    return this.#body(type).read(new Reader(bytes));
  }

  /**
   * @param {string} name
   * @returns {TypeSchema}
   */
  #type(name) {
    return Object.hasOwn(this.schema.types, name) ? this.schema.types[name] : fail(`the schema has no type ${name}`);
  }

  /** @param {string} name */
  #body(name) {
    let body = this.#bodies.get(name);
    if (!body) {
      const { kind, fields } = this.#type(name);
      if (kind === 'enum') fail(`${name} is an enum, which can only be a field of a message`);
      body = (kind === 'struct' ? struct : oneof)(fields.map((field) => this.#field(field)));
      this.#bodies.set(name, body);
    }
    return body;
  }

  /** @param {FieldSchema} field */
  #field({ name, number: given, type }) {
    const number = Number(given);
    if (typeof type === 'string' || 'named' in type) return single(name, number, this.#coder(type), false);
    if ('optional' in type) return single(name, number, this.#coder(type.optional), true);
    if ('list' in type) return list(name, number, this.#coder(type.list));
    return map(name, number, [this.#keyCoder(type.map[0]), this.#coder(type.map[1])]);
  }

  /** @param {SingleType} type */
  #keyCoder(type) {
    const named = typeof type === 'string' ? undefined : this.#type(type.named);
    return named?.kind === 'struct' ? vectorAsText(named.fields, this.#coder(type)) : this.#coder(type);
  }

  /**
   * @param {SingleType} type
   * @returns {Coder}
   */
  #coder(type) {
    if (typeof type === 'string') return SCALARS.get(type) ?? fail(`unknown scalar type ${type}`);
    const { kind, fields } = this.#type(type.named);
    return kind === 'enum' ? enumeration(fields) : delimited(this.#body(type.named));
  }
}

/**
 * Splits a look, or an update of the player's own components, into undecoded components by code.
 * @param {Uint8Array} bytes
 */
export function splitComponents(bytes) {
  const [REMOVED, RESET] = [1 * 8 + VARINT, 2 * 8 + VARINT];
  /** @type {{ reset: boolean, removed: number[], set: Map<number, Uint8Array> }} */
  const update = { reset: false, removed: [], set: new Map() };
  const reader = new Reader(bytes);
  while (reader.pos < reader.limit) {
    const key = Number(reader.key());
    if (key === REMOVED) update.removed.push(plainCode(reader.uint32()));
    else if (key === RESET) update.reset = reader.bool();
    else if ((key & 7) === DELIMITED) update.set.set(plainCode(key >>> 3), reader.bytes_());
    else reader.skip(key, NO_FIELDS);
  }
  return update;
}

/** The server adds this to a code that clients without shapes must ignore. */
const HIDDEN = 2 ** 28;
const SHAPES_KEY = [0xc2, 0xa3, 0x09];

/** @param {number} sent - the code of an event or a component */
export const plainCode = (sent) => (sent & ~HIDDEN) >>> 0;

/**
 * After a patch has moved the fields of an event or a component, its values begin with the shapes that can read them.
 * @param {number|undefined} shape - the client's own
 * @param {Uint8Array} body
 */
export function wouldMisread(shape, body) {
  if (!SHAPES_KEY.every((byte, at) => body[at] === byte)) return false;
  const listed = body.subarray(4, 4 + body[3]);
  const view = new DataView(listed.buffer, listed.byteOffset, listed.length);
  const shapes = Array.from({ length: listed.length >> 2 }, (_, at) => view.getUint32(4 * at, true));
  return shape === undefined || !shapes.includes(shape);
}

/**
 * For each component, the subclasses that stand for it, in the order in which the rules choose one. A subclass that
 * gives an inherited variable another type is left out, because its value would not have the type of its base.
 * @param {Schema} schema
 */
export function findSubclasses({ components, types }) {
  const byName = new Map(components.map((component) => [component.name, component]));
  const fieldsOf = (/** @type {ComponentSchema} */ { type }) =>
    (type ? types[type].fields : []).map((field) => JSON.stringify([field.name, field.type]));
  const baseOf = (/** @type {ComponentSchema} */ component) => {
    const base = byName.get(component.base ?? '');
    if (!base) return undefined;
    const own = fieldsOf(component);
    return fieldsOf(base).every((field, at) => field === own[at]) ? base : undefined;
  };
  /** @type {Map<string, ComponentSchema[]>} */
  const subclasses = new Map();
  for (const component of components) {
    const seen = new Set([component]);
    for (let base = baseOf(component); base && !seen.has(base); base = baseOf(base)) {
      seen.add(base);
      subclasses.set(base.name, [...(subclasses.get(base.name) ?? []), component]);
    }
  }
  return subclasses;
}
