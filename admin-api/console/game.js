// @ts-check
// The Game page, and its tabs for maps, instances, service groups, handlers and the event log.

import { callService, commands } from './commands.js';
import { ask, reason } from './dialog.js';
import { h } from './dom.js';
import { ago, count, number, time } from './format.js';
import { guilds } from './guilds.js';
import { leaderboards } from './leaderboards.js';
import { cluster, watch } from './live.js';
import { messages } from './messages.js';
import { offers, read } from './services.js';
import { badge, button, card, code, empty, heading, hint, json, pager, shown, table, tabs } from './widgets.js';
import { webhooks } from './webhooks.js';

/** @import { Live } from './live.js' */

/** @type {(query: URLSearchParams, name: string) => string} */
const cursor = (query, name) => (query.has(name) ? `?${name}=${encodeURIComponent(query.get(name) ?? '')}` : '');

/** @param {Instances['instances'][0]} instance */
const despawn = ({ template, id }) => ask({
  title: `Despawn ${template} ${id}`,
  effect: 'The instance closes, and everything in it is destroyed. Its players return to where they entered.',
  verb: 'Despawn',
  isDestructive: true,
  fields: reason(),
  async run(values, key) {
    const body = { name: 'instance.despawn', kind: 'service_command', target: '', arguments: { template, id } };
    await callService({ ...body, ...values, key });
    return `Despawned ${template} ${id}.`;
  },
});

/** @type {(view: View) => Child} */
export function instances({ query, operator }) {
  /** @type {Live<Instances>} */
  const live = watch(`game/instances${cursor(query, 'after')}`, 10_000);
  const pairs = (/** @type {Values} */ all) => Object.entries(all).map((pair) => [code(pair.join('=')), ' ']);
  return card('Instances', shown(live, (page) => [table(page.instances, {
    Instance: (it) => h('span.long', {}, h('strong', {}, it.template), ' ', it.id),
    State: (it) => badge(it.state, it.state === 'Open' ? 'good' : 'warn'),
    Players: (it) => it.players,
    Region: (it) => it.region || undefined,
    Properties: (it) => pairs({ ...it.parameters, ...it.properties }),
    Actions: operator.gives_orders
      && ((it) => button('Despawn', () => despawn(it), 'danger', `Despawn ${it.template} ${it.id}`)),
  }, empty('No open instances', 'Dungeons, matches and houses appear here.')), pager(query, 'after', page.next)]),
  live.data && hint(`${count(live.data.regions, 'region')}, ${live.data.standbys} on standby`));
}

/** @type {(view: View) => Child} */
function maps({ query, operator }) {
  const request = { name: 'instance.maps', target: '', arguments: { after: query.get('after') ?? '' } };
  if (!offers(operator, request.name)) return card('Maps', empty('No further maps', 'Towns and inns appear here.'));
  /** @type {Live<{ maps: GameMap[], next?: string }>} */
  const live = read(request);
  return card('Maps', shown(live, (page) => [table(page.maps, {
    Map: (it) => h('strong', {}, it.name),
    State: (it) => (it.is_closed ? badge('Closed', 'warn') : badge('Open', 'good')),
    Players: (it) => it.players,
    Region: (it) => it.region ?? 'Not visited yet',
  }), pager(query, 'after', page.next)]));
}

const services = () => card('Service groups', shown(cluster(), (world) => table(world.services, {
  'Group': (it) => it.group,
  'Leader': (it) => (it.role === 'leader' ? `Node ${parseInt(it.replica)}` : badge('No leader', 'bad')),
  'Hosts': (it) => it.voters.map((voter) => parseInt(voter)).join(', '),
  'Entries applied': (it) => number(it.applied_index),
  'Waiting': (it) => number(Math.max(0, it.committed_index - it.applied_index)),
}, empty('No services', 'Chat, guilds and leaderboards are services.'))));

const profile = () => card('Time in handlers and systems', shown(cluster(), ({ handlers }) => {
  const total = handlers.reduce((sum, it) => sum + it.core_percent, 0);
  return table(handlers, {
    'Handler': (it) => code(it.name),
    'Share': (it) => `${(100 * it.core_percent / total).toFixed(1)}%`,
    'Of one core': (it) => `${it.core_percent.toFixed(3)}%`,
  }, empty('No handler has run', 'The times of the last minute appear here.'));
}), hint('The last minute, on the leaders'));

function failures() {
  /** @type {Live<Failure[]>} */
  const live = watch('failures', 5000);
  const regions = cluster().data?.failing_regions ?? [];
  return [
    card('Failed handlers', shown(live, (all) => table(all, {
      'Failure': (it) => code(it.text),
      'Last logged': (it) => h('time', { title: time(it.last_ms) }, ago(it.last_ms)),
      'Times': (it) => number(it.count),
      'Replay': (it) => (it.replay ? h('code.unbroken', {}, it.replay) : '–'),
    }, empty('No handler has failed', 'Errors and panics since the nodes started appear here.')))),
    regions.length > 0 && card('Totals since each region was created', table(regions, {
      'Region': (it) => it.group,
      'Panics': (it) => number(it.panics),
      'Dead letters': (it) => number(it.dead_letters),
      'Skipped entries': (it) => number(it.skipped_entries),
    })),
  ];
}

/** @type {(view: View) => Child} */
function events({ query }) {
  /** @type {Live<Events>} */
  const live = watch(`game/events${cursor(query, 'up_to')}`, 3000);
  return card('Event log', shown(live, (page) => [table(page.events.toReversed(), {
    Event: (it) => `#${it.id} ${it.type}`,
    Time: (it) => time(it.time_ms),
    Data: (it) => json(it.data),
  }, empty('No events', 'Events that the game exports appear here.')), pager(query, 'up_to', page.events[0]?.id - 1)]));
}

const TABS = new Map(Object.entries({
  instances, maps, guilds, leaderboards, commands, services, profile, messages, failures, events, webhooks,
}));

/** @type {(view: View) => Child} */
export function game(view) {
  const tab = view.id || 'instances';
  return [
    heading('Game'),
    tabs('game', [...TABS.keys()], tab),
    TABS.get(tab)?.(view) ?? empty('There is no such tab'),
  ];
}
