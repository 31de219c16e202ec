// @ts-check
// One deal with a vendor: the items that the player has chosen, and the price that was shown.

import { brief, lotOf } from './economy-goods.js';

/** @import { Lot, VendorOffer } from './demo-types.js' */

/** @type {(lots: Lot[], asset: string) => Lot[]} */
const ofAsset = (lots, asset) => lots.filter((lot) => lot.asset === asset);

export class Deal {
  /** @type {Lot[]} the unique items to give up */
  chosen = [];
  /** Whether `takes` and `gives` are the totals for the chosen items. */
  isQuoted = false;
  /** @type {Map<string, number>} how many items of each unique asset the offer takes */
  #needed = new Map();
  #quotes = 0;

  /**
   * @param {import('./economy-goods.js').Goods} goods
   * @param {VendorOffer} offer
   * @param {bigint} times
   */
  constructor(goods, offer, times) {
    const total = (/** @type {Lot} */ { asset, count }) => lotOf(asset, count * times);
    this.goods = goods;
    this.order = { offer: offer.id, times };
    this.takes = offer.takes.map(total);
    this.gives = offer.gives.map(total);
    for (const { asset, count } of this.takes.filter((lot) => goods.isUnique(lot))) {
      this.#needed.set(asset, (this.#needed.get(asset) ?? 0) + Number(count));
    }
  }

  candidates = () => this.goods.held().filter(({ asset }) => this.#needed.has(asset));
  /** Whether the offer takes unique items, and the bag has enough of them. */
  hasChoice = () => this.#needed.size > 0 && this.missing(this.candidates()).length === 0;
  isChosen = (/** @type {Lot} */ lot) => this.chosen.some(({ item }) => item === lot.item);
  /** Equal totals have equal texts. */
  text = () => `${this.#sideText(this.gives)} for ${this.#sideText(this.takes)}`;

  /** The unique items that the offer takes in addition to these, as counts. */
  missing(lots = this.chosen) {
    const rest = Array.from(this.#needed, ([id, count]) => lotOf(id, BigInt(count - ofAsset(lots, id).length)));
    return rest.filter(({ count }) => count > 0n);
  }

  /** Chooses the items that have no alternative. */
  preselect() {
    const all = this.candidates();
    this.chosen = all.filter(({ asset }) => ofAsset(all, asset).length === this.#needed.get(asset));
  }

  /** @param {Lot} lot - if it is one too many, it replaces the earliest choice */
  toggle(lot) {
    const same = ofAsset(this.chosen, lot.asset);
    const without = (/** @type {Lot} */ other) => this.chosen.filter(({ item }) => item !== other.item);
    if (this.isChosen(lot)) this.chosen = without(lot);
    else this.chosen = [...(same.length === this.#needed.get(lot.asset) ? without(same[0]) : this.chosen), lot];
  }

  /** Asks for the price, once all items are chosen. */
  async quote() {
    const serial = ++this.#quotes;
    this.isQuoted = false;
    this.goods.changed();
    if (this.missing().length > 0) return;
    const quote = await this.goods.ask('vendor.quote', this.#request());
    if (serial !== this.#quotes) return;
    this.isQuoted = Boolean(quote);
    this.takes = quote?.takes ?? this.takes;
    this.gives = quote?.gives ?? this.gives;
    this.goods.changed();
  }

  /** Returns whether the deal was made. */
  accept() {
    const done = `You got ${this.#sideText(this.gives)}.`;
    const shown = { ...this.order, takes: this.takes.map(brief), gives: this.gives.map(brief), stock: undefined };
    return this.goods.act('vendor.accept', shown, done);
  }

  /** Sorted, because a quote may order its lots differently from the offer. */
  #sideText = (/** @type {Lot[]} */ lots) => lots.map((lot) => this.goods.text([lot])).sort().join(', ') || 'nothing';
  #request = () => ({ ...this.order, items: this.chosen.flatMap(({ item }) => item ?? []) });
}
