// @ts-check
// The Operations page: progress, the audit log and the published rules.

import { call } from './api.js';
import { beforeAndAfter, order } from './dialog.js';
import { h } from './dom.js';
import { ago, capital, duration, time, words } from './format.js';
import { watch } from './live.js';
import { go } from './location.js';
import {
  badge, button, card, empty, facts, form, heading, hint, input, link, pager, select, shown, table,
} from './widgets.js';

const PAGE = 25;
/** The API's largest page, and how many of them one filtered view reads. */
const [SCAN, SCANS_MAX] = [100, 10];
const KINDS = 'player call split merge move move_replica nodes replicas groups balancer map rules skip seed cancel'
  .split(' ');

const isRunning = (/** @type {Operation} */ it) => ['preparing', 'handing_off'].includes(it.state);
/** The certificate of `up` has an address instead of a person's name. */
const actor = (/** @type {Operation | Publication} */ it) =>
  it.actor.replace(/^marchland:.*roles=([^&]*).*/, '$1 (unnamed)');

/** @type {(operation: Operation) => Child} */
function progress(it) {
  const tone = isRunning(it) ? 'warn' : it.state === 'done' ? 'good' : it.state === 'failed' ? 'bad' : '';
  return [badge(words(it.state), tone), it.note && hint(it.note)];
}

/** @type {(operation: Operation, operator: Operator) => Child} */
function cancel({ id, kind, state, what }, operator) {
  const effect = `This stops "${what}", and undoes the steps that it has taken.`
    + (kind === 'nodes' ? ' A node that is still joining is removed from the world.' : '');
  const question = { title: `Cancel operation ${id}`, effect, verb: 'Cancel it', isDestructive: true };
  return operator.gives_orders && (state === 'preparing' || (state === 'handing_off' && kind === 'nodes'))
    && button('Cancel', () => order(question, () => ({ kind: 'cancel', id })), 'danger', question.title);
}

/** @param {Values} filter */
async function search({ text = '', kind, state, up_to: upTo }) {
  /** @param {Operation} it */
  const matches = (it) => (!kind || kind === (it.what.startsWith('player ') ? 'player' : it.kind))
    && (!state || state === (isRunning(it) ? 'running' : it.state))
    && `${it.what} ${it.actor} ${it.reason} ${it.note}`.toLowerCase().includes(text.trim().toLowerCase());
  const count = text || kind || state ? SCAN : PAGE;
  /** @type {Operation[]} */
  const found = [];
  let next = Number(upTo) || Number.MAX_SAFE_INTEGER;
  for (let scans = 0; next && found.length < PAGE && scans < SCANS_MAX; scans++) {
    /** @type {Operation[]} */
    const page = await call(`operations?count=${count}&up_to=${next}`);
    found.push(...page.filter(matches));
    next = page.length === count ? page[count - 1].id - 1 : 0;
  }
  return { rows: found.slice(0, PAGE), next: found[PAGE]?.id ?? next };
}

/** @type {(view: View) => Child} */
function oneOperation({ id, operator }) {
  /** @type {import('./live.js').Live<Operation>} */
  const operation = watch(`operations/${id}`, 1000);
  return [heading([link('#/operations', 'Operations'), ` / ${id}`]), shown(operation, (it) => card(capital(it.what), [
    facts({
      'State': progress(it),
      'Requested': time(it.ordered_ms),
      'By': it.actor,
      'Reason': it.reason || undefined,
      'Took': isRunning(it) ? undefined : duration(it.changed_ms - it.ordered_ms),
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

/** @type {(view: View) => Child} */
export function operations(view) {
  if (view.id) return oneOperation(view);
  const { query, operator } = view;
  const filter = Object.fromEntries(query);
  const result = watch(`audit ${query}`, query.size ? 10_000 : 2000, () => search(filter));
  const onchange = (/** @type {{ target: HTMLSelectElement }} */ event) => event.target.form?.requestSubmit();
  const states = [['', 'Any'], 'running', 'done', 'failed', 'cancelled'];
  return [
    heading('Operations'),
    form((values) => go({ ...values, up_to: '' }),
      input('Text, operator or reason', 'text', { type: 'search', value: filter.text ?? '' }),
      select('Kind', 'kind', [['', 'Any'], ...KINDS], { value: filter.kind ?? '', onchange }),
      select('State', 'state', states, { value: filter.state ?? '', onchange }),
      h('button', {}, 'Filter')),
    card('Audit log', shown(result, ({ rows, next }) => [
      table(rows, {
        Change: (it) => h('span.long', {}, link(`#/operations/${it.id}`, `#${it.id}`), ' ', it.what),
        State: (it) => [progress(it), cancel(it, operator)],
        When: (it) => h('time', { title: time(it.ordered_ms) }, ago(it.ordered_ms)),
        By: actor,
        Reason: (it) => (it.reason ? h('span.long', {}, it.reason) : undefined),
      }, query.size ? empty('No operation matches', next ? 'The next page searches older ones.' : 'Try fewer filters.')
        : empty('No operations yet', 'Every change to the world is recorded here.')),
      pager(query, 'up_to', next),
    ])),
    publications(),
  ];
}
