// @ts-check
// The HTTP API for accounts and characters, which every edge serves. `index.d.ts` documents the members.

import { Failover } from './failover.js';

/** @import { Account, AccountsOptions, Character, CharacterList, Login, World } from './index.js' */

/**
 * @typedef {{ token: string, refreshToken: string, refreshAt: number, expiresAt: number, username: string|null,
 *   eraseAtMs: number|null }} Kept
 */

/** While the old token is still valid. Shorter than a client waits for its credentials. */
const EARLY_REFRESH_MS = 6000;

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
  #failover = new Failover([]);
  /** @type {Kept|undefined} */
  #login;
  /** A duplicated tab has the same login. If it missed the refreshes, its old token would look stolen. */
  #tabs = globalThis.document && globalThis.BroadcastChannel && new BroadcastChannel('marchland-logins');
  /** @type {Map<string, string>} */
  #knownDevices = new Map();
  /** @type {Promise<void>|undefined} */
  #refreshing;

  /** @param {AccountsOptions} options */
  constructor(options) {
    if (!Array.isArray(options?.edges) || !options.edges[0]) throw new TypeError('edges must be a list of addresses');
    this.#options = options;
    this.edges = options.edges;
    this.#tabs?.addEventListener('message', ({ data: { used, login } }) => {
      if (used === this.#login?.refreshToken) this.#keep(login);
    });
    // With a simulated DOM, the channel would keep Node.js running.
    /** @type {any} */ (this.#tabs)?.unref?.();
  }

  get isSignedIn() {
    return this.#login !== undefined;
  }

  get username() {
    return this.#login?.username ?? null;
  }

  get eraseAtMs() {
    return this.#login?.eraseAtMs ?? null;
  }

  /** @type {(username: string, password: string) => Promise<void>} */
  signUp = (username, password) => this.#begin('sign-up', { username, password, label: this.#options.label });

  /** @type {(username: string, password: string) => Promise<void>} */
  signIn = async (username, password) => {
    const known = this.#knownDevice(username);
    return this.#begin('sign-in', { username, password, label: this.#options.label, known_device: known });
  };

  /** @type {(device: string) => Promise<void>} */
  guest = (device) => this.#begin('guest', { device, label: this.#options.label });

  /** @type {(ticket: string, create?: boolean) => Promise<void>} */
  steam = (ticket, create = true) => this.#begin('steam', { ticket, create, label: this.#options.label });

  /** @type {(ticket: string, password?: string) => Promise<Account>} */
  linkSteam = (ticket, password) => this.#call('POST', 'steam/link', { ticket, password });

  /** @type {(password: string) => Promise<Account>} */
  unlinkSteam = (password) => this.#call('POST', 'steam/unlink', { password });

  /** @type {(refreshToken: string) => Promise<void>} */
  resume = (refreshToken) => this.#begin('refresh', { refresh_token: refreshToken });

  /** @type {(username: string, code: string, newPassword: string) => Promise<void>} */
  reset = (username, code, newPassword) => this.#begin('reset', { username, code, new_password: newPassword });

  /** @type {(username: string, password: string) => Promise<void>} */
  upgrade = async (username, password) => {
    this.#note(await this.#call('POST', 'upgrade', { username, password }));
    // New tokens make this a known device. If they do not arrive, the next call asks again.
    if (this.#login) this.#login.refreshAt = 0;
    await this.token().catch(() => {});
  };

  /** @type {(password: string, newPassword: string) => Promise<void>} */
  changePassword = (password, newPassword) => this.#call('POST', 'password', { password, new_password: newPassword });

  signOut = async () => {
    await this.#call('POST', 'sign-out').finally(() => this.#keep(undefined));
  };

  /** @type {() => Promise<Account>} */
  account = async () => this.#note(await this.#call('GET', 'account'));

  /** @type {(password?: string) => Promise<Account>} */
  deleteAccount = async (password) => this.#note(await this.#call('POST', 'account/delete', { password }));

  /** @type {() => Promise<Account>} */
  undeleteAccount = async () => this.#note(await this.#call('POST', 'account/undelete'));

  /** @type {() => Promise<{ [part: string]: any }>} */
  exportAccount = () => this.#call('GET', 'account/export');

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

  credentials = async () => ({ token: await this.token(), edges: this.#world().edges });

  /** @returns {Promise<string>} */
  token = async () => {
    if (this.#options.token) return this.#options.token();
    if (this.#login && Date.now() >= this.#login.refreshAt) {
      await (this.#refreshing ??= this.#refresh().finally(() => (this.#refreshing = undefined)));
    }
    if (!this.#login) throw new AccountError('bad_token', 'not signed in');
    return this.#login.token;
  };

  async #refresh() {
    const login = this.#login;
    if (!login) return;
    const isValid = () => Date.now() < login.expiresAt;
    try {
      const body = { refresh_token: login.refreshToken };
      const tokens = await this.#send('POST', 'refresh', body, '', isValid() ? EARLY_REFRESH_MS : undefined);
      // The player may have signed out meanwhile, or in to another account.
      if (login === this.#login) this.#take(tokens, login.refreshToken);
    } catch (error) {
      if (login !== this.#login) return;
      const { code } = /** @type {AccountError} */ (error);
      if (code === 'bad_token') this.#keep(undefined);
      // The token may outlast an outage of the account store.
      if (!['unavailable', 'too_many'].includes(code) || !isValid()) throw error;
    }
  }

  /** @type {(path: string, body: { refresh_token?: string, [field: string]: unknown }) => Promise<void>} */
  async #begin(path, body) {
    this.#take(await this.#send('POST', path, body), body.refresh_token);
  }

  /** @type {(tokens: any, used?: string) => void} `used` is the refresh token that they replace */
  #take(tokens, used) {
    const { token, refresh_token: refreshToken, username, erase_at_ms: eraseAtMs = null } = tokens;
    const [refreshAt, expiresAt] = [500, 1000].map((ms) => Date.now() + tokens.expires_in * ms);
    const login = { token, refreshToken, refreshAt, expiresAt, username, eraseAtMs };
    if (used) this.#tabs?.postMessage({ used, login });
    this.#keep(login);
  }

  /** @param {Kept|undefined} login */
  #keep(login) {
    this.#login = login;
    this.#options.onRefreshToken?.(login?.refreshToken);
  }

  /** @param {Account} account */
  #note(account) {
    if (this.#login) Object.assign(this.#login, { username: account.username, eraseAtMs: account.erase_at_ms });
    return account;
  }

  /** @type {(username: string, fresh?: string) => string|undefined} stores `fresh`, and returns the newest proof */
  #knownDevice(username, fresh) {
    const key = `marchland-known-device:${String(username).trim().normalize().toLowerCase()}`;
    if (fresh) this.#knownDevices.set(key, fresh);
    try {
      const storage = this.#options.storage ?? globalThis.window?.localStorage;
      if (fresh) storage?.setItem(key, fresh);
      return storage?.getItem(key) ?? this.#knownDevices.get(key);
    } catch {
      // A browser's storage may be blocked or full.
      return this.#knownDevices.get(key);
    }
  }

  #world() {
    if (String(this.#failover.given) !== String(this.edges)) this.#failover = new Failover(this.edges);
    return this.#failover;
  }

  /** @type {(method: string, path: string, body?: object) => Promise<any>} */
  async #call(method, path, body) {
    const token = await this.token();
    return this.#send(method, path, body, token).catch((error) => {
      if (error.code === 'bad_token' && token === this.#login?.token) this.#keep(undefined);
      throw error;
    });
  }

  /** @type {(method: string, path: string, body?: object, token?: string, withinMs?: number) => Promise<any>} */
  async #send(method, path, body, token, withinMs) {
    const { json, response } = await this.#world().send({ method, path, body, token }, withinMs);
    if (!response?.ok) throw new AccountError(json.code, json.error, Number(response?.headers.get('retry-after')) || 0);
    if (json.known_device) this.#knownDevice(json.username ?? this.username, json.known_device);
    return json;
  }
}
