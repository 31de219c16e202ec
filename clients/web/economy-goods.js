// @ts-check
// What the economy's panels share: the assets, the character's goods, and calls that report their refusals.

import { frontier } from './codec.js';
import { KIND } from './draw.js';
import { ItemData } from './economy-data.js';
import { icon } from './sprites.js';
import { explain } from './words.js';

/** @import { Asset, Components, GameTypes, Lot } from './demo-types.js' */
/** @import { Client, Entity } from './index.js' */
/** @typedef {GameTypes['routes']} Routes */

export const CURRENCY = 'coin';
const PICK_UP_REACH_M = 3;
const TRADE_REACH_M = 20;
/** By frame of the sprite `goods`. Its last frame stands for any other asset. */
const PICTURED = 'copper silver gold crystal berries mushrooms firewood pickaxe hat coin plank bread torch'.split(' ');

/** @type {(entity: Entity) => boolean} villagers are characters too, but have a form */
export const isPlayer = ({ kind, look }) => kind === KIND.character && !frontier.Look.decode(look).form;
export const frameOf = (asset = '') => (PICTURED.includes(asset) ? PICTURED.indexOf(asset) : PICTURED.length);
export const iconOf = (/** @type {Lot} */ { asset }) => icon('goods', frameOf(asset));
/** @type {(asset: string, count: bigint, item?: bigint) => Lot} */
export const lotOf = (asset, count, item) => ({ asset, count, item, kind: 0, data: new Uint8Array() });
/** Without an item's data, which could make a request too large. */
export const brief = (/** @type {Lot} */ { asset, count, item }) => lotOf(asset, count, item);

export class Goods {
  /** @type {Map<string, Asset>} */
  assets = new Map();

  /**
   * @param {Client<GameTypes>} client
   * @param {() => void} changed - draws the open panel again
   * @param {(text: string, isRefusal?: boolean) => void} report - shows the result of an action
   * @param {(text: string, isReminder?: boolean) => void} news - shows an event, even while the panels are closed
   */
  constructor(client, changed, report, news) {
    this.client = client;
    this.changed = changed;
    this.report = report;
    this.news = news;
    this.data = new ItemData(client, changed);
  }

  /**
   * Returns undefined after a refusal.
   * @type {<R extends keyof Routes>(route: R, request?: Routes[R]['request']) => Promise<Routes[R]['reply']|undefined>}
   */
  ask = (route, request) =>
    this.client.call(route, request).catch((error) => {
      this.report(explain(error), true);
      return undefined;
    });

  /**
   * Returns whether the action was applied. A button must return this promise, so that it is held until the reply.
   * @type {<R extends keyof Routes>(route: R, request?: Routes[R]['request'], done?: string) => Promise<boolean>}
   */
  act = async (route, request, done) => {
    this.report('');
    const isDone = Boolean(await this.ask(route, request));
    if (isDone && done) this.report(done);
    return isDone;
  };

  async loadAssets(from = '') {
    const page = await this.ask('assets.list', { text: '', from });
    if (page && !from) this.assets.clear();
    for (const asset of page?.assets ?? []) this.assets.set(asset.id, asset);
    if (page?.next) await this.loadAssets(page.next);
    else this.changed();
  }

  name = (/** @type {string} */ asset) => this.assets.get(asset)?.name ?? asset;
  money = (/** @type {bigint} */ count) => this.text([lotOf(CURRENCY, count)]);
  text = (/** @type {Lot[]} */ lots) =>
    lots.map(({ asset, count, item }) => this.name(asset) + (item === undefined ? ` ×${count}` : '')).join(', ');
  /** Like `text`, with the items' data. */
  fullText = (/** @type {Lot[]} */ lots) =>
    lots.map((lot) => [this.text([lot]), this.data.text(lot)].filter(Boolean).join(' · ')).join(', ');
  isUnique = (/** @type {Lot} */ { asset }) => this.assets.get(asset)?.form === 'Unique';

  /** All amounts, and the unique items that are in a slot. */
  held() {
    const { Wallet, Bag } = this.client.own;
    const items = [...(Bag?.slots.values() ?? [])].filter(({ item }) => item !== undefined);
    return [...Array.from(Wallet?.amounts ?? [], ([asset, count]) => lotOf(asset, count)), ...items];
  }

  piles = () => this.#within(PICK_UP_REACH_M).filter(({ components }) => components.Pile);
  players = () => this.#within(TRADE_REACH_M).filter(isPlayer);

  /** @type {(reachM: number) => Entity<Components>[]} */
  #within(reachM) {
    const { entities, serverPosition: { x, y } } = this.client;
    return [...entities.values()].filter(({ serverPosition: at }) => Math.hypot(at.x - x, at.y - y) <= reachM);
  }
}
