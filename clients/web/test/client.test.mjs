// `node --test`: the package's client against the mock world, over real sockets.

import assert from 'node:assert/strict';
import test from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { deflateSync } from 'node:zlib';
import { Client, Code, Codec } from '../index.js';
import { DescribedWorld, SCHEMA } from './described-world.mjs';
import { startMock } from './mock.mjs';

async function setUp(t, options = {}) {
  const { url, world, stop } = await startMock({ world: new DescribedWorld() });
  const client = new Client({ url, name: 'Ada', schema: SCHEMA, ...options });
  t.after(() => {
    client.leave();
    stop();
  });
  return { client, world, url, stop };
}

const next = (client, what) => new Promise((resolve) => client.on(what, resolve));

test('a client knows itself and its surroundings once it has entered', async (t) => {
  const { client, world } = await setUp(t);
  await client.enter();
  assert.deepEqual(client.own, { Purse: { gold: 0n }, Health: { left: 70 } });
  assert.deepEqual(client.position, { x: 41, y: 47 });
  const wolf = client.entities.get(BigInt(world.wolf.id));
  assert.deepEqual([wolf.kind, wolf.position, wolf.components], [104, { x: 38, y: 46 }, { Health: { left: 40 } }]);

  Object.assign(world.wolf, { look: { Health: { left: 9 } }, looked: world.tick + 1 });
  assert.equal(await next(client, 'change'), wolf);
  assert.equal(wolf.components.Health.left, 9);
  world.entities.delete(world.wolf.id);
  assert.equal(await next(client, 'leave'), wolf);
  assert.equal(client.entities.size, 1);
  await assert.rejects(client.enter(), { name: 'SessionError', code: Code.WrongState });
});

test('a game without visible components sends none, and can be entered', async (t) => {
  const { client, world } = await setUp(t, { schema: { ...SCHEMA, components: SCHEMA.components.slice(3) } });
  world.reply = () => {};
  await client.enter();
  assert.deepEqual(client.own, {});
});

test('it can also be entered with the schema of a later version that has some', async (t) => {
  const { client, world } = await setUp(t);
  world.reply = () => {};
  await client.enter();
  assert.deepEqual(client.own, {});
});

test('a subclass of a component stands for its bases, unless a variable has another type', async (t) => {
  const added = (name, code, type, base) => ({ name, code, seen_by: 'everyone', type, base });
  const [purse, health, ...others] = SCHEMA.components;
  const components = [
    added('Wallet', 105, 'Purse', 'Store'),
    added('Store', 106, 'Empty'),
    added('Life', 107, 'Health'),
    { ...purse, base: 'Wallet' },
    { ...health, base: 'Life' },
    ...others.map((other) => ({ ...other, base: 'Life' })),
  ];
  const { client, world } = await setUp(t, { schema: { ...SCHEMA, components } });
  const changes = [];
  client.onOwn('Store', (store) => changes.push(store?.gold));
  await client.enter();
  const [wolf, board] = [world.wolf, world.board].map(({ id }) => client.entities.get(BigInt(id)).components);
  assert.deepEqual([wolf.Life, Object.keys(wolf), board.Life], [{ left: 40 }, ['Health'], undefined]);
  await client.call('purse.add', { gold: 3 });
  assert.deepEqual(client.own.Wallet, { gold: 3n });
  await client.call('purse.drop');
  assert.deepEqual(changes, [0n, 3n, undefined]);
});

test('a route replies after its changes, with all 64 bits, and a refusal has its reason', async (t) => {
  const { client } = await setUp(t);
  const changes = [];
  client.onOwn('Purse', (purse) => changes.push(purse?.gold));
  await assert.rejects(client.call('purse.drop'), { name: 'RefusedError', code: Code.Unavailable });
  await client.enter();
  const gold = 2n ** 64n - 1n;
  assert.deepEqual(await client.call('purse.add', { gold }), { gold });
  assert.equal(client.own.Purse.gold, gold);
  await client.call('purse.drop');
  assert.deepEqual([changes, client.own], [[0n, gold, undefined], { Health: { left: 70 } }]);
  await assert.rejects(client.call('purse.add'), { code: Code.Refused, reason: 'you have no purse' });
  await assert.rejects(client.act(7), { code: Code.UnknownAction, message: 'refused with code UnknownAction' });
  await assert.rejects(client.call('chat.say', { words: 'x'.repeat(1024) }), { code: Code.TooLarge });
  await assert.rejects(client.act(-1), TypeError);
});

