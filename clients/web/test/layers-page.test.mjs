// The page with a game that has layers, in a real browser (see `browser.mjs`). `MARCHLAND_PLAY_PICTURE` names a file
// for a picture.

import assert from 'node:assert/strict';
import { launch } from './browser.mjs';
import { LayeredWorld } from './layered-world.mjs';
import { startMock } from './mock.mjs';

/** The character at (41, 47) is in the middle of the window, and a cell is 24 pixels wide. */
const pixelOf = (x, y) => [640 + 24 * (x + 0.5 - 41), 400 + 24 * (y + 0.5 - 47)];

const browser = await launch();
const { url, world, stop } = await startMock({ world: new LayeredWorld() });
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const problems = [];
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  const shows = (text) => page.locator('#layers').getByText(text).waitFor();
  const isDrawn = (cell, colour) => page.waitForFunction(([at, hex]) => {
    const { data } = document.getElementById('view').getContext('2d').getImageData(...at, 1, 1);
    return data.slice(0, 3).join() === hex.match(/../g).map((byte) => parseInt(byte, 16)).join();
  }, [pixelOf(...cell), colour]);

  await page.goto(url);
  await page.fill('#name', 'Ada');
  await page.keyboard.press('Enter');
  await shows('kind GRASS');
  await page.mouse.move(...pixelOf(44, 47));
  await shows('Cell 44, 47');
  await shows('tilled true');
  // The soil is above the ground, although the schema lists it first.
  await isDrawn([44, 47], '8a6544');
  await page.getByLabel('soil').uncheck();
  await isDrawn([44, 47], '79ad5c');
  await page.getByLabel('soil').check();

  await page.getByLabel('fill: kind').selectOption('ROCK');
  await page.getByLabel('A click').selectOption('fill');
  await page.mouse.click(...pixelOf(39, 48));
  await shows('kind ROCK');
  await isDrawn([39, 48], '85868c');
  assert.deepEqual([...world.edits], [['39 48', 'ROCK']]);
  assert.equal(await page.evaluate('window.marchland.self.x'), 41, 'the click does not walk');
  if (process.env.MARCHLAND_PLAY_PICTURE) await page.screenshot({ path: process.env.MARCHLAND_PLAY_PICTURE });
  assert.deepEqual(problems, []);
  console.log('the page showed and changed the layers of a game');
} finally {
  await browser.close();
  stop();
}
