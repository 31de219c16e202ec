// Runs the players of `link` on all links at the same time, and prints the tables.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { schema } from '../web/demo-schema.js';
import { Codec } from '../web/index.js';
import { developmentToken } from '../web/sign-in.js';
import { TICKS, gainOf } from './claims.mjs';
import { play } from './players.mjs';
import { startProxy } from './proxy.mjs';

const JITTER = { delayMs: 75, jitterMs: 40 };
const STALLS = { ...JITTER, stallMs: 1000 };
/** The walker's and the watcher's. */
const LINKS = {
  'clean': [{}, {}],
  'jitter, watcher': [{}, JITTER],
  'jitter, both': [JITTER, JITTER],
  'stalls, both': [STALLS, STALLS],
};
const CLAIMS = {
  'nothing': { length: 1, durationMs: 50 },
  '10 times the speed': { length: 10, durationMs: 50 },
  '5 times the time': { length: 1, durationMs: 250 },
};
/** Of each kind. */
const ACTIONS = 10;
/** A fifth of the walker's speed. */
const FROZEN_M_PER_MS = 0.001;

const [readyFile, godot, project, seconds] = process.argv.slice(2);
const [node] = JSON.parse(readFileSync(readyFile, 'utf8')).nodes;
const player = async (name) => ({ name, token: (await developmentToken(node.http, name)).token });
const mean = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;

function action(name, request) {
  const route = schema.routes.find((one) => one.name === name);
  return { code: route.code, body: [...new Codec(schema).encode(route.request, request)] };
}

const plan = {
  warmUpMs: 10_000,
  watchMs: Number(seconds) * 1000,
  // Longer than a stall plus the cooldown of the dash.
  actionMs: 2300,
  radiansPerMs: 0.0007,
  actions: [
    ...Array.from({ length: ACTIONS }, (_, i) => action('move.sprint', { is_on: i % 2 === 0 })),
    ...Array.from({ length: ACTIONS }, () => action('move.dash')),
  ],
};

const pairsOf = (client) => Promise.all(Object.values(LINKS).map((links, pair) => Promise.all(links.map(
  async (link, role) => ({ ...(await player(`${client}${pair}${role}`)), edge: await startProxy(node.ws, link) }),
))));

async function playInGodot(pairs) {
  const options = ['--headless', '--max-fps', '60', '--path', project, '-s', 'players.gd', '--'];
  const limits = { maxBuffer: Infinity, timeout: plan.watchMs + 120_000 };
  const running = promisify(execFile)(godot, [...options, JSON.stringify(plan), JSON.stringify(pairs)], limits);
  process.on('exit', () => running.child.kill());
  const { stdout, stderr } = await running;
  assert.doesNotMatch(stderr, /SCRIPT ERROR/);
  return JSON.parse(stdout.trim().split('\n').at(-1));
}

function figures({ pictures, corrections: [walking, ...acting] }) {
  const frozen = pictures.slice(1).map(([ms, x, y], i) =>
    Math.hypot(x - pictures[i][1], y - pictures[i][2]) < FROZEN_M_PER_MS * (ms - pictures[i][0]));
  assert.ok(mean(frozen) < 0.5, 'the walker stood for most of the run');
  const perMinute = (count) => ((count * 60_000) / plan.watchMs).toFixed(1);
  const perAction = (counts) => `${mean(counts).toFixed(1)} (max ${Math.max(...counts)})`;
  return {
    'Freezes/min': perMinute(frozen.filter((is, i) => is && !frozen[i - 1]).length),
    'Delay': `${mean(pictures.map((picture) => picture[3])).toFixed(0)} ms`,
    'Corrections/min': perMinute(walking),
    'Per speed change': perAction(acting.slice(0, ACTIONS)),
    'Per dash': perAction(acting.slice(ACTIONS)),
  };
}

function print(rows) {
  const lines = [Object.keys(rows[0]), ...rows.map(Object.values)];
  const widths = lines[0].map((_, column) => Math.max(...lines.map((line) => line[column].length)));
  for (const line of [...lines, []]) console.log(line.map((cell, i) => cell.padEnd(widths[i])).join('  ').trimEnd());
}

const [Godot, JavaScript] = await Promise.all([
  pairsOf('gd').then(playInGodot),
  pairsOf('js').then((pairs) => Promise.all(pairs.map((pair) => play(plan, pair)))),
]);
print(Object.entries({ Godot, JavaScript }).flatMap(([Client, results]) =>
  Object.keys(LINKS).map((Link, i) => ({ Client, Link, ...figures(results[i]) }))));

const gains = await Promise.all(Object.values(CLAIMS).map(async (claim, i) =>
  gainOf(node.ws, await player(`claimant${i}`), claim)));
print(Object.keys(CLAIMS).map((claim, i) => ({
  'The client claims': claim,
  'Gain at the start': `${gains[i].startM.toFixed(2)} m`,
  [`In the next ${TICKS} ticks`]: `${gains[i].laterM.toFixed(2)} m`,
})));
// The server lets a character save 250 ms, which is 1.25 m.
assert.ok(gains.every(({ startM, laterM }) => startM + laterM <= 1.25), 'a client walked faster than the rules allow');
