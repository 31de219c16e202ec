// The console as it is deployed: each node behind a TLS proxy, with encrypted backups in a bucket.
// It needs what console.test.mjs needs, and `minio` and `openssl`. Everything listens on loopback.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { launch } from '../../../clients/web/test/browser.mjs';
import { until } from './cheat.mjs';
import { binary, up } from './cluster.mjs';
import { consoleTab } from './console-tab.mjs';

const [ID, SECRET] = ['id-only-for-this-test', 'secret-only-for-this-test'];
const STORE = `127.0.0.1:${5490 + Number(process.env.MARCHLAND_PORT_OFFSET ?? 0)}`;
const cwd = mkdtempSync(join(tmpdir(), 'marchland-deployed-'));
const run = (program, words) => execFileSync(program, words.split(' '), { cwd, encoding: 'utf8', stdio: 'pipe' });
const bucket = join(cwd, 'store/studio');

/** Like nginx, it answers with its own page while the node is down. */
async function proxy({ http }) {
  const [cert, key] = ['proxy.pem', 'proxy.key'].map((name) => readFileSync(join(cwd, name)));
  const server = createServer({ cert, key }, (incoming, reply) => {
    const headers = { ...incoming.headers, 'x-forwarded-for': '192.0.2.7', 'x-forwarded-proto': 'https' };
    const forwarded = request(http + incoming.url, { method: incoming.method, headers, agent: false },
      (answer) => answer.on('error', () => reply.destroy()).pipe(reply.writeHead(answer.statusCode, answer.headers)));
    forwarded.on('error', () => (reply.headersSent ? reply.destroy()
      : reply.writeHead(502, { 'content-type': 'text/html' }).end('<h1>502 Bad Gateway</h1>')));
    incoming.pipe(forwarded);
  }).unref();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `https://127.0.0.1:${server.address().port}`;
}

run('openssl', 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=proxy -keyout proxy.key '
  + '-out proxy.pem -addext subjectAltName=IP:127.0.0.1');
mkdirSync(bucket, { recursive: true });
const store = spawn('minio', ['server', 'store', '--address', STORE, '--certs-dir', 'certs'], {
  cwd,
  env: { ...process.env, MINIO_ROOT_USER: ID, MINIO_ROOT_PASSWORD: SECRET, MINIO_BROWSER: 'off', MINIO_UPDATE: 'off' },
  stdio: 'ignore',
});
const storeExited = once(store, 'exit');
process.on('exit', () => store.kill('SIGKILL'));
await until(() => fetch(`http://${STORE}/minio/health/cluster`).then((reply) => reply.ok, () => false));
const publicKey = run(binary, 'admin backup keygen --out backup.key').trim();
const env = {
  ...process.env,
  AWS_ENDPOINT_URL: `http://${STORE}`, AWS_ACCESS_KEY_ID: ID, AWS_SECRET_ACCESS_KEY: SECRET,
  AWS_EC2_METADATA_DISABLED: 'true',
  MARCHLAND_BACKUP__TO: 's3://studio/live', MARCHLAND_BACKUP__EVERY: '1d', MARCHLAND_BACKUP__ENCRYPT_TO: publicKey,
};
const cluster = await up('--nodes 3', 5450, { env });
const { nodes } = cluster;
// `up` exits once its own nodes are gone.
copyFileSync(join(cluster.cwd, 'ready.json'), join(cluster.cwd, 'nodes.json'));
const admin = (words) => cluster.run(`admin --ready-file nodes.json ${words}`, env);
const origins = await Promise.all(nodes.map(proxy));
const advertised = Object.fromEntries(origins.map((origin, at) => [`MARCHLAND_MEMBERS__${at}__HTTP`, origin]));
const browser = await launch();
const tab = await consoleTab(browser, origins[0], { ignoreHTTPSErrors: true });
const { page, problems, shows, press, open, inspect } = tab;
page.on('request', (it) => it.url().startsWith('https://') || problems.push(`it loads ${it.url()} without TLS`));
const isWell = () => admin('health').then(() => true, () => false);

