// Steps of console.test.mjs in which things go wrong: a slip of the operator, a player's hostile text, a dead node.

import assert from 'node:assert/strict';
import { schema } from '../../../clients/web/demo-schema.js';
import { Accounts, Client } from '../../../clients/web/index.js';
import { until } from './cheat.mjs';

const HOSTILE = '=1+1 <img src=x> "a\' `b` \u202egnp.exe';

export function mistakes({ page, shows, press, fill, buttons, visit, open, confirm, inspect }, cluster, signInAs) {
  const admin = (words) => cluster.run(`admin --world aurora ${words}`);
  const account = new Accounts({ edges: [cluster.nodes[0].ws], label: HOSTILE });
  const grant = (count, reason) => cluster.api('game/calls', {
    name: 'goods.grant', kind: 'character_command', target: 'Second', key: `grant ${count}`, reason,
    arguments: { asset: 'torch', count, reason },
  });

  async function play(name, work) {
    const client = new Client({ name, signIn: () => account.credentials(), schema });
    await client.enter();
    await work(client).finally(() => client.leave());
  }

  async function openPlayer(name) {
    await open(`players?find=${name}`);
    await page.getByRole('link', { name, exact: true }).click();
    await shows('h1', `Players / ${name}`);
  }

  /** Holds back the requests that contain a text, until they are released. */
  async function hold(text) {
    const [requests, { promise, resolve }] = [[], Promise.withResolvers()];
    const handler = async (route) => {
      if (route.request().postData()?.includes(text)) {
        requests.push(route.request());
        await promise;
      }
      await route.fallback();
    };
    await page.route('**/api/**', handler);
    return { requests, release: resolve, end: () => page.unroute('**/api/**', handler) };
  }

  return {
    async 'dialogs name the chosen character, and count a reason as the server does'() {
      await account.signUp('twofold', 'a password of some length');
      for (const name of ['First', 'Second']) await account.createCharacter(name);
      await openPlayer('Second');
      await press('Ban');
      await shows('dialog', /^Ban Second.*That includes First\./);
      await fill('Reason', 'ж'.repeat(200));
      await shows('dialog', 'Too long: 400 of 256 bytes');
      assert.equal(await page.locator('dialog :invalid[name=reason]').count(), 1);
      await inspect('long-reason');
      await confirm('Ban', 'ж'.repeat(128));
      await shows('.banner', 'ж'.repeat(128));
      await press('Unban');
      await confirm('Unban', HOSTILE);
      await shows('.card', /^History.*unban Second.* ban Second/);
    },

    async 'a reload shows what is pending, and a history is found by any name'() {
      await open('ledger/statement?find=Second');
      await press('Grant');
      await page.locator('datalist option[value=torch]').waitFor({ state: 'attached' });
      for (const [label, text] of [['Asset', 'TORCH'], ['Count', '1']]) await fill(label, text);
      await confirm('Grant', HOSTILE);
      for (const count of [2, 3]) await grant(count, `${HOSTILE}\u001b[2J`);
      await page.reload();
      await shows('.card', /^Waiting for a sign-in.*"count":1.*"count":3/);
      await open('operations');
      await shows('.card', /^Pending.*goods\.grant.*Second.*Queued/);
      await inspect('pending');
      for (const name of ['second', 'twofold']) {
        await open(`operations?text=${name}`);
        await shows('.banner', `history of the player ${name}`);
        await shows('.card', /^History.*goods\.grant.*Queued.*unban.*ban/);
        assert.doesNotMatch(await page.innerText('main tbody'), /player (show|history)/);
      }
      await open('ledger/statement?find=id:999');
      await shows('.banner', 'no character');
      assert.deepEqual(await buttons(), ['Refresh', 'Show']);
    },

    async 'a double click neither confirms, nor acts twice, nor reaches the next row'() {
      const cancels = await hold('"goods.cancel"');
      const rowButtons = page.getByRole('button', { name: 'Cancel goods.grant' });
      const secondClickOn = (locator) => locator.dispatchEvent('click', { detail: 2 });
      await open('ledger/owned?find=Second');
      await rowButtons.nth(1).click();
      await fill('Reason', 'a slip');
      await secondClickOn(page.locator('dialog .primary'));
      assert.ok(await page.isEnabled('dialog .primary'), 'the second click has confirmed');
      await press('Cancel', 'dialog');
      await page.locator('dialog form').evaluate((form) => form.requestSubmit());
      cancels.release();
      await rowButtons.nth(2).waitFor({ state: 'detached' });
      await secondClickOn(rowButtons.nth(1));
      await page.keyboard.press('Enter');
      assert.ok(await page.isHidden('dialog'), 'the next row has taken the click or the focus');
      assert.equal(cancels.requests.length, 1);
      await cancels.end();
    },

    async 'pages follow their changes, and hostile text stays text'() {
      await openPlayer('Second');
      await shows('tr', /"count":2.*Cancelled/);
      await shows('tr', /"count":3.*Queued/);
      await play('Second', async (client) => {
        await client.call('guild.create', { name: 'Loners' });
        await shows('tr', /"count":3.*Done/);
      });
      await shows('td', HOSTILE.replace('\u202e', '\\u202e'));
      await inspect('history');
      // The ledger follows the grant, and the page reads it only once.
      await until(async () => (await admin('ledger statement Second --csv')).includes('[2J'));
      await open('ledger/statement?find=Second');
      // A note is stored like an audit record, with a space for each control character.
      await shows('td', '\\u202egnp.exe [2J');
      await inspect('hostile-statement');
      const exported = await admin('ledger statement Second --csv');
      assert.match(exported, /"'=1\+1 <img src=x> ""a' `b` \\u\{202e\}gnp\.exe \[2J"/);
      for (const words of ['--json player export Second', 'ledger statement Second', 'operation list']) {
        assert.doesNotMatch(await admin(words), /[\u001b\u202e]/, words);
      }

      await open('game/guilds?guild=Loners');
      await press('Expel Second');
      await confirm('Expel', 'the last one');
      await shows('main', /no (such )?guild/);
      assert.deepEqual(await buttons(), ['Search']);
    },

    async 'nothing of one player or operator is shown for the next'() {
      await openPlayer('First');
      const first = page.url();
      await openPlayer('Second');
      await page.click('summary:has-text("component")');
      await press('Ban');
      await page.goto(first);
      await shows('h1', 'Players / First');
      await shows('summary', 'component');
      assert.equal(await page.locator('dialog *, details[open]').count(), 0);

      await page.evaluate(() => sessionStorage.setItem('world2', 'a ticket of the admin'));
      const announcement = await hold('a secret plan');
      await open('players');
      await press('Announce');
      await fill('Text', 'a secret plan');
      await press('Announce', 'dialog');
      await signInAs('viewer', 'next');
      const answered = page.waitForResponse('**/moderation');
      announcement.release();
      await answered;
      await announcement.end();
      await open('operations?text=secret');
      await shows('tr', 'a secret plan');
      assert.deepEqual(await page.evaluate(() => Object.keys(sessionStorage)), ['ticket']);
      await press('Sign out', 'footer');
      await shows('#toast p', 'Signed out');
      assert.doesNotMatch(page.url() + await page.content(), /secret|announce/i);
      await visit(cluster.link);
    },
  };
}

