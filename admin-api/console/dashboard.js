// @ts-check
// The console's frame: signing in, navigation and the health line. Each page is a function from a View to elements.

import { call, keepTickets, takeLinkedTickets, ticket, visit } from './api.js';
import { backups } from './backups.js';
import { ignoreSecondClicks } from './clicks.js';
import { dismiss, notify } from './dialog.js';
import { find, h, patch } from './dom.js';
import { capital } from './format.js';
import { game } from './game.js';
import { inspector } from './inspector.js';
import { ledger } from './ledger.js';
import { cluster, reset, settle, watch } from './live.js';
import { here } from './location.js';
import { map } from './map.js';
import { nodes, replicas } from './nodes.js';
import { operations } from './operations.js';
import { overview, verdict } from './overview.js';
import { players } from './players.js';
import { reports } from './reports.js';
import { offers } from './services.js';
import { badge, banner, button, card, code, empty, form, heading, input, link, row, shown } from './widgets.js';

/** @import { Live } from './live.js' */

const PAGES = new Map(Object.entries({
  overview, map, inspector, nodes, players, reports, ledger, game, operations, backups,
}));
/** @type {Operator} sees only the map, without players */
const VISITOR = { name: '', gives_orders: false, moderates: false };
/** The page and the ticket of the last drawing. */
let drawn = '';

/** @type {() => Live<PublicStatus>} */
const publicStatus = () => watch('/status.json', 5000);

/** @param {URLSearchParams} query */
function signIn(query) {
  /** @param {Values} values - a whole link is accepted too */
  const submit = (values) => {
    keepTickets({ ticket: /ticket[= ]([^&\s]+)/.exec(values.ticket)?.[1] ?? values.ticket });
    reset();
  };
  return [
    heading('Sign in'),
    ticket() && banner('warn', 'This ticket is not valid here. It has expired, was replaced or revoked, or a node ',
      'has missed your sign-in.'),
    card('Get a ticket', [
      h('p', {}, 'Run ', code('marchland admin dashboard'), '. It opens this page with your name and role.'),
      form(submit, input('Or paste its ticket', 'ticket', { type: 'password', required: true }),
        h('button.primary', {}, 'Sign in')),
    ]),
    shown(publicStatus(), ({ node, peers, groups }) => card(`Public status of node ${node}`, [
      row(peers.map((it) =>
        badge(`Node ${it.node} ${it.responds ? 'responds' : 'is down'}`, it.responds ? 'good' : 'bad'))),
      h('details', {}, h('summary', {}, 'Replicas'), replicas(groups, query)),
    ])),
  ];
}

async function signOut() {
  /** @type {Promise<{ unreached: number[] }>} */
  const revoked = call('sign-out', {});
  sessionStorage.clear();
  // The address can name a player.
  history.replaceState(null, '', '#/overview');
  reset();
  const isRevoked = await revoked.then(({ unreached }) => unreached.length === 0, () => false);
  notify(isRevoked ? 'Signed out.' : 'Signed out here. A node that did not respond may still accept the ticket.');
}

/** @param {Live<Cluster> | undefined} world - undefined for a visitor */
function drawHealth(world) {
  const problems = world ? world.data?.problems : publicStatus().data?.findings;
  const { isStale } = world ?? publicStatus();
  if (!problems && !isStale) return;
  const { text, tone } = isStale || !problems ? { text: 'Status unknown', tone: 'warn' } : verdict(problems);
  const name = world?.data?.world ?? 'This node';
  find('#health').className = tone;
  patch(find('#health'), [h('strong', {}, `${name}: ${text}`), !isStale && capital(problems?.[0]?.summary ?? '')]);
}

/** @type {(world: Cluster | undefined) => { node?: number, others: { node: number, http: string }[] }} */
function consoles(world) {
  if (world) {
    // Nodes that have run for longest are the most likely to have the ticket.
    const others = world.nodes.filter((it) => it.vitals && it.state === 'active' && it.node !== world.node)
      .sort((a, b) => Number(b.vitals?.uptime_ms) - Number(a.vitals?.uptime_ms));
    return { node: world.node, others };
  }
  const { node, members = [], peers = [] } = publicStatus().data ?? {};
  return { node, others: members.filter((it) => peers.some((peer) => peer.node === it.node && peer.responds)) };
}

/** @type {(world?: Live<Cluster>, session?: Live<Operator>) => Child} the way out when this node fails the operator */
function otherNodes(world, session) {
  const { error } = world ?? session ?? {};
  if (!error) return false;
  const { node, others } = consoles(world?.data);
  const reachable = others.filter((it) => it.http && it.http !== location.origin).slice(0, 3);
  const problem = { 0: 'is not responding', 401: 'does not accept the ticket' }[error.status] ?? 'is not ready';
  const view = `&view=${encodeURIComponent(location.hash.slice('#/'.length))}`;
  return reachable.length > 0 && banner('bad', row(
    h('strong', {}, `Node ${node}, which serves this page, ${problem}.`),
    reachable.map((it) => button(`Continue on node ${it.node}`, () => visit(it.http, ticket(), view)))));
}

function draw() {
  const { path, page, id, query } = here();
  /** @type {Live<Operator> | undefined} */
  const session = ticket() ? watch('operator', 5000) : undefined;
  const isVisitor = !session || session.error?.status === 401;
  const operator = isVisitor ? VISITOR : session.data;
  const world = operator?.name ? cluster() : undefined;

  const content = () => {
    if (!operator) return session && [session.error && heading('Sign in'), shown(session, () => '')];
    if (isVisitor && page !== 'map') return signIn(query);
    const isMistyped = ['nodes', 'operations', 'reports'].includes(page) && /\D/.test(id ?? '');
    return (!isMistyped && PAGES.get(page)?.({ id, query, operator }))
      || [heading('Not found'), empty('There is no such page', link('#/overview', 'Go to the overview'))];
  };
  const main = find('main');
  // Typed text, open details and notices must not pass to the next player's page, or to the next operator.
  const subject = [path, query.get('account'), query.get('character'), !isVisitor && ticket()].join();
  if (drawn !== subject) {
    dismiss();
    patch(find('#toast'), []);
    main.replaceChildren();
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
    drawn = subject;
  }
  patch(main, [otherNodes(world, session), content()]);

  const pages = [...PAGES.keys()]
    .filter((name) => !['inspector', 'players', 'reports'].includes(name) || operator?.moderates)
    .filter((name) => name !== 'ledger' || (operator?.name && offers(operator, 'ledger.supply')));
  patch(find('header nav'), (isVisitor ? ['overview', 'map'] : pages).map((name) =>
    h('a', { href: `#/${name}`, 'aria-current': name === page && 'page' }, capital(name))));
  if (operator) drawHealth(world);
  const role = operator?.gives_orders ? 'Admin' : operator?.moderates ? 'Game master' : 'Viewer';
  // The certificate of `up` has no person's name, only a long address.
  const name = operator?.name.includes('://') ? '' : operator?.name;
  patch(find('footer'), [
    world && row(name, badge(role), button('Sign out', signOut)),
    row(link('/play', 'Play'), link('/metrics', 'Metrics'), link('/status.json', 'JSON'),
      link('/api/v1/openapi.json', 'API')),
  ]);
  document.title = [capital(page), world?.data?.world, 'Marchland'].filter(Boolean).join(' · ');
  settle();
}

function navigate() {
  // A question is about the view in which it was asked.
  dismiss();
  if (takeLinkedTickets()) reset();
  else draw();
}

ignoreSecondClicks();
addEventListener('redraw', () => queueMicrotask(draw));
addEventListener('hashchange', navigate);
navigate();
