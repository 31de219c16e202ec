// @ts-check
// The Nodes page: the machines, one machine's replicas, and the balancer.

import { ask, order } from './dialog.js';
import { h } from './dom.js';
import { bytes, duration, number, words } from './format.js';
import { cluster, now, watch } from './live.js';
import { nodeEvents } from './node-events.js';
import {
  badge, button, card, code, empty, facts, heading, hint, input, link, pager, prose, row, select, shown, table,
} from './widgets.js';

/** @import { Live } from './live.js' */

const PAGE = 50;
const DAY_MS = 86_400_000;

/** @type {(machine: Machine) => Child} */
function state({ state, vitals, refuses }) {
  if (!vitals && state !== 'drained') return refuses ? badge('Older version', 'warn') : badge('Down', 'bad');
  if (state === 'active') return vitals?.ready ? badge('Serving', 'good') : badge('Not ready', 'bad');
  return badge(state === 'outside' ? 'Not added' : words(state), state === 'drained' ? '' : 'warn');
}

/** @type {(machine: Machine) => Child} */
function expiry({ vitals }) {
  if (!vitals?.certificate_ends_ms) return undefined;
  const leftMs = vitals.certificate_ends_ms - now();
  if (leftMs > 100 * 365 * DAY_MS) return 'No expiry';
  if (leftMs < 0) return badge('Expired', 'bad');
  return leftMs < 30 * DAY_MS ? badge(`${duration(leftMs)} left`, 'warn') : `${duration(leftMs)} left`;
}

const EFFECTS = {
  add: 'The node receives replicas, and then votes and serves players. Players stay connected.',
  drain: 'Its regions and replicas move to other nodes, and its players reconnect elsewhere. It can be added again.',
  remove: 'The node is drained and then leaves the world. Stop its process afterwards.',
};

/** @type {(machine: Machine) => Child} */
function actions({ node, state, vitals }) {
  const action = (/** @type {keyof typeof EFFECTS} */ name) => {
    const [verb, title] = [words(name), `${words(name)} node ${node}`];
    const question = { title, verb, effect: EFFECTS[name], isDestructive: name !== 'add' };
    const kind = name === 'remove' ? 'danger' : '';
    return button(verb, () => order(question, () => ({ kind: 'nodes', [name]: node })), kind, title);
  };
  return row(vitals && ['outside', 'drained'].includes(state) && action('add'),
    state === 'active' && action('drain'), ['active', 'drained'].includes(state) && action('remove'));
}

const explainAdding = () => ask({
  title: 'Add a node',
  effect: 'A new machine needs its own certificate, which only your profile can issue.',
  fields: [
    h('p', {}, 'Run ', code('marchland admin node invite HOST'), ', and start the folder that it writes. For a local ',
      'cluster, run ', code('marchland up --add-node 1'), '. Such a node adds itself.'),
    hint('A node that you configure by hand appears in this list with an Add button once it runs.'),
  ],
  verb: 'Refresh the list',
  run: async () => 'New nodes appear within a few seconds.',
});

/** @type {(balancer: World['balancer'], operator: Operator) => Child} */
function balancer({ mode, advice, players_max: playersMax, paused_s: pausedS }, operator) {
  const configure = () => order({
    title: 'Configure the balancer',
    effect: 'In automatic mode it splits, merges and moves regions by itself. In suggest mode it only gives advice.',
    verb: 'Apply',
    fields: [select('Mode', 'mode', ['off', 'suggest', 'automatic'], { value: mode }),
      input('Players in a region at 100% load', 'max', { type: 'number', min: 1, value: playersMax, required: true })],
  }, (values) => ({ kind: 'balancer', mode: values.mode, players_max: Number(values.max) }));
  const verb = pausedS ? 'Resume' : 'Pause';
  const pause = () => order({
    title: `${verb} the balancer`,
    effect: 'During a pause, no region changes and no replica moves, except for repairs and drains.',
    verb,
    fields: !pausedS && select('For', 'for', [['600', '10 minutes'], ['3600', '1 hour'], ['86400', '1 day']]),
  }, (values) => ({ kind: 'balancer', pause_s: Number(values.for ?? 0) }));
  return card('Balancer', facts({
    'Mode': [words(mode), ' ', pausedS > 0 && badge(`Paused for ${duration(1000 * pausedS)}`, 'warn')],
    'Splits above': `${number(playersMax)} players`,
    'Reasoning': prose(advice),
  }), operator.gives_orders && [button('Configure', configure), button(verb, pause)]);
}

