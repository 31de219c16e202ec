// @ts-check
// The deals that are open where the character stands.

import { Deal } from './economy-deal.js';
import { CURRENCY, iconOf } from './economy-goods.js';
import { needNumber, number, numberIn, pager } from './economy-ui.js';
import { button, column, fill, heading, labelled, line, row } from './ui.js';

const isMoney = (/** @type {{ asset: string }[]} */ lots) => lots.length === 0 || lots[0].asset === CURRENCY;

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function vendorPanel(goods) {
  const [count, list] = [number(), column()];
  const form = line(labelled('Count', count));
  const pages = pager(goods, '', (from) =>
    goods.ask('vendor.offers', { from }).then((it) => it && [it.offers, it.next]));
  /** @type {Deal|undefined} It replaces the list while the player chooses items, or looks at a new price. */
  let open;
  count.oninput = goods.changed;

  /** @param {Deal} [deal] */
  function show(deal) {
    open = deal;
    goods.changed();
  }

  /** @param {Deal} deal */
  function begin(deal) {
    if (!deal.hasChoice()) return accept(deal);
    goods.report('');
    deal.preselect();
    show(deal);
    return deal.quote();
  }

  /** @param {Deal} deal */
  async function accept(deal) {
    const shown = deal.text();
    const isDone = await deal.accept();
    pages.load();
    if (isDone) return show();
    // The rules may ask a total that is not a multiple of the listed price.
    await deal.quote();
    if (!open && deal.text() !== shown) show(deal);
  }

  /** @param {import('./demo-types.js').VendorOffer} offer */
  function offerRow(offer) {
    const deal = new Deal(goods, offer, numberIn(count) ?? 1n);
    const isSale = isMoney(deal.gives);
    const [wares, price] = isSale ? [deal.takes, deal.gives] : [deal.gives, deal.takes];
    const verb = isSale ? 'Sell' : isMoney(price) ? 'Buy' : 'Craft';
    const start = button(verb, () => needNumber(goods, count) && begin(deal), offer.id);
    return row(wares[0] && iconOf(wares[0]), goods.text(wares), `for ${goods.text(price) || 'free'}`, start);
  }

  /** @param {Deal} deal */
  function drawDeal(deal) {
    const rows = deal.candidates().map((lot) => {
      const choose = button('Choose', () => {
        deal.toggle(lot);
        deal.quote();
      }, lot.item);
      choose.ariaPressed = String(deal.isChosen(lot));
      return row(iconOf(lot), goods.text([lot]), goods.data.text(lot), choose);
    });
    // Another price takes the focus away, so a second Enter cannot accept it unseen.
    const confirm = button('Confirm', () => accept(deal), deal.text());
    Object.assign(confirm, { className: 'primary', disabled: !deal.isQuoted });
    const missing = goods.text(deal.missing());
    const state = deal.isQuoted ? deal.text() : missing ? `Still to choose: ${missing}` : 'No price yet.';
    fill(list, heading(rows.length > 0 ? 'Choose what to give' : 'The price has changed'), ...rows,
      row('', state, '', confirm, button('Back', () => show())));
  }

  function draw() {
    form.hidden = Boolean(open);
    if (open) drawDeal(open);
    else fill(list, pages.buttons(), ...(pages.entries ?? []).map(offerRow));
  }

  function load() {
    show();
    pages.load(['']);
  }

  return { root: column(form, list), draw, load };
}
