// Plays the game of docs/your-first-game.md in a real browser: `node play.mjs http://127.0.0.1:7201/play`.
// Draws gold, is hunted and bitten by the wolf, and stands on the scoreboard. `MARCHLAND_PLAY_PICTURE` names a file for
// a picture.
//
// With `src/well.rs` as a further argument, for the game as `marchland new` makes it and a world of `marchland dev`:
// draws gold, changes that file so that wells give more, and tells how long it takes until the same player gets more.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { launch } from '../../../clients/web/test/browser.mjs';

const [address, rules] = process.argv.slice(2);

const browser = await launch();
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  /** @type {string[]} */
  const problems = [];
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  /** @type {(what: string) => Promise<any>} */
  const see = (what) => page.evaluate(`window.marchland.${what}`);
  /** @type {(why: string, condition: () => Promise<boolean>, seconds: number) => Promise<void>} */
  const until = async (why, condition, seconds) => {
    for (const end = Date.now() + seconds * 1000; !(await condition()); await page.waitForTimeout(100)) {
      assert.ok(Date.now() < end, `not within ${seconds} s: ${why}; ${JSON.stringify(await see('inventory'))}`);
    }
  };
  /** @type {(name: string) => Promise<number>} */
  const own = async (name) => (await see('inventory'))?.find((one) => one.name === name)?.value ?? 0;

  const { schema } = await (await fetch(`${address}/game.json`)).json();
  const WELL = schema.components.find(({ name }) => name === 'Well').code;
  await page.goto(address);
  await page.fill('#name', 'Ada');
  await page.keyboard.press('Enter');
  const health = rules ? 0 : 100; // the game as it was made has none
  const hasBegun = async () => (await see('inventory'))?.length > 0 && (await own('Health.left')) === health;
  await until('a sound beginning', hasBegun, 20);

  const clickTowards = async (east, south) => {
    const scale = (800 / 34) * Math.min(1, 11 / Math.hypot(east, south));
    await page.mouse.click(640 + east * scale, 400 + south * scale);
    await page.waitForTimeout(500);
  };
  // To the nearest well, by clicks on the ground. Returns the gold that is in the purse.
  const draw = async () => {
    const place = (await see('self'))?.server;
    // Nothing is known before the first frame after a pause.
    if (!place) return own('Purse.gold');
    const { x, z } = place;
    const wells = (await see('entities')).filter(({ kind }) => kind === WELL);
    const far = (one) => Math.hypot(one.x - x, one.z - z);
    const well = wells.sort((a, b) => far(a) - far(b))[0];
    if (!well) return own('Purse.gold');
    if (far(well) < 2) {
      // The button is away while the player is.
      await page.getByRole('button', { name: 'well.draw' }).click({ timeout: 500 }).catch(() => undefined);
    } else {
      await clickTowards(well.x - x, well.z - z);
    }
    return own('Purse.gold');
  };
  await until('gold from a well', async () => (await draw()) > 0, 60);
  if (rules) {
    const text = await readFile(rules, 'utf8');
    const generous = text.replace('const YIELD: u64 = 1;', 'const YIELD: u64 = 100;');
    assert.notEqual(generous, text, 'the rule is not there');
    const saved = Date.now();
    await writeFile(rules, generous);
    let before = await own('Purse.gold');
    await until('more gold from the same well', async () => {
      const now = await draw();
      const came = now - before;
      before = now;
      return came >= 100;
    }, 120);
    assert.deepEqual(problems, []);
    console.log(`a player felt the changed rule ${((Date.now() - saved) / 1000).toFixed(1)} s after it was saved`);
    await browser.close();
    process.exit(0);
  }
  await until('the scoreboard names who has gold', async () => {
    // A second click may have gone out before the first coin was shown.
    const gold = await own('Purse.gold');
    return gold > 0 && (await see('looks')).some((name) => name.includes(`Ada ${gold}`));
  }, 10);
  // One well is just outside the wolf's range, so walk part of the way to its den.
  const [den, { x, z }] = [{ x: 49, z: 45 }, (await see('self')).server];
  await clickTowards(den.x - x, den.z - z);
  await until('the wolf bites', async () => (await own('Health.left')) < 100, 90);
  if (process.env.MARCHLAND_PLAY_PICTURE) await page.screenshot({ path: process.env.MARCHLAND_PLAY_PICTURE });
  assert.deepEqual(problems, []);
  console.log('played: gold from a well, a place on the scoreboard, and a bite');
} finally {
  await browser.close();
}