export const outages = ({ page, shows, press, open, inspect }, cluster) => ({
  async 'a link and the last verify outlast their node, and a sign-out during its outage holds'() {
    const [first, second] = cluster.nodes;
    const status = (node, ticket, path = 'operator', method = 'GET') =>
      fetch(`${node.http}/api/v1/${path}`, { method, headers: { authorization: `Bearer ${ticket}` } })
        .then((reply) => reply.status, () => 0);
    await cluster.run('certs operator --name leaver --role viewer --authority data --out leaver');
    const { ticket } = JSON.parse(await cluster.run(`admin --endpoint ${second.grpc} --authority data/authority.pem `
      + '--certificate leaver.pem --key leaver.key --token-file data/admin.token --json dashboard'));
    assert.equal(await status(first, ticket), 200);
    await open('backups');
    const headers = { authorization: `Bearer ${await page.evaluate(() => sessionStorage.ticket)}` };
    const backups = async (node) => (await fetch(`${node.http}/api/v1/backups`, { headers })).json();
    const before = (await backups(first)).verified?.at_ms ?? 0;
    await press('Run verify');
    await press('Verify', 'dialog');
    await until(async () => {
      const now = await backups(first);
      return now.verified?.at_ms > before && !now.verifying;
    });

    await cluster.kill(first);
    await shows('.banner', /Node 1, which serves this page, is not responding.*Continue on node/);
    await inspect('outage');
    // The other nodes may still be electing a leader.
    await until(async () => (await backups(second)).verified?.at_ms > before);
    assert.equal(await status(second, ticket, 'sign-out', 'POST'), 200);

    cluster.start(first);
    await until(async () => {
      const now = await status(first, ticket);
      assert.notEqual(now, 200, 'the node accepts a ticket that was revoked while it was down');
      return now === 401;
    });
    await shows('#health', 'aurora: Healthy');
    await open('overview');
    await shows('.banner', 'Node 1 restarted after crash');
  },
});
