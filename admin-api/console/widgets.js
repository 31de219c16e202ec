// @ts-check
// The parts that all pages are made of.

import { h, patch } from './dom.js';
import { capital, duration, words } from './format.js';
import { changed } from './location.js';

/** @typedef {'good' | 'warn' | 'bad' | ''} Tone */
/** @import { Attributes } from './dom.js' */

/** @type {(text: string, onclick: () => unknown, kind?: '' | 'primary' | 'danger', label?: string) => Child} */
export const button = (text, onclick, kind = '', label) =>
  h(`button.${kind}`, { type: 'button', onclick, 'aria-label': label }, text);

/** @type {(href: string, text: Child) => Child} */
export const link = (href, text) => h('a', { href }, text);

/** @type {(text: string, tone?: Tone) => Child} */
export const badge = (text, tone = '') => h(`span.badge.${tone}`, {}, text);

/** @type {(...children: Child[]) => Child} */
export const row = (...children) => h('div.row', {}, children);

/** @type {(...text: Child[]) => Child} */
export const hint = (...text) => h('p.hint', {}, text);

/** @type {(text: string) => Child} */
export const code = (text) => h('code', {}, text);

/** @type {(text: string) => Child} a message of the server, which has commands in backticks and names in quotes */
export const prose = (text) => capital(text).split(/("(?:[^"\\]|\\.)*"|`[^`]*`)/)
  .map((part, at) => (at % 2 && part.startsWith('`') ? code(part.slice(1, -1)) : part));

/** @type {(tone: Tone, ...content: Child[]) => Child} */
export const banner = (tone, ...content) => h(`div.banner.${tone}`, {}, content);

/** @type {(title: string, ...advice: Child[]) => Child} */
export const empty = (title, ...advice) => h('div.empty', {}, h('strong', {}, title), hint(advice));

/** @type {(title: Child, ...actions: Child[]) => Child} */
export const heading = (title, ...actions) => h('div.head', {}, h('h1', {}, title), row(actions));

/** @type {(page: string, names: string[], current: string) => Child} */
export const tabs = (page, names, current) => h('nav.tabs', { 'aria-label': capital(page) },
  names.map((name) => h('a', { href: `#/${page}/${name}`, 'aria-current': name === current && 'page' }, words(name))));

/** @type {(text: string) => Child} a player's text, whose direction must not reorder its surroundings */
export const written = (text) => h('bdi.long', {}, text);

/** @type {(title: Child, body: Child, ...actions: Child[]) => Child} */
export const card = (title, body, ...actions) =>
  h('section.card', {}, h('div.head', {}, h('h2', {}, title), row(actions)), body);

/** @type {(entries: Record<string, Child>, kind?: 'facts' | 'tiles') => Child} leaves out undefined values */
export const facts = (entries, kind = 'facts') => h(`dl.${kind}`, {}, Object.entries(entries)
  .map(([name, value]) => value !== undefined && h('div', {}, h('dt', {}, name), h('dd', {}, value))));

/** @type {(value: unknown) => Child} */
export function json(value) {
  const text = JSON.stringify(value, null, 2) ?? '';
  const line = text.replace(/\n */g, ' ');
  if (line.length <= 160) return code(line);
  return h('details', {}, h('summary', {}, code(`${line.slice(0, 80)} …`)), h('pre', {}, text));
}

/**
 * On a narrow screen, each row becomes a block with labels.
 * @template T
 * @param {T[]} rows
 * @param {Record<string, false | ((row: T) => Child)>} columns
 * @param {Child} [otherwise] - shown if there are no rows
 */
export function table(rows, columns, otherwise) {
  if (!rows.length) return otherwise;
  const shown = Object.entries(columns).flatMap(([name, cell]) => (cell ? [{ name, cell }] : []));
  const cells = (/** @type {T} */ it) =>
    shown.map(({ name, cell }) => h('td', { 'data-name': name }, cell(it) ?? '–'));
  return h(`table.${shown.length > 6 ? 'wide' : ''}`, {},
    h('thead', {}, h('tr', {}, shown.map(({ name }) => h('th', { scope: 'col' }, name)))),
    h('tbody', {}, rows.map((it) => h('tr', {}, cells(it)))));
}

/** @type {(query: URLSearchParams, cursor: string, next: string | number | undefined | false) => Child} */
export const pager = (query, cursor, next) => (query.has(cursor) || Boolean(next)) && h('div.row.pager', {},
  query.has(cursor) && h('a.button', { href: changed({ [cursor]: '' }) }, 'First page'),
  next ? h('a.button', { href: changed({ [cursor]: next }) }, 'Next page') : false);

/**
 * Data that may be loading, unavailable or stale.
 * @template T
 * @param {import('./live.js').Live<T>} live
 * @param {(data: T) => Child} draw
 */
export function shown({ data, error, atMs, isStale }, draw) {
  if (data === undefined && !error) return h('div.loading', {}, 'Loading…');
  if (data === undefined) return banner('bad', h('strong', {}, 'Not available. '), prose(error?.message ?? ''));
  return h(`div.stack.${isStale ? 'stale' : ''}`, {},
    isStale && banner('warn', h('strong', {}, `Stale: last updated ${duration(Date.now() - atMs)} ago. `),
      prose(error?.message ?? 'waiting for the node')),
    draw(data));
}

/** @type {(label: string, control: Child, help?: Child) => Child} */
export const field = (label, control, help) =>
  h('label', {}, h('span', {}, label), control, help && h('small', {}, help));

/** @type {(label: string, name: string, attributes?: Attributes, help?: Child) => Child} */
export const input = (label, name, attributes, help) =>
  field(label, h('input', { name, autocomplete: 'off', ...attributes }), help);

/**
 * A field for one line of text. The server limits it in bytes of UTF-8, so these are counted while the operator types.
 * @type {(label: string, name: string, maxBytes: number, attributes?: Attributes, help?: string) => Child}
 */
export function limited(label, name, maxBytes, attributes, help = '') {
  const counter = h('span.counter');
  /** @param {{ target: HTMLInputElement }} event */
  const oninput = ({ target }) => {
    const { length } = new TextEncoder().encode(target.value);
    const problem = /\p{Cc}/u.test(target.value) ? 'It must have no tabs or other control characters.'
      : length > maxBytes && `Too long: ${length} of ${maxBytes} bytes.`;
    target.setCustomValidity(problem || '');
    counter.classList.toggle('bad', Boolean(problem));
    patch(counter, problem || (length > maxBytes / 2 && `${length} of ${maxBytes} bytes.`));
  };
  return input(label, name, { pattern: '.*\\S.*', oninput, ...attributes }, [help, ' ', counter]);
}

/** @type {(label: string, name: string, options: (string | string[])[], rest?: Attributes, help?: Child) => Child} */
export const select = (label, name, options, rest, help) => field(label, h('select', { name, ...rest },
  options.map((it) => (Array.isArray(it) ? it : [it, words(it)]))
    .map(([value, text]) => h('option', { value, selected: value === rest?.value }, text))), help);

/** @type {(form: HTMLFormElement) => Values} */
export const valuesOf = (form) => Object.fromEntries([...new FormData(form)].map(([key, it]) => [key, String(it)]));

/** @type {(submit: (values: Values) => unknown, ...content: Child[]) => Child} */
export const form = (submit, ...content) => h('form.row.fields', {
  onsubmit(event) {
    event.preventDefault();
    submit(valuesOf(event.currentTarget));
  },
}, content);
