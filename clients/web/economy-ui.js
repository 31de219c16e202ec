// @ts-check
// The controls that the economy's panels share. Strings always become text nodes, never HTML.

/** @import { Lot } from './demo-types.js' */
/** @import { Goods } from './economy-goods.js' */
/** @typedef {Node|string|false|undefined} Child */
/** @typedef {{ root: HTMLElement, draw: () => void, load?: () => unknown }} Panel */

/** @type {(parent: Element, ...children: Child[]) => void} */
export const fill = (parent, ...children) => parent.replaceChildren(...children.flatMap((child) => child || []));

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {Child[]} children
 */
export function make(tag, properties = {}, ...children) {
  const element = document.createElement(tag);
  fill(element, ...children);
  Object.assign(element, properties);
  return element;
}

export const column = (/** @type {Child[]} */ ...children) => make('div', { className: 'column' }, ...children);
export const line = (/** @type {Child[]} */ ...children) => make('div', { className: 'line' }, ...children);
export const heading = (/** @type {string} */ text) => make('h2', {}, text);
export const hint = (/** @type {string} */ text) => make('small', {}, text);
/** @type {(text: string, field: HTMLElement) => HTMLElement} */
export const labelled = (text, field) => make('label', {}, hint(text), Object.assign(field, { ariaLabel: text }));

/** @type {(picture: Child, text: string, detail: string, ...buttons: Child[]) => HTMLElement} */
export const row = (picture, text, detail, ...buttons) =>
  make('div', { className: 'line card' }, picture, make('p', {}, text, hint(detail)), ...buttons);

/**
 * @param {string} text
 * @param {() => unknown} onclick
 * @param {unknown} key - after a redraw, the focus returns to the button with the same text and key
 */
export const button = (text, onclick, key = '') => make('button', { name: `${text} ${key}`, onclick }, text);

/** @type {(names: string[], chosen: string, choose: (name: string) => unknown) => HTMLElement[]} */
export const tabs = (names, chosen, choose) =>
  names.map((name) => Object.assign(button(name, () => choose(name), 'tab'), { ariaPressed: String(name === chosen) }));

/** A field for digits only, so that `BigInt` accepts its value. */
export function number(value = '1') {
  const field = make('input', { value, inputMode: 'numeric', maxLength: 15 });
  field.addEventListener('input', () => (field.value = field.value.replace(/\D/g, '')));
  return field;
}

/**
 * If the chosen option is gone, none is chosen, so a second click cannot give away something else.
 * @param {HTMLSelectElement} select
 * @param {string[][]} options - text and value
 */
export function setOptions(select, options, ifNone = 'Choose…') {
  const chosen = select.value;
  fill(select, new Option(ifNone, ''), ...options.map(([text, id]) => new Option(text, id, false, id === chosen)));
}

/** @type {(lot: Lot) => string} */
export const keyOf = ({ asset, item }) => `${asset} ${item ?? ''}`;

/**
 * Fields for choosing some of the character's goods.
 * @param {Goods} goods
 */
export function picker(goods) {
  const [select, count] = [make('select'), number()];
  return {
    fields: [labelled('Goods', select), labelled('Count', count)],
    draw: (lots = goods.held()) => setOptions(select, lots.map((lot) => [goods.fullText([lot]), keyOf(lot)])),
    /** @type {(text: string, use: (lot: Lot) => unknown) => HTMLElement} */
    button: (text, use) => button(text, () => {
      const lot = goods.held().find((held) => keyOf(held) === select.value);
      if (lot) use({ ...lot, count: lot.item === undefined ? BigInt(count.value) : 1n });
      else goods.report('Choose the goods first.', true);
    }),
  };
}

/**
 * One page of a list on the server.
 * @template Cursor, Entry
 * @param {Goods} goods
 * @param {Cursor} first
 * @param {(from: Cursor) => Promise<[Entry[], Cursor]|undefined>} fetch - the entries, and the next page's cursor
 */
export function pager(goods, first, fetch) {
  let [cursors, next, loads] = [[first], first, 0];
  const pages = {
    /** @type {Entry[]|undefined} undefined until the first reply */
    entries: undefined,
    async load(wanted = cursors) {
      const serial = ++loads;
      const page = await fetch(wanted[wanted.length - 1]);
      if (!page || serial !== loads) return;
      [cursors, pages.entries, next] = [wanted, ...page];
      goods.changed();
    },
    /** Forgets the page, and ignores any reply that is under way. */
    clear() {
      loads++;
      cursors = [first];
      next = first;
      pages.entries = undefined;
    },
    buttons: () => line(
      cursors.length > 1 && button('Previous page', () => pages.load(cursors.slice(0, -1))),
      Boolean(next) && button('Next page', () => pages.load([...cursors, next])),
    ),
  };
  return pages;
}
