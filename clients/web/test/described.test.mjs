// The page with a game that has a schema, in a real browser (see `browser.mjs`). `MARCHLAND_PLAY_PICTURE` names a file
// for a picture.

import assert from 'node:assert/strict';
import { launch } from './browser.mjs';
import { DescribedWorld, SCHEMA } from './described-world.mjs';
import { startMock } from './mock.mjs';

const browser = await launch();
const { url, world, stop } = await startMock({ world: new DescribedWorld() });
try {
  // As for a hand-written game that is wrapped in an App.
  world.description.actions = [{ code: 1, name: 'old action', takes: [], answers: [] }];
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const problems = [];
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  const shows = (id, text) => page.locator(id).getByText(text).first().waitFor();
  const press = (name) => page.getByRole('button', { name }).click();
  const fill = (label, text) => page.getByLabel(label, { exact: true }).fill(text);

  await page.goto(url);
  await page.fill('#name', 'Ada');
  await page.keyboard.press('Enter');
  await shows('#components', 'left 70');
  assert.deepEqual(await page.evaluate('window.marchland.looks'), ['Board\nrichest:\n<b>Ada</b> 3\nBo 1', 'Wolf']);

  await fill('purse.add: gold', '9007199254740993');
  await press('purse.add');
  await shows('#components', 'gold 9007199254740993');
  await fill('purse.add: gold', 'many');
  await press('purse.add');
  await shows('#log', 'purse.add: gold: expected a BigInt or safe integer');

  await page.getByLabel('spell.cast: school').selectOption('Ice');
  await fill('spell.cast: at.y', '0.1');
  await fill('spell.cast: shape', '{"kind": "Line", "value": {"x": 2}}');
  await fill('spell.cast: runes', '{"7": "ab cd"}');
  await press('spell.cast');
  await shows('#log', 'Cast: school Ice, at (x 0, y 0.1), target 0, shape Line (x 2, y 0), runes [7: ab cd], power');
  await shows('#log', 'event 9: ca fe');

  await page.fill('#say-text', '<i>hello</i>');
  await press('chat.say');
  await shows('#log', 'Ada: <i>hello</i>');
  if (process.env.MARCHLAND_PLAY_PICTURE) await page.screenshot({ path: process.env.MARCHLAND_PLAY_PICTURE });

  await page.keyboard.press('Space');
  await fill('purse.add: gold', '1');
  await press('purse.add');
  await shows('#log', 'purse.add: you have no purse');
  await press('old action');
  await shows('#status', 'The world does not know this action.');

  // New rules arrive with a reconnect.
  const added = { name: 'added.later', code: 205, request: 'Empty', reply: 'Empty', notify: false };
  world.description.schema = { ...SCHEMA, routes: [...SCHEMA.routes, added] };
  await page.evaluate('window.marchland.drop()');
  await shows('#actions', 'added.later');
  assert.equal(await page.getByRole('button', { name: 'purse.add' }).count(), 1);
  assert.deepEqual(problems, []);
  console.log('the page played a game with a schema');
} finally {
  await browser.close();
  stop();
}
