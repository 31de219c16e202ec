// `node --test`: a game that the page does not know, played by what it tells of itself.

import assert from 'node:assert/strict';
import test from 'node:test';
import { AnyGame, readFields, writeFields } from '../any.js';

const GOLD = [{ name: 'gold', form: 'number' }];
const LIFE = [{ name: 'health', form: 'bar', full: 50 }, ...GOLD];
const WORDS = [{ name: 'words', form: 'text' }];
const GUIDE = {
  kinds: [
    { code: 1, name: '', colour: '#112233', look: [] },
    { code: 2, name: 'wolf', colour: '#445566', look: LIFE },
  ],
  actions: [
    { code: 1, name: 'draw', takes: [], answers: GOLD },
    { code: 2, name: 'say', takes: WORDS, answers: [] },
    { code: 3, name: 'look', takes: [], answers: LIFE },
    { code: 4, name: 'give', takes: GOLD, answers: [] },
  ],
  events: [
    { kind: 1, name: '', tells: [{ name: 'who', form: 'text' }, ...WORDS] },
    { kind: 2, name: 'howls', tells: GOLD },
  ],
  own: { action: 3, event: 7, tells: LIFE },
};

/** A page that writes down what it is asked for. */
function page() {
  const log = [];
  const note = (what) => (...values) => log.push([what, ...values]);
  const hud = { actions: note('actions'), talking: note('talking'), own: note('own') };
  return {
    log,
    hud,
    notice: note('notice'),
    said: note('said'),
    send: (code, body) => log.push(['send', code, [...body]]),
  };
}

test('fields are read as the server writes them, and what is cut off is left out', () => {
  const body = writeFields([...LIFE, ...WORDS], ['40', '3', 'héllo']);
  assert.deepEqual(readFields([...LIFE, ...WORDS], body).map(({ value }) => value), [40, 3, 'héllo']);
  for (let length = 0; length < body.length; length++) {
    assert.ok(readFields([...LIFE, ...WORDS], body.subarray(0, length)).length < 3);
  }
  assert.deepEqual(readFields(WORDS, Uint8Array.of(255, 255, 255, 255, 65)), []);
});

test('buttons are all actions but the one for talking, and the space bar is the first of them', () => {
  const seen = page();
  const game = new AnyGame(GUIDE, seen);
  const [, actions, act] = seen.log.find(([what]) => what === 'actions');
  assert.deepEqual(actions.map(({ name }) => name), ['draw', 'look', 'give']);
  assert.deepEqual(seen.log.at(-1), ['talking', 'say']);
  act(GUIDE.actions[3], ['258']);
  assert.deepEqual(seen.log.at(-1), ['send', 4, [2, 1, 0, 0]]);
  game.act('gather');
  assert.deepEqual(seen.log.at(-1), ['send', 1, []]);
  game.say('hi');
  assert.deepEqual(seen.log.at(-1), ['send', 2, [2, 0, 0, 0, 104, 105]]);
});

test('what the player has is asked for, and kept up to date when the game tells of a change', () => {
  const seen = page();
  const game = new AnyGame(GUIDE, seen);
  game.entered();
  assert.deepEqual(seen.log.at(-1), ['send', 3, []]);
  game.reply(3, { code: 0, command_seq: 1, body: writeFields(LIFE, ['50', '1']) });
  game.reply(undefined, { code: 7, command_seq: 0, body: writeFields(LIFE, ['20', '2']) });
  assert.deepEqual(game.inventory, [{ name: 'health', value: 20 }, { name: 'gold', value: 2 }]);
  assert.equal(game.reply(1, { code: 53, command_seq: 2, body: new Uint8Array() }), undefined);
});

test('entities look as the game says; unknown ones are grey', () => {
  const game = new AnyGame(GUIDE, page());
  assert.deepEqual(game.look({ kind: 2, name: '', look: writeFields(LIFE, ['25', '9']) }), {
    dot: '#445566',
    bars: [0.5],
    name: 'wolf 9',
  });
  assert.deepEqual(game.look({ kind: 1, name: 'Ada', look: new Uint8Array() }), {
    dot: '#112233',
    bars: [],
    name: 'Ada',
  });
  assert.equal(game.look({ kind: 9, name: '', look: new Uint8Array() }).name, '');
});

test('those near are heard: a speaker has a name, anything else is told by its own', () => {
  const seen = page();
  const game = new AnyGame(GUIDE, seen);
  game.event({ kind: 1, body: writeFields([...WORDS, ...WORDS], ['Ada', 'hello']) });
  game.event({ kind: 2, body: writeFields(GOLD, ['3']) });
  game.event({ kind: 3, body: new Uint8Array() });
  game.reply(undefined, { code: 16, command_seq: 0, body: Uint8Array.of(1, 255) });
  assert.deepEqual(seen.log.filter(([what]) => what === 'said').map(([, ...line]) => line), [
    ['Ada', 'hello'], ['', 'howls: gold 3'], ['', 'event 3'], ['', 'event 16: 01 ff'],
  ]);
});
