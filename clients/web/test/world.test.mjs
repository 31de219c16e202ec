// `node --test`: frames as the protocol's page describes them, and where others are drawn.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { client } from '../codec.js';
import { Entity } from '../entities.js';
import { World, motions } from '../world.js';

const hex = (text) => new Uint8Array(Buffer.from(text.replace(/\s/g, ''), 'hex'));
const frameOf = (fields) =>
  client.Frame.decode(client.Frame.encode({ region: 1, server_ms: 1000 + 50 * fields.tick, ...fields }));
const enter = (alias, fields = {}) => ({ alias, entity: 100 + alias, kind: 1, name: `n${alias}`, ...fields });
const apply = (world, fields) => world.apply(frameOf(fields), 50 * fields.tick);

test('the worked example of base/proto/README.md', () => {
  const readme = readFileSync(new URL('../../../base/proto/README.md', import.meta.url), 'utf8');
  const example = hex(readme.split('```hex\n')[1].split('```')[0]);
  const world = new World();
  const at = { x: 1000, y: 7, z: 1000, yaw: 1 };
  apply(world, { tick: 1, full: true, enters: [1, 2, 5, 7].map((alias) => enter(alias, at)) });
  apply(world, { tick: 2, motion: example });
  const seen = (alias) => {
    const { x, y, z, yaw } = world.byAlias.get(alias);
    return [x, y, z, yaw];
  };
  assert.deepEqual(seen(1), [1016, 7, 997, 64]);
  assert.deepEqual(seen(5), [999, 7, 1000, 128]);
  assert.deepEqual(seen(7), [6400, 7, -3200, 0]);
  assert.deepEqual(seen(2), [-1, 128, 64, 192]);
});

test('height moves with kind 1 alone', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, enters: [enter(3, { x: 10, y: 20, z: 30 })] });
  apply(world, { tick: 2, motion: hex('0101 03 01 fe 03 09') });
  const { x, y, z, yaw } = world.byAlias.get(3);
  assert.deepEqual([x, y, z, yaw], [11, 18, 33, 9]);
});

test('leaves come before enters, full before both, unknown aliases are skipped', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, enters: [enter(1), enter(2)] });
  apply(world, {
    tick: 2,
    leaves: hex('01'),
    enters: [enter(1, { entity: 900 })],
    motion: hex('0001 63 010100'),
    looks: [{ alias: 98 }],
  });
  assert.equal(world.byAlias.get(1).entity, 900);
  assert.equal(world.byAlias.size, 2);
  apply(world, { tick: 3, full: true, enters: [enter(4)] });
  assert.deepEqual([...world.byAlias.keys()], [4]);
});

// Applies frames, and returns what a client reports for each: `+` enters, `-` leaves and `~` changes.
function reports(frames) {
  const [world, entities] = [new World(), new Map()];
  return frames.map((fields, tick) => {
    apply(world, { tick, ...fields });
    const { left, entered, changed } = Entity.update(entities, world, () => undefined);
    const marked = (mark, list) => list.map(({ id }) => mark + id);
    return [...marked('-', left), ...marked('+', entered), ...marked('~', changed)].join(' ');
  });
}

test('an entity that starts and stops moving neither leaves nor enters', () => {
  const entity = 2n ** 60n;
  assert.deepEqual(reports([
    { full: true, still: [{ entity }] },
    { still_leaves: [entity], enters: [{ alias: 3, entity, x: 16 }] },
    { leaves: hex('03'), still: [{ entity, x: 16 }] },
    { still: [{ entity, x: 16, look: hex('07') }] },
    { still_leaves: [entity] },
  ]), [`+${entity}`, '', '', `~${entity}`, `-${entity}`]);
});

test('an entity that starts moving glides from where it stood', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, still: [{ entity: 7 }] });
  apply(world, { tick: 2, still_leaves: [7], enters: [{ entity: 7, x: 16 }] });
  assert.equal(world.at(50 * 1.5 + 100)[0].x * 64, 8);
});

test('still entities outlast a resume until the server has sent all of them', () => {
  assert.deepEqual(reports([
    { full: true, enters: [enter(1)], still: [{ entity: 7 }, { entity: 8 }] },
    { full: true, still_pending: true },
    { still: [{ entity: 8 }], still_pending: true },
    {},
  ]), ['+101 +7 +8', '-101', '', '-7']);
});

test('motion that cannot be read throws', () => {
  for (const bytes of ['00', '0001', '0001 010203', '0401 0000', '0302 00000000000000000000']) {
    assert.throws(() => motions(hex(bytes), () => {}), bytes);
  }
  motions(hex('0000'), () => assert.fail('a run of none has no record'));
});

