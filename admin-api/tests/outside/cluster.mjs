// A cluster of the demo on loopback, for the console's tests. MARCHLAND_BIN names the server.
// MARCHLAND_PORT_OFFSET moves all its ports.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { until } from './cheat.mjs';

export const binary = resolve(process.env.MARCHLAND_BIN);

export async function up(options, basePort = 5400, { program = binary, env } = {}) {
  const cwd = mkdtempSync(join(tmpdir(), 'marchland-console-'));
  const port = basePort + Number(process.env.MARCHLAND_PORT_OFFSET ?? 0);
  const line = `up --data data --ready-file ready.json --no-restart --base-port ${port} ${options}`;
  const child = spawn(program, line.split(' '), { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  const remove = () => rmSync(cwd, { recursive: true, force: true });
  process.on('exit', () => child.kill());
  const link = await new Promise((found, failed) => {
    createInterface(child.stdout).on('line', (text) => {
      if (text.startsWith('console at ')) found(text.split(' ')[2]);
      if (text.startsWith('ready after ')) failed(new Error('`up` has printed no link'));
    });
    ended.then(() => failed(new Error('`up` has exited')));
  }).catch(async (error) => {
    child.kill();
    await ended.finally(remove);
    throw error;
  });
  const { origin, hash } = new URL(link);
  const ticket = new URLSearchParams(hash.slice(1)).get('ticket');
  const { nodes } = JSON.parse(readFileSync(join(cwd, 'ready.json')));
  const started = [];
  return {
    cwd, link, origin, ticket, nodes,
    async kill({ pid }) {
      process.kill(pid, 'SIGKILL');
      await until(() => !existsSync(`/proc/${pid}`));
    },
    /** Starts a node that was killed. `up` does not know it, so `stop` ends it. */
    start(node, variables) {
      const again = spawn(program, ['node', '--config', `data/node-${node.id}/node.toml`],
        { cwd, env: { ...env ?? process.env, ...variables }, stdio: 'ignore' });
      process.on('exit', () => again.kill('SIGKILL'));
      started.push({ again, exited: once(again, 'exit') });
      node.pid = again.pid;
    },
    run: async (words, env) => (await promisify(execFile)(binary, words.split(' '), { cwd, env })).stdout,
    api: (path, body, as = ticket) => fetch(`${origin}/api/v1/${path}`, {
      method: body ? 'POST' : 'GET',
      headers: { authorization: `Bearer ${as}`, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    }),
    async stop() {
      started.forEach((it) => it.again.kill('SIGKILL'));
      await Promise.all(started.map((it) => it.exited));
      child.kill();
      await ended.finally(remove);
    },
  };
}
