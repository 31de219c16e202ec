// @ts-check
// The panel with tabs for friends, the party, the guild and the leaderboard. It knows nothing of the game.

import { button, element, fill, focusOpenTab, hint, make, tabs } from './ui.js';
import { explain } from './words.js';

/**
 * @typedef {Record<string, (typed: string) => unknown>} Buttons - by their labels; false means refused
 * @typedef {{ text: string, note?: string, key?: string, buttons?: Buttons }} Row - `key` tells equal texts apart
 * @typedef {{ rows: Row[], field?: string, buttons?: Buttons }} Sheet - `field` names what the buttons take
 */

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
    if (element('people').hidden) return;
    const load = ++this.#loads;
    /** @type {(error: Error) => Sheet} */
    const failure = (error) => ({ rows: [{ text: explain(error) }] });
    const { rows, field, buttons } = await this.#tabs[this.#tab]().catch(failure);
    // Replacing a button while it is pressed would swallow the click, so equal content stays in place.
    const content = JSON.stringify([this.#tab, rows, field, buttons], (_, it) => (it instanceof Function ? '' : it));
    if (load !== this.#loads || content === this.#shown) return;
    this.#shown = content;
    const items = rows.map(({ text, note = '', key = text, buttons }) =>
      make('li', {}, make('span', {}, text, hint(note)), ...this.#buttons(buttons, `${this.#tab} ${key}`)));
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
    fill(element('people-tabs'), ...tabs(Object.keys(this.#tabs), tab, (name) => this.#open(name)));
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
