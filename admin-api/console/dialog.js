// @ts-check
// Every change goes through one dialog, which says what will happen before anything does.

import { ApiError, call, randomKey, ticket } from './api.js';
import { find, h, patch } from './dom.js';
import { capital, extent } from './format.js';
import { refresh } from './live.js';
import { banner, button, limited, link, prose, table, valuesOf } from './widgets.js';

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {Child} effect - what will happen
 * @property {string} verb - the text of the button
 * @property {Child} [fields]
 * @property {boolean} [isDestructive]
 * @property {(values: Values) => Promise<Child>} [preview] - must succeed before the change is offered
 * @property {(values: Values, key: string) => Promise<Child>} run - the same values get the same idempotency key
 * @property {boolean} [showsResult] - in the dialog, instead of a short notice
 */

const NOTICE_MS = 8000;
const TYPING_MS = 250;
const REASON_MAX_BYTES = 256;
const dialog = /** @type {HTMLDialogElement} */ (find('dialog'));
let noticeTimer = 0;

/** Leaves nothing of the question or its result in the page. */
export function dismiss() {
  dialog.close();
  dialog.replaceChildren();
}

/** @param {Child} content */
export function notify(content) {
  patch(find('#toast'), h('p', {}, content));
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => patch(find('#toast'), []), NOTICE_MS);
}

export const reason = (help = 'Recorded in the audit log.', maxBytes = REASON_MAX_BYTES) =>
  limited('Reason', 'reason', maxBytes, { required: true }, help);

export const optionalReason = () => limited('Reason (optional)', 'reason', REASON_MAX_BYTES);

const refusal = (/** @type {unknown} */ error) => banner('bad', prose(error instanceof Error ? error.message : ''));

/** @param {Question} question */
export function ask({ title, effect, verb, fields, isDestructive, preview, run, showsResult }) {
  const [previewed, failed] = [h('div.stack', { role: 'status' }), h('div.stack', { role: 'alert' })];
  const submit = /** @type {HTMLButtonElement} */ (h(`button.${isDestructive ? 'danger.' : ''}primary`, {}, verb));
  const head = h('h2', { id: 'question' }, title);
  const form = /** @type {HTMLFormElement} */ (h('form.stack', {}, head, h('p', {}, effect), previewed, fields, failed,
    h('div.row.pager', {}, button('Close', () => dialog.close()), submit)));
  const askedWith = ticket();
  let [key, timer, isRunning] = [randomKey(), 0, false];

  const check = (delayMs = 0) => {
    if (!preview || isRunning) return;
    submit.disabled = true;
    clearTimeout(timer);
    const own = timer = setTimeout(async () => {
      const [result] = await Promise.allSettled([preview(valuesOf(form))]);
      if (own !== timer) return;
      submit.disabled = result.status === 'rejected';
      patch(previewed, result.status === 'fulfilled' ? result.value
        : [refusal(result.reason), h('div.row', {}, button('Check again', () => check()))]);
    }, delayMs);
  };
  form.oninput = ({ target }) => {
    if (/** @type {HTMLInputElement} */ (target).name === 'reason') return;
    key = randomKey();
    check(TYPING_MS);
  };
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (isRunning) return;
    [isRunning, submit.disabled] = [true, true];
    try {
      const result = await run(valuesOf(form), key);
      // Another operator may have signed in since.
      if (ticket() !== askedWith) return;
      if (showsResult && form.isConnected && dialog.open) {
        form.replaceWith(h('div.stack', {}, head, result,
          h('div.row.pager', {}, button('Close', () => dialog.close()))));
        find('dialog .pager button').focus();
      } else {
        if (form.isConnected) dialog.close();
        notify(showsResult ? `${title} has finished.` : result);
      }
    } catch (error) {
      if (ticket() !== askedWith) return;
      const isUnknown = error instanceof ApiError && [0, 502, 503, 504].includes(error.status);
      // A service would answer the old key with the old refusal.
      if (!isUnknown) key = randomKey();
      const warning = isUnknown && banner('warn', 'It may still take effect. Check before you repeat it.');
      if (form.isConnected && dialog.open) patch(failed, [refusal(error), warning]);
      else notify([title, refusal(error), warning]);
      [isRunning, submit.disabled] = [false, false];
      check();
    }
    refresh();
  };
  dialog.replaceChildren(form);
  dialog.showModal();
  check();
}

/** @type {(grounds: Ground[], caption: string) => Child} */
function sketch(grounds, caption) {
  const [x, z] = [Math.min(...grounds.map((it) => it.min_x)), Math.min(...grounds.map((it) => it.min_z))];
  const [wide, deep] = [Math.max(...grounds.map((it) => it.max_x)) - x, Math.max(...grounds.map((it) => it.max_z)) - z];
  const shapes = grounds.map(({ region, min_x, min_z, max_x, max_z }) => [
    h('rect', { x: min_x, y: min_z, width: max_x - min_x, height: max_z - min_z }),
    h('text', { x: (min_x + max_x) / 2, y: (min_z + max_z) / 2, 'font-size': Math.max(wide / 2, deep) / 8 },
      region || 'new'),
  ]);
  const picture = h('svg', { viewBox: `${x} ${z} ${wide} ${deep}`, 'aria-hidden': 'true' }, shapes);
  return h('figure.sketch', {}, picture, h('figcaption', {}, caption));
}

/** @type {(operation: Operation) => Child} */
export const beforeAndAfter = ({ before, after }) => JSON.stringify(before) !== JSON.stringify(after) && [
  before.length > 0 && after.length > 0 && h('div.row', {}, sketch(before, 'Before'), sketch(after, 'After')),
  table(after, { Region: (it) => it.region || 'new', 'New area, in metres': extent }),
];

/**
 * Asks for an operation, with the result of its dry run.
 * @param {Omit<Question, 'run'>} question
 * @param {(values: Values) => object} change
 */
export function order(question, change) {
  /** @type {(body: object) => Promise<Operation>} */
  const post = (body) => call('operations', body);
  ask({
    ...question,
    fields: [question.fields, reason()],
    async preview(values) {
      const operation = await post({ change: change(values), dry_run: true });
      return [banner('', h('strong', {}, 'Dry run: '), operation.text), beforeAndAfter(operation)];
    },
    async run(values, key) {
      const { id, text } = await post({ change: change(values), key, reason: values.reason });
      return [`${capital(text)}: `, link(`#/operations/${id}`, `operation ${id}`)];
    },
  });
}
