// @ts-check
// The Operations page: progress, the audit log, a player's history and the published rules.

import { call } from './api.js';
import { beforeAndAfter } from './dialog.js';
import { h } from './dom.js';
import { ago, capital, duration, time } from './format.js';
import { history, readHistory } from './history.js';
import { refresh, watch } from './live.js';
import { changed, go } from './location.js';
import { actor, cancel, isPending, isRunning, operationTable, pendingOperations, progress } from './operation-list.js';
import {
  badge, banner, button, card, empty, facts, form, heading, hint, input, link, pager, row, select, shown, table,
  written,
} from './widgets.js';

const PAGE = 25;
/** The API's largest page, and how many of them one filtered view reads. */
const [SCAN, SCANS_MAX] = [100, 10];
const KINDS = ('player call backup verify split merge move move_replica nodes replicas groups balancer map rules skip '
  + 'seed cancel').split(' ');
const STATES = ['running', 'queued', 'done', 'failed', 'cancelled', 'unconfirmed'];

/** @type {(filter: Values, operation: Operation) => boolean} */
const hasKindAndState = ({ kind, state }, it) =>
  (!kind || kind === (it.text.startsWith('player ') ? 'player' : it.kind))
  && (!state || state === (isRunning(it) ? 'running' : it.state));

/** @param {Values} filter */
async function search(filter) {
  const { text = '', kind, state, lookups, up_to: upTo } = filter;
  /** @param {Operation} it */
  const matches = (it) => hasKindAndState(filter, it)
    && `${it.text} ${it.actor} ${it.reason_text} ${it.note}`.toLowerCase().includes(text.trim().toLowerCase());
  const count = text || kind || state ? SCAN : PAGE;
  /** @type {Operation[]} */
  const found = [];
  let next = Number(upTo) || Number.MAX_SAFE_INTEGER;
  for (let scans = 0; next && found.length < PAGE && scans < SCANS_MAX; scans++) {
    /** @type {Operation[]} */
    const page = await call(`operations?count=${count}&up_to=${next}&lookups=${Boolean(lookups)}`);
    found.push(...page.filter(matches));
    next = page.length === count ? page[count - 1].id - 1 : 0;
  }
  return { rows: found.slice(0, PAGE), next: found[PAGE]?.id ?? next };
}

/** @type {(view: View) => Child} */
function oneOperation({ id, operator }) {
  /** @type {import('./live.js').Live<Operation>} */
  const operation = watch(`operations/${id}`, 1000);
  return [heading([link('#/operations', 'Operations'), ` / ${id}`]), shown(operation, (it) => card(capital(it.text), [
    facts({
      'State': progress(it),
      'Requested': time(it.ordered_ms),
      'By': it.actor,
      'Reason': it.reason_text ? written(it.reason_text) : undefined,
      'Took': isPending(it) ? undefined : duration(it.changed_ms - it.ordered_ms),
    }),
    beforeAndAfter(it),
  ], cancel(it, operator)))];
}

function publications() {
  /** @type {import('./live.js').Live<Publication[]>} */
  const kept = watch('publications', 5000);
  return Boolean(kept.data?.length) && card('Published rules', shown(kept, (all) => table([...all].reverse(), {
    Number: (it) => [`${it.number} `, it === all.at(-1) && badge('latest', '')],
    Rules: (it) => h('span.long', {}, it.rules),
    When: (it) => h('time', { title: time(it.at_ms) }, ago(it.at_ms)),
    By: actor,
    Reason: (it) => (it.reason ? h('span.long', {}, it.reason) : undefined),
  })));
}

/** @type {(operator: Operator) => Child} they can be far down in the log */
function pending(operator) {
  const live = pendingOperations(PAGE);
  return Boolean(live.data?.length) && card('Pending', shown(live, (rows) => operationTable(rows, operator)),
    live.data?.length === PAGE && hint(`The newest ${PAGE}`));
}

/** @type {(view: View) => Child} */
function log({ query, operator }) {
  const result = watch(`audit ${query}`, query.size ? 10_000 : 2000, () => search(Object.fromEntries(query)));
  return card('Audit log', shown(result, ({ rows, next }) => [
    operationTable(rows, operator,
      query.size ? empty('No operation matches', next ? 'The next page searches older ones.' : 'Try fewer filters.')
        : empty('No operations yet', 'Every change to the world is recorded here.')),
    pager(query, 'up_to', next),
  ]));
}

/** @type {(view: View) => Child} a player's name selects that player's whole history, however old it is */
function historyOrLog(view) {
  const { query, operator } = view;
  const filter = Object.fromEntries(query);
  const target = { character: filter.text?.trim() };
  if (!target.character || !operator.moderates || filter.as === 'text' || filter.lookups) return log(view);
  const { data, error } = readHistory(target, query);
  if (error && [400, 404].includes(error.status)) return log(view);
  const name = written(target.character);
  return [
    data && banner('', row(
      h('span', {}, 'This is the history of the player ',
        data.account ? link(`#/players?${new URLSearchParams({ account: data.account })}`, name) : name, '.'),
      link(changed({ as: 'text', up_to: '' }), 'Search for the text instead'), button('Refresh', refresh))),
    history(operator, target, query, (it) => hasKindAndState(filter, it)),
  ];
}

/** @type {(view: View) => Child} */
export function operations(view) {
  if (view.id) return oneOperation(view);
  const { text = '', kind = '', state = '', lookups = '' } = Object.fromEntries(view.query);
  const onchange = (/** @type {{ target: HTMLSelectElement }} */ event) => event.target.form?.requestSubmit();
  return [
    heading('Operations'),
    form((values) => go({ ...values, as: '', up_to: '' }),
      input('Player, text, operator or reason', 'text', { type: 'search', value: text }),
      select('Kind', 'kind', [['', 'Any'], ...KINDS], { value: kind, onchange }),
      select('State', 'state', [['', 'Any'], ...STATES], { value: state, onchange }),
      select('Lookups', 'lookups', [['', 'Hidden'], 'shown'], { value: lookups, onchange }),
      h('button', {}, 'Filter')),
    view.query.size === 0 && pending(view.operator),
    historyOrLog(view),
    publications(),
  ];
}
