// console-cost.mjs [PLAYERS]: what an open console costs three nodes with 1,000 regions, and how fast its pages are.
// MARCHLAND_BIN names a release build.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, readdirSync } from 'node:fs';
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { client } from '../../../clients/web/codec.js';
import { launch } from '../../../clients/web/test/browser.mjs';
import { up } from './cluster.mjs';

const [PLAYERS, CROWDED, WINDOW_MS] = [Number(process.argv[2] ?? 2000), 16, 20_000];
const PAGES = ['overview', 'map', 'nodes', 'game', 'operations'];
const browser = await launch();
const { api, run, nodes, link, origin, stop } = await up('--grid 40x25 --open-ground-m 8000');
const sockets = [];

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

/** A player who stands still. It discards its frames unparsed, which leaves the machine to the nodes. */
async function enter(name, { http, ws }) {
  const { token } = await (await fetch(`${http}/play/token?name=${name}`)).json();
  const headers = {
    'connection': 'upgrade', 'upgrade': 'websocket', 'sec-websocket-version': 13,
    'sec-websocket-key': btoa('sixteen bytes...'), 'sec-websocket-protocol': 'marchland.v1',
  };
  const [, socket] = await once(get(ws.replace('ws', 'http'), { headers, agent: false }), 'upgrade');
  const send = (message) => {
    const bytes = client.ClientMessage.encode(message);
    socket.write(Buffer.from([0x82, 0xfe, bytes.length >> 8, bytes.length & 255, 0, 0, 0, 0, ...bytes]));
  };
  send({ hello: { protocol_version: 1, sign_in: { token, character_name: name } } });
  sockets.push(socket);
  setInterval(() => socket.writable && send({ ping: { client_ms: 1 } }), 10_000).unref();
  await once(socket, 'data');
  socket.pause();
}

/** New characters take turns among the regions. A small machine cannot tick 1,000, so offline ones take most turns. */
async function populate() {
  for (let first = 0; first < PLAYERS; first += CROWDED) {
    const numbers = Array.from({ length: Math.min(CROWDED, PLAYERS - first) }, (_, at) => first + at);
    await Promise.all(numbers.map((it) => enter(`player${it}`, nodes[it % nodes.length])));
    await run(`admin character seed --count ${1000 - CROWDED}`);
  }
  sockets.forEach((it) => it.resume());
  await until('all players have entered', async () => (await world()).players === PLAYERS);
}

try {
  // Every region writes its first checkpoint after a minute.
  const checkpoints = sleep(80_000);
  await until('empty regions sleep', async () => (await world()).awake === 0);
  await Promise.all([checkpoints, populate()]);
  await measure(PAGES);
  assert.equal(sockets.filter((it) => it.writable).length, PLAYERS);
} finally {
  sockets.forEach((it) => it.destroy());
  await browser.close();
  await stop();
}
