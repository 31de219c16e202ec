// @ts-check
// The HTTP API for accounts and characters, which every edge serves. `index.d.ts` documents the members.

/** @import { Account, AccountsOptions, Character, CharacterList, Login, World } from './index.js' */

/** Longer than an edge waits for the world. */
const TIMEOUT_MS = 20_000;

export class AccountError extends Error {
  /**
   * @param {string} code
   * @param {string} message
   */
  constructor(code, message, retryAfterS = 0) {
    super(message);
    this.name = 'AccountError';
    this.code = code;
    this.retryAfterS = retryAfterS;
  }
}

export class Accounts {
  #options;
  #edge = 0;
  /** @type {{ token: string, refreshToken: string, refreshAt: number, username: string|null }|undefined} */
  #login;
  /** @type {Promise<void>|undefined} */
  #refreshing;

  /** @param {AccountsOptions} options */
  constructor(options) {
    if (!Array.isArray(options?.edges) || !options.edges[0]) throw new TypeError('edges must be a list of addresses');
    this.#options = options;
    this.edges = options.edges;
  }

  get isSignedIn() {
    return this.#login !== undefined;
  }

  get username() {
    return this.#login?.username ?? null;
  }

  /** @type {(username: string, password: string) => Promise<void>} */
  signUp = (username, password) => this.#begin('sign-up', { username, password, label: this.#options.label });

  /** @type {(username: string, password: string) => Promise<void>} */
  signIn = (username, password) => this.#begin('sign-in', { username, password, label: this.#options.label });

  /** @type {(device: string) => Promise<void>} */
  guest = (device) => this.#begin('guest', { device, label: this.#options.label });

  /** @type {(refreshToken: string) => Promise<void>} */
  resume = (refreshToken) => this.#begin('refresh', { refresh_token: refreshToken });

  /** @type {(username: string, code: string, newPassword: string) => Promise<void>} */
  reset = (username, code, newPassword) => this.#begin('reset', { username, code, new_password: newPassword });

  /** @type {(username: string, password: string) => Promise<void>} */
  upgrade = async (username, password) => {
    const upgraded = await this.#call('POST', 'upgrade', { username, password });
    if (this.#login) this.#login.username = upgraded.username;
  };

  /** @type {(password: string, newPassword: string) => Promise<void>} */
  changePassword = (password, newPassword) => this.#call('POST', 'password', { password, new_password: newPassword });

  signOut = async () => {
    await this.#call('POST', 'sign-out').finally(() => this.#keep(undefined));
  };

  /** @type {() => Promise<Account>} */
  account = () => this.#call('GET', 'account');

  /** @type {() => Promise<Login[]>} */
  logins = async () => (await this.#call('GET', 'logins')).logins;

  /** @type {(id: string) => Promise<void>} */
  revoke = (id) => this.#call('DELETE', `logins/${encodeURIComponent(id)}`);

  /** @type {() => Promise<string>} */
  ticket = async () => (await this.#call('POST', 'tickets')).ticket;

  /** @type {() => Promise<World[]>} */
  worlds = async () => (await this.#send('GET', 'worlds')).worlds;

  /** @type {() => Promise<CharacterList>} */
  characters = () => this.#call('GET', 'characters');

  /** @type {(id: number) => Promise<Character>} */
  character = (id) => this.#call('GET', `characters/${id}`);

  /** @type {(name: string, options?: object) => Promise<Character>} */
  createCharacter = (name, options = {}) => this.#call('POST', 'characters', { name, options });

  /** @type {(id: number, name: string) => Promise<Character>} */
  renameCharacter = (id, name) => this.#call('PATCH', `characters/${id}`, { name });

  /** @type {(id: number) => Promise<Character>} */
  deleteCharacter = (id) => this.#call('DELETE', `characters/${id}`);

  /** @type {(id: number) => Promise<Character>} */
  undeleteCharacter = (id) => this.#call('POST', `characters/${id}/undelete`);

  credentials = async () => ({ token: await this.token(), edges: this.edges });

  /** @returns {Promise<string>} */
  token = async () => {
    if (this.#options.token) return this.#options.token();
    if (this.#login && Date.now() >= this.#login.refreshAt) {
      // One at a time, because a refresh token that is used twice revokes the login.
      this.#refreshing ??= this.resume(this.#login.refreshToken).finally(() => (this.#refreshing = undefined));
      await this.#refreshing.catch((error) => {
        if (error.code === 'bad_token') this.#keep(undefined);
        // The token may outlast an outage of the account store.
        if (!['unavailable', 'too_many'].includes(error.code)) throw error;
      });
    }
    if (!this.#login) throw new AccountError('bad_token', 'not signed in');
    return this.#login.token;
  };

  /** @type {(path: string, body: object) => Promise<void>} */
  async #begin(path, body) {
    this.#keep(await this.#send('POST', path, body));
  }

  /** @param {{ token: string, refresh_token: string, expires_in: number, username: string|null }|undefined} tokens */
  #keep(tokens) {
    this.#login = tokens && {
      token: tokens.token,
      refreshToken: tokens.refresh_token,
      refreshAt: Date.now() + tokens.expires_in * 500,
      username: tokens.username,
    };
    this.#options.onRefreshToken?.(tokens?.refresh_token);
  }

  /** @type {(method: string, path: string, body?: object) => Promise<any>} */
  async #call(method, path, body) {
    return this.#send(method, path, body, await this.token()).catch((error) => {
      if (error.code === 'bad_token') this.#keep(undefined);
      throw error;
    });
  }

  /** @type {(method: string, path: string, body?: object, token?: string) => Promise<any>} */
  async #send(method, path, body, token) {
    const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
    for (let left = this.edges.length; ; left--) {
      const edge = this.edges[this.#edge % this.edges.length];
      const url = `${edge.replace(/^ws/, 'http').replace(/\/$/, '')}/auth/v1/${path}`;
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const response = await fetch(url, { method, headers, body: JSON.stringify(body), signal }).catch(() => {});
      const json = await response?.json().catch(() => {});
      if (response?.ok && json) return json;
      if (json?.code) throw new AccountError(json.code, json.error, Number(response?.headers.get('retry-after')));
      this.#edge++;
      // An edge that has answered or timed out may have carried the request out.
      if (response || signal.aborted || left <= 1) {
        throw new AccountError('unavailable', response ? `${edge} is not an edge's address` : `cannot reach ${edge}`);
      }
    }
  }
}
