// @ts-check
// The controls that all panels share. Strings always become text nodes, never HTML.

import { hold } from './buttons.js';

/** @typedef {Node|string|false|undefined} Child */

export const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @type {(parent: Element, ...children: Child[]) => void} */
export const fill = (parent, ...children) => parent.replaceChildren(...children.flatMap((child) => child || []));

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {Child[]} children
 */
export function make(tag, properties = {}, ...children) {
  const made = document.createElement(tag);
  fill(made, ...children);
  Object.assign(made, properties);
  return made;
}

export const column = (/** @type {Child[]} */ ...children) => make('div', { className: 'column' }, ...children);
export const line = (/** @type {Child[]} */ ...children) => make('div', { className: 'line' }, ...children);
export const heading = (/** @type {string} */ text) => make('h2', {}, text);
export const hint = (/** @type {string} */ text) => make('small', {}, text);
/** @type {(text: string, field: HTMLElement) => HTMLElement} */
export const labelled = (text, field) => make('label', {}, hint(text), Object.assign(field, { ariaLabel: text }));

/** @type {(picture: Child, text: string, detail: string, ...buttons: Child[]) => HTMLElement} */
export const row = (picture, text, detail, ...buttons) =>
  make('div', { className: 'line card' }, picture, make('p', {}, text, hint(detail)), ...buttons);

/**
 * @param {string} text
 * @param {() => unknown} press - if it returns a promise, the button ignores presses until that has settled
 * @param {unknown} key - names the row. With the text, it identifies the button across redraws.
 */
export function button(text, press, key = '') {
  const made = make('button', { name: `${text} ${key}` }, text);
  made.onclick = () => hold(made, press());
  return made;
}

/** @type {(names: string[], chosen: string, choose: (name: string) => unknown) => HTMLElement[]} */
export const tabs = (names, chosen, choose) =>
  names.map((name) => Object.assign(button(name, () => choose(name), 'tab'), { ariaPressed: String(name === chosen) }));

/** @type {(parent: Element) => void} */
export const focusOpenTab = (parent) =>
  [...parent.querySelectorAll('button')].find((tab) => tab.ariaPressed === 'true')?.focus();

/**
 * Asks before an action that cannot be undone. Cancel has the focus, so a second Enter is harmless.
 * @type {(question: string, verb: string) => Promise<boolean>}
 */
export function confirm(question, verb) {
  const dialog = make('dialog', { className: 'panel', ariaLabel: question });
  const yes = Object.assign(button(verb, () => dialog.close('yes'), question), { className: 'primary' });
  const no = Object.assign(button('Cancel', () => dialog.close(), question), { autofocus: true });
  fill(dialog, make('p', {}, question), line(yes, no));
  // The game's keys must not act behind the question.
  dialog.onkeydown = (event) => event.stopPropagation();
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = () => {
      dialog.remove();
      resolve(dialog.returnValue === 'yes');
    };
  });
}
