// @ts-check
// Actions that wait for their replies. While the connection is down they are queued, and they are sent in order.

import { Code } from './codec.js';
import { RefusedError, UnknownOutcomeError } from './errors.js';

/** @import { Session } from './session.js' */

/** Half of the replies that a region keeps for one client, so that events have room too. */
const CALLS_MAX = 128;
/** The protocol's limit. The server would close the connection. */
const BODY_MAX_BYTES = 1024;

/**
 * @typedef {object} Call
 * @property {{ code: number, body: Uint8Array }} action
 * @property {number} [seq] - the input's number, once it was sent
 * @property {(outcome: Uint8Array|Error) => void} settle
 */

/**
 * `setTimeout` that accepts Infinity.
 * @param {number} ms
 * @param {() => void} run
 */
export const deadline = (ms, run) => (ms < 2 ** 31 ? setTimeout(run, ms) : undefined);

export class Calls {
  /** @type {Set<Call>} */
  #calls = new Set();

  /**
   * @param {Session} session
   * @param {number} timeoutMs
   */
  constructor(session, timeoutMs) {
    this.session = session;
    this.timeoutMs = timeoutMs;
  }

  /**
   * @param {number} code
   * @param {Uint8Array} body
   * @returns {Promise<Uint8Array>}
   */
  add(code, body) {
    // The session would keep an input that it cannot encode, and fail on it after every reconnect.
    if (code !== code >>> 0 || !(body instanceof Uint8Array)) {
      throw new TypeError('an action needs a 32-bit unsigned code and a Uint8Array');
    }
    if (body.length > BODY_MAX_BYTES) {
      throw new RefusedError(Code.TooLarge, `the request has ${body.length} bytes; the limit is ${BODY_MAX_BYTES}`);
    }
    if (this.#calls.size >= CALLS_MAX) throw new RefusedError(Code.TooMany, `${CALLS_MAX} calls are already waiting`);
    return new Promise((resolve, reject) => {
      /** @type {Call} */
      const call = {
        action: { code, body },
        settle: (outcome) => {
          clearTimeout(timer);
          this.#calls.delete(call);
          if (outcome instanceof Error) reject(outcome);
          else resolve(outcome);
        },
      };
      const timer = deadline(this.timeoutMs, () => abandon(call, `no reply within ${this.timeoutMs} ms`));
      this.#calls.add(call);
      this.flush();
    });
  }

  /** Sends the queued calls, as far as the session accepts them. */
  flush() {
    for (const call of this.#calls) {
      call.seq ??= this.session.input({ action: call.action });
      if (call.seq === undefined) return;
    }
  }

  /**
   * @param {{ command_seq: number, code: number, body: Uint8Array }} reply
   * @returns {boolean} whether a call was waiting for it
   */
  answer({ command_seq: seq, code, body }) {
    const call = [...this.#calls].find((one) => one.seq === seq);
    call?.settle(code === Code.Ok ? body : new RefusedError(code, new TextDecoder().decode(body)));
    return call !== undefined;
  }

  /** A new session has begun, so the calls that were sent in the previous one will never be answered. */
  restart() {
    for (const call of this.#calls) if (call.seq !== undefined) abandon(call, 'the session could not be resumed');
  }

  /** @param {string} why */
  end(why) {
    for (const call of this.#calls) abandon(call, why);
  }
}

/**
 * @param {Call} call
 * @param {string} why
 */
function abandon(call, why) {
  call.settle(call.seq === undefined ? new RefusedError(Code.Unavailable, why) : new UnknownOutcomeError(why));
}
