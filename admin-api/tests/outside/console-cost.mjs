// console-cost.mjs [PLAYERS]: what an open console costs three nodes with 1,000 regions, and how fast its pages are.
// MARCHLAND_BIN names a release build.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { launch } from '../../../clients/web/test/browser.mjs';
import { binary, up } from './cluster.mjs';

const [PLAYERS, BATCH, WINDOW_MS] = [Number(process.argv[2] ?? 2000), 50, 12_000];
const PAGES = ['overview', 'map', 'nodes', 'game', 'operations', 'backups'];
const browser = await launch();
const { api, nodes, link, origin, cwd, stop } = await up('--grid 40x25 --open-ground-m 8000 --social=false');
const bots = [];

/** CPU time in nanoseconds: of all the nodes' threads, and of those that serve HTTP. */
function cpu() {
  const used = [0, 0];
  for (const task of nodes.flatMap(({ pid }) => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${id}`))) {
    const ns = parseInt(readFileSync(`${task}/schedstat`, 'utf8'));
    used[0] += ns;
    if (readFileSync(`${task}/comm`, 'utf8') === 'pages\n') used[1] += ns;
  }
  return used;
}

async function percent() {
  const [before, began] = [cpu(), performance.now()];
  await sleep(WINDOW_MS);
  return cpu().map((ns, at) => (ns - before[at]) / 1e4 / (performance.now() - began));
}

async function until(what, test) {
  for (const end = Date.now() + 180_000; !await test(); await sleep(500)) assert.ok(Date.now() < end, what);
}

const world = async () => (await api('cluster')).json();

async function measure(pages) {
  await until('empty regions sleep', async () => (await world()).awake <= (bots.length ? 60 : 0));
  const [{ players, awake }, rows] = [await world(), {}];
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  await page.goto(link);
  await page.waitForSelector('.verdict');
  await page.goto('about:blank');
  const [before] = await percent();
  await page.goto(`${origin}/#/players`);
  await page.waitForSelector('main form');
  for (const name of pages) {
    const began = performance.now();
    await page.evaluate((it) => new Promise((drawn) => {
      window.longest = 0;
      const note = (list) =>
        list.getEntries().forEach((task) => window.longest = Math.max(window.longest, task.duration));
      new PerformanceObserver(note).observe({ type: 'longtask' });
      addEventListener('hashchange', () => drawn());
      location.hash = `/${it}`;
    }), name);
    await page.waitForFunction(() => !document.querySelector('.loading'));
    const loadMs = Math.round(performance.now() - began);
    const [all, http] = await percent();
    if (name === 'map') for (const key of ['+', '+', 'ArrowLeft', '-', '-']) await page.press('canvas', key);
    assert.equal(await page.locator('.banner.bad:not(.verdict)').count(), 0, await page.innerText('main'));
    const pictures = process.env.MARCHLAND_PICTURES;
    rows[name] = { all, http, loadMs, taskMs: await page.evaluate('longest') };
    if (pictures) await page.screenshot({ path: `${pictures}/large-${name}.png` });
  }
  await page.close();
  const [after] = await percent();
  console.log(`${players} players, ${awake} regions awake; closed: ${before.toFixed(1)}%, then ${after.toFixed(1)}%`);
  console.table(Object.entries(rows).map(([name, { all, http, loadMs, taskMs }]) => ({
    'page': name,
    'added, % of a core': +(all - (before + after) / 2).toFixed(2),
    'HTTP thread, %': +http.toFixed(2),
    'load, ms': loadMs,
    'longest task over 50 ms': taskMs,
  })));
}

/** New characters are spread over all regions, and a small machine cannot tick 1,000. So they gather in 20. */
async function populate() {
  for (let first = 0; first < PLAYERS; first += BATCH) {
    const line = `bots --ready-file ready.json --count ${BATCH} --seconds 1200 --name b${first}-`;
    bots.push(spawn(binary, line.split(' '), { cwd, stdio: 'ignore' }));
    await Promise.all(Array.from({ length: BATCH }, (_, at) => first + at + 1).map((id) => {
      const [x, z] = [3660 + id % 5 * 200 + id % 79, 3260 + id % 4 * 320 + id % 199];
      const move = { action: 'move', target: { id }, x, z };
      return until('a bot is moved', async () => (await api('moderation', move)).ok);
    }));
    await until('empty regions sleep', async () => (await world()).awake <= 150);
  }
}

try {
  await measure(PAGES);
  await populate();
  if (PLAYERS) await measure(PAGES);
} finally {
  bots.forEach((it) => it.kill('SIGKILL'));
  await browser.close();
  await stop();
}
