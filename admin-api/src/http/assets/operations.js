// The map, the list of operations, and the buttons that order one. Each order is shown as a dry run first.

import { call, keepTicket, ticket } from './api.js';
import { drawMap } from './map.js';

/** @typedef {import('./api.js').World} World */
/** @typedef {import('./api.js').Ground} Ground */
/** @typedef {import('./api.js').Operation} Operation */

const PERIOD_MS = 1000;

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const input = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (element(id));
const number = (/** @type {string} */ id) => (input(id).value === '' ? undefined : Number(input(id).value));
const message = (/** @type {unknown} */ error) => (error instanceof Error ? error.message : String(error));
const dialog = /** @type {HTMLDialogElement} */ (element('confirm'));

/** @type {{ world: World, atMs: number } | undefined} */
let last;
/** What the table shows. It is rebuilt only when that changes, so its buttons keep the focus. */
let listed = '';

/**
 * @param {Operation} operation
 * @returns {string}
 */
function beforeAndAfter({ before, after }) {
  /** @type {(g: Ground) => string} */
  const extent = (g) => `${g.region ? `#${g.region}` : 'new'}: x ${g.min_x} to ${g.max_x}, z ${g.min_z} to ${g.max_z}`;
  const [was, is] = [before, after].map((grounds) => grounds.map(extent).join('\n'));
  return was === is ? '' : `Before\n${was}\n\nAfter\n${is}`;
}

/** @param {object} change */
async function propose(change) {
  const refused = (/** @type {unknown} */ error) => element('refusal').replaceChildren(message(error));
  element('refusal').replaceChildren();
  /** @type {Operation | void} */
  const shown = await call('operations', { change, dry_run: true }).catch(refused);
  if (!shown) return;
  element('question').textContent = `${shown.what}?`;
  element('effect').textContent = beforeAndAfter(shown);
  input('reason').value = '';
  dialog.returnValue = '';
  dialog.showModal();
  await new Promise((closed) => dialog.addEventListener('close', closed, { once: true }));
  if (dialog.returnValue !== 'yes') return;
  const key = crypto.getRandomValues(new Uint32Array(4)).join('-');
  await call('operations', { change, key, reason: input('reason').value }).catch(refused);
}

/** @param {World} world */
function showWorld(world) {
  const region = world.regions.find((r) => r.region === number('region'));
  drawMap(element('map'), world.regions, region?.region ?? 0);
  const before = new Map(last?.world.regions.map((r) => [r.region, r.handoffs]));
  const fresh = world.regions.map((r) => Math.max(0, r.handoffs - (before.get(r.region) ?? Infinity)));
  const handoffs = fresh.reduce((sum, count) => sum + count, 0);
  const rate = Math.round(handoffs * 1000 / (performance.now() - (last?.atMs ?? 0)));
  last = { world, atMs: performance.now() };
  element('ground').textContent = `Regions: ${world.regions.length} · map ${world.map_epoch} · ${rate} handoffs/s`;
  element('chosen').textContent = region
    ? `${region.players} players, ${region.entities} entities, step ${region.step_us} µs` : 'Choose one on the map.';
  element('balancer').textContent = `Balancer (${world.balancer.mode}): ${world.balancer.advice}`;
}

/**
 * @param {Operation[]} operations
 * @param {boolean} givesOrders
 */
function showOperations(operations, givesOrders) {
  const now = JSON.stringify([operations, givesOrders]);
  if (now === listed) return;
  listed = now;
  const body = /** @type {HTMLTableSectionElement} */ (element('operations'));
  body.replaceChildren();
  for (const operation of operations) {
    const { id, what, state, note, actor, reason } = operation;
    const row = Object.assign(body.insertRow(), { title: beforeAndAfter(operation) });
    const progress = state.replace('_', ' ') + (note && ` (${note})`);
    for (const text of [String(id), what, progress, reason, new Date(operation.ordered_ms).toLocaleString(), actor]) {
      row.insertCell().textContent = text;
    }
    row.classList.toggle('bad', state === 'failed');
    if (givesOrders && (state === 'preparing' || (state === 'handing_off' && operation.kind === 'nodes'))) {
      const onclick = () => propose({ kind: 'cancel', id });
      row.cells[2].append(' ', Object.assign(document.createElement('button'), { textContent: 'Cancel', onclick }));
    }
  }
}

async function refresh() {
  const refused = (/** @type {unknown} */ error) => element('operator').replaceChildren(message(error));
  /** @type {{ name: string, gives_orders: boolean } | void} */
  const operator = ticket() ? await call('operator').catch(refused) : element('operator').replaceChildren();
  element('sign-in').hidden = Boolean(operator);
  element('sign-out').hidden = element('audit').hidden = !operator;
  element('orders').hidden = !operator || !operator.gives_orders;
  showWorld(await call('world'));
  if (!operator) return;
  element('operator').textContent = `Signed in as ${operator.name}`;
  showOperations(await call('operations?count=20'), operator.gives_orders);
  /** @type {{ node: number, state: string, zone: string }[]} */
  const nodes = await call('nodes');
  element('members').textContent = nodes.map((n) => `${n.node}: ${n.state}${n.zone && ` in ${n.zone}`}`).join(' · ');
}

element('map').onpointerdown = ({ target }) => {
  input('region').value = /** @type {Element} */ (target).getAttribute('data-region') ?? input('region').value;
  if (last) drawMap(element('map'), last.world.regions, number('region') ?? 0);
};
element('sign-in').onsubmit = (event) => {
  event.preventDefault();
  keepTicket(input('ticket').value);
  input('ticket').value = '';
};
element('sign-out').onclick = () => keepTicket('');
element('split').onclick = () =>
  propose({ kind: 'split', region: number('region'), [input('axis').value]: number('line') });
element('merge').onclick = () => propose({ kind: 'merge', region: number('region'), into: number('into') });
element('move').onclick = () => propose({ kind: 'move', region: number('region'), to: number('to') });
for (const verb of ['add', 'drain', 'remove']) {
  element(verb).onclick = () => propose({ kind: 'nodes', [verb]: number('node') });
}
element('set-mode').onclick = () => propose({ kind: 'balancer', mode: input('mode').value, pause_s: 0 });
element('pause').onclick = () => propose({ kind: 'balancer', pause_s: 600 });

async function run() {
  for (;;) {
    await refresh().catch((error) => element('ground').replaceChildren(`Not up to date: ${message(error)}`));
    await new Promise((wake) => setTimeout(wake, document.hidden ? 5 * PERIOD_MS : PERIOD_MS));
  }
}

run();
