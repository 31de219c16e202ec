// @ts-check
// The data and binding of unique items, as plain text: from the bag's details, or else from `assets.describe`.

/** @import { GameTypes, Lot } from './demo-types.js' */
/** @import { Client } from './index.js' */

/** @type {(value: unknown) => string} */
function words(value) {
  if (typeof value === 'boolean') return value ? 'yes' : 'no';
  if (Array.isArray(value)) return value.map(words).join(', ');
  return value && typeof value === 'object' ? `(${fields(value).join(', ')})` : String(value ?? '');
}

/** @type {(data: unknown) => string[]} */
function fields(data) {
  if (typeof data !== 'object') return [words(data)];
  const filled = Object.entries(data ?? {}).filter(([, value]) => words(value));
  return filled.map(([name, value]) => `${name.replaceAll('_', ' ')}: ${words(value)}`);
}

export class ItemData {
  /** @type {Map<string, string>} JSON, which is empty while the request waits */
  #described = new Map();
  /** One request at a time: a long list would use up the rate limit, which also delays movement. */
  #queue = Promise.resolve();

  /**
   * @param {Client<GameTypes>} client
   * @param {() => void} arrived - called when missing data has arrived
   */
  constructor(client, arrived) {
    this.client = client;
    this.arrived = arrived;
  }

  /** @param {Lot} lot */
  text(lot) {
    const details = this.client.own.EconomyBagDetails?.items.find(({ item }) => item === lot.item);
    const json = details?.json || this.#describe(lot, details?.revision);
    return [...fields(JSON.parse(json || 'null')), ...(details?.is_bound ? ['bound to you'] : [])].join(' · ');
  }

  forget = () => this.#described.clear();

  /** @type {(lot: Lot, revision?: number) => string|undefined} */
  #describe(lot, revision) {
    const key = `${lot.asset} ${lot.item} ${revision} ${lot.data}`;
    if ((revision !== undefined || lot.data.length > 0) && !this.#described.has(key)) {
      this.#described.set(key, '');
      this.#queue = this.#queue.then(() => this.client.call('assets.describe', lot)).then(({ json }) => {
        this.#described.set(key, json);
        this.arrived();
      }, () => void this.#described.delete(key));
    }
    return this.#described.get(key);
  }
}
