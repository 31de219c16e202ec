// Operators use the console of a real cluster in Chromium. It needs MARCHLAND_BIN, and axe-core in NODE_PATH.
// It also runs marchland-broken-services from the same folder.
// With MARCHLAND_PICTURES, there are 200 bots, and that folder gets a picture of every page in each size and theme.
// An argument is a pattern that selects steps. Most of them need the first one.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { schema } from '../../../clients/web/demo-schema.js';
import { Accounts, Client } from '../../../clients/web/index.js';
import { launch } from '../../../clients/web/test/browser.mjs';
import { spreadCoins, until } from './cheat.mjs';
import { binary, up } from './cluster.mjs';
import { mistakes, outages } from './console-faults.mjs';
import { consoleTab } from './console-tab.mjs';

const pictures = process.env.MARCHLAND_PICTURES;
const NAME = '<img src=x onerror=alert(1)>';
const browser = await launch();
let refusesEvents = false;
const receiver = createServer((_, response) => response.writeHead(refusesEvents ? 410 : 204).end()).unref();
await once(receiver.listen(0, '127.0.0.1'), 'listening');
const webhook = `http://127.0.0.1:${receiver.address().port}`;
const cluster = await up(`--grid 2x1 --bots ${pictures ? 200 : 2} --webhook ${webhook}`);
const { origin, api, run, nodes } = cluster;
const admin = (words) => run(`admin --world aurora ${words}`);
const tab = await consoleTab(browser, origin);
const { page, problems, shows, press, fill, buttons, visit, open, confirm, inspect } = tab;

async function signInAs(role, name = `a-${role}`) {
  await run(`certs operator --name ${name} --role ${role} --authority data --out ${name}`);
  const { ticket, pages } = JSON.parse(await run(`admin --endpoint ${nodes[0].grpc} --authority data/authority.pem `
    + `--certificate ${name}.pem --key ${name}.key --token-file data/admin.token --json dashboard`));
  await page.goto(pages[0]);
  await shows('footer', name);
  return ticket;
}

/** Plays a game whose rules panic on gifts, and repairs it. */
async function settleGifts(game) {
  const [program, env] = [join(binary, '../marchland-broken-services'), { ...process.env, TEST_GAME: game }];
  const world = await up('--nodes 3', 5450, { program, env });
  const command = async (body) => (await (await world.api('calls', body)).json()).results[0].result;
  const players = [];
  let fixed;
  try {
    for (const name of [NAME, 'Bo']) {
      const account = new Accounts({ edges: [world.nodes[0].ws] });
      await account.guest(`the device of a player called ${name}`);
      await account.createCharacter(name);
      players.push(new Client({ name, signIn: () => account.credentials() }));
      await players.at(-1).enter();
    }
    for (const gold of [5, 70, 0]) {
      await command({ command: 'give', character: NAME, arguments: { to: 'Bo', gold, note: NAME } });
    }
    await page.goto(world.link);
    await shows('.problem', /2 messages are kept.*message retry/);
    await page.click('.tiles a[href$=messages]');
    await shows('tbody', `${NAME} is worth nothing`);
    await inspect(game);
    for (const [verb, gold] of [['Discard', 70], ['Retry', 5]]) {
      await page.locator('tr', { hasText: `"gold":${gold}` }).getByRole('button', { name: verb }).click();
      await confirm(verb, 'before the fix');
    }
    await shows('main', /1 failed, 0 retrying, 1 refused/);
    for (const path of ['reports', 'ledger', 'game/guilds', 'game/leaderboards', 'game/webhooks']) {
      await page.goto(`${world.origin}/#/${path}`);
      await shows('.empty', `no ${path.split('/').pop()}`);
    }
    assert.doesNotMatch(await page.innerText('header nav'), /Ledger/);

    process.kill(world.nodes[2].pid, 'SIGKILL');
    await page.goto(`${world.origin}/#/nodes`);
    await shows('tr', /Node.3Down/);
    fixed = spawn(program, ['node', '--config', 'data/node-3/node.toml', '--await-rules'],
      { cwd: world.cwd, env: { ...env, TEST_FIXED: '1' }, stdio: 'ignore' });
    await page.goto(`${world.origin}/#/overview`);
    await shows('.problem', 'The node waits for other rules');
    await world.run('admin --ready-file ready.json world upgrade');
    await shows('.banner', 'Node 3 restarted after crash');

    await page.goto(`${world.origin}/#/game/messages`);
    await page.getByLabel('State').selectOption('Failed');
    await shows('main', /0 failed, 0 retrying, 1 refused.*No kept messages/);
    await until(async () => (await command({ command: 'balance', character: 'Bo' })).gold === 5);
  } finally {
    players.forEach((it) => it.leave());
    if (fixed?.kill('SIGKILL')) await once(fixed, 'exit');
    await world.stop();
  }
}

