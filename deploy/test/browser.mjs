// Plays the page /play in Chromium, for clients.py. A command and its answer are one line of JSON each.
//   node browser.mjs HOST PORT
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { launch } from '../../clients/web/test/browser.mjs';

const [host, port] = process.argv.slice(2);
const browser = await launch();
// Without a graphics card, a larger picture would slow down the cluster.
const page = await browser.newPage({ viewport: { width: 800, height: 560 } });
page.on('pageerror', (error) => console.error('SCRIPT ERROR', error));
let connections = 0;
page.on('websocket', (socket) => socket.once('framereceived', () => connections++));

const press = (name) => page.getByRole('button', { name, exact: true }).click();

/** Ends early if the page shows a problem, and returns that. */
async function until(selector) {
  const problems = page.locator('[role=alert]:visible', { hasText: /./ });
  await page.locator(`${selector}:visible`).or(problems).first().waitFor();
  return (await problems.allTextContents()).join(' ');
}

/** A game's own site, with an empty page and the library. */
async function serveLibrary({ url }, response) {
  if (!url.endsWith('.js')) return response.writeHead(200, { 'content-type': 'text/html' }).end();
  const script = await readFile(new URL(`../../clients/web/${basename(url)}`, import.meta.url));
  response.writeHead(200, { 'content-type': 'text/javascript' }).end(script);
}

const commands = {
  /** Goes to the account screen. Returns the problem that is shown instead, if any. */
  async open(origin) {
    const problem = await page.goto(`${origin}/play`).then(() => '', String);
    if (problem) return problem;
    await press('Sign in with an account');
    return until('#account');
  },

  /** Returns the problem that is shown instead of the world, if any. */
  async enter(name, password, isNew) {
    await page.fill('#username', name);
    await page.fill('#password', password);
    await press(isNew ? 'Sign up' : 'Sign in');
    const problem = await until('#characters');
    if (problem) return problem;
    if (isNew) {
      await page.fill('#new-name', name);
      await press('Create');
    }
    await press(`Play ${name}`);
    return until('#log');
  },

  /** Returns the library's errors for an edge that it cannot use, and the browser's real causes. */
  async fail(edge) {
    await using site = createServer(serveLibrary).listen(0, '127.0.0.1');
    await once(site, 'listening');
    await using tab = await browser.newPage();
    const network = new Set();
    tab.on('requestfailed', (request) => network.add(request.failure().errorText));
    await tab.goto(`http://127.0.0.1:${site.address().port}/`);
    const errors = await tab.evaluate(async (edges) => {
      const { Accounts, Client } = await import('/index.js');
      const errorOf = (call) => call.then(() => '', (error) => error.message);
      const client = new Client({ name: 'Ada', signIn: async () => ({ token: 'unused', edges }) });
      return {
        accounts: await errorOf(new Accounts({ edges }).signUp('ada', 'a test password')),
        client: await errorOf(client.enter()),
      };
    }, [edge]);
    return { ...errors, network: [...network] };
  },

  key: (letter, isDown) => (isDown ? page.keyboard.down(letter) : page.keyboard.up(letter)),

  async state() {
    const { connected, self, session, status } = await page.evaluate(() => {
      const { connected, self, session } = window.marchland;
      return { connected, self, session, status: document.getElementById('status').textContent };
    });
    if (!connected || !self) return { is_playing: false, connections, trouble: status };
    const { x, z } = self.server;
    return {
      is_playing: true,
      connections,
      applied: session.applied_seq,
      place: [x, z],
      is_settled: session.unacked === 0 && Math.hypot(self.x - x, self.z - z) < 0.02,
    };
  },

  picture: async (path) => void (await page.screenshot({ path })),
};

try {
  const test = connect(Number(port), host);
  for await (const line of createInterface(test)) {
    const [command, ...values] = JSON.parse(line);
    test.write(`${JSON.stringify((await commands[command](...values)) ?? null)}\n`);
  }
} finally {
  await browser.close();
}
