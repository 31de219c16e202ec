// @ts-check
// The Ledger page's Owned tab: what a character or a key holds, what waits for it, and where its goods went.

import { number, time } from './format.js';
import { grantAndConfiscate, ledgerLink, seize } from './goods.js';
import { watch } from './live.js';
import { playerLink } from './players.js';
import { change, offers, read, readPages } from './services.js';
import { badge, card, code, empty, hint, pager, shown, table, written } from './widgets.js';

/** @import { Live } from './live.js' */

/** @type {<T extends { next?: unknown }>(name: string, target: string, values?: object) => Live<T[]>} */
const pages = (name, target, values) =>
  watch(JSON.stringify([name, target, values]), Infinity, () => readPages({ name, target, arguments: values }));

/** @type {(holder: string) => string | undefined} */
const idOf = (holder) => /^character (id:\d+)$/.exec(holder)?.[1];

/** @type {(operator: Operator, all: OwnedPage[]) => Child} */
function holdings(operator, all) {
  const [{ holder, name }] = all;
  const find = idOf(holder);
  const who = find && { id: Number(find.slice('id:'.length)), name };
  return card(who ? playerLink(operator, who) : written(name), [
    table(all.flatMap((page) => page.goods), {
      Asset: (it) => [it.item ? ledgerLink('item', { find: it.item }, it.asset) : it.asset,
        it.is_bound && [' ', badge('bound')], it.data && hint(written(it.data))],
      Count: (it) => number(it.count),
      Where: ({ place, place_name, is_own }) => (is_own || !who ? written(place_name)
        : [ledgerLink('owned', { place }, written(place_name)), ' ', badge('shared', 'warn')]),
      Actions: offers(operator, 'goods.seize') && ((it) => seize(operator, find ?? 'all', it)),
    }, empty('No goods')),
    all.at(-1)?.next && hint('There is more. The command ', code('admin ledger owned'), ' lists all of it.'),
  ], ledgerLink('statement', find ? { find } : { holder }, 'Statement'), who && grantAndConfiscate(operator, who));
}

/** @type {(operator: Operator, target: string) => Child} */
export function queued(operator, target) {
  /** @type {Live<{ commands: QueuedCommand[], next?: number }[]>} */
  const live = pages('goods.queued', target);
  return card('Waiting for a sign-in', shown(live, (all) => table(all.flatMap((page) => page.commands), {
    Command: (it) => [it.name, hint(written(it.arguments))],
    By: (it) => written(it.by),
    Actions: offers(operator, 'goods.cancel') && ((it) => change(operator,
      { name: 'goods.cancel', target, arguments: { id: it.id } }, {
        title: `Cancel ${it.name} ${it.id}`,
        effect: ['The command will never run: ', written(it.arguments)],
        verb: 'Cancel',
        isDestructive: true,
      })),
  }, hint('No grant or other command is waiting.'))));
}

/** @type {(receiver: Receiver) => Child} */
function receiver({ holder, name, place }) {
  const find = idOf(holder);
  if (find) return ledgerLink('owned', { find }, written(name));
  if (place) return ledgerLink('owned', { place }, written(name));
  return holder.startsWith('entity ') ? ledgerLink('statement', { holder }, name) : name;
}

/** @type {(holder: string, query: URLSearchParams) => Child} */
function trail(holder, query) {
  /** @type {Live<{ receivers: Receiver[], next?: string, is_trimmed: boolean }>} */
  const live = read({ name: 'ledger.trail', target: 'all', arguments: { holder, before: query.get('before') } });
  return card('Where its goods went', shown(live, ({ receivers, next, is_trimmed }) => [
    table(receivers, {
      To: receiver,
      Asset: (it) => it.asset,
      Count: (it) => number(it.count),
      Cause: (it) => written(it.cause),
      Last: (it) => time(it.time),
    }, hint('Nothing has gone to others.')),
    is_trimmed && !next && hint('Older lines may have been deleted.'),
    pager(query, 'before', next ?? false),
  ]));
}

/** @type {(view: View) => Child} */
export function owned({ query, operator }) {
  const { find = 'all', place } = Object.fromEntries(query);
  /** @type {Live<OwnedPage[]>} */
  const live = pages('goods.owned', find, { place });
  return shown(live, (all) => [holdings(operator, all), !place && queued(operator, find), trail(all[0].holder, query)]);
}
