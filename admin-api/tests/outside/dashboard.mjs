// dashboard.mjs PAGES TICKET FOLDER: an operator splits and merges a region in a real browser. Leaves pictures of a
// laptop's and a phone's screen in FOLDER.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { launch } from '../../../clients/web/test/browser.mjs';

const [pages, ticket, folder] = process.argv.slice(2);
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
try {
  /** @type {Error[]} */
  const problems = [];
  page.on('pageerror', (/** @type {Error} */ error) => problems.push(error));
  /** @type {(selector: string, text: string) => Promise<void>} */
  const says = (selector, text) => page.locator(selector, { hasText: text }).waitFor();

  await page.goto(pages);
  await says('#ground', 'Regions: 1');
  assert.equal(await page.isVisible('#split'), false);
  assert.equal(await page.getAttribute('#map path', 'd'), '', 'a stranger is shown no players');
  await page.fill('#ticket', 'wrong');
  await page.keyboard.press('Enter');
  await says('#operator', 'no valid ticket');
  await page.goto(`${pages}/#ticket=${ticket}`);
  await says('#operator', 'Signed in as');
  assert.ok(!page.url().includes(ticket));

  await says('#members', '3: active');
  await page.fill('#node', '3');
  await page.click('#drain');
  await says('#refusal', 'add a fourth');
  await page.fill('#line', '3');
  await page.click('#split');
  await says('#refusal', 'must lie between');
  await page.fill('#line', '');
  await page.click('#split');
  await page.click('#confirm [value=no]');
  await page.click('#split');
  await page.fill('#reason', '<b>a crowd</b>');
  await page.screenshot({ path: join(folder, 'confirm.png') });
  await page.click('#confirm [value=yes]');
  await says('#operations', 'done');
  await says('#operations', '<b>a crowd</b>');
  await says('#ground', 'Regions: 2');
  assert.equal(await page.locator('#operations tr').count(), 1, 'only the confirmed order was given');
  assert.notEqual(await page.getAttribute('#map path', 'd'), '');
  await page.screenshot({ path: join(folder, 'laptop.png') });

  await page.setViewportSize({ width: 390, height: 900 });
  await page.emulateMedia({ colorScheme: 'dark' });
  assert.ok(await page.evaluate('document.documentElement.scrollWidth <= 390'), 'the page is wider than a phone');
  await page.screenshot({ path: join(folder, 'phone.png') });
  await page.click('#map [data-region="2"]');
  await page.fill('#into', '1');
  await page.click('#merge');
  await page.click('#confirm [value=yes]');
  await says('#ground', 'Regions: 1');
  assert.deepEqual(problems, []);
  console.log('dashboard: ok');
} catch (error) {
  console.error(await page.innerText('body'));
  throw error;
} finally {
  await browser.close();
}
