// `node --test`: the step reproduces the server's recordings exactly.
// For any other recording: `node clients/web/test/level-steps.test.mjs X.level X.steps`.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { basename } from 'node:path';
import test from 'node:test';
import { fileURLToPath } from 'node:url';
import { readLevel } from '../level-file.js';
import { JUMP, withJumps } from '../level-jumps.js';
import { blockOf, step } from '../level-step.js';
import { obstacleFrom } from '../obstacles.js';

const folder = fileURLToPath(new URL('../../../region-node/maps/tests/levels/', import.meta.url));
const recordings = process.argv.length > 2 ? [process.argv.slice(2)] : readdirSync(folder)
  .filter((name) => name.endsWith('.steps')).map((name) => [folder + name.replace(/steps$/, 'level'), folder + name]);
assert.ok(recordings.length > 0);

for (const [levelPath, stepsPath] of recordings) {
  test(basename(stepsPath), async (t) => {
    const level = await readLevel(readFileSync(levelPath));
    const numbers = new Float32Array(new Uint8Array(readFileSync(stepsPath)).buffer);
    let [at, count] = [1, 0];
    const take = (length) => [...numbers.subarray(at, (at += length))];
    const poseOf = ([x, y, z, rise, airborne]) =>
      ({ position: [x, y, z], rise: airborne ? rise : undefined, jumpState: airborne && airborne - 1 });
    const blocks = Array.from({ length: numbers[0] }, () => {
      const [x, z, half_x, half_z, y, height] = take(6);
      return blockOf(level, obstacleFrom({ x, z, half_x, half_z, y, height }));
    });
    for (; at < numbers.length; count++) {
      const [before, [east, south, speed, ms, buttons], after] = [poseOf(take(5)), take(5), poseOf(take(5))];
      const found = withJumps(level, before, buttons * JUMP, ms, (from, jumps) =>
        step(level, from, [east, south], speed, ms, jumps, blocks));
      assert.deepEqual({ step: count, ...found }, { step: count, ...after });
    }
    assert.ok(count > 0);
    t.diagnostic(`${count} steps agree`);
  });
}
