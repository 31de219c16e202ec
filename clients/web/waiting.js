// @ts-check
// The invitations or requests that wait for the player's answer, from both events and the server's list.
//
// The list alone is not enough. A world has none before `world upgrade`, and afterwards it lacks earlier entries.

const UNLISTED_MAX = 100;

/** @template Key, Value */
export class Waiting {
  /** @type {Map<Key, Value>} */
  #listed = new Map();
  /** @type {Map<Key, Value>} from events that no list has confirmed, oldest first */
  #unlisted = new Map();

  /** @returns {Map<Key, Value>} */
  get all() {
    return new Map([...this.#listed, ...this.#unlisted]);
  }

  /** @type {(key: Key, value: Value) => void} */
  add(key, value) {
    this.#unlisted.set(key, value);
    const [oldest] = this.#unlisted.keys();
    if (this.#unlisted.size > UNLISTED_MAX) this.#unlisted.delete(oldest);
  }

  /** @param {[Key, Value][]} entries - the server's list. An entry that it once had ends when it lacks it. */
  setList(entries) {
    this.#listed = new Map(entries);
    for (const [key] of entries) this.#unlisted.delete(key);
  }

  /** @param {Key} key */
  delete(key) {
    this.#listed.delete(key);
    this.#unlisted.delete(key);
  }
}
