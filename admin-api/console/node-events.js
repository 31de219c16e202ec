// @ts-check
// Starts, crashes and outages of nodes. A node that restarts within seconds is never seen as down.

import { ago, time, words } from './format.js';
import { now, watch } from './live.js';
import { badge, banner, card, empty, link, pager, shown, table } from './widgets.js';

const PAGE = 15;
const RECENT_MS = 3_600_000;

/** @type {() => import('./live.js').Live<NodeEvent[]>} */
const events = () => watch('node-events', 5000);
const isFault = (/** @type {NodeEvent} */ it) => ['restarted_after_crash', 'stopped_responding'].includes(it.kind);

/** Of the last hour, newest first. */
export const faults = () => (events().data ?? []).filter((it) => isFault(it) && now() - it.at_ms < RECENT_MS);

export function lastFault() {
  const [last] = faults();
  return last && banner('warn', `Node ${last.node} ${last.kind.replaceAll('_', ' ')}, ${ago(last.at_ms)}. `,
    'Dashed lines mark such ', link('#/nodes', 'node events'), ' in the charts.');
}

/** @type {(query: URLSearchParams) => Child} */
export function nodeEvents(query) {
  const from = Number(query.get('from')) || 0;
  return card('Node events', shown(events(), (all) => [table(all.slice(from, from + PAGE), {
    Node: (it) => link(`#/nodes/${it.node}`, `Node\u00a0${it.node}`),
    Event: (it) => badge(words(it.kind), isFault(it) ? 'bad' : ''),
    Time: (it) => time(it.at_ms),
  }, empty('No events')), pager(query, 'from', from + PAGE < all.length && from + PAGE)]));
}
