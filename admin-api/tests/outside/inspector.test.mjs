// The inspector on a real cluster: the command line, the HTTP API and the console. It needs MARCHLAND_BIN, a browser,
// and axe-core in NODE_PATH. `MARCHLAND_PICTURES` names a folder for screenshots.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Client } from '../../../clients/web/index.js';
import { launch } from '../../../clients/web/test/browser.mjs';
import { until } from './cheat.mjs';
import { binary, up } from './cluster.mjs';
import { buildHunt, command } from './hunt.mjs';

const MARKUP = '<img src=x onerror=alert(1)>"\'\u001b[2J\u009b\u202e\n=1';
const UNSAFE = /[\0-\t\v-\x1f\x7f-\x9f\u202e]/;
const BOARS = 120;
const RUNNERS = 20;
const pictures = process.env.MARCHLAND_PICTURES;
const cluster = await up('--grid 2x1', 5550, { program: buildHunt() });
const { api, origin, nodes } = cluster;

const cli = (...words) => new Promise((resolve) => {
  execFile(binary, ['admin', ...words], { cwd: cluster.cwd }, (error, out, err) => resolve({ error, out, err }));
});

async function admin(line, ...more) {
  const { error, out, err } = await cli(...line.split(' '), ...more);
  assert.ok(!error, `${line}: ${out}${err}`);
  assert.doesNotMatch(out, UNSAFE);
  return out;
}

const ask = (query, ticket) => api('inspect', query, ticket);
const levels = ({ items }) => items.map((it) => it.components.Boar.level).sort((a, b) => a - b);

async function page(query) {
  const found = await (await ask(query)).json();
  assert.deepEqual(found.unanswered, [], JSON.stringify(found));
  return found;
}

async function refused(query, status, pattern, ticket) {
  const response = await ask(query, ticket);
  assert.match((await response.json()).error, pattern);
  assert.equal(response.status, status);
}

async function allPages(query) {
  const items = [];
  for (let after; after !== null;) {
    const found = await page({ ...query, after });
    items.push(...found.items);
    after = found.next;
  }
  return items;
}

async function ticketOf(role) {
  await cluster.run(`certs operator --name a-${role} --role ${role} --authority data --out ${role}`);
  return JSON.parse(await admin(`--endpoint ${nodes[0].grpc} --authority data/authority.pem --certificate ${role}.pem `
    + `--key ${role}.key --token-file data/admin.token --json dashboard sign-in`)).ticket;
}

async function entities() {
  await command(cluster, 1, 'herd', { first: 0, count: BOARS / 2, x: 60, z: 60, spacing: 9 });
  await command(cluster, 2, 'herd', { first: BOARS / 2, count: BOARS / 2, x: 260, z: 60, spacing: 9 });
  await command(cluster, 1, 'notice', { text: MARKUP });
  const all = await allPages({ with: ['Monster'], limit: 17 });
  assert.deepEqual(levels({ items: all }), [...Array(BOARS).keys()], 'pages have each subclass of both regions once');
  assert.deepEqual(levels(await page({ where: ['Boar.mood=ON_EDGE', 'Health.left<2'] })), [0, 60]);
  assert.deepEqual(levels(await page({ where: ['Boar.home.x>=323', 'Boar.threat.*<72'] })), [63, 71]);
  assert.deepEqual(levels(await page({ area: [59, 59, 70, 70] })), [0, 1, 8, 9]);
  await refused({ with: ['Bore'] }, 400, /no component "Bore"; the game has Boar, /);
  await refused({ where: ['Boar.loot.chanse>0'] }, 400, /Boar.loot has no field "chanse"; it has asset, chance/);
  await refused({ where: ['Boar.mood=ANGRY'] }, 400, /one of CALM, ON_EDGE/);
  await refused({ id: '5' }, 404, /there is no entity 5/);
  await refused({ region: 99 }, 404, /there is no region 99/);

  const rich = all.find((it) => it.components.Boar.level === 12);
  assert.deepEqual(rich.components.Boar, {
    level: 12, mood: 'ON_EDGE', home: { x: 96, y: 69 }, loot: [{ asset: 'tusk', chance: 0.25 }], threat: { Ada: 12 },
  });
  assert.match(await admin(`entity show ${rich.id}`),
    /Health \{left: 13\}\ntimers\n {2}Heal \(regrowth\) in \d+ minutes and every 60 minutes[^]*40 gold\n.*tusk.*edge/);

  const [notice] = JSON.parse(await admin('--json entity list --with Notice')).items;
  assert.deepEqual(notice.components.Notice, {
    text: MARKUP, marks: { [MARKUP]: '9223372036854775807' }, reader: null,
  });
  assert.equal((await page({ where: ['Notice.reader=null'] })).items.length, 1);
  assert.equal((await page({ where: ['Notice.reader!=null'] })).items.length, 0);
  for (const line of ['entity list --with Notice', `entity show ${notice.id}`]) {
    assert.match(await admin(line), /"<img src=x onerror=alert\(1\)>\\"'\\u001b\[2J\\u009b\\u202e\\n=1"/);
  }
}

async function sleepingRegions() {
  const replicas = async () =>
    (await (await api('nodes/1')).json()).groups.filter((it) => /^region.*,[12]\)$/.test(it.group));
  await until(async () => (await replicas()).every((it) => it.asleep));
  const before = await replicas();
  assert.equal(before.length, 2);
  const { items } = await page({ subject: 'resources', map: 'world' });
  assert.deepEqual(items.map((it) => it.resources), Array(2).fill({ Weather: { rain: false, herds: 8 } }));
  assert.equal((await page({ with: ['Boar'], limit: 500 })).items.length, BOARS);
  assert.deepEqual((await replicas()).map((it) => [it.asleep, it.tick]), before.map((it) => [true, it.tick]));
  assert.match(await admin('region resources --region 1 --with Weather.herds'), /^region 1\n {2}Weather.herds 8\n$/);
  await refused({ subject: 'resources', with: ['Weather.rian'] }, 400, /it has herds, rain$/);
  await refused({ subject: 'resources', with: ['MarchlandSecret'] }, 400, /the game has Weather$/);
}

