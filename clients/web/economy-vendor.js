// @ts-check
// The deals that are open where the character stands.

import { CURRENCY, iconOf } from './economy-goods.js';
import { button, column, fill, labelled, line, number, pager, row } from './economy-ui.js';

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function vendorPanel(goods) {
  const [count, list] = [number(), column()];
  const pages = pager(goods, '', (from) =>
    goods.ask('vendor.offers', { from }).then((it) => it && [it.offers, it.next]));
  count.oninput = goods.changed;

  /** @param {import('./demo-types.js').VendorOffer} offer */
  function offerRow({ id, takes, gives }) {
    const times = BigInt(count.value);
    const [cost, gain] = [takes, gives]
      .map((lots) => goods.text(lots.map((it) => ({ ...it, count: it.count * times }))));
    const deal = () => goods.act('vendor.deal', { offer: id, times, items: [] }, `You got ${gain}.`);
    if (gives[0].asset === CURRENCY) return row(iconOf(takes[0]), cost, `for ${gain}`, button('Sell', deal, id));
    return row(iconOf(gives[0]), gain, `for ${cost}`, button(takes[0].asset === CURRENCY ? 'Buy' : 'Craft', deal, id));
  }

  const draw = () => fill(list, pages.buttons(), ...(pages.entries ?? []).map(offerRow));
  return { root: column(line(labelled('Count', count)), list), draw, load: () => pages.load(['']) };
}
