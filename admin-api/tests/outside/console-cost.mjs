// console-cost.mjs [PLAYERS]: what an open console costs three nodes with 1,000 regions, and how fast its pages are.
// MARCHLAND_BIN names a release build.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { launch } from '../../../clients/web/test/browser.mjs';
import { binary, up } from './cluster.mjs';

const [PLAYERS, CROWDED, WINDOW_MS] = [Number(process.argv[2] ?? 2000), 25, 10_000];
const PAGES = ['overview', 'map', 'nodes', 'game', 'operations', 'backups'];
const browser = await launch();
const { api, run, nodes, link, origin, cwd, stop } = await up('--grid 40x25 --open-ground-m 8000');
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

/**
 * New characters take turns among all regions, and a small machine cannot tick 1,000. So offline characters take the
 * turns of all regions but the first few.
 */
async function populate() {
  for (let first = 0; first < PLAYERS; first += CROWDED) {
    const line = `bots --ready-file ready.json --count ${CROWDED} --seconds 1200 --name b${first} --behaviour wander`;
    bots.push(spawn(binary, line.split(' '), { cwd, stdio: 'ignore' }));
    await until('the bots have entered', async () => (await world()).players >= first + CROWDED);
    await run(`admin character seed --count ${1000 - CROWDED}`);
  }
}

try {
  // Every region writes its first checkpoint after a minute.
  await sleep(65_000);
  await until('the nodes are idle', async () => (await percent())[0] < 20);
  await measure(PAGES);
  await populate();
  if (PLAYERS) await measure(PAGES);
} finally {
  bots.forEach((it) => it.kill('SIGKILL'));
  await browser.close();
  await stop();
}
