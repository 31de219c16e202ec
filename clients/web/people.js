// @ts-check
// The panel with tabs for friends, the party, the guild and the leaderboard. It knows nothing of the game.

import { create } from './hud.js';

/**
 * @typedef {Record<string, (typed: string) => unknown>} Buttons - by their labels
 * @typedef {{ text: string, note?: string, key?: string, buttons?: Buttons }} Row - `key` tells equal texts apart
 * @typedef {{ rows: Row[], field?: string, buttons?: Buttons }} Sheet - `field` names what the buttons take
 */

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

export class People {
  #tabs;
  #tab;
  #field = /** @type {HTMLInputElement} */ (element('people-text'));
  /** Counts the loads, so that a slow one cannot replace a later one. */
  #loads = 0;
  #shown = '';

  /** @param {Record<string, () => Promise<Sheet>>} tabs - each fetches what it shows */
  constructor(tabs) {
    this.#tabs = tabs;
    this.#tab = Object.keys(tabs)[0];
    element('people-toggle').hidden = true;
    element('people-form').onsubmit = (event) => event.preventDefault();
    this.#setOpen(false);
  }

  /** Shows the button that opens the panel. */
  offer() {
    element('people-toggle').hidden = false;
  }

  toggle() {
    this.#setOpen(Boolean(element('people').hidden));
    this.refresh();
  }

  async refresh() {
    if (element('people').hidden) return;
    const load = ++this.#loads;
    /** @type {(error: Error) => Sheet} */
    const failure = (error) => ({ rows: [{ text: error.message }] });
    const { rows, field, buttons } = await this.#tabs[this.#tab]().catch(failure);
    // Replacing a button while it is pressed would swallow the click, so equal content stays in place.
    const content = JSON.stringify([this.#tab, rows, field, buttons], (_, it) => (it instanceof Function ? '' : it));
    if (load !== this.#loads || content === this.#shown) return;
    this.#shown = content;
    const tabs = Object.keys(this.#tabs).map((name) => {
      const [button] = this.#buttons({ [name]: () => (this.#tab = name) });
      return Object.assign(button, { ariaPressed: String(name === this.#tab) });
    });
    element('people-tabs').replaceChildren(...tabs);
    const items = rows.map(({ text, note = '', buttons }) =>
      create('li', create('span', text, create('small', note)), ...this.#buttons(buttons)));
    element('people-rows').replaceChildren(...items);
    element('people-form').hidden = field === undefined;
    this.#field.placeholder = this.#field.ariaLabel = field ?? '';
    // The field stays in place, or it would lose the focus while the player types.
    while (this.#field.nextSibling) this.#field.nextSibling.remove();
    this.#field.after(...this.#buttons(buttons, true));
  }

  /** @param {boolean} isOpen */
  #setOpen(isOpen) {
    element('people').hidden = !isOpen;
    element('people-toggle').ariaPressed = String(isOpen);
  }

  /** @param {Buttons} buttons */
  #buttons(buttons = {}, takesField = false) {
    return Object.entries(buttons).map(([label, press]) => {
      const button = create('button', label);
      button.addEventListener('click', async () => {
        const typed = this.#field.value.trim();
        if (takesField) this.#field.value = '';
        await press(typed);
        this.refresh();
      });
      return button;
    });
  }
}
