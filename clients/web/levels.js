// @ts-check
// Finds the level that the server names: among the game's own files, in the server's message, or on its HTTP port.

import { levelIdOf, readLevel } from './level-file.js';
import { fetchLevel } from './sign-in.js';

/** A player often returns to a map, but a large level takes tens of megabytes. */
const KEPT_MAX = 3;

export class Levels {
  #own;
  #options;
  /** @type {import('./level-file.js').Level[]} the most recently used first */
  #kept = [];

  /** @param {import('./index.js').ClientOptions} options */
  constructor(options) {
    const files = (options.levels ?? []).map((file) => (ArrayBuffer.isView(file) ? file : new Uint8Array(file)));
    this.#own = new Map(files.map((file) => [levelIdOf(file), file]));
    this.#options = options;
  }

  /**
   * `mismatch` explains why the game probably draws another level than the server runs, or why there is no `level`.
   * @param {import('./codec.js').client_Walls} walls
   */
  async find({ level_id: id, level: sent }) {
    const [url, problems] = [this.#options.url, /** @type {string[]} */ ([])];
    let level = this.#kept.find((it) => it.id === id);
    for (const source of [() => this.#own.get(id), () => sent.length > 0 && sent, () => url && fetchLevel(url, id)]) {
      try {
        const file = !level && (await source());
        if (file && levelIdOf(file) !== id) throw new Error(`the file has the id ${levelIdOf(file)}`);
        if (file) level = await readLevel(file);
      } catch (error) {
        problems.push(/** @type {Error} */ (error).message);
      }
    }
    if (level) this.#kept = [...new Set([level, ...this.#kept])].slice(0, KEPT_MAX);
    // The server makes a side view's file itself.
    const isExpected = !level || (this.#own.size > 0 && !level.isSideView);
    if (isExpected && !this.#own.has(id)) problems.push('it is not in the option levels');
    if (!level) problems.push('movement is not predicted');
    return { level, mismatch: problems.length > 0 && `the server's level ${id}: ${problems.join('; ')}` };
  }
}
