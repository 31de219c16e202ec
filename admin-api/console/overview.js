// @ts-check
// The Overview page: health, problems with their remedies, and the last hour.

import { ticket, visit } from './api.js';
import { chart } from './chart.js';
import { ask } from './dialog.js';
import { h } from './dom.js';
import { capital, count, duration, micros, number } from './format.js';
import { cluster, watch } from './live.js';
import { lastFault } from './node-events.js';
import { badge, banner, button, card, code, facts, heading, hint, input, link, prose, shown } from './widgets.js';

/** @import { Live } from './live.js' */

const PROBLEMS_MAX = 20;

/** @type {(sample: Sample) => boolean} an owner that dies takes its last times with it */
const isTimed = (it) => it.commit_max_us > 0 || it.players === 0;

/** @type {(problems: Pick<Trouble, 'level'>[]) => { text: string, tone: import('./widgets.js').Tone }} */
export function verdict(problems) {
  if (problems.some((it) => it.level === 'not_served')) return { text: 'Unhealthy', tone: 'bad' };
  return problems.length ? { text: 'At risk', tone: 'warn' } : { text: 'Healthy', tone: 'good' };
}

/** @type {(title: string, all: Trouble[]) => Child} */
const troubles = (title, all) => all.length > 0 && card(title, [
  all.slice(0, PROBLEMS_MAX).map(({ level, nodes, summary, cause, remedy }) => h('div.problem', {},
    h('h3', {}, capital(summary), ' ', level === 'not_served' && badge('Players affected', 'bad')),
    hint(prose(cause), nodes.length > 0 && ` (reported by node ${nodes.join(', ')})`),
    h('p', {}, h('strong', {}, 'Remedy: '), prose(remedy)))),
  all.length > PROBLEMS_MAX && hint(code('marchland admin health --json'), ` lists all ${all.length}.`),
]);

/** @type {(world: Cluster) => Child} */
function summary(world) {
  const { problems, notices, nodes, may_fail: mayFail, players, awake, backup_ms_ago: backupMs } = world;
  const keptInAll = Object.values(world.kept_messages).reduce((sum, it) => sum + it);
  const { text, tone } = verdict(problems);
  const members = nodes.filter((it) => ['active', 'leaving'].includes(it.state));
  const margin = mayFail ? `${count(mayFail, 'node')} may fail, and the world keeps running.`
    : 'The world cannot tolerate a node failure.';
  return [
    h(`div.banner.verdict.${tone}`, {}, h('strong', {}, text),
      tone === 'bad' ? 'Some players are not being served.' : margin),
    troubles('Problems', problems),
    troubles('Notices', notices),
    facts({
      'Players': number(players),
      'Nodes serving': link('#/nodes', `${members.filter((it) => it.vitals?.ready).length} of ${members.length}`),
      'Regions awake': link('#/map', number(awake)),
      'Kept messages': keptInAll ? link('#/game/messages', number(keptInAll)) : undefined,
      'Last backup': link('#/backups', backupMs === null ? 'None' : `${duration(backupMs)} ago`),
    }, 'tiles'),
  ];
}

/** @type {(world: ListedWorld, from?: ListedWorld) => void} */
function switchTo({ id, name, console: advertised }, from) {
  // The way back must lead to this node, because the browser keeps this world's ticket for its address.
  const open = (/** @type {string} */ url) => visit(url, ticket(`world${id}`), `&origin${from?.id}=${location.origin}`);
  // Anyone can write that address into a link, so it is never given a ticket.
  const back = sessionStorage.getItem(`origin${id}`);
  if (back && !ticket(`world${id}`)) return visit(back, '');
  if (advertised) return open(advertised);
  ask({
    title: `Open ${name}`,
    effect: ['Its nodes do not advertise their console in ', code('members[].http'), '.'],
    fields: input('Address of one of its nodes', 'url', { type: 'url', required: true }, 'Such as http://host:7201'),
    verb: 'Open',
    run: async ({ url }) => void open(new URL(url).origin),
  });
}

/** @type {(view: View) => Child} */
export function overview() {
  /** @type {[Live<ListedWorld[]>, Live<Sample[]>]} */
  const [{ data: worlds = [] }, history] = [watch('worlds', 30_000), watch('history', 10_000)];
  const own = worlds.find((it) => it.here);
  const maintenance = own?.maintenance;
  return [
    heading('Overview', worlds.filter((it) => !it.here).map((it) => (it.online
      ? button(`Switch to ${it.name} (${count(it.players, 'player')})`, () => switchTo(it, own))
      : badge(`${it.name} is offline`, 'bad')))),
    maintenance && banner('warn', h('strong', {}, 'Maintenance: only staff can play. '), maintenance),
    shown(cluster(), summary),
    lastFault(),
    shown(history, (samples) => h('div.columns', {},
      chart('Players', samples, { players: 'in the world' }, number),
      chart('Handoffs', samples, { handoffs_per_min: 'a minute' }, number),
      chart('Tick time', samples.filter(isTimed), { tick_us: 'mean', tick_max_us: 'slowest region' }, micros),
      chart('Commit time', samples.filter(isTimed), { commit_us: 'mean', commit_max_us: 'slowest region' },
        micros))),
  ];
}
