// @ts-check
// Makes a form from the type of a command's arguments. The game validates the values.

import { parse } from './api.js';
import { h } from './dom.js';
import { words } from './format.js';
import { field, input, select } from './widgets.js';

/** @typedef {{ controls: Child, read: (values: Values) => unknown }} Form - `read` gives undefined if left empty */

/** Deeper structs are written as JSON. */
const DEPTH_MAX = 3;
const INTEGER = /^([iu]\d+|entity|character|item|time)$/;
/** @type {Values} */
const HELP = { duration: 'Such as 500ms or 1.5s.', time: 'Unix time in milliseconds.', character: "A character's id." };

/** @type {(type: GameType, types: GameTypes, depth: number) => unknown} */
function example(type, types, depth) {
  if (typeof type === 'string') return { string: 'text', bool: false, bytes: [0, 255] }[type] ?? 0;
  const inner = (/** @type {GameType} */ it) => (depth < DEPTH_MAX ? example(it, types, depth + 1) : null);
  if (type.optional) return inner(type.optional);
  if (type.list) return [inner(type.list)];
  if (type.map) {
    const key = inner(type.map[0]);
    return { [key instanceof Object ? `(${Object.values(key).join(', ')})` : String(key)]: inner(type.map[1]) };
  }
  const { kind, fields = [] } = types[type.named ?? ''] ?? {};
  if (kind === 'enum') return fields[0].spelling ?? fields[0].name;
  return Object.fromEntries(fields.slice(0, kind === 'oneof' ? 1 : undefined).map((it) => [it.name, inner(it.type)]));
}

/** @type {(fields: GameField[], types: GameTypes, path: string[]) => Form} */
function struct(fields, types, path) {
  const forms = fields.map((it) => one(it, types, [...path, it.name]));
  return {
    controls: forms.map((form) => form.controls),
    read: (values) => Object.fromEntries(forms.map((form, at) => [fields[at].name, form.read(values)])),
  };
}

/** @type {(field: GameField, types: GameTypes, path: string[]) => Form} */
function one({ name: own, doc, type: declared, default: hasDefault }, types, path) {
  const type = (typeof declared === 'object' && declared.optional) || declared;
  const [scalar, named] = typeof type === 'string' ? [type] : ['', types[type.named ?? '']];
  const required = type === declared && !hasDefault && Boolean(scalar || named);
  // The dot keeps it apart from the dialog's own fields.
  const [name, label] = [`.${path.join('.')}`, words(own) + (required ? '' : ' (optional)')];
  const help = `${doc} ${HELP[scalar] ?? ''}`.trim();
  /** @type {(controls: Child, parse?: (text: string) => unknown) => Form} */
  const leaf = (controls, parse = String) =>
    ({ controls, read: (values) => (values[name] || required ? parse(values[name]) : undefined) });
  const choice = (/** @type {string[]} */ all) => select(label, name, required ? all : ['', ...all], {}, help);

  if (named?.kind === 'struct' && required && path.length < DEPTH_MAX) {
    const { controls, read } = struct(named.fields, types, path);
    return { controls: h('fieldset.stack', {}, h('legend', {}, label), controls), read };
  }
  if (named?.kind === 'enum') return leaf(choice(named.fields.map((variant) => variant.spelling ?? variant.name)));
  if (scalar === 'bool') return leaf(choice(['false', 'true']), (text) => text === 'true');
  if (scalar === 'string' || scalar === 'duration') return leaf(input(label, name, {}, help));
  if (INTEGER.test(scalar) || /^f\d+$/.test(scalar)) {
    const rest = { type: 'number', required, step: scalar[0] === 'f' && 'any', min: !/^[if]\d/.test(scalar) && 0 };
    // The game takes numbers as text too, which keeps all digits of a large id.
    return leaf(input(label, name, rest, help), (text) => (Math.abs(+text) > Number.MAX_SAFE_INTEGER ? text : +text));
  }
  const variants = named?.kind === 'oneof' ? ` Variants: ${named.fields.map((it) => it.name).join(', ')}.` : '';
  const sample = `${help} JSON, such as ${JSON.stringify(example(type, types, 0))}.${variants}`;
  return leaf(field(label, h('textarea', { name, required, rows: 2 }), sample), (text) => {
    try {
      const [value, takesText] = [parse(text), typeof type === 'object' && type.map?.[1] === 'string'];
      if (!takesText || value?.constructor !== Object) return value;
      const asText = (/** @type {unknown} */ it) => (typeof it === 'string' ? it : JSON.stringify(it));
      return Object.fromEntries(Object.entries(value).map(([key, it]) => [key, asText(it)]));
    } catch (error) {
      throw new Error(`The field "${words(own)}" is not valid JSON: ${error instanceof Error && error.message}`);
    }
  });
}

/** @type {(command: Command) => Form} */
export function formOf({ request, arguments: listed = {} }) {
  // A game that implements the `Game` trait itself lists only the names of its types.
  if (!request) return struct(Object.entries(listed).map(([name, type]) => ({ name, type, doc: '' })), {}, []);
  const { kind = 'struct', fields = [] } = request.types[request.name] ?? {};
  if (kind === 'struct') return struct(fields, request.types, []);
  return one({ name: 'arguments', doc: '', type: { named: request.name } }, request.types, []);
}
