// A world as `init` deploys it, and what its nodes use. Linux only. Its game is ../broken-services/ageing.rs, or with
// `isPublished` a new one in GDScript.
import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Accounts, Client } from '../../clients/web/index.js';

export { sleep };
export const range = (count) => [...Array(count).keys()];
export const sum = (values) => values.reduce((total, value) => total + value, 0);
const text = (file) => fs.readFileSync(file, 'utf8');

/** Polls until `probe` neither throws nor returns false. */
export async function until(what, probe, seconds = 120) {
  for (const end = Date.now() + seconds * 1000; ; await sleep(200)) {
    const found = await probe().catch((error) => error);
    if (found !== false && !(found instanceof Error)) return found;
    if (Date.now() > end) throw new Error(`timed out waiting for ${what}`, { cause: found });
  }
}

/** The sizes of the files below a folder, as the disk counts them. */
export function sizes(folder) {
  const stat = (name) => fs.statSync(path.join(folder, name), { throwIfNoEntry: false });
  const files = fs.readdirSync(folder, { recursive: true }).map(stat).filter((it) => it?.isFile());
  return files.map((it) => it.blocks * 512);
}

export class World {
  processes = new Map();
  clients = new Set();

  static async create(options) {
    const { binary, port, nodes = 1, grid = '1x1', backupEvery = '1d', env = {}, bots, isPublished } = options;
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'marchland-ageing-'));
    const world = Object.assign(new World(), { binary, port, folder, nodes: range(nodes).map((at) => at + 1) });
    // All players come from one address.
    world.env = { ...process.env, TEST_GAME: 'ageing', MARCHLAND_BUILT_IN_ACCOUNTS__GUESTS_PER_MINUTE: 1000, ...env };
    process.on('exit', () => world.remove());
    fs.mkdirSync(world.at('backups'));
    if (isPublished) {
      await world.run('new', world.at('mygame'), '--gdscript');
      world.game = world.at('mygame');
    }
    const hosts = world.nodes.map((node) => `127.0.0.1:${port + node}`);
    const backups = ['--backup-to', world.at('backups'), '--backup-every', backupEvery];
    await world.run('init', '--out', world.at('live'), '--hosts', hosts, '--grid', grid, ...backups);
    if (bots) {
      fs.writeFileSync(world.at('token.key'), randomBytes(32).toString('hex'), { mode: 0o600 });
      world.env.MARCHLAND_DEVELOPMENT__TOKEN_KEY = world.at('token.key');
    }
    world.schema = JSON.parse(await world.run('schema'));
    await Promise.all([world.startAll(), isPublished && world.publish()]);
    return world;
  }

  at = (...parts) => path.join(this.folder, ...parts);
  config = (node) => this.at('live', `node-${node}`, 'node.toml');
  data = (node) => this.at('live', `node-${node}`, 'data');
  http = (node, page) => fetch(`http://127.0.0.1:${this.port + 100 + node}/${page}`);

  async run(...args) {
    const options = { cwd: this.game, env: this.env, timeout: 600_000, maxBuffer: 1 << 28 };
    return (await promisify(execFile)(this.binary, args.map(String), options)).stdout;
  }

  json = (tool, args) => this.run(tool, '--profile', this.at('live/admin.toml'), '--json', ...args).then(JSON.parse);
  admin = (...args) => this.json('admin', args);
  publish = () => this.json('publish', ['--yes', '--no-backup']);
  verify = () => this.json('verify', []);

  async start(node, ...args) {
    const log = fs.openSync(this.at(`node-${node}.log`), 'a');
    const options = { env: this.env, stdio: ['ignore', log, log] };
    this.processes.set(node, spawn(this.binary, ['node', '--config', this.config(node), ...args], options));
    fs.closeSync(log);
    await until(`node ${node}`, async () => (await this.http(node, 'readyz')).ok, 300);
  }

  async stop(node, signal = 'SIGTERM') {
    const child = this.processes.get(node);
    if (!child.kill(signal)) throw new Error(`node ${node} has exited by itself`);
    await once(child, 'exit');
  }

  startAll = () => Promise.all(this.nodes.map((node) => this.start(node)));
  stopAll = () => Promise.all(this.nodes.map((node) => this.stop(node)));

  remove() {
    this.clients.forEach((client) => this.leave(client));
    this.processes.forEach((child) => child.kill('SIGKILL'));
    for (const node of process.exitCode && fs.existsSync(this.folder) ? this.processes.keys() : []) {
      console.error(text(this.at(`node-${node}.log`)).split('\n').slice(-10).join('\n'));
    }
    fs.rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Enters the world, with a new account and character the first time. */
  async signUp(name, firstName = name) {
    const accounts = new Accounts({ edges: this.nodes.map((node) => `ws://127.0.0.1:${this.port + 200 + node}`) });
    await until('an account', () => accounts.guest(`the device that ${firstName} plays on`));
    const client = new Client({ name, schema: this.schema, signIn: accounts.credentials });
    await until(`${name} to enter`, () => client.enter());
    this.clients.add(client);
    return client;
  }

  leave(client) {
    this.clients.delete(client);
    client.leave();
  }

  proc = (node, file) => `/proc/${this.processes.get(node).pid}/${file}`;
  memoryMiB = (node) => text(this.proc(node, 'status')).match(/RssAnon:\s*(\d+)/)[1] / 1024;
  cpuSeconds = (node) => sum(text(this.proc(node, 'stat')).split(') ')[1].split(' ').slice(11, 13).map(Number)) / 100;

  /** Without the raft log, which fills its new segments with zeros. */
  writtenBytes(node) {
    const written = (task) => Number(text(this.proc(node, `${task}/io`)).match(/write_bytes: (\d+)/)[1]);
    const tasks = fs.readdirSync(this.proc(node, 'task')).map((id) => `task/${id}`);
    const isLog = (task) => text(this.proc(node, `${task}/comm`)).startsWith('raft-log');
    return written('.') - sum(tasks.filter(isLog).map(written));
  }

  /** The values of a metric's series. */
  async metric(node, name) {
    const lines = (await (await this.http(node, 'metrics')).text()).split('\n');
    return lines.filter((line) => line.split(/[{ ]/)[0] === name).map((line) => Number(line.split(' ').at(-1)));
  }
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
