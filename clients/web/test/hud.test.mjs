// The panels of the page in a real browser (see `browser.mjs`): a full bag on each screen, touch, and region borders.

import assert from 'node:assert/strict';
import { answer, launch } from './browser.mjs';
import { startMock } from './mock.mjs';

const browser = await launch();
const { url, world, stop } = await startMock({ bots: 0 });
try {
  const page = await browser.newPage({ viewport: { width: 390, height: 844 }, hasTouch: true });
  const problems = [];
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  await page.goto(url);
  await page.tap('#enter');
  await page.getByText('Welcome to').waitFor();

  const [{ entity }] = world.sessions.values();
  entity.items = Array.from({ length: 256 }, (_, id) => ({ id: 1000 + id, kind: id % 16 }));
  await page.evaluate('window.marchland.drop()');
  const outage = await page.getByText('Reconnected after').first().textContent();
  await page.getByLabel('Something else: 112').waitFor();
  await page.getByLabel('Berries: 16').tap();
  await answer(page, 'Drop');
  await page.getByLabel('Berries: 15').waitFor();

  await page.tap('#borders');
  await page.getByText('Region 1 · server 1').waitFor();
  for (const [width, height] of [[844, 390], [1280, 720], [1920, 1080], [390, 844]]) {
    await page.setViewportSize({ width, height });
    // One call, because the page removes the notice of the outage after a while.
    const boxes = await page.locator('#hud :is(button, input, summary, figure, #outage, #log)').evaluateAll(
      (controls, text) => {
        document.getElementById('outage').textContent = text;
        const visible = controls.filter((control) => control.checkVisibility({ visibilityProperty: true }));
        return visible.map((control) => control.getBoundingClientRect().toJSON()).filter((box) => box.height > 0);
      }, outage);
    assert.ok(boxes.length >= 15);
    for (const box of boxes) {
      const where = `${JSON.stringify(box)} at ${width}x${height}`;
      assert.ok(box.x >= 0 && box.y >= 0 && box.x + box.width <= width && box.y + box.height <= height, where);
      const overlaps = (other) => other.x < box.x + box.width && box.x < other.x + other.width
        && other.y < box.y + box.height && box.y < other.y + other.height;
      assert.deepEqual(boxes.filter(overlaps), [box], where);
    }
  }
  await page.keyboard.press('b');
  await page.locator('#regions').waitFor({ state: 'hidden' });

  const from = [...entity.at];
  await page.touchscreen.tap(195 + 32, 422);
  await page.waitForFunction((x) => window.marchland.self.server.x > x + 1, from[0]);
  assert.deepEqual(problems, []);
  console.log('the panels fit every screen');
} finally {
  await browser.close();
  stop();
}