test('every event reaches the listeners, and a failed notify is reported', async (t) => {
  const { client } = await setUp(t);
  await client.enter();
  const [said, all] = [[], []];
  const stop = client.onEvent('Said', (event, at) => said.push([event, at]));
  client.on('event', ({ code, name }) => all.push(name ?? code));
  client.notify('chat.say', { words: 'hello' });
  await client.call('spell.cast');
  stop();
  await client.call('chat.say', { words: 'unheard' });
  assert.deepEqual(said, [[{ who: 'Ada', words: 'hello' }, { x: 41, y: 47 }]]);
  assert.deepEqual(all, ['Said', 'Cast', 9, 'Said']);
  client.notify('chat.say', { words: '' });
  assert.equal((await next(client, 'error')).reason, 'say something');
});

test('an event or a component that lists its readers is read only by them', async (t) => {
  const withShape = (described) => ({ ...described, shape: 0xfedcba98 });
  const schema = { ...SCHEMA, events: SCHEMA.events.map(withShape), components: SCHEMA.components.map(withShape) };
  const { client, world } = await setUp(t, { schema });
  const HIDDEN = 2 ** 28;
  const [OTHER, OWN] = [[1, 2, 3, 4], [0x98, 0xba, 0xdc, 0xfe]];
  const listing = (shapes, body) => Uint8Array.of(0xc2, 0xa3, 9, shapes.length, ...shapes, ...body);
  // An event, and the player's Health.
  const send = async (shapes) => {
    const [session] = world.sessions.values();
    const health = listing(shapes, [8, 5]);
    world.reply(session, 0, 301 + HIDDEN, listing(shapes, [10, 1, 65]));
    world.reply(session, 0, 1_000_000, Uint8Array.of(0xb2, 0x86, 0x80, 0x80, 8, health.length, ...health));
    await client.call('purse.add');
  };
  const [said, updates] = [[], []];
  client.onEvent('Said', ({ who }) => said.push(who));
  client.on('updateRequired', () => updates.push(true));
  await client.enter();
  await send([...OTHER, ...OWN]);
  assert.deepEqual([said, client.own.Health, updates], [['A'], { left: 5 }, []]);
  await send(OTHER);
  assert.deepEqual([said, client.own, updates], [['A'], { Purse: { gold: 0n } }, [true]]);
});

test('calls before and during a lost connection are applied once, in order', async (t) => {
  const { client } = await setUp(t);
  await client.enter();
  const board = [...client.entities.values()][0];
  const add = () => client.call('purse.add', { gold: 1 });
  const calls = [add()];
  client.on('state', (state) => state === 'playing' && calls.push(add()));
  client.reconnect();
  calls.push(add());
  await next(client, 'welcome');
  assert.deepEqual((await Promise.all(calls)).map(({ gold }) => gold), [1n, 2n, 3n]);
  assert.equal(client.statistics.resumes, 1);
  assert.equal(client.entities.get(board.id), board);
});

test('a call that cannot be answered says whether it may have been applied', async (t) => {
  const { client, world } = await setUp(t);
  await client.enter();
  world.commands = () => world.sessions.clear();
  const sent = client.call('purse.drop');
  world.sessions.clear();
  client.reconnect();
  await assert.rejects(sent, { name: 'UnknownOutcomeError', message: 'the session could not be resumed' });

  client.reconnect();
  const queued = Array.from({ length: 129 }, () => client.call('purse.drop').catch(({ code }) => code));
  client.leave();
  assert.deepEqual(await Promise.all(queued), [...Array(128).fill(Code.Unavailable), Code.TooMany]);
});

test('calls and reconnecting time out', async (t) => {
  const { client, world, stop } = await setUp(t, { callTimeoutMs: 20, reconnectTimeoutMs: 20 });
  await client.enter();
  world.commands = () => {};
  await assert.rejects(client.call('purse.drop'), { name: 'UnknownOutcomeError', message: 'no reply within 20 ms' });
  stop();
  assert.match((await next(client, 'end')).message, /^no connection to the world within 20 ms/);
  assert.equal(client.entities.size, 0);
});

test('a sign-in that fails says why', async (t) => {
  const { url, stop } = await setUp(t);
  const edges = [url.replace('http', 'ws')];
  const enter = (options) => new Client({ name: 'Ada', ...options }).enter();
  await assert.rejects(enter({ signIn: async () => ({ token: 'forged', edges }) }), { code: Code.BadToken });
  await assert.rejects(enter({ signIn: async () => ({ token: 'mock', edges: [] }) }), /at least one edge/);
  assert.throws(() => enter({}), /either url or signIn/);
  stop();
  await assert.rejects(enter({ url }), { name: 'SessionError', message: /^cannot sign in: cannot reach http/ });
});

test('walking ends when the server has the character there, or at a wall', async (t) => {
  const { client, world } = await setUp(t);
  await client.enter();
  assert.equal(await client.walkTo({ x: 41, y: 49 }), true);
  const { at } = world.entities.get(Number(client.id));
  assert.ok(Math.hypot(at[0] - 41, at[1] - 49) <= 0.12, `at ${at}`);

  const replaced = client.walkTo({ x: 41, y: 80 });
  world.entities.get(Number(client.id)).at = [3, 3];
  const blocked = client.walkTo({ x: -9, y: 3 });
  assert.deepEqual([await replaced, await blocked], [false, false]);
  assert.throws(() => client.walk({ x: NaN, y: 0 }), RangeError);
});

