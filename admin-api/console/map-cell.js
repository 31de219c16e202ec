// @ts-check
// The players' edits of the cell that is selected on the map.

import { h } from './dom.js';
import { time } from './format.js';
import { refresh } from './live.js';
import { playerLink } from './players.js';
import { offers, read } from './services.js';
import { badge, button, card, code, hint, pager, shown } from './widgets.js';

/** @import { Live } from './live.js' */

/** @type {(view: View) => Child} */
export function cellHistory({ query, operator }) {
  const [, x, y] = query.get('cell')?.match(/^(-?\d+),(-?\d+)$/) ?? [];
  if (!x || !offers(operator, 'cells.history')) return undefined;
  const cell = { x: Number(x), y: Number(y) };
  /** @type {Live<{ edits: CellEdit[], next?: string }>} */
  const live = read({ name: 'cells.history', target: '', arguments: { cell, before: query.get('before') } });
  /** @type {(edit: CellEdit) => Child} */
  const entry = ({ character: id, name, layer, before, after, is_revert: isRevert, ...edit }) => h('div', {},
    h('div.head', {}, playerLink(operator, { id, name }), isRevert && badge('Reverted', 'warn'), hint(time(edit.time))),
    layer, ': ', code(before), ' → ', code(after));
  return card(`Cell ${x}, ${y}`, shown(live, ({ edits, next }) => [
    edits.length > 0 ? edits.toSorted((a, b) => b.time - a.time).map(entry) : hint('The history has no edit of it.'),
    pager(query, 'before', next ?? false),
  ]), button('Refresh', refresh));
}
