// `node --test`: the note after a pause claims only what happened.

import assert from 'node:assert/strict';
import test from 'node:test';
import { Servers, explain } from '../servers.js';

const survey = (at, owner, uptimes) =>
  ({ askedAt: at, answeredAt: at + 5, regions: [{ region: 1, owner }], uptimes: new Map(uptimes) });
const ALL = [[1, 60_000], [2, 60_000], [3, 60_000]];
const BEFORE = {
  at: 1000, region: 1, tick: 50, appliedSeq: 9, resumes: 0, handovers: 0, signIns: 1, survey: survey(0, 2, ALL),
};
const running = (...nodes) => nodes.map((node) => [node, 61_800]);
const note = (owner, uptimes, fields) =>
  explain(BEFORE, { ...BEFORE, at: 1800, tick: 51, survey: survey(1800, owner, uptimes), ...fields });

test('an owner that is silent or has restarted is named, with the length of the pause', () => {
  assert.equal(note(3, running(1, 3)), 'Server 2 failed, back after 0.8 s, nothing lost');
  assert.equal(note(2, [...running(1, 3), [2, 300]], { at: 3500 }), 'Server 2 failed, back after 2.5 s, nothing lost');
});

test('a failed edge is named, alone or with the owner', () => {
  assert.match(note(2, running(2, 3), { resumes: 1 }), /^Server 1 failed/);
  assert.match(note(3, running(3), { resumes: 1 }), /^Servers 1 and 2 failed/);
});

test('a handover, a border crossing and the death of an uninvolved node get no note', () => {
  assert.equal(note(3, running(1, 2, 3)), '');
  assert.equal(note(2, running(1, 2, 3), { region: 2, tick: 1 }), '');
  assert.equal(note(2, running(1, 2)), '');
});

test('a node that fails during a pause in an instance is named', () => {
  const inside = { ...BEFORE, region: 7 };
  const after = (uptimes) => ({ ...inside, at: 1800, survey: survey(1800, 2, uptimes) });
  assert.equal(explain(inside, after(running(1, 2))), 'Server 3 failed, back after 0.8 s, nothing lost');
  assert.equal(explain(inside, after(running(1, 2, 3))), '');
});

test('no server is blamed for the network, for a planned stop, or if none can be asked', () => {
  const plain = 'Reconnected after 0.8 s, nothing lost';
  assert.equal(note(2, running(1, 2, 3), { resumes: 1 }), plain);
  assert.equal(note(2, running(2, 3), { resumes: 1, handovers: 1 }), plain);
  assert.equal(note(2, [], { resumes: 1 }), plain);
});

test('no server is blamed because another one behind the same name has answered', async (context) => {
  const members = [1, 2, 3].map((node) => ({ node, http: 'https://play.example.com:7201' }));
  const page = { node: 1, uptime_ms: 61_800, members, regions: [{ region: 1, owner: 2 }] };
  context.mock.method(globalThis, 'fetch', async () => Response.json(page));
  const balanced = await new Servers(members[0].http).survey();
  assert.equal(explain(BEFORE, { ...BEFORE, at: 1800, survey: balanced }), '');
});

test('"nothing lost" needs the same session, with its inputs and ticks', () => {
  assert.equal(note(3, running(1, 3), { signIns: 2 }), 'Server 2 failed, back after 0.8 s, signed in again');
  assert.equal(note(3, running(1, 3), { appliedSeq: 8 }), 'Server 2 failed, back after 0.8 s');
  assert.equal(note(3, running(1, 3), { tick: 49 }), 'Server 2 failed, back after 0.8 s');
});

test('a short pause is explained by the next survey, a long one at once, and each only once', async () => {
  for (const [pause, wanted] of [[200, ['', '0.2', '']], [800, ['0.8', '', '']]]) {
    const survey = (at, owner, ...nodes) => ({
      askedAt: at, answeredAt: at, regions: [{ region: 1, owner }], uptimes: new Map(nodes.map((it) => [it, at])),
    });
    const [servers, later] = [new Servers(''), survey(pause, 3, 1, 3)];
    Object.assign(servers, { latest: survey(0, 2, 1, 2, 3), survey: async () => later });
    const frame = (at) => servers.frame({ at, region: 1, tick: at, appliedSeq: 1, resumes: 0, signIns: 1 });
    await frame(0);
    const notes = [await frame(pause)];
    servers.latest = later;
    notes.push(await frame(pause + 50), await frame(pause + 100));
    assert.deepEqual(notes, wanted.map((it) => it && `Server 2 failed, back after ${it} s, nothing lost`));
  }
});
