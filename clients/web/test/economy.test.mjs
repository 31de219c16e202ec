// Two players use the demo's bag, vendor, trade, mail and market in a real browser:
// `MARCHLAND_PLAY_URL=http://127.0.0.1:7201/play node clients/web/test/economy.test.mjs`.
//
// `MARCHLAND_BIN` names the server, and `READY_FILE` its cluster. `MARCHLAND_PICTURES` names a folder for screenshots.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { ItemData } from '../economy-data.js';
import { answer, enter, launch } from './browser.mjs';

const MARKUP = 'Fresh <b>bread</b> & <img src=x>';
const browser = await launch();
const problems = [];
const admin = (...words) =>
  promisify(execFile)(process.env.MARCHLAND_BIN, ['admin', '--ready-file', process.env.READY_FILE, ...words]);

async function player(name, viewport) {
  const page = await browser.newPage({ viewport });
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  // Without a graphics card, two pages that draw at full rate would starve the cluster.
  await page.addInitScript('window.requestAnimationFrame = (draw) => setTimeout(draw, 1000)');
  await enter(page, name);
  await page.click('#economy-toggle');
  const root = page.locator('#economy');
  const field = (label) => root.locator(`[aria-label="${label}"]:visible`);
  return {
    name,
    page,
    sees: (text) => root.getByText(text).filter({ visible: true }).first().waitFor(),
    type: (label, text) => field(label).fill(text),
    choose: (label, option) => field(label).selectOption({ label: option }),
    press: (label, row) => (row ? root.locator('.card', { hasText: row }) : root)
      .getByRole('button', { name: label, exact: true, disabled: false }).first().press('Enter'),
    /** The index of wares follows a new listing, so this polls it. */
    async finds(text) {
      for (const end = Date.now() + 30_000; await root.getByText(text).count() === 0; await this.press('Search')) {
        assert.ok(Date.now() < end, `the market never lists ${text}`);
      }
    },
    async reload() {
      await enter(page, name);
      await page.click('#economy-toggle');
    },
    reads: (text) => page.locator('#log').getByText(text).waitFor(),
    async picture(file) {
      const folder = process.env.MARCHLAND_PICTURES;
      if (folder) await page.screenshot({ path: `${folder}/web-${file}.png` });
    },
  };
}

async function vendorAndBag(ada) {
  await ada.sees('Coins ×500');
  await ada.press('Vendor');
  await ada.press('Sell', 'Crystal');
  await ada.sees('Not enough');
  await ada.press('Buy', 'Straw hat');
  await ada.sees('Coins ×485');
  await ada.picture('vendor');
  await ada.press('Bag');
  await ada.press(/Pickaxe/);
  await ada.press('Equip');
  await ada.sees('Equipped: hand');
  await ada.press(/Planks ×50/);
  await ada.type('Count', '7');
  await ada.press('Move');
  await ada.press('Slot 12: empty');
  await ada.press('Slot 12: Planks ×7');
  await ada.press('Drop');
  await ada.sees('On the ground');
  await ada.press(/Bread ×5/);
  await ada.picture('bag');
  await ada.type('Count', '1');
  await ada.press('Destroy');
  await answer(ada.page, 'Destroy');
  await ada.press('Pick up');
}

async function trade(ada, bo) {
  await Promise.all([ada.press('Trade'), bo.press('Trade')]);
  assert.doesNotMatch(await ada.page.innerText('#economy'), /Miller|Baker/, 'villagers do not trade');
  await ada.press('Ask', bo.name);
  await bo.press('Decline', ada.name);
  await ada.press('Ask', bo.name);
  await bo.sees('asks to trade');
  await bo.reload();
  await bo.press('Trade');
  await bo.press('Accept', ada.name);
  await ada.choose('Goods', 'Straw hat');
  await ada.press('Offer');
  await bo.choose('Goods', 'Coins ×500');
  await bo.press('Offer');
  await bo.press('Retract');
  await bo.sees('Nothing offered.');
  await bo.type('Count', '20');
  await bo.press('Offer');
  await Promise.all([ada.sees('Coins ×20'), ada.sees('Straw hat')]);
  await ada.press('Confirm');
  await bo.sees(`${ada.name} · confirmed`);
  await Promise.all([ada.picture('trade'), bo.picture('trade-phone')]);
  await bo.press('Confirm');
  await ada.sees('Coins ×505');
}

async function mail(ada, bo) {
  await Promise.all([ada.press('Mail'), bo.press('Mail')]);
  await ada.press('Write');
  await ada.type('To', bo.name);
  await ada.type('Message', MARKUP);
  await ada.choose('Goods', 'Bread ×4');
  await ada.press('Attach');
  await ada.type('Cash on delivery', '6');
  await ada.picture('mail-write');
  await ada.press('Send');
  await bo.sees(MARKUP);
  await bo.picture('mail-phone');
  for (const label of ['Pay and take', 'Delete']) {
    await bo.press(label);
    await answer(bo.page, label);
  }
  await Promise.all([ada.sees('Coins ×511'), bo.sees('No letters.')]);
}

