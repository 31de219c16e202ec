// @ts-check
// The market: other players' listings, and the character's own.

import { CURRENCY, iconOf } from './economy-goods.js';
import { needNumber, number, numberIn, pager, picker } from './economy-ui.js';
import { waresView } from './economy-wares.js';
import { oneAtATime } from './loader.js';
import { button, column, fill, hint, labelled, line, row, tabs } from './ui.js';

/** @import { Lot, MarketListing, MarketSold } from './demo-types.js' */

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function marketPanel(goods) {
  const [wanted, price] = [number(), number('')];
  const pick = picker(goods, () => goods.held().filter((lot) => lot.asset !== CURRENCY));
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
  const selling = line(...pick.fields, labelled('Price each', price), pick.button('Sell', sell));
  selling.hidden = true;
  wanted.oninput = goods.changed;
  /** @type {MarketSold[]} the events since the last call of `market.sales`, for a world that lacks that route */
  const sold = [];
  const catchUp = oneAtATime(tellSales);
  goods.client.onEvent('MarketSold', (sale) => {
    sold.push(sale);
    catchUp();
    if (views.checkVisibility()) loadList();
  });

  /** The server keeps each sale until it is fetched, so that one is told once, also after a sign-in. */
  async function tellSales() {
    const ifUnanswered = sold.splice(0);
    const { sales } = await goods.client.call('market.sales').catch(() => ({ sales: ifUnanswered }));
    for (const { lot, proceeds } of sales) goods.news(`You sold ${goods.text([lot])} for ${goods.money(proceeds)}.`);
  }

  function load() {
    if (!selling.hidden) loadFees();
    return loadList();
  }

  /** @param {Lot} lot */
  async function sell(lot) {
    const each = needNumber(goods, price);
    if (!each) return;
    if (await goods.act('market.sell', { lot, price: each }, `You listed ${goods.text([lot])}.`)) pick.clear();
    await load();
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
    const typed = numberIn(wanted) ?? 0n;
    const count = typed < lot.count ? typed : lot.count;
    const buy = async () => needNumber(goods, wanted)
      && goods.act('market.buy', { listing: id, count }, `You bought ${goods.text([{ ...lot, count }])}.`);
    const cancel = () => goods.act('market.cancel', { listing: id });
    const buyLabel = count > 0n ? `Buy ${count} for ${count * price}` : 'Buy';
    const [label, act] = selling.hidden ? [buyLabel, buy] : ['Cancel', cancel];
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
    pick.draw();
    if (list.hidden) return wares.draw();
    const pages = selling.hidden ? found : mine;
    const rows = pages.entries?.map(listingRow);
    fill(list, pages.buttons(), rows?.length === 0 && hint('No listings.'), ...(rows ?? []));
  }

  return { root: column(views, wares.root, buying, selling, fees, list), draw, load, catchUp };
}
