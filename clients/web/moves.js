// @ts-check
// The demo's sprint, dash and door. The client predicts their effects by itself.

import { Code, RefusedError } from './index.js';
import { element } from './ui.js';
import { explain } from './words.js';

/** @import { GameTypes } from './demo-types.js' */

const DOOR_REACH_M = 3.5;

export class Moves {
  #client;
  #page;

  /**
   * @param {import('./index.js').Client<GameTypes>} client
   * @param {import('./demo.js').Page} page
   */
  constructor(client, page) {
    this.#client = client;
    this.#page = page;
    const button = element('door');
    client.on('frame', () => {
      const { x, y } = client.serverPosition;
      const isNear = [...client.entities.values()].some(({ components, serverPosition: door }) =>
        components.Wall && Math.hypot(door.x - x, door.y - y) <= DOOR_REACH_M);
      button.toggleAttribute('hidden', !isNear);
    });
  }

  /** @param {'sprint'|'walk'|'dash'|'door'} name */
  async act(name) {
    try {
      if (name === 'door') await this.#client.call('door.toggle');
      else if (name === 'dash') await this.#client.call('move.dash');
      else await this.#client.call('move.sprint', { is_on: name === 'sprint' });
    } catch (error) {
      // A demo world without movement lacks these routes, and refuses them with another code.
      if (!(error instanceof RefusedError) || error.code !== Code.Refused) return;
      this.#page.notice(explain(error));
    }
  }
}
