// A webhook reaches a receiver with a private certificate, through a proxy that wants a password. It needs
// MARCHLAND_BIN and openssl.

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { Accounts, Client } from '../../../clients/web/index.js';
import { up } from './cluster.mjs';

const cwd = mkdtempSync(join(tmpdir(), 'marchland-webhook-'));
const issue = (name, options = '') => execSync('openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes '
  + `-subj /CN=${name} -keyout ${name}.key -out ${name}.pem ${options}`, { cwd, stdio: 'pipe' });
const forServer = '-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:false';
issue('authority');
issue('impostor', forServer);
issue('shop', `-CA authority.pem -CAkey authority.key ${forServer}`);
const read = (file) => readFileSync(join(cwd, file));
const identity = (name) => ({ key: read(`${name}.key`), cert: read(`${name}.pem`) });

// The receiver has no port, so only the proxy can reach it.
const receiver = https.createServer(identity('impostor'));
let tunnels = 0;
const proxy = http.createServer().unref().on('connect', ({ headers }, socket) => {
  assert.equal(headers['proxy-authorization'], `Basic ${btoa('node:p@ss')}`);
  if (++tunnels === 2) receiver.setSecureContext(identity('shop'));
  socket.write('HTTP/1.1 200 OK\r\n\r\n', () => receiver.emit('connection', socket));
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
const { port } = proxy.address();
const env = { https_proxy: `http://node:p%40ss@127.0.0.1:${port}`, SSL_CERT_FILE: join(cwd, 'authority.pem') };

const delivered = once(receiver, 'request', { signal: AbortSignal.timeout(90_000) });
const cluster = await up(`--nodes 1 --webhook https://localhost:${port}/events`, 5400, { env });
const accounts = new Accounts({ edges: [cluster.nodes[0].ws] });
const player = new Client({ name: 'Ada', signIn: () => accounts.credentials() });
try {
  await accounts.guest('the device of a tester');
  await accounts.createCharacter('Ada');
  await player.enter();
  await cluster.run('admin --ready-file ready.json service call shop.grant {"ore":1} --character Ada');
  const [request, response] = await delivered;
  assert.ok(tunnels > 1, 'the impostor was trusted');
  assert.equal((await json(request)).id, 1);
  response.end();
  const metrics = await (await fetch(`${cluster.origin}/metrics`)).text();
  assert.match(metrics, /marchland_webhook_failures_total{webhook="development"} [1-9]/);
  assert.match(metrics, /marchland_service_jobs_total{kind="message"} [1-9]/);
  console.log('ok: a webhook uses the proxy, and trusts only the private authority');
} finally {
  player.leave();
  await cluster.stop();
  rmSync(cwd, { recursive: true });
}