/** @type {(replica: Replica) => string | false} */
const fault = (it) => it.fault ?? it.halted_because ?? (it.diverged ? 'Diverged' : it.awaits_rules && 'Awaits rules');

/** @type {(all: Replica[], query: URLSearchParams) => Child} those with a fault come first */
export function replicas(all, query) {
  const from = Number(query.get('from')) || 0;
  return [table(all.toSorted((a, b) => Number(!fault(a)) - Number(!fault(b))).slice(from, from + PAGE), {
    Group: (it) => it.group,
    Role: (it) => [words(it.role), ' ', fault(it) ? badge(`${fault(it)}`, 'bad') : it.asleep && badge('Asleep')],
    Term: (it) => it.term,
    Tick: (it) => (it.tick ? number(it.tick) : undefined),
    Rate: (it) => (it.time_rate ? `${it.time_rate}%` : undefined),
    Players: (it) => number(it.sessions),
    Entities: (it) => number(it.entities),
    Applied: (it) => number(it.applied_index),
    Behind: (it) => number(Math.max(0, it.committed_index - it.applied_index)),
    Checkpoint: (it) => number(it.durable_index),
  }, empty('No replicas')), pager(query, 'from', from + PAGE < all.length && from + PAGE)];
}

/** @type {(view: View) => Child} */
function oneNode({ id, query, operator }) {
  /** @type {Live<NodeStatus>} */
  const status = watch(`nodes/${id}`, 5000);
  const machine = cluster().data?.nodes.find((it) => it.node === Number(id));
  return [
    heading([link('#/nodes', 'Nodes'), ` / ${id}`], machine && operator.gives_orders && actions(machine)),
    machine && card('Machine', shown(cluster(), () => facts({
      'State': state(machine),
      'Cluster address': machine.grpc,
      'Console': machine.http || undefined,
      'Running for': machine.vitals ? duration(machine.vitals.uptime_ms) : undefined,
      'Rules version': machine.vitals?.rules_version,
      'Connections': machine.vitals?.clients,
    }))),
    card('Replicas', shown(status, ({ groups }) => replicas(groups, query))),
  ];
}

/** @type {(view: View) => Child} */
export function nodes(view) {
  if (view.id) return oneNode(view);
  /** @type {Live<World>} */
  const world = watch('world?positions=false', 10_000);
  const mayChange = view.operator.gives_orders;
  return [
    heading('Nodes', mayChange && button('Add a node', explainAdding)),
    card('Machines', shown(cluster(), (it) => table(it.nodes, {
      'Node': ({ node }) => link(`#/nodes/${node}`, `Node\u00a0${node}`),
      'State': state,
      'Zone': ({ zone }) => zone || undefined,
      'Version': ({ vitals }) => vitals?.version,
      'CPU': ({ vitals }) => (typeof vitals?.cpu_percent === 'number' ? `${vitals.cpu_percent}%` : undefined),
      'Memory': ({ vitals }) => bytes(vitals?.memory_bytes),
      'Disk free': ({ vitals }) => bytes(vitals?.disk_free_bytes),
      'Replicas': ({ vitals, state }) => (vitals && state !== 'drained' ? number(vitals.replicas) : undefined),
      'Regions': ({ vitals }) => vitals && number(vitals.regions_owned),
      'Certificate': expiry,
      'Actions': mayChange && actions,
    }))),
    shown(world, (it) => balancer(it.balancer, view.operator)),
    nodeEvents(view.query),
  ];
}
