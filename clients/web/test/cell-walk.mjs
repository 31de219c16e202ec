// A player builds a wall, slides along it, digs it away and walks on. The prediction must have the server's bits in
// every tick. The argument is the address of a world with the rules of clients/godot/test/race.

import assert from 'node:assert/strict';
import { Client } from '../index.js';
import { Prediction } from '../prediction.js';

/** Near the origin, on the border, and where positions are 4 mm apart. */
const PLACES = [{ x: 10, y: 30 }, { x: 31_997, y: 600 }, { x: 63_900, y: 63_800 }];

const url = process.argv[2];
const { schema } = await (await fetch(`${url}/play/game.json`)).json();
const client = new Client({ url, name: 'Di', schema });
const until = (condition) => new Promise((resolve) => {
  const stop = client.on('frame', () => {
    if (!condition()) return;
    stop();
    resolve();
  });
});

/** @type {{ predicted: number[], told: number[] }[]} */
const ticks = [];
let prediction;
// Changes when a tick has no frame. How the server has divided the moves is then unknown.
let skipped;
const { reconcile } = Prediction.prototype;

// Repeats each of the server's ticks, with the parts of the moves that it has run.
Prediction.prototype.reconcile = function (self) {
  const { tick, frames } = client.statistics;
  if (skipped === tick - frames && self !== this.server && self.discontinuity === this.server.discontinuity) {
    let predicted = [this.server.x, this.server.z];
    for (const move of this.pending.filter(({ seq }) => seq <= self.move_seq)) {
      const leftMs = move.seq === self.move_seq ? self.move_left_ms : 0;
      predicted = this.advance(predicted, move.direction, this.left(move) - leftMs);
    }
    ticks.push({ predicted, told: [self.x, self.z] });
  }
  skipped = tick - frames;
  prediction = this;
  return reconcile.call(this, self);
};

async function walkUntil(hasArrived) {
  client.walk({ x: 0.93, y: 0.31 });
  await until(hasArrived);
  client.walk({ x: 0, y: 0 });
  await until(() => prediction.leftMs() === 0);
}

try {
  await client.enter();
  for (const { x, y } of PLACES) {
    const wall = Array.from({ length: 8 }, (_, row) => ({ x: x + 3, y: y + row }));
    await client.call('start', { at: { x, y } });
    await until(() => client.serverPosition.x === x && wall.every((cell) => client.mapLayers.get('walls', cell)));
    for (const cell of wall) await client.call('build', { cell });
    await walkUntil(() => client.position.y > y + 2);
    const gapM = x + 3 - client.serverPosition.x;
    assert.ok(gapM > 0.3 && gapM < 0.32, `the wall is ${gapM} m away`);
    for (const cell of wall) await client.call('dig', { cell });
    await walkUntil(() => client.position.x > x + 10);
  }
  assert.ok(ticks.length > 50, `only ${ticks.length} ticks were compared`);
  for (const { predicted, told } of ticks) assert.deepEqual(predicted, told);
  assert.equal(client.statistics.corrections, 0);
  console.log(`the prediction had the server's bits in ${ticks.length} ticks`);
} finally {
  client.leave();
}
