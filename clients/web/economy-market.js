// @ts-check
// The market: other players' listings, and the character's own.

import { CURRENCY, iconOf } from './economy-goods.js';
import { button, column, fill, hint, labelled, line, number, pager, picker, row, tabs } from './economy-ui.js';
import { waresView } from './economy-wares.js';

/** @import { MarketListing } from './demo-types.js' */

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function marketPanel(goods) {
  const [wanted, price, pick] = [number(), number(''), picker(goods)];
  const [views, list] = [line(), column()];
  const fees = hint('');
  const wares = waresView(goods, showAsset);
  /** The asset whose listings are showing. It is empty while the player browses. */
  let asset = '';
  // The server refuses a listing if the fees are not those that it last showed.
  const loadFees = () => goods.ask('market.terms').then((terms) => {
    if (terms) fees.textContent = `Fees: ${goods.text([terms.listing_fee])} to list, ${terms.fee_percent}% of a sale.`;
  });
  const found = pager(goods, '', (from) => goods
    .ask('market.search', { asset, price_max: undefined, from })
    .then((page) => page && [page.listings, page.next]));
  const mine = pager(goods, '', () => goods.ask('market.mine').then((page) => page && [page.listings, '']));
  const loadList = () => (selling.hidden ? (asset ? found : wares) : mine).load();
  const refresh = button('Refresh', () => found.load(['']));
  const buying = line(button('Back', () => showAsset('')), labelled('Count', wanted), refresh);
  const selling = line(...pick.fields, labelled('Price each', price), pick.button('Sell', (lot) =>
    goods.act('market.sell', { lot, price: BigInt(price.value) }, `You listed ${goods.text([lot])}.`).then(load)));
  selling.hidden = true;
  wanted.oninput = goods.changed;
  goods.client.onEvent('MarketSold', ({ lot, proceeds }) => {
    goods.news(`You sold ${goods.text([lot])} for ${goods.money(proceeds)}.`);
    if (views.checkVisibility()) loadList();
  });

  function load() {
    loadList();
    if (!selling.hidden) loadFees();
  }

  /** @param {string} id */
  function showAsset(id) {
    asset = id;
    found.clear();
    goods.changed();
    load();
  }

  /** @param {MarketListing} listing */
  function listingRow({ id, lot, price }) {
    const count = BigInt(wanted.value) < lot.count ? BigInt(wanted.value) : lot.count;
    const buy = () => goods.act('market.buy', { listing: id, count }, `You bought ${goods.text([{ ...lot, count }])}.`);
    const cancel = () => goods.act('market.cancel', { listing: id });
    const [label, act] = selling.hidden ? [`Buy ${count} for ${count * price}`, buy] : ['Cancel', cancel];
    return row(iconOf(lot), goods.fullText([lot]), `${goods.money(price)} each`,
      button(label, () => act().then(load), id));
  }

  function draw() {
    fill(views, ...tabs(['Browse', 'My listings'], selling.hidden ? 'Browse' : 'My listings', (view) => {
      selling.hidden = view === 'Browse';
      showAsset('');
    }));
    fees.hidden = selling.hidden;
    buying.hidden = !asset;
    list.hidden = selling.hidden && !asset;
    wares.root.hidden = !list.hidden;
    pick.draw(goods.held().filter((lot) => lot.asset !== CURRENCY));
    if (list.hidden) return wares.draw();
    const pages = selling.hidden ? found : mine;
    const rows = pages.entries?.map(listingRow);
    fill(list, pages.buttons(), rows?.length === 0 && hint('No listings.'), ...(rows ?? []));
  }

  return { root: column(views, wares.root, buying, selling, fees, list), draw, load };
}
