// Two players use the demo's chat and People panel in a real browser:
// `MARCHLAND_PLAY_URL=http://127.0.0.1:7201/play node clients/web/test/social.test.mjs`.
//
// `READY_FILE` names the cluster's ready file, `MARCHLAND_BIN` the server, and `MARCHLAND_PICTURES` a
// folder for screenshots.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { answer, enter, launch } from './browser.mjs';

const MARKUP = '<img src=x onerror=alert(1)> & <b>deep</b>';
const CYRILLIC = 'ж'.repeat(200);
const browser = await launch();
const problems = [];

function staff(command, key, values = {}) {
  const words = ['--ready-file', process.env.READY_FILE, '--json', 'service', 'call', command, '--on', key];
  return JSON.parse(execFileSync(process.env.MARCHLAND_BIN, ['admin', ...words, JSON.stringify(values)])).result;
}

async function player(name, viewport) {
  const page = await browser.newPage({ viewport });
  page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
  page.on('dialog', () => problems.push('a player has run a script'));
  // Without a graphics card, two pages that draw at full rate would starve the cluster.
  await page.addInitScript('window.requestAnimationFrame = (draw) => setTimeout(draw, 200)');
  await enter(page, name);
  await page.click('#people-toggle');
  const press = (label) => page.locator('#people').getByRole('button', { name: label, exact: true }).click();
  return {
    name,
    page,
    press,
    sees: (where, text) => page.locator(where).filter({ hasText: text }).waitFor(),
    async submit(label, text) {
      await page.locator('#people-form').getByRole('button', { name: label }).waitFor();
      await page.fill('#people-text', text);
      await press(label);
    },
    async reload() {
      await enter(page, name);
      await page.click('#people-toggle');
    },
    async say(text) {
      await page.fill('#say-text', text);
      await page.press('#say-text', 'Enter');
    },
    async picture(file) {
      const folder = process.env.MARCHLAND_PICTURES;
      if (folder) await page.screenshot({ path: `${folder}/${file}.png` });
    },
  };
}

try {
  const ada = await player(`Ada${process.pid}`, { width: 1280, height: 720 });
  const bo = await player(`Bo${process.pid}`, { width: 390, height: 844 });

  await ada.submit('Add', 'Nobody at all');
  await ada.sees('#log', 'There is no character with this name.');
  await ada.submit('Add', bo.name);
  await bo.press('Accept');
  await ada.sees('#people-rows', 'online in region');
  await ada.say(`/w ${bo.name} ${MARKUP}`);
  await bo.sees('#log', `[Whisper] ${ada.name}: ${MARKUP}`);
  await bo.say('/world Anybody for the mines?');
  await ada.sees('#log', `[World] ${bo.name}: Anybody for the mines?`);
  await ada.picture('friends');

  await bo.say(`/report ${ada.name} odd whispers`);
  await bo.sees('#log', `You reported ${ada.name}.`);
  const line = ada.page.locator('#log li', { hasText: 'Anybody for the mines?' });
  await line.click();
  await ada.page.keyboard.type('spam\n');
  await ada.sees('#log', `You reported ${bo.name}.`);
  const { id, reason } = staff('report.list', 'all').reports.find(({ accused }) => accused.name === bo.name);
  assert.equal(reason, 'spam');
  const { channel, lines, reported } = staff('report.show', id);
  staff('chat.remove', channel, { number: lines[reported].number });
  await line.waitFor({ state: 'detached' });

  for (const kind of ['Party', 'Guild']) {
    await Promise.all([ada.press(kind), bo.press(kind)]);
    await bo.sees('#people-rows', `You are not in a ${kind.toLowerCase()}.`);
    await ada.sees('#people-rows', `You are not in a ${kind.toLowerCase()}.`);
    if (kind === 'Guild') await ada.submit('Create', `Miners ${process.pid}`);
    await ada.submit('Invite', bo.name);
    if (kind === 'Guild') {
      await bo.sees('#people-rows', 'invites you');
      await bo.reload();
      await bo.press(kind);
    }
    await bo.press('Accept');
    await ada.sees('#people-rows', bo.name);
    await bo.say(`/${kind.toLowerCase()} Glad to be here`);
    await ada.sees('#log', `[${kind}] ${bo.name}: Glad to be here`);
  }
  await ada.submit('Set message', MARKUP);
  await bo.sees('#people-rows', MARKUP);
  await ada.picture('guild');
  await bo.picture('guild-phone');
  await ada.press('Kick');
  await answer(ada.page, 'Kick');
  await bo.sees('#people-rows', 'You are not in a guild.');
  await bo.submit('Search', `miners ${process.pid}`);
  for (const verdict of ['Decline', 'Admit']) {
    await bo.press('Ask to join');
    await ada.sees('#people-rows', 'asks to join');
    await Promise.all([ada.picture('guild-request'), bo.picture('guild-search')]);
    await ada.press(verdict);
    if (verdict === 'Admit') break;
    await ada.page.locator('#people li', { hasText: bo.name }).waitFor({ state: 'detached' });
  }
  await bo.press('Accept');
  await bo.sees('#people-rows', MARKUP);

  await ada.press('Ranking');
  await ada.sees('#people-rows', 'The fullest bags');
  await ada.press('Friends');
  await bo.page.click('#leave');
  await ada.sees('#people-rows', 'offline');
  await ada.say(`/guild ${CYRILLIC}`);
  await ada.sees('#log', CYRILLIC);
  await bo.page.click('#enter');
  await bo.sees('#log', `[Guild] ${ada.name}: ${CYRILLIC}`);
  assert.equal(await ada.page.locator('#hud img, #hud b').count(), 0);
  assert.deepEqual(problems, []);
  console.log('social: ok');
} finally {
  await browser.close();
}
