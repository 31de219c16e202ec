// @ts-check
// The market: other players' listings, and the character's own.

import { CURRENCY, iconOf } from './economy-goods.js';
import {
  button, column, fill, hint, labelled, line, make, number, pager, picker, row, setOptions, tabs,
} from './economy-ui.js';

/** @import { MarketListing } from './demo-types.js' */

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function marketPanel(goods) {
  const [asset, wanted, price, pick] = [make('select'), number(), number(''), picker(goods)];
  const [views, list] = [line(), column()];
  const fees = hint('');
  const loadFees = () => goods.ask('market.terms').then((terms) => {
    if (terms) fees.textContent = `Fees: ${goods.text([terms.listing_fee])} to list, ${terms.fee_percent}% of a sale.`;
  });
  const found = pager(goods, '', (from) => goods
    .ask('market.search', { asset: asset.value, price_max: undefined, from })
    .then((page) => page && [page.listings, page.next]));
  const mine = pager(goods, '', () => goods.ask('market.mine').then((page) => page && [page.listings, '']));
  const search = () => (asset.value ? found.load(['']) : goods.changed());
  const load = () => void (selling.hidden ? asset.value && found.load() : mine.load());
  const buying = line(labelled('Asset', asset), labelled('Count', wanted), button('Search', search));
  const selling = line(...pick.fields, labelled('Price each', price), pick.button('Sell', (lot) =>
    goods.act('market.sell', { lot, price: BigInt(price.value) }, `You listed ${goods.text([lot])}.`).then(load)));
  selling.hidden = true;
  asset.onchange = search;
  wanted.oninput = goods.changed;
  goods.client.onEvent('MarketSold', ({ lot, proceeds }) => {
    goods.news(`You sold ${goods.text([lot])} for ${goods.money(proceeds)}.`);
    if (list.checkVisibility()) load();
  });

  /** @param {MarketListing} listing */
  function listingRow({ id, lot, price }) {
    const count = BigInt(wanted.value) < lot.count ? BigInt(wanted.value) : lot.count;
    const buy = () => goods.act('market.buy', { listing: id, count }, `You bought ${goods.text([{ ...lot, count }])}.`);
    const cancel = () => goods.act('market.cancel', { listing: id });
    const [label, act] = selling.hidden ? [`Buy ${count} for ${count * price}`, buy] : ['Cancel', cancel];
    return row(iconOf(lot), goods.text([lot]), `${goods.money(price)} each`, button(label, () => act().then(load), id));
  }

  function draw() {
    fill(views, ...tabs(['Browse', 'My listings'], selling.hidden ? 'Browse' : 'My listings', (view) => {
      [selling.hidden, buying.hidden] = [view === 'Browse', view !== 'Browse'];
      goods.changed();
      load();
      if (buying.hidden) loadFees();
    }));
    fees.hidden = selling.hidden;
    setOptions(asset, [...goods.assets.keys()].filter((id) => id !== CURRENCY).map((id) => [goods.name(id), id]));
    pick.draw(goods.held().filter((lot) => lot.asset !== CURRENCY));
    if (selling.hidden && !asset.value) return fill(list, hint('Choose an asset to see its listings.'));
    const pages = selling.hidden ? found : mine;
    const rows = pages.entries?.map(listingRow);
    fill(list, pages.buttons(), rows?.length === 0 && hint('No listings.'), ...(rows ?? []));
  }

  return { root: column(views, buying, selling, fees, list), draw, load };
}
