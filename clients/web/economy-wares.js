// @ts-check
// Finds the assets on the market by category and by a part of the name.

import { iconOf, lotOf } from './economy-goods.js';
import { pager, setOptions } from './economy-ui.js';
import { button, column, fill, hint, labelled, line, make, row } from './ui.js';

/**
 * @param {import('./economy-goods.js').Goods} goods
 * @param {(asset: string) => void} choose - shows the asset's listings
 */
export function waresView(goods, choose) {
  const text = make('input');
  const category = make('select');
  const categories = Object.assign(labelled('Category', category), { hidden: true });
  const list = column();
  const pages = pager(goods, '', browse);
  const search = () => pages.load(['']);
  category.onchange = search;
  text.onkeydown = ({ key }) => void (key === 'Enter' && search());

  /** @type {(from: string) => Promise<[{ asset: string, price: bigint }[], string]|undefined>} */
  async function browse(from) {
    const page = await goods.ask('market.browse', { text: text.value, category: category.value, from });
    return page && [page.wares, page.next];
  }

  async function load() {
    pages.load();
    const names = (await goods.ask('assets.categories'))?.names ?? [];
    setOptions(category, names.map((name) => [name, name]), 'All');
    categories.hidden = names.length === 0;
  }

  function draw() {
    const rows = pages.entries?.map(({ asset, price }) => row(iconOf(lotOf(asset, 1n)), goods.name(asset),
      `from ${goods.money(price)}`, button('Show', () => choose(asset), asset)));
    fill(list, pages.buttons(), rows?.length === 0 && hint('Nothing found.'), ...(rows ?? []));
  }

  return { root: column(line(labelled('Name', text), categories, button('Search', search)), list), draw, load };
}
