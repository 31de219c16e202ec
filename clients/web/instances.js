// @ts-check
// The demo's cave, arena and house: their buttons, health bars and messages. `play.js` changes the map.

import { KIND } from './draw.js';
import { Code, RefusedError } from './index.js';
import { element } from './ui.js';
import { explain } from './words.js';

/** @import { FightState, GameTypes, MatchState } from './demo-types.js' */

const BOSS_NAME = 'Cave beast';
const BOSS_SIZE = 2;
/** @type {Record<MatchState, string>} */
const MATCH_NEWS = {
  Queued: 'Waiting for an opponent.', Cancelled: 'The duel is cancelled.', Found: 'An opponent was found.',
};
/** @type {FightState} */
const NO_FIGHT = { fighters: [], outcome: '' };

export class Instances {
  #client;
  #page;
  #isAvailable = false;
  #isQueued = false;
  #fight = NO_FIGHT;
  #fightEvents = 0;
  #matchEvents = 0;

  /**
   * @param {import('./index.js').Client<GameTypes>} client
   * @param {import('./demo.js').Page} page
   */
  constructor(client, page) {
    this.#client = client;
    this.#page = page;
    client.on('resync', () => Promise.all([this.#refresh(), this.#findTicket()]));
    client.on('instance', (instance) => {
      this.#fight = NO_FIGHT;
      // `MatchChanged` can be lost.
      if (instance?.template === 'arena') this.#isQueued = false;
      this.#showButtons();
      if (instance) this.#refresh();
    });
    client.onEvent('FightState', (fight) => {
      this.#fightEvents++;
      this.#showFight(fight);
    });
    client.onEvent('FightNews', ({ text }) => page.hud.outage(text));
    client.onEvent('EntryRefused', ({ reason }) => page.hud.line('', `You cannot enter: ${reason}.`));
    client.onEvent('MatchChanged', ({ state }) => {
      this.#matchEvents++;
      this.#isQueued = state === 'Queued';
      this.#showButtons();
      page.hud.news(MATCH_NEWS[state]);
    });
    this.#showButtons();
  }

  /** @param {'cave'|'duel'|'house'|'strike'|'leaveInstance'} name */
  async act(name) {
    if (!this.#isAvailable) return;
    try {
      await this.#call(name);
    } catch (error) {
      this.#page.notice(explain(error));
    }
  }

  /**
   * How a fighter is drawn.
   * @param {{ id: bigint|undefined, kind?: number, name?: string }} who - an entity, or the client itself
   */
  look({ id, kind, name }) {
    const fighter = this.#fight.fighters.find(({ entity }) => entity === id);
    const size = kind === KIND.animal && name === BOSS_NAME ? BOSS_SIZE : 1;
    return { size, bars: fighter ? [fighter.health / fighter.health_max] : [] };
  }

  /** @param {Parameters<Instances['act']>[0]} name */
  #call(name) {
    const client = this.#client;
    switch (name) {
      case 'cave':
        return client.call('cave.enter', { level: 1 });
      case 'house':
        return client.call('house.enter');
      case 'strike':
        return client.call('fight.strike');
      case 'leaveInstance':
        return client.call('instance.leave');
      case 'duel':
        if (!this.#isQueued) return client.call('match.join', { queue: 'duel' });
        // `MatchChanged` can be lost, so the button does not wait for it.
        this.#isQueued = false;
        this.#showButtons();
        return client.call('match.cancel');
    }
  }

  /** The demo publishes no schema, so only a call shows whether a world has these routes. */
  async #refresh() {
    try {
      const events = this.#fightEvents;
      const fight = await this.#client.call('fight.show');
      // This continues only after the reply's whole frame, which may have had a newer state.
      if (events === this.#fightEvents) this.#showFight(fight);
      this.#isAvailable = true;
    } catch (error) {
      if (error instanceof RefusedError && error.code === Code.UnknownAction) this.#isAvailable = false;
    }
    this.#showButtons();
  }

  /** A ticket outlasts a reload of the page. */
  async #findTicket() {
    const events = this.#matchEvents;
    const status = await this.#client.call('match.status').catch(() => undefined);
    if (!status || events !== this.#matchEvents) return;
    this.#isQueued = status.queue !== '';
    if (this.#isQueued) this.#page.hud.news(MATCH_NEWS.Queued, true);
    this.#showButtons();
  }

  /** @param {FightState} fight */
  #showFight(fight) {
    if (!this.#client.currentInstance) return;
    if (fight.outcome && fight.outcome !== this.#fight.outcome) {
      this.#page.hud.outage(fight.outcome);
      // The boss leaves ore in the bag.
      this.#page.refresh();
    }
    this.#fight = fight;
    this.#showButtons();
  }

  #showButtons() {
    const instance = this.#client.currentInstance;
    element('instances').hidden = !this.#isAvailable;
    element('cave').hidden = element('house').hidden = instance !== null;
    element('duel').hidden = instance !== null && !this.#isQueued;
    element('duel').textContent = this.#isQueued ? 'Cancel duel' : 'Duel';
    element('strike').hidden = this.#fight.fighters.length === 0 || this.#fight.outcome !== '';
    element('instance-leave').hidden = instance === null;
    element('instance-leave').textContent = `Leave ${instance?.template ?? ''}`;
  }
}
