// The client of the last release plays in the demo world of this one:
// `node clients/web/test/released.mjs FOLDER http://127.0.0.1:7201`. FOLDER is that release's `clients/web`.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const WITHIN_MS = 20_000;

const [folder, url] = process.argv.slice(2);
const load = (file) => import(pathToFileURL(join(folder, file)).href);
const { Client } = await load('index.js');
const { schema } = await load('demo-schema.js');
const { frontier } = await load('codec.js');

const client = new Client({ url, name: 'Released', schema });
const problems = [];
const heard = [];
client.on('error', (error) => problems.push(error));
client.on('end', (error) => problems.push(error));
client.onEvent('ChatLine', ({ name, text }) => heard.push(`${name}: ${text}`));

async function until(what, condition) {
  for (const end = performance.now() + WITHIN_MS; !condition(); await pause(10)) {
    assert.ok(performance.now() < end, `not within ${WITHIN_MS} ms: ${what}`);
  }
}

const distance = (a, b) => Math.hypot(a.x - b.x, a.y - b.y);

/** Returns how far the server has moved the character. */
async function walk(x, y, ms) {
  const from = client.serverPosition;
  client.walk({ x, y });
  await pause(ms);
  client.walk({ x: 0, y: 0 });
  const isAtRest = () =>
    client.statistics.unacknowledged === 0 && distance(client.position, client.serverPosition) < 0.02;
  await until('the prediction agrees with the server', isAtRest);
  return distance(from, client.serverPosition);
}

await client.enter();
let walked = 0;
for (const [x, y] of [[1, 0], [0, 1], [-1, 0], [0, -1]]) walked += await walk(x, y, 700);
assert.ok(walked > 3, `walked ${walked} m`);
await until('other entities are in view', () => client.entities.size > 1);

await client.call('chat.say', { channel: 'Local', to: '', text: 'good morning' });
await until('it hears its own line', () => heard.includes('Released: good morning'));
await client.call('kit.claim');
await until('its goods arrive', () => client.own.Wallet?.amounts.size > 0);
// An action of the wrapped game, which has no schema.
const INVENTORY = 5;
frontier.Items.decode(await client.act(INVENTORY, frontier.Inventory.encode({})));

const { frames } = client.statistics;
client.reconnect();
await until('the session resumes', () => client.statistics.resumes === 1 && client.statistics.frames > frames + 5);
assert.ok((await walk(1, 0, 300)) + (await walk(-1, 0, 300)) > 0.5, 'it walks on');
assert.deepEqual(problems, []);
console.log(`released client: ok, ${walked.toFixed(1)} m walked, ${client.statistics.frames} frames`);
client.leave();
