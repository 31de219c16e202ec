// @ts-check
// The three ways in which a call or a session can fail. `index.d.ts` documents them.

import { Code } from './codec.js';

export class RefusedError extends Error {
  /**
   * @param {number} code
   * @param {string} reason
   */
  constructor(code, reason) {
    super(reason || `refused with code ${Object.entries(Code).find(([, known]) => known === code)?.[0] ?? code}`);
    this.name = 'RefusedError';
    this.code = code;
    this.reason = reason;
  }
}

export class UnknownOutcomeError extends Error {
  /** @param {string} message */
  constructor(message) {
    super(message);
    this.name = 'UnknownOutcomeError';
  }
}

export class SessionError extends Error {
  /**
   * @param {number} code
   * @param {string} message
   */
  constructor(code, message, tokenCode = 0) {
    super(message);
    this.name = 'SessionError';
    this.code = code;
    this.tokenCode = tokenCode;
  }
}
