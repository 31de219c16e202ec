// @ts-check
// A player's history: the changes to an account and its characters, and their former names.

import { h } from './dom.js';
import { time } from './format.js';
import { watch } from './live.js';
import { lookUp } from './moderation.js';
import { isPending, operationTable } from './operation-list.js';
import { card, hint, pager, shown, table, written } from './widgets.js';

/** @import { Live } from './live.js' */

const PAGE = 25;

/** @type {(target: object, query: URLSearchParams) => Live<PlayerHistory>} */
export const readHistory = (target, query) =>
  lookUp({ action: 'history', target, up_to: Number(query.get('up_to')) || undefined, count: PAGE });

/** @type {(operation: Operation) => Operation} follows it to its end, without another lookup in the audit log */
function followed(operation) {
  /** @type {Live<Operation> | undefined} */
  const live = isPending(operation) ? watch(`operations/${operation.id}`, 3000) : undefined;
  return live?.data ?? operation;
}

/**
 * @param {Operator} operator
 * @param {object} target
 * @param {URLSearchParams} query
 * @param {(operation: Operation) => boolean} [isWanted]
 */
export const history = (operator, target, query, isWanted = () => true) =>
  card('History', shown(readHistory(target, query), ({ operations, renames, next }) => [
    operationTable(operations.map(followed).filter(isWanted), operator,
      hint(operations.length ? 'No change on this page matches.' : 'No sanction, grant or other change is recorded.')),
    pager(query, 'up_to', next ?? false),
    table(renames, {
      'Former name': (it) => written(it.from),
      'Renamed to': (it) => written(it.to),
      'When': (it) => h('time', {}, time(it.at_ms)),
      'By': (it) => (it.by_player ? 'The player' : 'A game master'),
    }),
  ]));
