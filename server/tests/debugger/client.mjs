// Drives a command that has `--debug` with Microsoft's client for the Debug Adapter Protocol, which is found through
// NODE_PATH.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

const { DebugClient } = createRequire(import.meta.url)('@vscode/debugadapter-testsupport');

/** Only there to end a command that hangs. */
const LIFETIME_MS = 120_000;

/**
 * Starts a command, and waits until it listens. `printed` is all its output so far.
 * @param {string} program
 * @param {string[]} args without the flags of the debugger
 * @param {string} cwd
 */
export async function listen(program, args, cwd) {
  const child = spawn(resolve(program), [...args, '--debug-port', '0'], { cwd, timeout: LIFETIME_MS });
  const command = { child, printed: '', port: 0, exit: once(child, 'close').then(([code]) => code) };
  const listening = Promise.withResolvers();
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      command.printed += text;
      const found = /^Waiting for a debugger on 127\.0\.0\.1:(\d+)\n/m.exec(command.printed);
      if (found) listening.resolve(Number(found[1]));
    });
  }
  command.exit.then(() => listening.reject(new Error(`it did not listen: ${command.printed}`)));
  command.port = await listening.promise;
  return command;
}

/** An editor's side of one run. `client` is the library's, for all other requests. */
export class Session {
  client = new DebugClient('', '', 'marchland');
  /** The text of all output events. */
  output = '';
  #stops = on(this.client, 'stopped', { close: ['terminated'] });
  #terminated = once(this.client, 'terminated');

  /** @param {Awaited<ReturnType<typeof listen>>} command */
  constructor(command) {
    this.command = command;
    this.client.on('output', ({ body }) => { this.output += body.output; });
  }

  async connect() {
    await this.client.start(this.command.port);
    await Promise.all([this.client.waitForEvent('initialized'), this.client.initializeRequest()]);
    return this;
  }

  /**
   * Replaces the breakpoints of a file, and returns what the adapter has made of them.
   * @param {string} path
   * @param {(number | { line: number, condition?: string, hitCondition?: string, logMessage?: string })[]} lines
   */
  async setBreakpoints(path, lines) {
    const breakpoints = lines.map((line) => (typeof line === 'number' ? { line } : line));
    return (await this.client.setBreakpointsRequest({ source: { path }, breakpoints })).body.breakpoints;
  }

  /**
   * Lets the work begin.
   * @param {'launch' | 'attach'} request
   * @param {object} options
   */
  async run(request = 'attach', options = {}) {
    await Promise.all([this.client.send(request, options), this.client.configurationDoneRequest()]);
  }

  /** Waits for the next stop. `stack` has each call as `name:line`, and `frames` the protocol's form. */
  async stopped() {
    const { done, value } = await this.#stops.next();
    assert.ok(!done, `it has ended without a stop: ${this.command.printed}`);
    const [{ body: { reason, text, threadId } }] = value;
    const frames = (await this.client.stackTraceRequest({ threadId })).body.stackFrames;
    return { reason, text, frames, stack: frames.map(({ name, line }) => `${name}:${line}`) };
  }

  /**
   * Resumes, and waits for the next stop.
   * @param {'continue' | 'next' | 'stepIn' | 'stepOut'} request
   */
  async step(request) {
    await this.client.send(request, { threadId: 1 });
    return this.stopped();
  }

  /**
   * The text of a value.
   * @param {string} expression
   * @param {number} [frameId] without it, the innermost call
   */
  async evaluate(expression, frameId) {
    return (await this.client.evaluateRequest({ expression, frameId, context: 'hover' })).body.result;
  }

  /**
   * Opens a scope and then variables, as a person does, and returns the parts of the last one by their names.
   * @param {number} frameId
   * @param {string[]} names such as `['Locals', 'who']`
   * @param {object} page further arguments of the last request
   * @returns {Promise<Record<string, string>>}
   */
  async variables(frameId, names, page = {}) {
    let parts = (await this.client.scopesRequest({ frameId })).body.scopes;
    for (const [at, name] of names.entries()) {
      const { variablesReference } = parts.find((part) => part.name === name) ?? assert.fail(`there is no ${name}`);
      const more = at === names.length - 1 ? page : {};
      parts = (await this.client.variablesRequest({ variablesReference, ...more })).body.variables;
    }
    return Object.fromEntries(parts.map(({ name, value }) => [name, value]));
  }

  /** Continues to the end, which must come without another stop. Returns the exit code. */
  async finish() {
    await this.client.continueRequest({ threadId: 1 });
    assert.deepEqual((await this.#stops.next()).value, undefined);
    await this.#terminated;
    await this.client.stop();
    return this.command.exit;
  }
}

/**
 * Starts a command, and connects to it.
 * @param {string} program
 * @param {string[]} args without the flags of the debugger
 * @param {string} cwd
 */
export async function start(program, args, cwd) {
  return new Session(await listen(program, args, cwd)).connect();
}
