// A player visits the demo's cave, house and arena in a real browser:
// `MARCHLAND_PLAY_URL=http://127.0.0.1:7201/play node clients/web/test/instances.test.mjs`.
//
// `MARCHLAND_PICTURES` names a folder for screenshots.

import assert from 'node:assert/strict';
import { enter, launch } from './browser.mjs';

const STEP_MS = 30_000;
const [IDA, OLAF] = [`Ida${process.pid}`, `Olaf${process.pid}`];
const browser = await launch();
const problems = [];

try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  // Without a graphics card, a page that draws at full rate would starve the cluster.
  await page.addInitScript('window.requestAnimationFrame = (draw) => setTimeout(draw, 200)');

  const see = (what) => page.evaluate(`window.marchland.${what}`);
  // Polled from outside, because the page's content policy forbids the library's own waiting.
  const until = async (condition, meanwhile) => {
    for (const end = Date.now() + STEP_MS; !(await page.evaluate(condition)); await page.waitForTimeout(50)) {
      if (Date.now() > end) {
        const state = JSON.stringify([await see('instance'), await see('self'), await page.textContent('#log')]);
        assert.fail(`not within ${STEP_MS} ms: ${condition}, with ${state}`);
      }
      await meanwhile?.();
    }
  };
  const reads = (text) => page.locator('#log').filter({ hasText: text }).waitFor();
  const press = (name) => page.locator('#instances').getByRole('button', { name }).click();
  const isIn = (template) => until(`marchland.instance?.template === '${template}' && !!marchland.instance.tiles`);
  const health = (name) => `marchland.drawn.find(({ name }) => name === '${name}')?.bars[0]`;
  const picture = async (file) => {
    const folder = process.env.MARCHLAND_PICTURES;
    if (!folder) return;
    await page.evaluate('new Promise(requestAnimationFrame)');
    await page.screenshot({ path: `${folder}/${file}.png` });
  };

  await enter(page, IDA);
  await until('marchland.frames > 0');
  const { server: door } = await see('self');
  const isAtDoor = async () => {
    await until('marchland.instance === null');
    const { x, z } = await see('self');
    assert.ok(Math.hypot(x - door.x, z - door.z) < 0.01, `at ${x}, ${z} instead of ${door.x}, ${door.z}`);
    assert.deepEqual(await see('drawn.filter(({ size, bars }) => size > 1 || bars.length > 0)'), []);
  };

  await press('Cave');
  await isIn('cave');
  const cave = await see('instance');
  assert.deepEqual(cave.tiles, [36, 22]);
  await until(`${health('Cave beast')} === 1`);
  assert.deepEqual(await see('drawn.map(({ name, size }) => [name, size])'), [['Cave beast', 2], [IDA, 1]]);

  // A resume begins with the world's walls, which must not replace the cave's.
  await see('drop()');
  await until('marchland.connected && marchland.session.resumes > 0');
  const { next_seq: firstMove } = await see('session');
  const { server: entrance } = await see('self');
  await page.keyboard.down('a');
  // The moves continue after the character has reached the rock.
  await until(`(() => {
    const { x, move_seq } = marchland.self.server;
    if (x !== window.rest?.x) window.rest = { x, move_seq };
    return x < ${entrance.x} && move_seq > Math.max(${firstMove}, rest.move_seq + 5);
  })()`);
  // Without the walls, an unacknowledged move would be shown inside the rock.
  await until('marchland.session.unacked > 0 && Math.abs(marchland.self.x - marchland.self.server.x) < 0.01');
  await page.keyboard.up('a');
  assert.deepEqual(await see('instance'), cave);

  // The boss attacks only after `instance.ready`.
  await page.keyboard.down('d');
  await until('marchland.self.x > marchland.entities[0]?.x - 6');
  await page.keyboard.up('d');
  await until(`${health(IDA)} < 1`);
  await until(`${health('Cave beast')} < 1`, () => press('Strike'));
  await picture('web-cave');
  await press('Leave cave');
  await isAtDoor();

  await press('House');
  await isIn('house');
  assert.equal(await page.locator('#strike').isVisible(), false);
  await picture('web-house');
  await press('Leave house');
  await isAtDoor();

  await press('Duel');
  await reads('Waiting for an opponent.');
  await enter(page, IDA);
  await press('Cancel duel');
  await reads('The duel is cancelled.');

  // The second player uses the library alone.
  await page.evaluate(async (name) => {
    const [{ Client }, { schema }] = await Promise.all([import('/play/index.js'), import('/play/demo-schema.js')]);
    window.other = new Client({ name, url: location.href, schema });
    window.visited = [];
    other.on('instance', (instance) => visited.push(instance?.template ?? 'world'));
    await other.enter();
  }, OLAF);
  await press(/^Duel/);
  await page.evaluate("other.call('match.join', { queue: 'duel' })");
  await isIn('arena');
  await until(`${health(OLAF)} === 1 && other.currentInstance !== null`);
  await page.setViewportSize({ width: 390, height: 844 });
  await picture('web-arena-phone');
  await page.evaluate("other.call('instance.leave')");
  await reads(`${IDA} wins the duel.`);
  // The arena closes by itself.
  await isAtDoor();
  await until("visited.join() === 'arena,world'");

  await page.evaluate(`other.call('party.invite', { name: '${IDA}' })`);
  await page.click('#people-toggle');
  for (const name of ['Party', 'Accept']) await page.locator('#people').getByRole('button', { name }).click();
  await until("other.call('party.info').then(({ members }) => members.length === 2)");
  await assert.rejects(page.evaluate("other.call('cave.enter', { level: 99 })"), /between 1 and 10/);
  await reads('You cannot enter: `level` must be between 1 and 10.');

  await page.evaluate('other.leave()');
  await page.click('#leave');
  assert.deepEqual(problems, []);
  console.log('instances: ok');
} catch (error) {
  for (const problem of problems) console.error(`in the page: ${problem}`);
  throw error;
} finally {
  await browser.close();
}
