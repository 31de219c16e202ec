// @ts-check
// A game master's requests. Every lookup is in the audit log, so none is repeated by itself.

import { call } from './api.js';
import { watch } from './live.js';

/** The page is read again after an action, which takes a few ticks to reach the character's region. */
const TAKES_EFFECT_MS = 700;

/** @type {<T>(action: object) => import('./live.js').Live<T>} */
export const lookUp = (action) => watch(JSON.stringify(action), Infinity, () => call('moderation', action));

/** @type {(action: object, done: string) => Promise<string>} */
export const act = async (action, done) => {
  /** @type {{ warning?: string | null }} */
  const { warning } = await call('moderation', action);
  await new Promise((resolve) => setTimeout(resolve, TAKES_EFFECT_MS));
  return warning ? `${done} Warning: ${warning}.` : done;
};