async function market(ada, bo) {
  await Promise.all([ada.press('Market'), bo.press('Market')]);
  await ada.press('My listings');
  await ada.choose('Goods', 'Planks ×100');
  await ada.type('Count', '30');
  await ada.type('Price each', '2');
  await ada.press('Sell');
  await ada.sees('You listed');
  await bo.type('Name', 'LANK');
  await bo.finds('from Coins ×2');
  await bo.type('Name', 'no such name');
  await bo.press('Search');
  await bo.sees('Nothing found.');
  await bo.type('Name', '');
  await bo.press('Search');
  await bo.press('Show', 'Planks');
  await bo.type('Count', '10');
  await bo.press('Buy 10 for 20', 'Planks ×30');
  await Promise.all([ada.sees('Coins ×530'), bo.sees('Planks ×20')]);
  await Promise.all([ada.picture('market'), bo.picture('market-phone')]);
  await ada.press('Cancel');
  await ada.sees('No listings.');
}

async function whileSignedOut(ada, bo) {
  for (const [price, bread] of [['3', 6], ['300', 5]]) {
    await bo.press('My listings');
    await bo.choose('Goods', `Bread ×${bread}`);
    await bo.type('Count', '1');
    await bo.type('Price each', price);
    await bo.press('Sell');
    await bo.sees(`Coins ×${price} each`);
  }
  await bo.page.keyboard.press('Escape');
  await bo.page.click('#leave');

  await ada.press('Market');
  await ada.press('Browse');
  await ada.press('Show', 'Bread');
  const cheap = ada.page.getByRole('button', { name: 'Buy 1 for 3', exact: true });
  await cheap.click();
  await cheap.waitFor({ state: 'detached' });
  await ada.page.mouse.down({ clickCount: 2 });
  await ada.page.mouse.up({ clickCount: 2 });
  await ada.press('Mail');
  await ada.press('Write');
  await ada.choose('Goods', 'Coins ×547');
  await ada.press('Send');
  await ada.sees('Sent to');

  await bo.reload();
  await Promise.all([bo.reads('You sold Bread ×1'), bo.reads('You have 1 new letter.')]);
  await bo.press('Market');
  await bo.press('My listings');
  await bo.sees('Coins ×300 each');
  await bo.press('Mail');
  await bo.press('Take', 'Coins ×1');
}

async function sellingAnItem(ada) {
  await admin('ledger', 'grant', ada.name, 'crystal', '2', '--reason', 'test');
  await ada.press('Bag');
  await ada.press(/Crystal/);
  await ada.press('Vendor');
  await ada.press('Sell', 'Crystal');
  await ada.sees('Still to choose: Crystal ×1');
  const choices = ada.page.getByRole('button', { name: 'Choose', exact: true });
  const oldest = await choices.first().getAttribute('name');
  await choices.last().press('Enter');
  await ada.sees('Coins ×20 for Crystal');
  await ada.picture('sell');
  await ada.press('Confirm');
  await ada.sees('Coins ×550');
  await ada.press('Sell', 'Crystal');
  assert.equal(await choices.getAttribute('name'), oldest, 'the item that was not chosen stays');
}

/** The demo's items have no data, so a stub is the client. */
async function itemData() {
  const details = { item: 1n, revision: 0, json: '{"max_wear":40,"gem":null}', is_bound: true };
  const client = { own: { EconomyBagDetails: { items: [details] } }, call: async () => ({ json: '{"max_wear":39}' }) };
  const lot = { asset: 'ring', item: 1n, data: new Uint8Array() };
  const data = new ItemData(client, () => {});
  assert.equal(data.text(lot), 'max wear: 40 · bound to you');
  Object.assign(details, { revision: 1, json: '' });
  await new Promise((arrived) => Object.assign(data, { arrived }).text(lot));
  assert.equal(data.text(lot), 'max wear: 39 · bound to you');
}

try {
  await itemData();
  const [ada, bo] = await Promise.all([
    player(`Ada${process.pid}`, { width: 1280, height: 720 }),
    player(`Bo${process.pid}`, { width: 390, height: 844 }),
  ]);
  for (const part of [vendorAndBag, trade, mail, market, sellingAnItem, whileSignedOut]) await part(ada, bo);
  await ada.page.keyboard.press('Escape');
  await ada.page.getByLabel('Pickaxe: 1').waitFor();
  assert.ok(await ada.page.isHidden('#economy'));
  await Promise.all([ada, bo].map(({ page }) => page.click('#leave')));
  assert.deepEqual(problems, []);
  console.log('economy: ok');
} finally {
  await browser.close();
}
