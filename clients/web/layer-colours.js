// @ts-check
// Colours for the cells of any game's layers, by its schema alone. The page and the console's map share them.

import { inWords } from './text.js';

/** @import { FieldSchema, Schema } from './index.js' */
/** @typedef {{ name: string, colour: string }} Swatch */

/** The first pattern that matches a word of a name gives its colour. */
const MATERIALS = Object.entries({
  'deep|ocean|sea': '#3b6fa8', 'water|river|lake|shallows?': '#5b9bd1', 'sand|beach|desert': '#e0cf96',
  'snow|ice': '#e9f1f4', 'lava|fire': '#e0642e', 'ore|gold|copper': '#c79a3c', 'coal': '#45424a',
  'trees?|forest|hedge|bush': '#3c7344', 'wall|brick': '#9c5f4a', 'rock|stone|mountain|cliff|iron': '#85868c',
  'wood|planks?|floor|fence|bridge|door': '#b98a55', 'path|road|gravel': '#c4b493',
  'dirt|soil|mud|earth|field|tilled': '#8a6544', 'grass|meadow|plains?': '#79ad5c',
}).map(([words, colour]) => ({ pattern: new RegExp(`\\b(${words})\\b`), colour }));

/** @type {(name: string) => string} a colour that is the same in every session */
export function colourOf(name) {
  let hash = 0;
  for (const letter of name) hash = Math.imul(hash ^ letter.charCodeAt(0), 0x9e3779b1) >>> 0;
  return `hsl(${(hash >>> 8) % 360} 55% 50%)`;
}

/** @param {string} name - such as `DEEP_WATER` or `DeepWater` */
function materialOf(name) {
  const words = name.replace(/([a-z])([A-Z])/g, '$1 $2').replaceAll('_', ' ').toLowerCase();
  return MATERIALS.find(({ pattern }) => pattern.test(words))?.colour;
}

/** @type {(schema: Schema, field: FieldSchema) => boolean} */
const isKind = (schema, { type }) =>
  type === 'bool' || (typeof type === 'object' && 'named' in type && schema.types[type.named].kind !== 'struct');

/**
 * The words that set a value apart. A struct's enums and flags count, or else all of its fields. `isZero` marks a word
 * for a value that a new cell would have.
 * @type {(schema: Schema, type: string, value: any) => { word: string, isZero: boolean }[]}
 */
function wordsFor(schema, type, value) {
  const { kind, fields } = schema.types[type];
  if (kind !== 'struct') {
    const word = String(kind === 'enum' ? value : value?.kind ?? '');
    return [{ word, isZero: !word || word === (fields[0].spelling ?? fields[0].name) }];
  }
  const kinds = fields.filter((field) => isKind(schema, field));
  return (kinds.length > 0 ? kinds : fields).flatMap((field) => {
    const held = value[field.name];
    if (field.type === 'bool') return held ? [{ word: field.name, isZero: false }] : [];
    if (kinds.length > 0) return wordsFor(schema, /** @type {{ named: string }} */ (field.type).named, held);
    return held ? [{ word: `${field.name} ${inWords(schema, field.type, held)}`, isZero: false }] : [];
  });
}

/**
 * Undefined for a cell that seems to be empty, so that the layers below it show.
 * @type {(schema: Schema, type: string, value: unknown) => Swatch|undefined}
 */
export function swatchOf(schema, type, value) {
  const words = wordsFor(schema, type, value).filter(({ word, isZero }) => !isZero || materialOf(word));
  if (words.length === 0) return undefined;
  const name = words.map(({ word }) => word).join(', ');
  // A later field usually lies on an earlier one, as a floor does on soil.
  const material = words.map(({ word }) => materialOf(word)).findLast(Boolean);
  if (!material) return { name, colour: colourOf(name) };
  return { name, colour: words.length === 1 ? material : `color-mix(in srgb, ${material} 75%, ${colourOf(name)})` };
}