const steps = {
  async 'a visitor sees the map without players, and signs in'() {
    await open('map?region=1');
    await shows('main', '2 regions');
    assert.ok(!(await buttons()).includes('Split'));
    assert.doesNotMatch(await (await api('world', undefined, '')).text(), /positions/);
    await open('nodes');
    await fill('Or paste its ticket', 'wrong');
    await page.keyboard.press('Enter');
    await shows('main', 'This ticket is not valid');
    await inspect('sign-in');
    await page.goto(cluster.link);
    await shows('.verdict', '1 node may fail');
    assert.ok(!page.url().includes(cluster.ticket));
  },

  async 'a region is split along a dragged line, merged and moved'() {
    await open('map');
    const { x, y, width, height } = await page.locator('canvas').boundingBox();
    await page.mouse.click(x + width / 4, y + height / 2);
    await press('Split');
    await press('Enter numbers');
    for (const [label, axis] of [['Horizontal', 'z'], ['Vertical', 'x']]) {
      await page.selectOption('[name=axis]', { label });
      await shows('dialog', `split region 1 at ${axis} =`);
    }
    await fill('Metres', '3');
    await shows('dialog', 'must lie between');
    assert.ok(await page.isDisabled('dialog .primary'));
    await page.keyboard.press('Escape');
    await press('Split');
    await page.mouse.move(x + width / 4, y + height / 2 - 60);
    await page.mouse.down();
    await page.mouse.move(x + width / 4, y + height / 2 + 60, { steps: 3 });
    await page.mouse.up();
    await shows('dialog', /Dry run: split region 1 at x = \d+/);
    const line = Number(await page.inputValue('[name=at]'));
    await inspect('split');
    await confirm('Split', 'the market is crowded');
    await shows('main', '3 regions ·');
    const { regions } = await (await api('world')).json();
    assert.equal(regions[0].max_x, line);
    assert.ok(Math.abs(line / regions[1].min_x - 0.5) < 0.05, `the line is at ${line}`);
    await open('operations?kind=split');
    await shows('tbody', 'Done');
    assert.equal(await page.locator('main tbody tr').count(), 1, 'only the confirmed split was ordered');
    for (const [verb, region] of [['Merge', regions[2].region], ['Move', 2]]) {
      await open(`map?region=${region}`);
      await press(verb);
      await confirm(verb, 'the fair is over');
      await page.click('#toast a');
      await shows('.facts', 'Done');
    }
  },

  async 'the map follows keys, and keeps its view in the URL'() {
    await open('map');
    await shows('main', '2 regions ·');
    for (const key of ['+', 'ArrowRight', 'Enter']) await page.press('canvas', key);
    await page.waitForURL((url) => /at=\d+/.test(url) && /region=2/.test(url));
    await page.reload();
    await shows('h2', 'Region 2');
  },

  async 'a dry run refuses a drain, and the balancer is configured'() {
    await open('nodes');
    await press('Drain node 3');
    await shows('dialog', 'add another one');
    await press('Close', 'dialog');
    await press('Configure');
    await fill('Players in a region', '300');
    await confirm('Apply', NAME);
    await shows('main', '300 players');
  },

  async 'commands have forms'() {
    await open('game/commands');
    await press('Run shop.grant');
    await fill('Character', NAME);
    await page.fill('[name=".ore"][type=number]', '3');
    await fill('Reason', 'a refund');
    await inspect('command');
    await press('Run', 'dialog');
    await shows('dialog', 'Done.');
    await open('game/events');
    await shows('tbody', /OreGranted.*"ore": 3/);
    for (const id of ['north', 'south']) await admin(`instance spawn cave --param level=3 --id ${id}`);
    await open('game/maps');
    await shows('tbody', /inn.*Not visited yet/);
    await inspect('maps');
    await open('game/instances');
    await press('Despawn cave south');
    await confirm('Despawn', 'it is stuck');
    assert.deepEqual(JSON.parse(await admin('--json instance list')).instances.map((it) => it.id), ['north']);
  },

  async 'an event that the receiver refuses is skipped and resent'() {
    refusesEvents = true;
    const grant = { name: 'shop.grant', kind: 'character_command', target: NAME, arguments: { ore: 1 } };
    await api('game/calls', { ...grant, key: 'an order' });
    await open('game/webhooks');
    await shows('.card', /Stopped.*410 Gone/s);
    await inspect('webhook-stopped');
    refusesEvents = false;
    for (const verb of ['Skip', 'Resend']) {
      await page.locator(verb === 'Skip' ? 'main' : 'tbody').getByRole('button', { name: verb }).click();
      await confirm(verb, 'the shop has moved');
    }
    await shows('.card', /Up to date.*No skipped events/);
  },

  async 'one player reports another, and a game master reads the report and mutes'() {
    await player.call('guild.create', { name: 'Miners' });
    const victim = await browser.newPage({ viewport: { width: 640, height: 480 } });
    await victim.goto(`${origin}/play`);
    await victim.fill('#name', 'Vera');
    await victim.click('#enter');
    const type = async (text, answer) => {
      await victim.fill('#say-text', text);
      await victim.press('#say-text', 'Enter');
      await victim.locator('#log', { hasText: answer }).waitFor();
    };
    await type('/world good morning', 'good morning');
    const insult = () => player.call('chat.say', { channel: 'World', to: '', text: `${NAME} go away` });
    await insult();
    await victim.locator('#log li', { hasText: 'go away' }).click();
    await type(`/report ${NAME} rude ${NAME}`, /reported/i);
    await victim.close();

    await signInAs('game-master');
    await open('reports');
    await shows('tbody', `rude ${NAME}`);
    await inspect('reports');
    await page.getByRole('link', { name: 'Read report' }).click();
    await shows('tr', /Vera.*good morning/);
    await page.locator('tr', { hasText: `${NAME} go away` }).getByRole('button', { name: 'Remove' }).click();
    await confirm('Remove', 'an insult');
    await shows('tr', /go away.*No longer in the chat/);
    const { lines } = await player.call('chat.history', { channel: 'World', to: '' });
    assert.ok(!lines.some((it) => it.text.includes('go away')));
    await press('Mute');
    await confirm('Mute', 'insults');
    await shows('.banner', /Muted until .*insults/);
    await inspect('report');
    await assert.rejects(insult, /muted/);
    await page.getByRole('button', { name: 'Close report' }).click();
    await confirm('Close report', 'muted for a day');
    await shows('main', 'No open reports');
    for (const list of ['online', 'muted']) {
      await open(`players/${list}`);
      await shows('tr', /onerror.*insults/);
    }
    await inspect('muted');
    await open('operations?text=chat.remove');
    await shows('tr', /a-game-master/);
  },

  async 'a game master removes a score'() {
    await open('game/leaderboards');
    await shows('.card', /^ore/);
    await inspect('leaderboard');
    await press(`Remove the score of ${NAME}`);
    await confirm('Remove', 'bought ore');
    await page.locator('tr', { hasText: NAME }).waitFor({ state: 'detached' });
  },

  async 'a game master grants and confiscates goods, and follows them in the ledger'() {
    const submit = async (verb, asset, count, notice) => {
      await press(verb);
      for (const [label, text] of [['Asset', asset], ['Count', count], ['Reason', NAME]]) await fill(label, text);
      await page.dblclick('dialog .primary');
      await shows('#toast p', notice);
    };
    await open('players?find=<img');
    for (const name of [NAME, 'Statement']) await page.getByRole('link', { name }).click();
    await submit('Grant', 'torch', '7', 'Granted 7 torch');
    await submit('Confiscate', 'torch', '5', 'Confiscated 5 torch');
    await inspect('statement');
    await submit('Grant', 'copper', '55', 'Granted 55 copper');
    await page.click('text=Next page');
    await shows('tr', /\+7torch.*granted<img/);
    await page.locator('tr', { hasText: /\+1copper.*granted/ }).first().getByRole('link').click();
    await shows('.facts', NAME);
    await press('Confiscate');
    await confirm('Confiscate', 'stolen');
    await shows('.facts', 'burned');
    await open('ledger?asset=torch&period=Minute');
    for (const total of [/^7 granted/, /^-5 confiscated/]) await shows('.key', total);
    await inspect('supply');

    await accounts.createCharacter('Sleeper');
    await open('ledger/statement?find=Sleeper');
    await submit('Grant', 'torch', '1', 'Queued');
    await open('operations');
    await shows('tr', /goods\.grant.*"count":1,.*Queued/);
    await open('ledger/owned?find=Sleeper');
    await page.getByRole('button', { name: 'Cancel goods.grant' }).click();
    await confirm('Cancel', 'a mistake');
    await shows('main', 'No grant or other command is waiting');
  },

  async 'a game master starts from a banned cheat, and recovers all that the cheat has spread'() {
    const fees = await spreadCoins(nodes[0].ws, admin, 100_000);
    await open('players?find=Cheat');
    for (const name of ['Cheat', 'All that it owns']) await page.getByRole('link', { name, exact: true }).click();
    await shows('.card', /Where its goods went.*Fence/);
    await inspect('owned');
    const links = await page.locator('td[data-name=To] a').evaluateAll((all) => all.map((it) => [it.hash, it.text]));
    let recovered = 0;
    for (const [hash, name] of new Map([[new URL(page.url()).hash, 'Cheat'], ...links])) {
      await open(hash.slice('#/'.length));
      await shows('h2', name);
      const coins = page.getByRole('button', { name: /^Confiscate coin: / });
      for (let left = await coins.count(); left > 0; left -= 1) {
        await coins.first().click();
        recovered += Number(await page.getByLabel('Count').inputValue());
        await confirm('Confiscate', 'duplicated');
        await coins.nth(left - 1).waitFor({ state: 'detached' });
      }
    }
    const { assets } = JSON.parse(await run('verify --ready-file ready.json --world aurora --json'));
    const { burned_by_cause: burned, held } = assets.find((it) => it.asset === 'coin');
    assert.deepEqual([recovered, burned.confiscated, burned['market fee'], held], [100_000 - fees, recovered, fees, 0]);
    console.log(`recovered ${recovered} coins; ${fees} were burned as fees`);
    await admin('service call guild.disband --on Launderers');
  },

  async 'a game master finds a player and bans them'() {
    await open('players');
    await fill('Character, username or account', '<img');
    await page.keyboard.press('Enter');
    await shows('tbody', 'Online');
    await inspect('players');
    await page.getByRole('link', { name: NAME }).click();
    await shows('.facts', 'miners');
    await shows('tbody', 'a phone');
    await press(`Move ${NAME}`);
    assert.ok(Number(await page.inputValue('[name=x]')) > 0);
    await page.selectOption('[name=map]', 'inn');
    assert.equal(await page.inputValue('[name=x]'), '', 'that position is on the other map');
    await inspect('move');
    await press('Move', 'dialog');
    await shows('#toast p', 'Moved');
    await press('Ban');
    await press('Ban', 'dialog');
    assert.equal((await accounts.characters()).ban, null, 'it needs a reason');
    await confirm('Ban', 'selling gold');
    await shows('.banner', /Banned until .*selling gold/);
    assert.equal((await accounts.characters()).ban.reason, 'selling gold');
    await page.click('summary:has-text("component")');
    await inspect('player');
    await open('players/banned');
    await shows('tr', /onerror.*selling gold/);
    await open('nodes');
    assert.deepEqual(await buttons(), []);
  },

  async 'a game master renames and disbands a guild'() {
    await open('game/guilds');
    await page.getByRole('link', { name: 'Miners' }).click();
    await press('Rename Miners');
    await fill('New name', 'Diggers');
    await confirm('Rename', 'a rude name');
    await shows('.card', /^Diggers.*onerror/);
    await inspect('guild');
    for (const name of [NAME, 'Diggers']) await page.getByRole('link', { name }).click();
    await press('Disband Diggers');
    await confirm('Disband', 'gold sellers');
    await shows('main', 'No guilds found');
  },

  async 'a viewer can change nothing'() {
    const ticket = await signInAs('viewer');
    const offered = [];
    for (const path of ['map?region=1&tool=split', 'nodes', 'players', 'reports', 'game', 'operations', 'backups']) {
      await open(path);
      offered.push(...await buttons());
    }
    await open('ledger/statement?find=Vera');
    await shows('h2', 'Character id:');
    assert.deepEqual(await buttons(), ['Refresh', 'Show']);
    await open('game/messages');
    await shows('main', 'Only admins can read them');
    assert.equal((await api('game/messages', undefined, ticket)).status, 403);
    assert.deepEqual(offered, ['+', '−', 'Fit', 'Filter']);
    const calls = { 'leaderboard.page': 200, 'report.list': 403, 'guild.disband': 403, 'marchland.kept.list': 403 };
    for (const [name, status] of Object.entries(calls)) {
      const body = { name, kind: 'service_command', target: 'ore', key: name };
      assert.equal((await api('game/calls', body, ticket)).status, status, name);
    }
    const changes = {
      '/game/webhooks': { action: 'resend', name: 'development', event: 1 },
      '/operations': { change: { kind: 'split', region: 1 } },
      '/moderation': { action: 'announce', text: 'hello' },
      '/calls': { command: 'shop.grant' },
      '/game/calls': { name: 'shop.grant', kind: 'character_command', target: NAME, key: 'k' },
      '/inspect': {},
      '/verify': {},
      '/backups': {},
    };
    for (const [path, { get, post }] of Object.entries((await (await api('openapi.json')).json()).paths)) {
      const status = async (body, as) => (await api(path.slice(1).replace(/{\w+}/g, '1'), body, as)).status;
      if (path === '/sign-out') continue;
      if (post) assert.equal(await status(changes[path] ?? {}, ticket), changes[path] ? 403 : 401, path);
      if (get) assert.equal(await status(undefined, 'wrong'), path === '/world' ? 200 : 401, path);
    }
    await visit(cluster.link);
  },

  async 'backups are listed, and verify runs'() {
    await open('backups');
    await shows('main', 'No backups reported');
    await press('Run verify');
    await press('Verify', 'dialog');
    await shows('.banner', 'Sound.');
    await shows('tr', /^torch.*Balanced/);
    for (let round = 0; round < 3; round++) await admin('backup --out backups --keep 2');
    await until(async () => (await page.locator('[data-name=Number]').allInnerTexts()).join() === '3,2');
    await shows('[data-name=Files]', 'Intact');
    await open('operations');
    await shows('tr', /backupDonebackup 3/);
    await shows('tr', /verifyDonethe world is sound/);
  },

  ...mistakes(tab, cluster, signInAs),

  async 'every page is accessible and fits'() {
    const tabs = ['instances', 'commands', 'services', 'profile', 'messages', 'failures', 'events']
      .map((tab) => `game/${tab}`);
    for (const path of ['map?region=1', 'nodes', 'nodes/2', ...tabs, 'operations', 'backups', 'overview']) {
      await open(path);
      assert.equal(await page.locator('.banner.bad').count(), 0, path);
      assert.doesNotMatch(await page.innerText('main'), /{{closure}}/);
      await inspect(path.replace(/\?.*/, '').replace('/', '-'));
    }
    await shows('.key', /^[1-9]\d* in the world/);
  },

  async 'the audit log has pages'() {
    for (let round = 0; round < 27; round++) await api('moderation', { action: 'announce', text: `news ${round}` });
    await open('operations?text=NEWS');
    assert.equal(await page.locator('main tbody tr').count(), 25);
    await page.click('text=Next page');
    await shows('tbody', 'news 0');
    assert.equal(await page.locator('main tbody tr').count(), 2);
  },

  async 'a mistyped id is not found'() {
    for (const path of ['nodes/abc', 'operations/1x']) {
      await open(path);
      await shows('main', 'There is no such page');
    }
  },

  async 'the browser gets its ticket through a private file'() {
    await run('admin --world aurora dashboard', { ...process.env, BROWSER: 'true' });
    const file = join(cluster.cwd, 'data/console.html');
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const opened = await browser.newPage();
    await opened.goto(`file://${file}`, { waitUntil: 'commit' });
    await opened.locator('footer').getByRole('button', { name: 'Sign out' }).waitFor();
    await opened.close();
  },

  async 'signing out revokes the ticket on every node'() {
    const { ticket, pages } = JSON.parse(await admin('--json dashboard'));
    const statuses = () => Promise.all(pages.map(async (it) =>
      (await fetch(new URL('/api/v1/operator', it), { headers: { authorization: `Bearer ${ticket}` } })).status));
    assert.deepEqual(await statuses(), [200, 200, 200]);
    await page.goto(pages[0]);
    await shows('.verdict', 'Healthy');
    await press('Sign out', 'footer');
    await shows('#toast p', 'Signed out.');
    assert.deepEqual(await statuses(), [401, 401, 401]);
  },

  async 'the overview switches between worlds'() {
    // Small and short-lived: six nodes of a development build saturate two cores, and keep losing their leaders.
    const pair = await up('--worlds aurora,borealis --nodes 2', 5450);
    try {
      // `dashboard` leaves out a world that the realm does not list as online yet.
      await until(async () => {
        const reply = await pair.api('worlds');
        return reply.ok && (await reply.json()).filter((it) => it.online).length === 2;
      });
      await page.goto(JSON.parse(await pair.run('admin --world aurora --json dashboard')).pages[0]);
      for (const world of ['borealis', 'aurora', 'borealis', 'aurora']) {
        await page.getByRole('button', { name: `Switch to ${world}` }).click();
        await shows('#health', `${world}: Healthy`);
      }
    } finally {
      await pair.stop();
    }
    await page.goto(JSON.parse(await admin('--json dashboard')).pages[0]);
    await shows('.verdict', '1 node may fail');
  },

  ...outages(tab, cluster),

  async 'a dead node is reported, and data from a dead node is stale'() {
    await open('nodes');
    const began = performance.now();
    process.kill(nodes[2].pid, 'SIGKILL');
    await shows('tr', /Node.3Down/);
    console.log(`the killed node was reported after ${Math.round(performance.now() - began)} ms`);
    await open('overview');
    await shows('.problem', /Node 3 is not responding.*Remedy/);
    await shows('.verdict', 'cannot tolerate');
    await inspect('at-risk');
    process.kill(nodes[0].pid, 'SIGKILL');
    await shows('#health', 'Status unknown');
    await shows('.stale', 'Stale: last updated');
    await inspect('stale');
    await press('Continue on node 2');
    await shows('.verdict', 'Unhealthy');
  },

  async 'kept messages are retried after a fix, and discarded'() {
    await cluster.stop();
    for (const game of ['gifts', 'gifts-without-services']) await settleGifts(game);
  },

  async 'the backup schedule is shown, and starts a backup'() {
    const env = { ...process.env, MARCHLAND_BACKUP__TO: 'backups', MARCHLAND_BACKUP__EVERY: '1d' };
    const scheduled = await up('--nodes 1', 5450, { env });
    try {
      await page.goto('about:blank');
      await page.goto(scheduled.link);
      await shows('#health', 'aurora');
      await page.goto(`${scheduled.origin}/#/backups`);
      await shows('.card', /Kept for30 days.*Taken bynode 1/);
      await shows('[data-name=Number]', '1');
      await press('Back up now');
      await press('Back up', 'dialog');
      await shows('[data-name=Number]', '2');
      await shows('[data-name=Files]', /^Intact$/);
      await shows('.card', /Intact backups2All checked since[-\d]+ [:\d]+\+00:00/);
      await inspect('schedule');
      await page.goto(`${scheduled.origin}/#/operations`);
      await shows('tr', /backupDonebackup 2/);
      assert.equal(await page.locator('main tbody tr').count(), 1, 'scheduled backups are no operations');
    } finally {
      await scheduled.stop();
    }
  },
};

const accounts = new Accounts({ edges: [nodes[0].ws], label: 'a phone' });
let player;
try {
  await accounts.guest('the device of a tester');
  await accounts.createCharacter(NAME);
  player = new Client({ name: NAME, signIn: () => accounts.credentials(), schema });
  await player.enter();
  for (const [name, step] of Object.entries(steps)) {
    if (!name.match(process.argv[2] ?? '')) continue;
    await step();
    console.log(`ok: ${name}`);
  }
  assert.deepEqual(problems, []);
} catch (error) {
  console.error(page.url(), await page.innerText('body'), problems);
  throw error;
} finally {
  player?.leave();
  await browser.close();
  await cluster.stop();
}
