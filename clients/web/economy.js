// @ts-check
// The window with the demo's bag, vendor, trade, mail and market: an example of a client for the economy's plugins.

import { bagPanel } from './economy-bag.js';
import { CURRENCY, Goods, iconOf, lotOf } from './economy-goods.js';
import { mailPanel } from './economy-mail.js';
import { marketPanel } from './economy-market.js';
import { tradePanel } from './economy-trade.js';
import { vendorPanel } from './economy-vendor.js';
import { button, element, fill, focusOpenTab, heading, line, make, tabs } from './ui.js';

const SURVEY_MS = 1000;

export class Economy {
  #goods;
  /** @type {Record<string, import('./economy-ui.js').Panel>} */
  #panels;
  #root = element('economy');
  #tabs = make('nav', { className: 'line' });
  #body = make('div', { className: 'body' });
  #wallet = line();
  #status = make('p', { role: 'status' });
  #tab = 'Bag';
  #nearby = '';
  #hasClaimed = false;

  /**
   * @param {Goods['client']} client
   * @param {import('./demo.js').Page} page
   */
  constructor(client, page) {
    const report = (/** @type {string} */ text, isRefusal = false) => {
      Object.assign(this.#status, { textContent: text, className: isRefusal ? 'refusal' : '' });
      if (this.#root.hidden && text) page.notice(text);
    };
    const goods = (this.#goods = new Goods(client, () => this.#draw(), report, (text, isReminder) => {
      if (!page.hud.news(text, isReminder)) return;
      report(text);
      this.#draw();
    }));
    this.#panels = {
      Bag: bagPanel(goods), Vendor: vendorPanel(goods), Trade: tradePanel(goods), Mail: mailPanel(goods),
      Market: marketPanel(goods),
    };
    const close = button('Close', () => this.toggle(false));
    fill(this.#root, this.#tabs, this.#body, make('footer', { className: 'line' }, this.#wallet, this.#status, close));
    client.on('own', ({ Bag }) => {
      // Only a world with the economy sends a bag.
      if (Bag && element('economy-toggle').hidden) this.#catchUp();
      element('economy-toggle').hidden = !Bag;
      this.#draw();
    });
    client.onOwn('Bag', page.refresh);
    client.on('resync', () => {
      if (client.own.Bag) this.#catchUp();
      if (!this.#root.hidden) this.#panels[this.#tab].load?.();
    });
    client.on('content', () => {
      if (element('economy-toggle').hidden) return;
      goods.loadAssets();
      if (!this.#root.hidden) this.#panels[this.#tab].load?.();
    });
    const timer = setInterval(() => this.#root.hidden || this.#nearby === this.#survey() || this.#draw(), SURVEY_MS);
    client.on('end', () => {
      clearInterval(timer);
      element('economy-toggle').hidden = true;
      this.toggle(false);
    });
  }

  toggle(isOpen = this.#root.hidden && !element('economy-toggle').hidden) {
    if (isOpen !== this.#root.hidden) return;
    this.#root.hidden = !isOpen;
    element('economy-toggle').ariaPressed = String(isOpen);
    if (!isOpen) return element('view').focus();
    // It is refused if the character got its kit in an earlier session.
    if (!this.#hasClaimed) this.#goods.client.call('kit.claim').catch(() => {});
    this.#hasClaimed = true;
    this.#goods.data.forget();
    this.#open(this.#tab);
    focusOpenTab(this.#tabs);
  }

  /** Returns false if the world has no economy. */
  openBag() {
    if (element('economy-toggle').hidden) return false;
    this.#tab = 'Bag';
    this.toggle(true);
    return true;
  }

  /** Returns whether a pile is within reach. */
  pickUp() {
    const isNear = this.#goods.piles().length > 0;
    if (isNear) this.#goods.act('bag.pick_up', { pile: undefined, lots: [] }, 'You picked up the goods.');
    return isNear;
  }

  async #catchUp() {
    // The announcements name assets.
    await this.#goods.loadAssets();
    for (const panel of Object.values(this.#panels)) panel.catchUp?.();
  }

  /** @param {string} tab */
  #open(tab) {
    this.#tab = tab;
    this.#goods.report('');
    fill(this.#body, this.#panels[tab].root);
    this.#body.scrollTop = 0;
    this.#draw();
    this.#panels[tab].load?.();
  }

  /** The entities that the open panel lists. */
  #survey() {
    const listsPlayers = this.#tab === 'Trade' && !this.#goods.client.own.Trading;
    const listed = listsPlayers ? this.#goods.players() : this.#tab === 'Bag' ? this.#goods.piles() : [];
    return listed.map(({ id, look }) => `${id} ${look}`).join();
  }

  #draw() {
    if (this.#root.hidden) return;
    const coins = lotOf(CURRENCY, this.#goods.client.own.Wallet?.amounts.get(CURRENCY) ?? 0n);
    fill(this.#wallet, iconOf(coins), heading(this.#goods.text([coins])));
    fill(this.#tabs, ...tabs(Object.keys(this.#panels), this.#tab, (tab) => this.#open(tab)));
    this.#panels[this.#tab].draw();
    this.#nearby = this.#survey();
  }
}