test('others are drawn between two known positions, a little in the past', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, enters: [enter(1, { x: 0 })] });
  // Stands for a second, then walks: the way begins where it stood, not a second earlier.
  for (let tick = 2; tick <= 20; tick++) apply(world, { tick });
  apply(world, { tick: 21, motion: hex('0001 01 10 00 00') });
  apply(world, { tick: 22, motion: hex('0001 01 10 00 00') });
  const drawn = (tick) => world.at(50 * tick + 100)[0].x * 64;
  assert.equal(drawn(20), 0);
  assert.equal(drawn(20.5), 8);
  assert.equal(drawn(21), 16);
  assert.equal(drawn(21.5), 24);
  assert.equal(drawn(30), 32, 'past the newest frame it stands');
});

test('after a long gap the way is walked at its end', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, enters: [enter(1, { x: 0 })] });
  apply(world, { tick: 41, motion: hex('0201 01 400000 000000 00') });
  const drawn = (tick) => world.at(50 * tick + 100)[0].x * 64;
  assert.equal(drawn(39), 0);
  assert.equal(drawn(40.5), 32);
  assert.equal(world.skipped, 39);
});

test('yaw turns the short way', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, enters: [enter(1, { yaw: 250 })] });
  apply(world, { tick: 2, motion: hex('0001 01 00 00 06') });
  assert.equal(world.at(50 * 1.5 + 100)[0].yaw, 0);
});

test('another region goes on where the one before left off, whatever its ticks', () => {
  const world = new World();
  const frame = (region, tick, ms, fields = {}) => world.apply(frameOf({ region, tick, server_ms: ms, ...fields }), ms);
  frame(1, 9000, 1000, { full: true, enters: [enter(1, { x: 0 })] });
  frame(1, 9001, 1050, { motion: hex('0001 01 10 00 00') });
  // Its clock is a little behind: the edge sends the same time again.
  frame(2, 17, 1050, { motion: hex('0201 01 200000 000000 00') });
  frame(2, 18, 1100, { motion: hex('0001 01 10 00 00') });
  assert.deepEqual([world.region, world.tick, world.skipped, world.frames], [2, 18, 0, 4]);
  const drawn = (ms) => world.at(ms + 100)[0].x * 64;
  assert.equal(world.byAlias.get(1).x, 48);
  assert.equal(drawn(1025), 8);
  assert.equal(drawn(1050), 32);
  assert.equal(drawn(1075), 40);
  assert.equal(drawn(1100), 48);
  frame(2, 21, 1250);
  assert.equal(world.skipped, 2);
});

test('a teleported entity is never shown between its two places, but a walking one is', () => {
  const world = new World();
  apply(world, { tick: 1, full: true, enters: [enter(1), enter(2)] });
  // 20 m and 0.25 m to the east.
  apply(world, { tick: 2, motion: hex('0202 01 000500 000000 00  02 100000 000000 00') });
  const places = (alias) => [150, 175, 200].map((now) => world.place(world.byAlias.get(alias), now).x);
  assert.deepEqual(places(1), [0, 0, 20]);
  assert.deepEqual(places(2), [0, 0.125, 0.25]);
});

test('a dash and the burst of a mount are no teleports', () => {
  const isSmooth = (...xs) => {
    const world = new World();
    apply(world, { tick: 0, full: true, enters: [enter(255)] });
    const motion = (x) => Uint8Array.of(2, 0, 2, 1, 255, (x * 64) & 255, x >> 2, 0, 0, 0, 0, 0);
    xs.forEach((x, i) => apply(world, { tick: i + 1, motion: motion(x) }));
    return world.at(50 * xs.length + 75)[0].x === (xs.at(-1) + xs.at(-2)) / 2;
  };
  assert.deepEqual([isSmooth(0, 2.5), isSmooth(1, 2, 2, 6), isSmooth(1, 2, 22)], [true, true, false]);
});

test('the delay follows the jitter, ignores stalls, and changes without a jump', () => {
  const { clock } = new World();
  let [now, sent] = [0, 0];
  // Plays 20 s, and returns in how many pictures of the last 15 s there was no newer position to move to.
  const freezesWith = (lateMs) => {
    let freezes = 0;
    for (const from = now; now < from + 20_000; now += 10) {
      const before = clock.drawn(now - 10);
      for (; sent + lateMs(sent) <= now; sent += 50) clock.hear(sent, now, 100);
      assert.ok(now === 0 || Math.abs(clock.drawn(now) - before - 10) < 1.01, `time jumps at ${now}`);
      freezes += now > from + 5000 && clock.drawn(now) > sent - 50;
    }
    return freezes;
  };
  freezesWith((ms) => (ms % 3000 === 500 ? 1000 : 0));
  assert.equal(clock.delayMs, 100);
  assert.equal(freezesWith((ms) => (ms * 7) % 81), 0);
  assert.ok(clock.delayMs <= 150);
  assert.deepEqual([freezesWith(() => 0), clock.delayMs], [0, 100]);
});
