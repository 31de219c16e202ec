// @ts-check
// The Backups page, with `verify`.

import { call } from './api.js';
import { ask } from './dialog.js';
import { h } from './dom.js';
import { ago, bytes, duration, number, time, words } from './format.js';
import { cluster, watch } from './live.js';
import { actor, pendingOperations, progress } from './operation-list.js';
import {
  badge, banner, button, card, code, empty, facts, heading, hint, json, link, pager, prose, row, shown, table,
} from './widgets.js';

/** @import { Live } from './live.js' */

const PAGE = 8;
/** @type {Record<string, import('./widgets.js').Tone>} */
const TONES = { intact: 'good', not_checked: 'warn', deleted: '', damaged: 'bad', vanished: 'bad' };
/** The other fields of a report are faults, and are shown unless they are zero. */
const COUNTS = ['regions', 'replicas', 'characters', 'items', 'accounts'];
const DETAILS = ['items_in_flight', 'characters_in_flight', 'other_replicas', 'applied_commands', 'assets'];

const verify = () => ask({
  title: 'Verify the world',
  effect: 'This compares all replicas, and checks that no goods or characters are missing or duplicated. Players keep '
    + 'playing. It reads every stored character, so it can take minutes in a large world.',
  verb: 'Verify',
  run: () => call('verify', {}).then(() => 'Verification has started.'),
});

const backUp = () => ask({
  title: 'Back up now',
  effect: 'This writes a backup to the scheduled destination, and keeps it as long as the daily ones. Players keep '
    + 'playing.',
  verb: 'Back up',
  run: () => call('backups', {}).then(() => 'The backup has started.'),
});

/** @type {(title: string, backups?: number[]) => Child} */
const lost = (title, backups = []) => backups.length > 0 && banner('bad', h('strong', {}, title), backups.join(', '));

/** @type {(schedule: Backups['schedule']) => Child} */
function described(schedule) {
  if (!schedule) return empty('No schedule', 'Add a ', code('[backup]'), ' section to the configuration of each node.');
  return facts({
    'Destination': code(schedule.to),
    'Every': duration(schedule.every_ms),
    'Kept for': `${schedule.keep_days} days`,
    'Encryption': schedule.encrypted ? badge('On', 'good') : badge('Off', 'warn'),
    'Taken by': schedule.node ? `node ${schedule.node}` : undefined,
    'Intact backups': schedule.checks ? number(schedule.checks.intact.length) : undefined,
    'All checked since': schedule.checks?.checked_ms ? time(schedule.checks.checked_ms) : undefined,
  });
}

/** @type {(verified: Backups['verified']) => Child} */
function result(verified) {
  if (!verified) return empty('Not run yet', 'Scheduled backups compare the replicas, but do not count goods.');
  const { report, sound, error, at_ms: atMs, by } = verified;
  const when = hint(time(atMs), !by.includes('://') && ` by ${by}`);
  if (!report) return [banner('warn', h('strong', {}, 'No verdict. '), prose(error)), when];
  const entries = Object.entries(report)
    .filter(([name, it]) => COUNTS.includes(name) || (!DETAILS.includes(name) && (Array.isArray(it) ? it.length : it)))
    .map(([name, it]) => [words(name), Array.isArray(it) ? json(it) : number(it)]);
  const { assets = [] } = report;
  const unbalanced = assets.filter((it) => !it.balanced).map((it) => it.asset).join(', ');
  return [
    sound ? banner('good', h('strong', {}, 'Sound. '), 'All replicas agree, and nothing is missing or duplicated.')
      : banner('bad', h('strong', {}, 'Not sound. '), 'Keep all existing backups until you know the cause.'),
    facts({ ...Object.fromEntries(entries), 'Unbalanced assets': unbalanced || undefined }),
    assets.length > 0 && h('div.figures', {}, table(assets, {
      'Asset': (it) => it.asset,
      'Minted': (it) => number(it.minted),
      'Burned': (it) => number(it.burned),
      'Held': (it) => number(it.held),
      'In flight': (it) => number(it.in_flight),
      'State': (it) => (it.balanced ? badge('Balanced', 'good') : badge('Unbalanced', 'bad')),
    })),
    when,
  ];
}

/** @type {(all: Backups['backups'], query: URLSearchParams) => Child} */
function list(all, query) {
  const from = Number(query.get('from')) || 0;
  return [
    table(all.slice(from, from + PAGE), {
      'Taken': (it) => time(it.taken_ms),
      'Number': (it) => it.number || undefined,
      'Files': ({ files }) => (files === 'intact_when_written' ? [badge('Intact', 'good'), hint(' when written')]
        : badge(words(files), TONES[files])),
      'Characters': (it) => (it.number ? number(it.characters) : undefined),
      'Size': (it) => (it.number ? `${bytes(it.bytes)} (${bytes(it.new_bytes)} new)` : undefined),
      'Destination': (it) => (it.number ? code(it.folder) : undefined),
    }, empty('No backups reported', 'Create one with ', code('marchland admin backup --out FOLDER'), '.')),
    pager(query, 'from', from + PAGE < all.length && from + PAGE),
    all.length > 0 && hint('These are recent reports, and nodes check only the scheduled destination. ',
      code('marchland admin backup check'), ' checks any.'),
  ];
}

/** @type {(operation: Operation | undefined) => Child} */
function unfinished(it) {
  if (it?.state !== 'running' && it?.state !== 'failed') return false;
  return banner(it.state === 'failed' ? 'bad' : 'warn',
    row(link(`#/operations/${it.id}`, `${words(it.kind)} by ${actor(it)}, ${ago(it.ordered_ms)}`), progress(it)));
}

/** @type {(view: View) => Child} */
export function backups({ query, operator }) {
  /** @type {[Live<Backups>, Live<Operation[]>]} */
  const [live, recent] = [watch('backups', 2000), watch('operations?count=25', 2000)];
  const runs = [...pendingOperations(25).data ?? [], ...recent.data ?? []];
  const [lastBackup, lastVerify] = ['backup', 'verify'].map((kind) => runs.find((it) => it.kind === kind));
  const ageMs = cluster().data?.backup_ms_ago;
  const actions = operator.gives_orders && live.data && [
    live.data.schedule && button('Back up now', backUp),
    !live.data.verifying && lastVerify?.state !== 'running' && button('Run verify', verify),
  ];
  return [heading('Backups', actions), shown(live, ({ backups, verified, schedule }) => [
    unfinished(lastBackup),
    unfinished(lastVerify),
    schedule?.failure && banner('bad', h('strong', {}, 'Backups are failing: '), prose(schedule.failure)),
    lost('Damaged backups: ', schedule?.checks?.damaged),
    lost('Vanished backups: ', schedule?.checks?.vanished),
    facts({
      'Last backup': ageMs === undefined ? '–' : ageMs === null ? 'None' : `${duration(ageMs)} ago`,
      'Last verify': verified ? ago(verified.at_ms) : 'None',
    }, 'tiles'),
    card('Reported backups', list(backups, query)),
    card('Schedule', described(schedule), schedule?.running && badge('Running…', 'warn')),
    card('Verify', result(verified)),
  ])];
}
