// inspect-cost.mjs [ENTITIES] [SECONDS]: what the inspector's queries cost a player in the same region.
// MARCHLAND_BIN names a release build.
//
// Quiet windows alternate with windows in which one query follows another. No entity matches, so each query decodes a
// component of every entity. The player's character changes in every tick, so each tick gives it a frame.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../../clients/web/index.js';
import { up } from './cluster.mjs';
import { buildHunt, command } from './hunt.mjs';

const [ENTITIES, SECONDS] = [Number(process.argv[2] ?? 30_000), Number(process.argv[3] ?? 5)];
const [ROUNDS, HERD, TICK_MS] = [4, 200, 50];
const cluster = await up('--nodes 3', 5600, { program: buildHunt() });
const percentile = (values, share) => values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1];
const round = (value) => Number(value.toFixed(3));

/** The entities of all pages. */
async function query(where) {
  const items = [];
  for (let after; after !== null;) {
    const page = await (await cluster.api('inspect', { where: [where], after })).json();
    assert.deepEqual(page.unanswered, [], JSON.stringify(page));
    items.push(...page.items);
    after = page.next;
  }
  return items;
}

let client;
try {
  for (let first = 0; first < ENTITIES; first += HERD) {
    await command(cluster, 1, 'herd', { first, count: Math.min(HERD, ENTITIES - first), x: 5, z: 5, spacing: 2 });
  }
  assert.equal((await query(`Boar.level=${ENTITIES - 1}`)).length, 1);
  const { schema } = await (await fetch(`${cluster.origin}/play/game.json`)).json();
  client = new Client({ url: cluster.origin, name: 'Ada', schema });
  await client.enter();
  const [gaps, queries] = [{ quiet: [], querying: [] }, []];
  let [window, lastMs] = [[], performance.now()];
  client.on('frame', () => {
    window.push(performance.now() - lastMs);
    lastMs = performance.now();
  });
  await sleep(2000);

  for (let count = 0; count < ROUNDS; count++) {
    window = gaps.quiet;
    await sleep(1000 * SECONDS);
    window = gaps.querying;
    for (const endMs = performance.now() + 1000 * SECONDS; performance.now() < endMs;) {
      const beganMs = performance.now();
      assert.deepEqual(await query('Boar.threat.Ada<0'), []);
      queries.push(performance.now() - beganMs);
    }
  }
  window = [];
  const [quiet, querying] = [gaps.quiet, gaps.querying].map((all) => ({
    frames_per_s: round(1000 * all.length / all.reduce((sum, ms) => sum + ms)),
    gap_p99_ms: round(percentile(all, 0.99)),
    gap_max_ms: round(percentile(all, 1)),
    gaps_of_two_ticks: all.filter((ms) => ms >= 2 * TICK_MS).length,
  }));
  console.log(JSON.stringify({
    entities: ENTITIES, queries: queries.length, query_p50_ms: round(percentile(queries, 0.5)), quiet, querying,
    frames_to_quiet: round(querying.frames_per_s / quiet.frames_per_s),
    gap_p99_to_quiet: round(querying.gap_p99_ms / quiet.gap_p99_ms),
  }, null, 2));
} finally {
  client?.leave();
  await cluster.stop();
}
