// The package, /play and the console on a real server with `region-node/maps/tests/levels/yard.level`. It needs
// MARCHLAND_BIN and a browser. `MARCHLAND_PICTURES` names a folder for screenshots.

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { up } from '../../../admin-api/tests/outside/cluster.mjs';
import { Client } from '../index.js';
import { launch } from './browser.mjs';

// The clients' clock stops while this process stalls. To them, the stall is then one of the network.
const STEP_MAX_MS = 60;
const realNow = performance.now.bind(performance);
let realMs = realNow();
let clientMs = realMs;
performance.now = () => {
  const before = realMs;
  realMs = realNow();
  return (clientMs += Math.min(realMs - before, STEP_MAX_MS));
};

const map = fileURLToPath(new URL('../../../region-node/maps/tests/levels/yard.level', import.meta.url));
const browser = await launch();
const cluster = await up(`--nodes 1 --bots 0 --grid 2x2 --map ${map}`, 6050);
const [ada, bo] = ['Ada', 'Bo'].map((name) => new Client({ url: cluster.origin, name }));
const boId = new Promise((resolve) => bo.on('welcome', (_world, _resumed, id) => resolve(id)));
const problems = [];

async function until(condition) {
  for (const end = Date.now() + 30_000; !(await condition()); await pause(20)) {
    assert.ok(Date.now() < end, `not within 30 s: ${condition}`);
  }
}

try {
  await Promise.all([ada.enter(), bo.enter()]);
  // Up the stairs, and along the deck into another region.
  for (const x of [-6, 4]) assert.equal(await ada.walkTo({ x, y: 3, z: -16 }), true);
  await until(() => bo.entities.get(ada.id)?.position3d.y === 3);
  assert.deepEqual([ada.serverPosition3d.y, ada.statistics.corrections], [3, 0]);

  // With a direction held, a jump is exact even if the server stalls.
  let landings = 0;
  ada.on('landed', () => landings++);
  ada.walk({ x: -0.02, y: 0.01 });
  ada.startJump();
  await until(() => landings === 1);
  assert.equal(await ada.walkTo({ x: 2, y: -16 }), true);
  await until(() => JSON.stringify(ada.position3d) === JSON.stringify(ada.serverPosition3d));
  assert.equal(landings, 1);
  assert.equal(ada.statistics.corrections, 0);
  console.log('ok: the package');

  const page = await browser.newPage({ viewport: { width: 1100, height: 700 }, hasTouch: true });
  page.on('pageerror', (error) => problems.push(error.stack));
  // Without a graphics card, a page that draws at full rate would starve the server.
  await page.addInitScript('window.requestAnimationFrame = (draw) => setTimeout(draw, 100)');
  const folder = process.env.MARCHLAND_PICTURES;
  const picture = (name) => folder && page.screenshot({ path: `${folder}/${name}.png` });
  // The yard's floor is a darker green than the console's placeholder.
  const showsRelief = () => page.locator('canvas').first().evaluate((canvas) => {
    const { data } = canvas.getContext('2d').getImageData(0.35 * canvas.width, 0.45 * canvas.height, 1, 1);
    return data[3] === 255 && data[0] < 150 && data[1] > data[2];
  });
  await page.goto(`${cluster.origin}/play?name=Cy`);
  await page.click('#enter');
  await until(() => page.evaluate('marchland.level'));
  await until(showsRelief);
  let highest = 0;
  const cy = () => [...bo.entities.values()].find(({ name }) => name === 'Cy')?.serverPosition3d;
  bo.on('frame', () => (highest = Math.max(highest, cy()?.y ?? 0)));
  for (const jump of [() => page.keyboard.press('Space'), () => page.tap('#jump')]) {
    await until(() => cy()?.y === 0 && page.evaluate('!marchland.level.isAirborne'));
    highest = 0;
    await jump();
    await until(() => highest > 0.5);
  }
  await picture('level-play');
  console.log('ok: the page');

  await page.goto(cluster.link);
  await page.click('header a[href="#/map"]');
  await until(showsRelief);
  await picture('level-console');
  await page.goto(`${cluster.origin}/#/players?character=${await boId}`);
  for (const y of [3, 0]) {
    await page.getByRole('button', { name: 'Move Bo' }).click();
    for (const [name, value] of Object.entries({ x: -9, y, z: -17 })) await page.fill(`[name=${name}]`, String(value));
    await page.locator('dialog').getByRole('button', { name: 'Move' }).click();
    await until(() => bo.position3d.y === y && bo.position3d.z === -17);
  }
  console.log('ok: the console');
  assert.deepEqual(problems, []);
} finally {
  [ada, bo].forEach((client) => client.leave());
  await browser.close();
  await cluster.stop();
}
