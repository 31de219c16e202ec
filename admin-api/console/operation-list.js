// @ts-check
// Operations as the pages show them: their state, and a table of them.

import { order } from './dialog.js';
import { h } from './dom.js';
import { ago, time, words } from './format.js';
import { watch } from './live.js';
import { badge, button, hint, link, table, written } from './widgets.js';

export const isRunning = (/** @type {Operation} */ it) => ['preparing', 'handing_off', 'running'].includes(it.state);
export const isPending = (/** @type {Operation} */ it) => isRunning(it) || it.state === 'queued';

/** The certificate of `up` has an address instead of a person's name. */
export const actor = (/** @type {{ actor: string }} */ it) =>
  it.actor.replace(/^marchland:.*roles=([^&]*).*/, '$1 (unnamed)');

/** @type {(count: number) => import('./live.js').Live<Operation[]>} those that are running or queued */
export const pendingOperations = (count) => watch(`operations?pending=true&count=${count}`, 2000);

/** @type {(operation: Operation) => Child} */
export function progress(it) {
  const tone = isPending(it) ? 'warn' : it.state === 'done' ? 'good' : it.state === 'failed' ? 'bad' : '';
  return [badge(words(it.state), tone), it.note && hint(written(it.note))];
}

/** @type {(operation: Operation, operator: Operator) => Child} */
export function cancel({ id, kind, state, text }, operator) {
  const effect = `This stops "${text}", and undoes the steps that it has taken.`
    + (kind === 'nodes' ? ' A node that is still joining is removed from the world.' : '');
  const question = { title: `Cancel operation ${id}`, effect, verb: 'Cancel it', isDestructive: true };
  return operator.gives_orders && (state === 'preparing' || (state === 'handing_off' && kind === 'nodes'))
    && button('Cancel', () => order(question, () => ({ kind: 'cancel', id })), 'danger', question.title);
}

/** @type {(rows: Operation[], operator: Operator, otherwise?: Child) => Child} */
export const operationTable = (rows, operator, otherwise) => table(rows, {
  Change: (it) => h('span.long', {}, link(`#/operations/${it.id}`, `#${it.id}`), ' ', it.text),
  State: (it) => [progress(it), cancel(it, operator)],
  When: (it) => h('time', { title: time(it.ordered_ms) }, ago(it.ordered_ms)),
  By: actor,
  Reason: (it) => (it.reason_text ? written(it.reason_text) : undefined),
}, otherwise);
