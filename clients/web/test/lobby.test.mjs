// Signs up, manages characters and is banned, in a real browser and a running cluster. `MARCHLAND_PLAY_URL` names its
// page, `READY_FILE` its ready file and `MARCHLAND_BIN` the server. `MARCHLAND_PICTURES` gets pictures.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AccountError, Accounts } from '../index.js';
import { answer, launch } from './browser.mjs';

const { MARCHLAND_PLAY_URL: url, READY_FILE: ready, MARCHLAND_BIN: binary, MARCHLAND_PICTURES: pictures } = process.env;
const user = `Üser${process.pid}@a-school-with-a-rather-long-name.of-the-northern-district.example.org`;
const [first, second] = ['Ada', '<b>Bo</b>'].map((name) => `${name}${process.pid}`);
const gameMaster = (...words) => execFileSync(binary, ['admin', '--ready-file', ready, 'player', ...words]);
const browser = await launch();
try {
  const page = await browser.newPage({ viewport: { width: 1000, height: 680 } });
  const problems = [];
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  const shows = (selector, hasText) => page.locator(selector, { hasText }).waitFor();
  const press = (name) => page.getByRole('button', { name, exact: true }).click();
  const picture = (name) => pictures && page.screenshot({ path: join(pictures, `web-${name}.png`) });

  await page.goto(url);
  await press('Sign in with an account');
  await page.fill('#username', user);
  await page.fill('#password', 'short');
  await press('Sign up');
  await shows('#account-error', 'at least 8 characters');
  await picture('sign-in');
  await page.fill('#password', 'a long password');
  await press('Sign up');
  for (const name of [first, second]) {
    await press('Choose another look');
    await page.fill('#new-name', name);
    await press('Create');
    await shows('#character-rows b', name);
  }
  await press(`Play ${first}`);
  await shows('#log', `, ${first}.`);
  gameMaster('announce', 'The gates close at <i>dusk</i>');
  await shows('#log', 'The gates close at <i>dusk</i>');
  await picture('playing');
  await press('Leave');
  await shows('#character-rows small', 'place:');
  await press(`Delete ${second}`);
  await answer(page, 'Delete');
  await shows('#character-rows small', 'Deleted');
  await picture('characters');

  // A second tab gets a copy of the login, and refreshes it twice before the first one does.
  const [twin] = await Promise.all([page.waitForEvent('popup'), page.evaluate('void open(location.href)')]);
  await twin.locator('#characters').waitFor();
  await twin.reload();
  await twin.locator('#characters').waitFor();
  const stored = await twin.evaluate("sessionStorage.getItem('marchland-login')");
  await page.waitForFunction((token) => sessionStorage.getItem('marchland-login') === token, stored);
  await twin.close();

  await press('Delete account');
  await page.fill('#deletion-password', 'a long password');
  await picture('deletion');
  await press('Delete my account');
  await shows('#characters-error', 'will be erased on');
  await picture('deleted');
  await page.reload();
  const [download] = await Promise.all([page.waitForEvent('download'), press('Export my data')]);
  assert.ok(readFileSync(await download.path(), 'utf8').includes(first));
  await press('Undelete account');
  await press(`Undelete ${second}`);
  await press(`Play ${second}`);
  await shows('#log', `, ${second}.`);
  gameMaster('ban', '--user', user, '--for', '1h', '--reason', 'selling gold');
  await shows('#characters-error', /You are banned until .* UTC: selling gold/);
  await picture('banned');
  await page.reload();
  await shows('#characters-error', 'selling gold');
  await press('Sign out');
  await page.locator('#account').waitFor();
  assert.doesNotMatch(await page.textContent('body') + await page.inputValue('#username'), new RegExp(process.pid));
  await press('Play as a guest');
  await shows('#characters-about', 'Guest · 0 of 32');
  assert.deepEqual(problems, []);

  // The calls that the page does not make. The first edge is one that nobody serves.
  const { edges } = await (await fetch(new URL('/play/regions.json', url))).json();
  const [phone, game] = [0, 1].map(() => new Accounts({ edges: ['ws://127.0.0.1:1', ...edges], label: 'a phone' }));
  await phone.guest(`a device that is ${process.pid}`);
  const { id } = await phone.createCharacter(`Cy${process.pid}`);
  await phone.upgrade(`upgraded${process.pid}`, 'a long password');
  await game.resume(await phone.ticket());
  assert.equal((await game.renameCharacter(id, `Di${process.pid}`)).name, (await phone.character(id)).name);
  assert.deepEqual((await phone.logins()).map(({ label }) => label), ['a phone', 'started by a launcher']);
  await phone.changePassword('a long password', 'another password');
  await assert.rejects(game.account(), (error) => error instanceof AccountError && error.code === 'bad_token');
  assert.deepEqual([game.isSignedIn, (await phone.worlds())[0].status], [false, 'online']);
  console.log('lobby: ok');
} finally {
  await browser.close();
}
