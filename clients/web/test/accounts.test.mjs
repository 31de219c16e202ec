// Lost messages and failing edges are harmless to an accounts client: `node accounts.test.mjs [GODOT PROJECT]`.
//
// It tests the npm package, or with arguments the Godot addon. `READY_FILE` names the ready file of a running cluster,
// and `MARCHLAND_BIN` the server.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { godot, javascript } from './accounts-clients.mjs';
import { lossyProxy, serve } from './lossy-proxy.mjs';

const { READY_FILE: ready, MARCHLAND_BIN: binary } = process.env;
const PASSWORDS = ['the first password', 'the second password', 'the third password'];
const start = (context) => (process.argv[2] ? godot(context, ...process.argv.slice(2)) : javascript());
const edges = JSON.parse(readFileSync(ready)).nodes.map(({ ws }) => ws);
const { paths } = await (await fetch(new URL('/auth/v1/openapi.json', edges[0].replace(/^ws/, 'http')))).json();
// This cluster has no Steam.
const ROUTES = Object.entries(paths).filter(([path]) => !/openapi|steam/.test(path))
  .flatMap(([path, methods]) => Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`));

async function resetCode(username) {
  const words = ['admin', '--ready-file', ready, 'player', 'reset-code', '--user', username];
  return (await promisify(execFile)(binary, words)).stdout.match(/\w{4}(-\w{4}){3}/)[0];
}

/** Makes every call of the API. The lists in between show a change that was applied twice. */
async function useEverything([desk, phone, game], tag) {
  const [ada, bo] = [`ada.lovelace.${tag}@analytical-engines.example.org`, `bo${tag}`];
  await desk('resume', (await desk('signUp', ada, PASSWORDS[0])).refreshToken);
  await phone('signIn', ada, PASSWORDS[0]);
  await game('resume', (await desk('ticket')).result);
  await desk('revoke', (await desk('logins')).result[2].id);
  await phone('signOut');
  await desk('logins');
  await desk('worlds');
  const { id } = (await desk('createCharacter', `Ada${tag}`, { look: 3 })).result;
  await desk('renameCharacter', id, `Ida${tag}`);
  for (const method of ['deleteCharacter', 'undeleteCharacter', 'character']) await desk(method, id);
  await desk('changePassword', PASSWORDS[0], PASSWORDS[1]);
  await desk('deleteAccount', PASSWORDS[1]);
  await desk('undeleteAccount');
  await desk('reset', ada, await resetCode(ada), PASSWORDS[2]);
  for (const method of ['guest', 'logins', 'deleteAccount', 'undeleteAccount']) await phone(method);
  await phone('upgrade', bo, PASSWORDS[0]);
  await game('signIn', ada, PASSWORDS[2]);
  for (const method of ['account', 'logins', 'characters', 'exportAccount']) await game(method);
}

/** Returns the outcome of each call, and the routes that suffered all of `losses`. */
async function record(context, tag, losses) {
  const [device, outcomes, routes] = [await start(context), [], new Set()];
  let pending = [];
  const proxy = await lossyProxy(edges, (method, path) => {
    if (pending.length === 1) routes.add(`${method} ${path.replace(/(logins|characters)\/\w+/, '$1/{id}')}`);
    return pending.shift();
  });
  // Of ids, times and secrets, only the presence can be the same in two accounts.
  const varying = /^(id|account|players|known_device)$|_ms$|token$/i;
  const comparable = (key, value) => (varying.test(key) ? key === 'players' || Boolean(value) : value);
  const devices = [0, 1, 2].map(() => device([proxy, `${proxy}/`])).map((call) => async (method, ...values) => {
    pending = [...losses];
    const outcome = await call(method, ...values);
    assert.deepEqual([method, outcome.code, pending], [method, '', []]);
    const kept = { method, ...outcome, ...(method === 'ticket' && { result: typeof outcome.result }) };
    outcomes.push(JSON.parse(JSON.stringify(kept, comparable).replaceAll(tag, '')));
    return outcome;
  });
  await useEverything(devices, tag);
  return { outcomes, routes };
}

const refuse = (response, status, code) => response.writeHead(status).end(JSON.stringify({ code, error: code }));

/** Two scripted edges that advertise each other. `intercept` may take a request by returning something. */
async function scriptedWorld(intercept, tokens = {}) {
  const addresses = await Promise.all([0, 1].map((edge) => serve(({ url }, response, body) => {
    if (intercept({ edge, url, response, body })) return;
    const worlds = [{ name: 'w', status: 'online', players: 0, here: true, edges: addresses }];
    const login = { token: 't', refresh_token: 'r', expires_in: 900, username: 'Ada', ...tokens };
    response.end(JSON.stringify(url.endsWith('worlds') ? { worlds } : login));
  })));
  return [addresses[0]];
}

describe('an accounts client', { concurrency: 3, timeout: 240_000 }, () => {
  test('gets the same results if each request and each reply is lost once', async (context) => {
    const runs = [record(context, `x${process.pid}`, []), record(context, `y${process.pid}`, ['request', 'reply'])];
    const [plain, lossy] = await Promise.all(runs);
    assert.deepEqual(lossy.outcomes, plain.outcomes);
    assert.deepEqual([...lossy.routes].sort(), ROUTES.sort());
  });

  test('leaves its only address if that edge fails, and stays away', async (context) => {
    const device = await start(context);
    for (const [name, fault] of Object.entries({
      hangs: () => true,
      dies: (response) => response.destroy(),
      'is cut off': (response) => refuse(response, 503, 'unavailable'),
      'is gone behind a proxy': (response) => refuse(response, 502, 502),
      'breaks off': (response) => response.write('{"id":', () => response.destroy()),
    })) {
      let seen;
      const call = device(await scriptedWorld(({ edge, url, response }) =>
        seen?.push({ edge, url }) && edge === 0 && fault(response)));
      await call('guest');
      seen = [];
      assert.equal((await call('deleteCharacter', 1)).code, '', name);
      assert.equal(new Set(seen.splice(0).map(({ url }) => url)).size, 1, 'one request id');
      await call('account');
      assert.equal(seen[0].edge, 1, name);
    }
  });

  test('keeps its login and its request id while no edge answers', async (context) => {
    let isDown = false;
    const urls = new Set();
    const intercept = ({ url, response }) => urls.add(url) && isDown && response.destroy();
    const world = await scriptedWorld(intercept, { expires_in: 0 });
    const call = (await start(context))(world);
    await call('guest');
    isDown = true;
    assert.equal((await call('account')).code, 'unavailable');
    isDown = false;
    assert.equal((await call('account')).code, '');
    assert.equal([...urls].filter((url) => url.includes('refresh')).length, 1);
  });

  test('sends a Steam ticket in hex', async (context) => {
    const seen = [];
    const note = ({ url, body }) => void (url.includes('steam') && seen.push({ ...JSON.parse(body), label: url }));
    const call = (await start(context))(await scriptedWorld(note));
    for (const words of [['steam', false], ['linkSteam', 'secret'], ['unlinkSteam', 'secret']]) {
      assert.equal((await call(...words)).code, '');
    }
    assert.deepEqual(seen.map((body) => ({ ...body, label: body.label.split('?')[0] })), [
      { label: '/auth/v1/steam', ticket: '01ab', create: false },
      { label: '/auth/v1/steam/link', ticket: '01ab', password: 'secret' },
      { label: '/auth/v1/steam/unlink', password: 'secret' },
    ]);
  });

  test('proves a known device after signing out', async (context) => {
    const [proof, bodies] = ['the proof of this device', []];
    const note = ({ body }) => void bodies.push(body);
    const call = (await start(context))(await scriptedWorld(note, { known_device: proof }));
    await call('signUp', 'Ada', PASSWORDS[0]);
    assert.equal((await call('createCharacter', 'Ada', { hair: [{ colour: 3 }, 0.5] })).code, '');
    assert.deepEqual(JSON.parse(bodies.at(-1)).options, { hair: [{ colour: 3 }, 0.5] });
    assert.doesNotMatch(bodies.at(-1), /\d\.0/);
    await call('signOut');
    for (const username of ['ADA', 'Bo']) assert.equal((await call('signIn', username, PASSWORDS[0])).code, '');
    assert.deepEqual(bodies.slice(-2).map((body) => JSON.parse(body).known_device), [proof, undefined]);
  });
});