async function services() {
  const post = async (target, copies) => {
    const call = { kind: 'service_command', name: 'post', target, arguments: { text: MARKUP, copies } };
    assert.ok((await api('game/calls', { ...call, key: crypto.randomUUID() })).ok);
  };
  await Promise.all([post('town', 70), post(MARKUP, 1), post('empty', 0), post('', 2)]);
  await command(cluster, 1, 'donate');
  const board = { subject: 'keys', service: 'Board' };
  assert.deepEqual((await allPages({ ...board, limit: 1 })).map((it) => [it.id, it.state?.posted]),
    [['', 2], ['town', 70], ['empty', undefined], [MARKUP, 1]]);
  assert.deepEqual((await allPages({ ...board, where: ['posted>2'] })).map((it) => it.id), ['town']);
  const town = async () => JSON.parse(await admin('--json service show Board town --all --limit 30')).items[0];
  await until(async () => (await town()).goods.length > 0);
  const { rows, timers, goods } = await town();
  assert.deepEqual([rows.length, rows[0].fields.text, timers.map((it) => it.key)], [70, MARKUP, ['cleanup']]);
  assert.deepEqual(rows.map((it) => it.key), rows.map((_, at) => [at + 1]));
  assert.deepEqual(goods.map((it) => [it.count, it.asset, it.place]), [[9, 'gold', 'donations']]);
  assert.match(await admin('service keys Board') + await admin('service show Board', MARKUP), /\\u009b/);
  await refused({ ...board, service: 'Bord' }, 400, /the nearest is `Board`/);
  await refused({ ...board, where: ['postd=1'] }, 400, /it has posted/);
  await refused({ ...board, id: 'village' }, 404, /stores nothing/);
  for (const { id: service } of (await page({ subject: 'services' })).items) {
    const [first] = (await page({ subject: 'keys', service, limit: 1 })).items;
    if (first) assert.doesNotMatch(JSON.stringify(await page({ subject: 'keys', service, id: first.id })), /"hex"/);
  }
}

async function otherPlaces(client) {
  assert.deepEqual((await page({ map: 'cellar' })).items, []);
  await client.call('visit');
  const maps = async (query) =>
    (await (await ask({ ...query, where: ['name=Ada'] })).json()).items?.map((it) => it.map);
  await until(async () => (await maps({ map: 'cellar' }))?.[0] === 'cellar');
  await until(async () => (await maps({ map: 'world' })).length === 0);
  assert.deepEqual(await maps({}), ['cellar']);

  // The world has room for the cellar and one den, so it parks the den that is idle first.
  const dens = ['a', 'b'];
  for (const id of dens) await admin(`instance spawn den --param boars=3 --id ${id}`);
  const status = async (instance) => (await (await ask({ instance })).json()).items?.[0]?.status;
  let parked;
  await until(async () => (parked = dens[(await Promise.all(dens.map(status))).indexOf('parked')]));
  assert.deepEqual(levels(await page({ instance: parked, where: ['Boar.level>500'] })), [501, 502]);
  await refused({ instance: 'c' }, 400, /there is no instance "c"/);
}

async function borders() {
  await command(cluster, 1, 'runners', { count: RUNNERS });
  const seen = new Map();
  await until(async () => {
    const { items } = await page({ with: ['Runner'] });
    assert.equal(new Set(items.map((it) => it.id)).size, RUNNERS);
    assert.equal(items.length, RUNNERS);
    for (const { id, region } of items) seen.set(id, new Set([...seen.get(id) ?? [], region]));
    return seen.values().every((regions) => regions.size === 2);
  });
  assert.equal((await page({ where: ['Runner.stamina>5'] })).items[0].components.Runner.stamina, 'inf');
}

/** The calls that have run must not hide an older one that is still queued. */
async function history(schema) {
  await admin('character seed --count 2');
  const [waiting, returning] = JSON.parse(await admin('--json player find sleeper')).characters.map((it) => it.name);
  for (const name of [waiting, returning, returning]) await admin(`service call cheer --character ${name}`);
  const client = new Client({ url: origin, name: returning, schema });
  await client.enter();
  await until(async () => {
    const pending = await admin('operation list --pending --count 1');
    assert.match(pending, /cheer on .* (queued|running)/);
    return pending.includes(waiting);
  });
  client.leave();
  assert.match(await admin(`player history ${returning}`), /cheer on .* done/);
}