const steps = {
  async 'the link leads to the proxy, and a ticket outlasts a rolling restart'() {
    // `up` chooses the members' addresses itself.
    for (const node of nodes) {
      await cluster.kill(node);
      cluster.start(node, advertised);
      await until(isWell);
    }
    await until(async () => (await cluster.api('operator')).ok);
    const { pages } = JSON.parse(await admin('--json dashboard'));
    assert.deepEqual(pages.map((it) => new URL(it).origin), origins);
    await page.goto(pages[0]);
    await shows('.verdict', 'Healthy');
    await open('map');
    await shows('main', '1 region');
  },

  async 'backups from the console and the command line are encrypted, intact, and operations'() {
    await open('backups');
    await shows('.card', /Destinations3:\/\/studio\/live.*EncryptionOn/);
    await shows('[data-name=Files]', /^Intact$/);
    await press('Back up now');
    await page.dblclick('dialog .primary');
    await open('operations?kind=backup');
    await shows('tr', /backupDone/);
    await admin('backup');
    await admin(`backup --out s3://studio/by-hand --encrypt-to ${publicKey}`);
    await assert.rejects(admin(`backup --out s3://no-such-bucket/x --encrypt-to ${publicKey}`));
    await page.reload();
    await shows('tr', /backupFailed.*no-such-bucket/);
    assert.deepEqual(await page.locator('main .badge').allInnerTexts(), ['Failed', 'Done', 'Done', 'Done']);
    await inspect('deployed-operations');
    await open('backups');
    await shows('tr', /Intact when written.*by-hand/);
    await shows('.banner', /Backup by.*Failed/);
    await inspect('deployed-backups');
    const listed = JSON.parse(await cluster.run('admin --json backup check --from s3://studio/live', env));
    assert.ok(listed.length >= 3 && listed.every((it) => it.encrypted), JSON.stringify(listed));
  },

  async 'a dead node comes before a damaged backup, and the other consoles are offered'() {
    const chunks = join(bucket, 'live/chunks');
    readdirSync(chunks).forEach((name) => rmSync(join(chunks, name), { recursive: true }));
    await admin('backup');
    await shows('[data-name=Files]', 'Damaged');
    await cluster.kill(nodes[0]);
    await shows('.banner', 'Node 1, which serves this page, is not responding');
    assert.doesNotMatch(await page.innerText('main'), /Bad Gateway/);
    await inspect('deployed-outage');
    await press('Continue on node 2');
    await page.waitForURL(`${origins[1]}/#/backups`);
    await page.goto(`${origins[1]}/#/overview`);
    await shows('.card', /^ProblemsNode 1 is not responding.*backup/s);
    await inspect('deployed-problems');
  },

  async 'a restarted node accepts no ticket while another node cannot confirm it'() {
    cluster.start(nodes[0], advertised);
    await shows('.tiles', '3 of 3');
    await cluster.kill(nodes[2]);
    await page.goto(`${origins[0]}/#/overview`);
    await shows('main', /Continue on node 2.*cannot ask node 3/);
    await inspect('deployed-unconfirmed');
    cluster.start(nodes[2], advertised);
    await shows('.tiles', '3 of 3');
  },

  async 'a verify whose node dies ends as failed'() {
    // It cannot finish while a node is paused.
    process.kill(nodes[2].pid, 'SIGSTOP');
    await open('backups');
    await press('Run verify');
    await press('Verify', 'dialog');
    await shows('.banner', /Verify by.*Running/);
    await cluster.kill(nodes[0]);
    process.kill(nodes[2].pid, 'SIGCONT');
    await page.goto(`${origins[1]}/#/backups`);
    await page.locator('.banner', { hasText: /Verify by.*Failed/ }).waitFor({ timeout: 180_000 });
    await inspect('deployed-interrupted');
  },
};

try {
  for (const [name, step] of Object.entries(steps)) {
    await step();
    console.log(`ok: ${name}`);
  }
  assert.deepEqual(problems, []);
} catch (error) {
  console.error(page.url(), await page.innerText('body'), problems);
  throw error;
} finally {
  await browser.close();
  await cluster.stop();
  store.kill('SIGKILL');
  await storeExited;
  rmSync(cwd, { recursive: true });
}
