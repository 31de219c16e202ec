// @ts-check
// The Ledger page, with the lines of a holder or an item.

import { h } from './dom.js';
import { capital, number, time } from './format.js';
import { confiscateItem, grantAndConfiscate, ledgerLink, seize } from './goods.js';
import { refresh } from './live.js';
import { go } from './location.js';
import { lookUp } from './moderation.js';
import { owned, queued } from './owned.js';
import { playerLink } from './players.js';
import { calls, offers, read } from './services.js';
import { supply } from './supply.js';
import {
  badge, button, card, empty, facts, form, heading, hint, input, pager, shown, table, tabs, written,
} from './widgets.js';

/** @import { Live } from './live.js' */

/** @type {(text: string, name?: string) => Child} the pattern is anchored, because players choose some keys */
function party(text, name) {
  const [, state, find, holder] = /^((?:on its way to |waiting for )*)(?:character (id:\d+)|((?:key|entity) .*))$/
    .exec(text) ?? [];
  if (name && (find || holder)) return ledgerLink('statement', find ? { find } : { holder }, written(name));
  if (find) return [state, ledgerLink('statement', { find }, `character\u00a0${find}`)];
  return holder ? [state, ledgerLink('statement', { holder }, written(holder))] : text;
}

/** @type {(page: LedgerPage, query: URLSearchParams, isStatement: boolean) => Child} */
const lines = (page, query, isStatement) => [
  table(page.lines, {
    Time: (it) => h('time', {}, time(it.time)),
    Change: isStatement && (({ change, count }) => (change
      ? badge(`${change > 0 ? '+' : ''}${number(change)}`, change > 0 ? 'good' : 'warn') : `(${number(count)})`)),
    Asset: ({ asset, item, data }) => [isStatement && item ? ledgerLink('item', { find: item }, asset) : asset,
      data && hint(written(data))],
    From: (it) => (isStatement && it.from === page.holder ? 'here' : party(it.from, it.from_name)),
    To: (it) => (isStatement && it.to === page.holder ? 'here' : party(it.to, it.to_name)),
    Stage: (it) => it.stage,
    Cause: (it) => [written(it.cause), it.note && hint(written(it.note))],
  }, empty('No lines', 'A movement appears here within a second.')),
  page.is_trimmed && !page.next && hint('Older lines may have been deleted.'),
  pager(query, 'before', page.next ?? false),
];

/** @type {(operator: Operator, holder?: string) => Named | undefined} only game masters can look up a name */
function characterOf({ moderates }, holder = '') {
  const id = Number(/^character id:(\d+)$/.exec(holder)?.[1]);
  /** @type {Live<Account> | undefined} */
  const account = moderates && id ? lookUp({ action: 'show', target: { id } }) : undefined;
  return account?.data?.characters.find((it) => it.id === id);
}

/** @type {(view: View) => Child} */
function statement({ query, operator }) {
  const { find: target = 'all', holder, before } = Object.fromEntries(query);
  /** @type {Live<LedgerPage>} */
  const live = read({ name: 'ledger.statement', target, arguments: { holder, before } });
  const who = characterOf(operator, live.data?.holder);
  return [
    card(who ? playerLink(operator, who) : written(capital(live.data?.holder ?? 'statement')),
      shown(live, (page) => lines(page, query, true)), who && grantAndConfiscate(operator, who)),
    who && queued(operator, `id:${who.id}`),
  ];
}

/** @type {(view: View) => Child} */
function item({ query, operator }) {
  const { find: target, before } = Object.fromEntries(query);
  /** @type {Live<LedgerPage>} */
  const live = read({ name: 'ledger.item', target, arguments: { before } });
  const who = characterOf(operator, live.data?.holder.replace(/^waiting for /, ''));
  const { place, holder: place_name = '' } = live.data ?? {};
  const inSlot = place && seize(operator, 'all', { place, place_name, asset: 'item', count: 1, item: target });
  return card(`Item ${target}`, shown(live, (page) => [
    facts({ Holder: party(page.holder), Name: who && playerLink(operator, who) }), lines(page, query, false),
  ]), who ? confiscateItem(operator, who, target) : inSlot);
}

/** @type {(label: string, advice: string, draw: (view: View) => Child) => (view: View) => Child} */
const search = (label, advice, draw) => (view) => {
  const { find: value = '', holder, place } = Object.fromEntries(view.query);
  return [
    form(({ find }) => (find === value ? refresh() : go({ find: find.trim(), holder: '', place: '', before: '' })),
      input(label, 'find', { type: 'search', value, required: true }), h('button.primary', {}, 'Show')),
    value || holder || place ? draw(view) : empty(advice),
  ];
};

const TABS = new Map(Object.entries({
  supply,
  owned: search('Character', 'Type a full name, or an id such as id:7', owned),
  statement: search('Character', 'Type a full name, or an id such as id:7', statement),
  item: search('Item id', 'Type the id of a unique item', item),
}));

/** @type {(view: View) => Child} */
export function ledger(view) {
  const [tab, exists] = [view.id || 'supply', offers(view.operator, 'ledger.supply')];
  return [heading('Ledger', exists && button('Refresh', refresh)), shown(calls(), () => (exists
    ? [tabs('ledger', [...TABS.keys()], tab), TABS.get(tab)?.(view) ?? empty('There is no such tab')]
    : empty('This game has no ledger')))];
}