async function roles() {
  await refused({}, 403, /requires the game-master role/, await ticketOf('viewer'));
  const master = await ticketOf('game-master');
  assert.ok((await ask({ where: ['Health.left=29'] }, master)).ok);
  await refused({ subject: 'keys', service: 'MarchlandHome' }, 403, /require the admin role/, master);
  assert.equal((await ask({}, 'none')).status, 401);
  assert.match(await admin('operation list --lookups'), /entity list --where Health.left=29.*a-game-master/);
  assert.doesNotMatch(await admin('operation list'), /entity list/);
}

async function inBrowser(browser) {
  const tab = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const problems = [];
  tab.on('pageerror', (error) => problems.push(error.stack));
  const shows = (selector, hasText) => tab.locator(selector, { hasText }).first().waitFor();
  const search = () => tab.getByLabel('Conditions').press('Enter');
  async function look(name) {
    await tab.locator('.loading').first().waitFor({ state: 'detached' });
    for (const [size, width, colorScheme] of [['phone', 375, 'dark'], ['laptop', 1280, 'light']]) {
      await tab.setViewportSize({ width, height: 800 });
      await tab.emulateMedia({ colorScheme });
      problems.push(...await tab.evaluate(async (isChecked) => [
        ...isChecked ? (await window.axe.run('main')).violations.map((it) => `${it.id}: ${it.nodes[0].html}`) : [],
        ...[...document.querySelectorAll('html, main, .card, td, dd')]
          .filter((it) => it.scrollWidth > it.clientWidth + 1).map((it) => `overflow: ${it.textContent.slice(0, 60)}`),
        ...[...document.querySelectorAll('img[src=x]')].map(() => 'a text became markup'),
      ], size === 'laptop' && ['entities', 'map'].includes(name)));
      const fullPage = size === 'phone';
      if (pictures) await tab.screenshot({ path: join(pictures, `inspector-${name}-${size}.png`), fullPage });
    }
    assert.doesNotMatch(await tab.textContent('main'), UNSAFE);
  }
  await tab.goto(cluster.link);
  await tab.evaluate(createRequire(import.meta.url)('axe-core').source);

  await tab.goto(`${origin}/#/map?at=96,69,300`);
  await tab.click('canvas');
  await shows('.card', /level12.*moodON_EDGE.*regrowth.*40 gold/);
  await look('map');

  await tab.getByRole('link', { name: 'Inspector' }).click();
  await tab.getByLabel('Component').selectOption('Boar');
  await tab.getByLabel('Conditions').fill('Health.lef<20');
  await search();
  await shows('.banner', 'Health has no field "lef"; it has left');
  await tab.getByLabel('Conditions').fill('Boar.mood=ON_EDGE && Boar.level<30');
  await search();
  await tab.locator('tr', { hasText: 'level: 12,' }).getByRole('link').click();
  await shows('.card', /1 tusk.*edge/);
  assert.equal(await tab.locator('tbody tr').count(), 8);
  await look('entities');

  await tab.goto(`${origin}/#/inspector/entities?with=Notice`);
  await tab.getByRole('link', { name: 'Notice' }).click();
  await shows('dd', '9223372036854775807');
  await shows('dt', String.raw`<img src=x onerror=alert(1)>"'\u001b[2J\u009b\u202e\n=1`);
  await look('markup');

  await tab.getByRole('link', { name: 'Resources' }).click();
  await shows('.card', /Region 2.*Weather.*herds8/);
  await look('resources');

  await tab.getByRole('link', { name: 'Services' }).click();
  await tab.getByRole('link', { name: 'town' }).click();
  await shows('.card', /Key town.*posted70.*cleanup.*<img/);
  await look('services');
  assert.deepEqual(problems, []);

  // Without a majority, no region can vouch for its state.
  for (const { pid } of nodes.slice(1)) process.kill(pid, 'SIGKILL');
  await until(async () => (await (await ask({ map: 'world' })).json()).unanswered?.length === 2);
  await tab.goto(`${origin}/#/inspector/entities?map=world`);
  await shows('.banner', /Incomplete.*Region 1 is missing.*Region 2 is missing/);
  await look('incomplete');
}

let [browser, client] = [];
try {
  await entities();
  await sleepingRegions();
  await services();
  const { schema } = await (await fetch(`${origin}/play/game.json`)).json();
  client = new Client({ url: origin, name: 'Ada', schema });
  await client.enter();
  await borders();
  await otherPlaces(client);
  client.leave();
  await history(schema);
  await roles();
  await inBrowser(browser = await launch());
  const { error, out } = await cli('entity', 'list', '--map', 'world');
  assert.deepEqual([error?.code, out.match(/^INCOMPLETE: region \d/gm)?.length], [1, 2], out);
  console.log('the inspector showed entities, resources and keys');
} finally {
  client?.leave();
  await browser?.close();
  await cluster.stop();
}
