// @ts-check
// Calls to the game's services. A game has only those of its plugins, so a page checks the list before it offers one.

import { ApiError, call, randomKey } from './api.js';
import { ask, reason } from './dialog.js';
import { watch } from './live.js';
import { button } from './widgets.js';

/** @import { Live } from './live.js' */
/** @typedef {{ name: string, target: string, arguments?: object }} ServiceCall */

/** About 3,000 lots. A market's key can have far more. */
const PAGES_MAX = 40;

/** @type {() => Live<Command[]>} */
export const calls = () => watch('game/calls', 60_000);

/** @type {(operator: Operator, command: Command) => boolean} */
export const mayRun = (operator, { kind, role }) => operator.gives_orders || kind === 'character_query'
  || role === 'viewer' || (role === 'game_master' && operator.moderates);

/** @type {(operator: Operator, name: string) => boolean} */
export const offers = (operator, name) => calls().data?.some((it) => it.name === name && mayRun(operator, it)) ?? false;

/** @type {<T>(body: object) => Promise<{ status: string, result: T }>} */
export async function runService(body) {
  const reply = await call('game/calls', { kind: 'service_command', ...body });
  if (reply.status === 'running') throw new ApiError('the call has not finished yet', 504);
  return reply;
}

/**
 * Every call is a commit, and a game master's is also audited, so this does not refresh by itself.
 * @template T
 * @param {ServiceCall} request
 * @returns {Live<T>}
 */
export const read = (request) => watch(JSON.stringify(request), Infinity,
  async () => /** @type {T} */ ((await runService({ ...request, key: randomKey() })).result));

/**
 * Reads the pages of a list, up to a limit.
 * @template {{ next?: unknown }} T
 * @param {ServiceCall} request
 * @param {string} [cursor] - the argument that takes the last page's `next`
 * @returns {Promise<T[]>}
 */
export async function readPages(request, cursor = 'from') {
  /** @type {T[]} */
  const all = [];
  do {
    const values = { ...request.arguments, [cursor]: all.at(-1)?.next };
    all.push(/** @type {T} */ ((await runService({ ...request, arguments: values, key: randomKey() })).result));
  } while (all.at(-1)?.next && all.length < PAGES_MAX);
  return all;
}

/**
 * A button for a change, if the game has it and the role allows it. The question's fields become further arguments.
 * @param {Operator} operator
 * @param {ServiceCall} request
 * @param {Omit<import('./dialog.js').Question, 'run'>} question
 * @param {(values: Values) => void} [afterwards]
 */
export const change = (operator, request, question, afterwards) => offers(operator, request.name)
  && button(question.verb, () => ask({
    ...question,
    fields: [question.fields, reason()],
    async run({ reason, ...values }, key) {
      await runService({ ...request, arguments: { ...request.arguments, ...values }, reason, key });
      afterwards?.(values);
      return `${question.title}: done.`;
    },
  }), question.isDestructive ? 'danger' : '', question.title);
