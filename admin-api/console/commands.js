// @ts-check
// The game's own commands: those of regions, of services and of characters.

import { ApiError, call } from './api.js';
import { ask, reason } from './dialog.js';
import { h } from './dom.js';
import { count, words } from './format.js';
import { formOf } from './forms.js';
import { watch } from './live.js';
import { mayRun, runService } from './services.js';
import { badge, banner, button, card, empty, input, json, shown, table } from './widgets.js';

const RESULTS_MAX = 50;
const EFFECTS = {
  region_command: 'This runs in every region, or in the region or map that you name. It cannot be undone.',
  online_command: 'This runs on a character that is online. It cannot be undone.',
  character_command: 'This runs once on the character, now or when it next signs in. It cannot be undone.',
  service_command: 'This runs once in its service. Any change that it makes cannot be undone.',
  character_query: 'This only reads. For an offline character, the result is from when it left.',
};

/** @type {(command: Command) => keyof typeof EFFECTS} */
const kindOf = (it) => it.kind ?? (it.character ? 'online_command' : 'region_command');

/** @type {(body: object) => Promise<Child>} */
export async function callService(body) {
  const { status, result = null } = await runService(body);
  if (status === 'queued') return banner('warn', 'Queued until the character signs in.');
  return [banner('good', 'Done.'), result !== null && h('pre', {}, JSON.stringify(result, null, 2))];
}

/** @type {(body: object) => Promise<Child>} */
async function callRegions(body) {
  const isDone = (/** @type {{ outcome: string }} */ it) => it.outcome === 'done';
  /** @type {CallReport} */
  const { results } = await call('calls', body).catch((/** @type {ApiError} */ error) => {
    // A plain refusal would invite a repetition in the regions where it is done.
    if (error.body?.results?.some(isDone)) return error.body;
    throw error;
  });
  const done = results.filter(isDone);
  return [
    banner(done.length < results.length ? 'warn' : 'good',
      `Done in ${done.length} of ${count(results.length, 'region')}.`),
    table([...results.filter((it) => !isDone(it)), ...done].slice(0, RESULTS_MAX), {
      Region: (it) => it.region,
      Outcome: (it) => badge(words(it.outcome), isDone(it) ? 'good' : 'bad'),
      Result: (it) => it.error ?? json(it.result),
    }),
  ];
}

/** @param {Command} command */
function open(command) {
  const [{ name }, kind, { controls, read }] = [command, kindOf(command), formOf(command)];
  const target = {
    region_command: [input('Region (optional)', 'region', { type: 'number', min: 1 }), input('Map (optional)', 'map')],
    // The built-in commands for instances have one key.
    service_command: !name.startsWith('instance.') && input('Key', 'target', {}, "Such as a guild's or board's name."),
  }[String(kind)] ?? input('Character', 'target', { required: true });
  const isRead = kind === 'service_command' && command.role === 'viewer';
  ask({
    title: name,
    effect: isRead ? 'This only reads.' : EFFECTS[kind],
    verb: 'Run',
    showsResult: true,
    fields: [target, controls, kind !== 'character_query' && !isRead && reason()],
    async run(values, key) {
      const common = { arguments: read(values), reason: values.reason };
      if (command.kind) return callService({ ...common, name, kind, target: values.target ?? '', key });
      const place = { region: +values.region || undefined, map: values.map || undefined };
      return callRegions({ ...common, ...place, command: name, character: values.target });
    },
  });
}

/** @type {(operator: Operator) => Promise<Command[]>} */
async function list(operator) {
  /** @type {[Command[], Partial<CallReport> | false | undefined]} */
  const [services, report] = await Promise.all([
    call('game/calls'),
    operator.gives_orders && call('calls', {}).catch((/** @type {ApiError} */ error) => {
      // The game has no named commands.
      if (error.body?.results?.[0]?.outcome !== 'refused') throw error;
    }),
  ]);
  const listed = report && report.results?.[0]?.result;
  const byName = new Map([...(Array.isArray(listed) ? listed : []), ...services].map((it) => [it.name, it]));
  return [...byName.values()].sort((a, b) => a.name.localeCompare(b.name));
}

/** @type {(view: View) => Child} */
export const commands = ({ operator }) => card('Commands', shown(watch('commands', Infinity, () => list(operator)),
  (all) => table(all, {
    Command: (it) => h('strong', {}, it.name),
    Kind: (it) => words(kindOf(it).replace('online', 'character')),
    Arguments: (it) => Object.keys(it.arguments ?? {}).join(', ') || undefined,
    Actions: (it) => (mayRun(operator, it) ? button('Run', () => open(it), '', `Run ${it.name}`) : undefined),
  }, empty('No commands', 'Each admin command that a plugin registers gets a form here.'))));
