// @ts-check
// The inspector's queries, and how it shows an entity or a key with all its fields.

import { call } from './api.js';
import { h } from './dom.js';
import { duration, number } from './format.js';
import { watch } from './live.js';
import { playerLink } from './players.js';
import { badge, banner, facts, hint, prose, shown, written } from './widgets.js';

/** @import { Live } from './live.js' */

/** A longer list or map is folded. */
const UNFOLDED_MAX = 20;
/** The page is drawn again every few seconds, so it leaves out the rest. */
const ENTRIES_MAX = 200;
const SUMMARY_MAX = 120;
/** A vector stays on one line. */
const AXES = ['x', 'y', 'z'];

/**
 * Each query is recorded, so none is repeated unless the operator asks.
 * @template T
 * @param {Inspection} query
 * @returns {Live<InspectionPage<T>>}
 */
export const inspect = (query) => watch(`inspect ${JSON.stringify(query)}`, Infinity, () => call('inspect', query));

/**
 * Draws a page, and names the groups that are missing from it.
 * @template T
 * @param {Live<InspectionPage<T>>} live
 * @param {(page: InspectionPage<T>) => Child} draw
 * @returns {Child}
 */
export function inspected(live, draw) {
  const { status = 0, message = '' } = live.error ?? {};
  if (status >= 400 && status < 500) return banner('warn', prose(message));
  return shown(live, (page) => [
    page.unanswered.length > 0 && banner('bad', h('strong', {}, 'Incomplete. '),
      page.unanswered.map(({ group, reason }) => h('div', {}, prose(`${group} is missing: ${reason}`)))),
    draw(page),
  ]);
}

/** @type {(value: string) => Child} */
export const text = (value) => (value === '' ? h('span.hint', {}, '""') : written(value.replaceAll('\n', '\\n')));

/** @type {(value: unknown) => value is object} */
const hasParts = (value) => typeof value === 'object' && value !== null;

/** @type {(value: unknown) => string} */
function inline(value) {
  if (Array.isArray(value)) return `[${value.slice(0, ENTRIES_MAX).map(inline).join(', ')}]`;
  if (!hasParts(value)) return String(value === '' ? '""' : value);
  return `{${Object.entries(value).slice(0, ENTRIES_MAX).map(([name, it]) => `${name}: ${inline(it)}`).join(', ')}}`;
}

/** @type {(value: unknown) => Child} the start of a value, on one line */
export function summary(value) {
  const line = inline(value).replace(/^\{(.+)\}$/s, '$1');
  const start = line.length > SUMMARY_MAX ? `${line.slice(0, SUMMARY_MAX).toWellFormed()}…` : line;
  return h('span.value', {}, text(start));
}

/** @type {(value: unknown) => Child} */
export function fields(value) {
  if (!hasParts(value)) return h('span.value', {}, typeof value === 'string' ? text(value) : String(value));
  const entries = Object.entries(value);
  const isShort = Array.isArray(value) ? entries.length <= UNFOLDED_MAX && !value.some(hasParts)
    : entries.every(([name, it]) => AXES.includes(name) && !hasParts(it));
  if (entries.length === 0 || isShort) return h('span.value', {}, text(inline(value)));
  const list = h('dl.tree', {}, entries.slice(0, ENTRIES_MAX).map(([name, it]) =>
    h('div', {}, h('dt', {}, text(name)), h('dd', {}, fields(it)))));
  if (entries.length <= UNFOLDED_MAX) return list;
  return h('details', {}, h('summary', {}, `${number(entries.length)} entries`), list,
    entries.length > ENTRIES_MAX && hint('The command line shows the rest.'));
}

/** @type {(title: Child, value: unknown, ...notes: Child[]) => Child} a component, a row or the like */
export const block = (title, value, ...notes) => h('div.block', {},
  h('div.row', {}, h('strong', {}, title), notes),
  value !== null && value !== undefined && inline(value) !== '{}' && fields(value));

/** @type {(title: string, blocks: Child[]) => Child} */
const section = (title, blocks) => blocks.length > 0 && h('div.blocks', {}, h('h3', {}, title), blocks);

/** @type {(it: InspectedTimer) => Child} */
function timer({ message, fields: value, key, left_ms: leftMs, every_ms: everyMs, has_failed: hasFailed }) {
  const span = (/** @type {number} */ ms) => (ms < 1000 ? `${ms} ms` : duration(ms));
  const times = [leftMs !== undefined && (!hasFailed || everyMs) && `in ${span(leftMs)}`,
    everyMs && `every ${span(everyMs)}`];
  return block(text(message), value, key && h('span.badge', {}, text(key)), hasFailed && badge('Failed', 'bad'),
    hint(times.filter(Boolean).join(', ')));
}

/** @type {(it: InspectedLot) => Child} */
const lot = ({ asset, count, item, data, bound_to: owner, place }) =>
  block([`${number(BigInt(count))} `, text(asset)], data,
    typeof place === 'string' && h('span.badge', {}, text(place)),
    hint([item && `item ${item}`, owner && `bound to ${owner}`].filter(Boolean).join(', ')));

/** @type {(it: { region: number | null, map: string | null }) => string} */
export const place = ({ region, map }) => [map, region ? `Region ${region}` : 'Parked'].filter(Boolean).join(' · ');

/** @type {(it: InspectedEntity) => string} east and south, with the height between them unless it is 0 */
export const position = (it) =>
  it.position.filter((metres, axis) => axis !== 1 || metres !== 0).map((metres) => metres.toFixed(1)).join(', ');

/** @type {(it: InspectedEntity) => Child} */
export const title = ({ name, kind, character }) => text(name || (kind ?? (character ? 'Character' : 'Entity')));

/** @type {(it: InspectedEntity, operator: Operator) => Child} */
export const entity = (it, operator) => [
  facts({
    Id: h('span.value.long', {}, it.id),
    Player: it.character ? playerLink(operator, { id: Number(it.character), name: it.name }) : undefined,
    Place: [place(it), ' ', it.region && it.status ? badge(it.status, 'warn') : false],
    Position: position(it),
  }),
  section('Components', Object.entries(it.components).map(([name, value]) => block(text(name), value))),
  section('Timers', it.timers.map(timer)),
  section('Goods', it.goods.map(lot)),
];

/** @type {(it: InspectedKey) => Child} */
export const key = ({ state, timers = [], goods = [], rows = [] }) => [
  section('State', [state === null ? hint('The default') : fields(state)]),
  section('Timers', timers.map(timer)),
  section('Goods', goods.map(lot)),
  section('Rows', rows.map((it) => block(text(it.type), it.fields,
    it.key.length > 0 && h('span.badge', {}, text(it.key.map(inline).join(', ')))))),
];
