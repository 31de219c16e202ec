// @ts-check
// The fields and lists that the economy's panels share.

import { oneAtATime } from './loader.js';
import { button, fill, labelled, line, make } from './ui.js';

/** @import { Lot } from './demo-types.js' */
/** @import { Goods } from './economy-goods.js' */

/**
 * @typedef {object} Panel
 * @property {HTMLElement} root
 * @property {() => void} draw
 * @property {() => unknown} [load] - fetches what the open panel shows
 * @property {() => unknown} [catchUp] - announces what the player has missed or left pending, even while it is closed
 */

const NUMBER_MAX = 1_000_000_000n;

export const number = (value = '1') => make('input', { value, inputMode: 'numeric' });

/** @type {(field: HTMLInputElement, most?: bigint, least?: bigint) => bigint|undefined} an empty field is 0 */
export function numberIn({ value }, most = NUMBER_MAX, least = 1n) {
  const typed = /^\d*$/.test(value.trim()) ? BigInt(value) : undefined;
  return typed !== undefined && typed >= least && typed <= most ? typed : undefined;
}

/**
 * Like `numberIn`, but tells the player what is wrong.
 * @type {(goods: Goods, field: HTMLInputElement, most?: bigint, least?: bigint) => bigint|undefined}
 */
export function needNumber(goods, field, most = NUMBER_MAX, least = 1n) {
  const typed = numberIn(field, most, least);
  if (typed !== undefined) return typed;
  goods.report(`${field.ariaLabel} must be a whole number from ${least} to ${most.toLocaleString('en')}.`, true);
  field.focus();
  return undefined;
}

/**
 * If the chosen option is gone, none is chosen, so a second click cannot give away something else.
 * @param {HTMLSelectElement} select
 * @param {string[][]} options - text and value
 */
export function setOptions(select, options, ifNone = 'Choose…') {
  const chosen = select.value;
  const all = [[ifNone, ''], ...options];
  // New elements would reset the highlight of an open list.
  if (all.length !== select.length || all.some(([, id], at) => select.options[at].value !== id)) {
    fill(select, ...all.map(([text, id]) => new Option(text, id, false, id === chosen)));
  }
  for (const [at, [text]] of all.entries()) if (select.options[at].text !== text) select.options[at].text = text;
}

/** @type {(lot: Lot) => string} */
export const keyOf = ({ asset, item }) => `${asset} ${item ?? ''}`;

/**
 * Fields for choosing some of the character's goods.
 * @param {Goods} goods
 * @param {() => Lot[]} available
 */
export function picker(goods, available = () => goods.held()) {
  const [select, count] = [make('select'), number()];

  /** Returns the chosen goods, or tells the player what is wrong. */
  function need() {
    const lot = available().find((held) => keyOf(held) === select.value);
    if (!lot) goods.report('Choose the goods first.', true);
    const wanted = lot && (lot.item === undefined ? needNumber(goods, count, lot.count) : 1n);
    return lot && wanted ? { ...lot, count: wanted } : undefined;
  }

  return {
    fields: [labelled('Goods', select), labelled('Count', count)],
    draw: () => setOptions(select, available().map((lot) => [goods.fullText([lot]), keyOf(lot)])),
    hasChoice: () => select.value !== '',
    clear: () => void (select.value = ''),
    need,
    /** @type {(text: string, use: (lot: Lot) => unknown) => HTMLElement} */
    button: (text, use) => button(text, () => {
      const lot = need();
      return lot && use(lot);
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
  let cursors = [first];
  let next = first;
  /** @type {Cursor[]|undefined} those of the page that the player has last asked for */
  let wanted;

  /** @returns {Promise<void>} */
  async function fetchWanted() {
    const asked = wanted;
    const page = asked && await fetch(asked[asked.length - 1]);
    if (!asked || asked !== wanted) return;
    if (!page) return void (wanted = cursors);
    const [entries, following] = page;
    // An empty last page would pass for an empty list.
    if (entries.length === 0 && !following && asked.length > 1) {
      wanted = asked.slice(0, -1);
      return fetchWanted();
    }
    cursors = asked;
    next = following;
    pages.entries = entries;
    goods.changed();
  }

  const request = oneAtATime(fetchWanted);
  const pages = {
    /** @type {Entry[]|undefined} undefined until the first reply */
    entries: undefined,
    /** Fetches the same page again, or another one. */
    load(page = wanted ?? cursors) {
      wanted = page;
      return request();
    },
    /** Forgets the page, and ignores any reply that is under way. */
    clear() {
      wanted = undefined;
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