test('a change of map ends the walk, empties the view and replaces the walls', async (t) => {
  const { client, world } = await setUp(t);
  await client.enter();
  const [connection] = world.connections;
  const { send } = connection;
  const moveTo = (instance, walls) => {
    if (walls) send({ walls });
    connection.send = (message) => send(message.frame?.full ? { frame: { ...message.frame, instance } } : message);
    connection.started = false;
    connection.aliases.clear();
    return next(client, 'instance');
  };
  const walls = { content_hash: 1, width: 2, height: 1, tile_m: 50, columns: 1, rows: 1, solid: deflateSync('\x02') };
  const wolf = client.entities.get(BigInt(world.wolf.id));
  const trip = client.walkTo({ x: 41, y: 80 });

  const unpacked = next(client, 'walls');
  assert.deepEqual(await moveTo({ serial: 7, template: 'crypt' }, walls), { serial: 7n, template: 'crypt' });
  assert.equal(await trip, false);
  assert.notEqual(client.entities.get(wolf.id) ?? wolf, wolf);
  assert.equal(await unpacked, client.instanceWalls);
  assert.deepEqual([0, 1].map((column) => client.instanceWalls.isSolid(column, 0)), [false, true]);

  // The edge does not repeat the walls of the same template.
  await Promise.all([moveTo({ serial: 8, template: 'crypt' }), next(client, 'walls')]);
  assert.equal(await moveTo(undefined), null);
  assert.deepEqual([client.currentInstance, client.instanceWalls], [null, undefined]);

  const failed = next(client, 'error');
  await moveTo({ serial: 9, template: 'tower' }, { ...walls, width: 99 });
  assert.match((await failed).message, /walls cannot be read/);
  const ended = next(client, 'instance');
  client.leave();
  assert.equal(await ended, null);
});

test('an upgrade replaces the walls of the main map, but not a custom ground', async (t) => {
  for (const ground of [undefined, { walk: ([x, z], [east, south]) => [x + east, z + south] }]) {
    const { client, world } = await setUp(t, { ground });
    const firstColumns = [];
    client.on('worldWalls', (walls) => firstColumns.push(walls.firstColumn));
    await client.enter();
    const [connection] = world.connections;
    const tiles = { height: 1, tile_m: 50, columns: 1, rows: 1, solid: deflateSync('\0') };
    const grown = { ...tiles, content_hash: 2, shifted_width: 2, first_column: -1 };
    // A rolling upgrade, and then resumes through an old edge and a new one.
    const unknown = { content_hash: 2 };
    for (const walls of [{ ...tiles, content_hash: 1, width: 1 }, unknown, grown, unknown, grown]) {
      connection.send({ walls });
      for (let frame = 0; frame < 3; frame++) await next(client, 'frame');
      if (!ground && walls.height && !firstColumns.includes(walls.first_column ?? 0)) await next(client, 'worldWalls');
    }
    assert.deepEqual(firstColumns, ground ? [] : [0, -1]);

    // Without frames, only the prediction can stop the character at the new southern edge.
    connection.send = () => {};
    client.walk({ x: 0, y: 1 });
    while (client.position.y < 49.6) await setTimeout(20);
    await setTimeout(200);
    assert.equal(client.position.y < 49.7, !ground);
  }
});

test('the codec names the field that does not fit, and never rounds', () => {
  const codec = new Codec(SCHEMA);
  for (const [type, value, message] of [
    ['Purse', { gold: 2 ** 53 }, /^gold: expected a BigInt or safe integer/],
    ['Purse', { gold: 2n ** 64n }, /^gold: /],
    ['Health', { left: 256 }, /^left: expected an integer from 0 to 255, found 256$/],
    ['Cast', { at: { x: 1e39 } }, /^at: x: expected a finite f32/],
    ['Cast', { school: 'Wind' }, /^school: expected one of Fire, Ice, found "Wind"$/],
    ['Cast', { shape: { kind: 'Ring' } }, /^shape: expected a kind of Point, Line/],
    ['Cast', { runes: {} }, /^runes: expected a Map/],
    ['Board', { richest: [{ name: 1 }] }, /^richest: name: expected a string/],
    ['constructor', {}, /no type constructor/],
  ]) assert.throws(() => codec.encode(type, value), { name: 'CodecError', message });
  assert.throws(() => codec.decode('Purse', Uint8Array.of(10, 0)), /gold has wire type 2/);
  assert.deepEqual(codec.decode('Purse', Uint8Array.of(16, 1, 8, 5)), { gold: 5n });
  assert.equal(codec.decode('Cast', Uint8Array.of(8, 7)).school, 7);
});
