// Doubles the service groups and vaults twice, while bots trade and whisper and nodes are killed. All that was stored
// before must still work afterwards, also in a restored backup from the middle of the second doubling.
//   node grow.mjs BINARY PORT
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { World, range, sleep, until } from './world.mjs';

const [binary, port] = process.argv.slice(2);
const world = await World.create({ binary, port: Number(port), nodes: 3, grid: '2x2', backupEvery: '5s', bots: true });
const names = range(8).map((at) => `Player${at}`);
const signIn = () => Promise.all(names.map((name) => world.signUp(name)));
const next = (at) => (at + 1) % names.length;
let players = await signIn();
const each = (act) => Promise.all(players.map(act));

await each(async (player, at) => {
  await player.call('kit.claim');
  await player.call('guild.create', { name: `Guild ${at}` });
  await player.call('friends.block', { name: names[next(at)] });
  await player.call('vendor.offers');
  await player.call('vendor.deal', { offer: 'buy_plank', times: 1 });
  await player.call('mail.send', { to: names[next(next(at))], text: 'A gift', lots: [{ asset: 'plank', count: 1 }] });
  for (let turn = 0; turn < 100; turn++) await until('room', () => player.call('loot', { items: 20 }));
  await until('room', () => player.call('home.build', { number: at }));
});
await sleep(3000);

// The bots will also send mail to these players. A letter's key ends with its time in microseconds.
const setUpUs = 1000 * Date.now();
const isOld = ({ place }) => !(Number(place.split('/')[2]) > setUpUs);
const stored = () => each(async (player, at) => {
  const { lines } = await world.admin('ledger', 'statement', names[at]);
  return {
    lines,
    item: await world.admin('ledger', 'item', lines[0].item),
    owned: (await world.admin('ledger', 'owned', names[at])).goods.filter(isOld).map((it) => JSON.stringify(it))
      .sort(),
    guild: (await player.call('guild.info')).name,
    contacts: await player.call('friends.list'),
  };
});
const before = await stored();

/** Has everyone speak, and returns whom each has heard. */
async function speak(channel) {
  const heard = players.map(() => new Set());
  await each((player, at) => player.onEvent('ChatLine', (line) => heard[at].add(line.name)));
  await each((player) => player.call('chat.say', { channel, text: `It is ${Date.now()}` }));
  await sleep(1500);
  return heard.map((speakers) => names.filter((name) => speakers.has(name)));
}

async function check() {
  assert.deepEqual(await stored(), before);
  assert.deepEqual(await speak('Guild'), names.map((name) => [name]));
  assert.deepEqual(await speak('World'), names.map((_, at) => names.toSpliced(next(at), 1)));
  await each((player, at) => player.call('friends.unblock', { name: names[next(at)] }));
  assert.deepEqual(await speak('World'), names.map(() => names));
  await each(async (player, at) => {
    // Only four instances may be open at once.
    await until('room', () => player.call('home.enter', { number: at }));
    await until('the arrival', async () => Boolean(player.currentInstance), 30);
    await player.call('instance.leave');
  });
  players.forEach((player) => world.leave(player));
  await world.admin('player', 'rename', names[0], '--to', 'Renamed');
  players = [await world.signUp(names[1]), await world.signUp('Renamed', names[0])];
  assert.equal((await players[1].call('guild.info')).members[0].name, 'Renamed');
  const { service_groups: groups, vaults } = await world.admin('region', 'list');
  assert.deepEqual([groups, vaults], [16, 16]);
  await world.verify();
  players.forEach((player) => world.leave(player));
}

const edges = world.nodes.map((node) => `ws://127.0.0.1:${world.port + 200 + node}`);
const bots = Promise.all(['trade', 'social'].map((kind) => {
  const options = ['--url', edges, '--count', 8, '--seconds', 90];
  return world.run('bots', ...options, '--behaviour', kind, '--name', kind, '--json');
}));
await sleep(5000);
await assert.rejects(world.admin('world', 'grow', '--vaults', 40), /choose 4 to 8/);
let kills = 0;
let operation;
for (const count of [8, 16]) {
  const began = Date.now();
  operation = await world.admin('world', 'grow', '--service-groups', count, '--vaults', count, '--no-wait');
  do {
    await sleep(500);
    if (count === 16 && !fs.existsSync(world.at('middle'))) {
      await world.admin('backup', '--out', world.at('middle'), '--unencrypted');
    }
    const node = world.nodes[kills++ % 3];
    await world.stop(node, 'SIGKILL');
    await world.start(node);
  } while ((await world.admin('operation', 'show', operation.id)).state !== 'done');
  await world.admin('node', 'safe-to-stop', 1, '--wait', 120);
  await world.verify();
  console.log(`${count} service groups and vaults after ${Math.round((Date.now() - began) / 1000)} s, ${kills} kills`);
}
const [{ trade }, { social }] = (await bots).map((report) => JSON.parse(report));
console.log({ trade, social });
assert.equal(trade.failed, 0);
await check();

await world.stopAll();
world.nodes.forEach((node) => fs.rmSync(world.data(node), { recursive: true }));
await world.run('restore', '--from', world.at('middle'), '--config', world.config(1));
await world.startAll();
console.log(`restored with ${(await world.admin('region', 'list')).service_groups} service groups`);
await world.admin('operation', 'watch', operation.id);
players = await signIn();
await check();
console.log('nothing was lost');
process.exit(0);
