// @ts-check
// The panel with tabs for friends, the party, the guild and the leaderboard. It knows nothing of the game.

import { oneAtATime } from './loader.js';
import { button, element, fill, focusOpenTab, hint, line, make, tabs } from './ui.js';
import { explain } from './words.js';

/**
 * @typedef {Record<string, (typed: string) => unknown>} Buttons - by their labels; false means refused
 * @typedef {{ text: string, note?: string, key?: string, buttons?: Buttons }} Row - `key` tells equal texts apart
 * @typedef {{ rows: Row[], field?: string, buttons?: Buttons }} Sheet - `field` names what the buttons take
 */

export class People {
  /** @type {Record<string, () => Promise<void>>} by tab, so that a service that does not answer blocks only its own */
  #loaders = {};
  #tab;
  #field = /** @type {HTMLInputElement} */ (element('people-text'));
  #shown = '';

  /** @param {Record<string, () => Promise<Sheet>>} tabs - each fetches what it shows */
  constructor(tabs) {
    for (const [tab, fetch] of Object.entries(tabs)) this.#loaders[tab] = oneAtATime(() => this.#load(tab, fetch));
    this.#tab = Object.keys(tabs)[0];
    element('people-form').onsubmit = (event) => event.preventDefault();
  }

  /** Shows the button that opens the panel. */
  offer() {
    element('people-toggle').hidden = false;
  }

  toggle(isOpen = Boolean(element('people').hidden)) {
    if (isOpen !== element('people').hidden) return;
    element('people').hidden = !isOpen;
    element('people-toggle').ariaPressed = String(isOpen);
    if (!isOpen) return;
    this.#open(this.#tab);
    focusOpenTab(element('people-tabs'));
  }

  async refresh() {
    if (!element('people').hidden) await this.#loaders[this.#tab]();
  }

  /** @type {(tab: string, fetch: () => Promise<Sheet>) => Promise<void>} */
  async #load(tab, fetch) {
    const sheet = await fetch().catch((error) => ({ rows: [{ text: explain(error) }] }));
    if (tab === this.#tab) this.#show(sheet);
  }

  /** @param {Sheet} sheet */
  #show({ rows, field, buttons }) {
    // Equal content stays in place, with any text that the player has selected.
    const content = JSON.stringify([this.#tab, rows, field, buttons], (_, it) => (it instanceof Function ? '' : it));
    if (content === this.#shown) return;
    this.#shown = content;
    const items = rows.map(({ text, note = '', key = text, buttons }) =>
      make('li', {}, make('span', {}, text, hint(note)), line(...this.#buttons(buttons, `${this.#tab} ${key}`))));
    fill(element('people-rows'), ...items);
    element('people-form').hidden = field === undefined;
    this.#field.placeholder = this.#field.ariaLabel = field ?? '';
    // The field stays in place, or it would lose the focus while the player types.
    while (this.#field.nextSibling) this.#field.nextSibling.remove();
    this.#field.after(...this.#buttons(buttons, this.#tab, true));
  }

  /** @param {string} tab */
  #open(tab) {
    this.#tab = tab;
    fill(element('people-tabs'), ...tabs(Object.keys(this.#loaders), tab, (name) => this.#open(name)));
    // Until the reply, the other tab's buttons would pass for this one's.
    this.#show({ rows: [] });
    this.refresh();
  }

  /** @type {(buttons: Buttons|undefined, key: string, takesField?: boolean) => HTMLElement[]} */
  #buttons(buttons = {}, key, takesField = false) {
    return Object.entries(buttons).map(([label, press]) => button(label, async () => {
      const typed = this.#field.value;
      const isDone = (await press(typed.trim())) !== false;
      // A refused text stays for correction, and so does one that the player has begun meanwhile.
      if (takesField && isDone && this.#field.value === typed) this.#field.value = '';
      await this.refresh();
    }, key));
  }
}
