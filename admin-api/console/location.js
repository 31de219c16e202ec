// @ts-check
// The state of every view is in the fragment of its URL: `#/page/id?query`.

import { redraw } from './dom.js';

/** @typedef {Record<string, string | number | undefined>} Changes - an empty value removes the parameter */

export function here() {
  const [, path = '', query] = /^#\/([^?]*)\??(.*)/.exec(location.hash) ?? [];
  const [page, id] = path.split('/');
  return { path, page: page || 'overview', id, query: new URLSearchParams(query) };
}

/** @type {(changes: Changes) => string} a link to this view with other parameters */
export function changed(changes) {
  const { path, query } = here();
  for (const [name, value] of Object.entries(changes)) {
    if (value) query.set(name, String(value));
    else query.delete(name);
  }
  return `#/${path}${query.size ? '?' : ''}${query}`;
}

/** @type {(changes: Changes) => void} */
export const go = (changes) => location.assign(changed(changes));

/** @type {(changes: Changes) => void} the same without an entry in the browser's history */
export function replace(changes) {
  history.replaceState(null, '', changed(changes));
  redraw();
}
