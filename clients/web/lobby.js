// @ts-check
// The page's screens for signing in with an account and choosing a character.

import { Accounts } from './index.js';
import { reachable } from './sign-in.js';
import { icon, variantOf } from './sprites.js';
import { button, confirm, make } from './ui.js';
import { nameTooLong, sentence } from './words.js';

/** @import { Character } from './index.js' */

// In the tab's own storage, so that the next user of a shared computer does not find it.
const LOGIN_KEY = 'marchland-login';
const DEVICE_KEY = 'marchland-device';
const SCREENS = ['sign-in', 'account', 'characters', 'deletion'];
const DEMO_LOOKS = 8;

const element = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
const figure = (/** @type {number} */ look) => icon(variantOf('player', look) ?? 'player0', 3);

function device() {
  const fresh = [...crypto.getRandomValues(new Uint32Array(8))].map((part) => part.toString(36)).join('');
  localStorage.setItem(DEVICE_KEY, localStorage.getItem(DEVICE_KEY) ?? fresh);
  return String(localStorage.getItem(DEVICE_KEY));
}

/** @param {object} data */
function download(data) {
  const href = URL.createObjectURL(new Blob([JSON.stringify(data, null, 2)], { type: 'application/json' }));
  make('a', { href, download: 'account.json' }).click();
  URL.revokeObjectURL(href);
}

export class Lobby {
  /** @type {Accounts|undefined} */
  #accounts;
  #servers;
  #play;
  /** The look of the next new character. Only the demo has looks. */
  #look = /** @type {number|undefined} */ (undefined);

  /**
   * @param {import('./servers.js').Servers} servers
   * @param {(character: Character, accounts: Accounts) => Promise<void>} play
   */
  constructor(servers, play) {
    this.#servers = servers;
    this.#play = play;
    const credentials = () => /** @type {const} */ ([element('username').value, element('password').value]);
    this.#on('use-account', 'click', async () => {});
    this.#on('account', 'submit', (accounts) => accounts.signIn(...credentials()));
    this.#on('sign-up', 'click', (accounts) => accounts.signUp(...credentials()));
    this.#on('guest', 'click', (accounts) => accounts.guest(device()));
    this.#on('sign-out', 'click', (accounts) => accounts.signOut());
    this.#on('characters', 'submit', async (accounts) => {
      const name = element('new-name').value.trim();
      if (nameTooLong(name)) throw new Error(nameTooLong(name));
      await accounts.createCharacter(name, { look: this.#look });
      element('new-name').value = '';
    });
    this.#on('export-account', 'click', async (accounts) => download(await accounts.exportAccount()));
    this.#on('deletion', 'submit', (accounts) =>
      accounts.deleteAccount(element('deletion-password').value || undefined));
    this.#on('undelete-account', 'click', (accounts) => accounts.undeleteAccount());
    element('delete-account').addEventListener('click', () => this.#show('deletion'));
    element('keep-account').addEventListener('click', () => this.#show('characters'));
    element('back').addEventListener('click', () => this.#show('sign-in'));
    element('look').addEventListener('click', () => this.#showLook(((this.#look ?? 0) + 1) % DEMO_LOOKS));
    const kept = sessionStorage.getItem(LOGIN_KEY);
    if (!kept) return;
    this.#run((accounts) => accounts.resume(kept).catch((error) => {
      // After any other failure, a reload tries again.
      if (error.code === 'bad_token') sessionStorage.removeItem(LOGIN_KEY);
      throw error;
    }));
  }

  /** @param {string} problem - why the session has ended */
  return(problem) {
    return this.#run(() => Promise.reject(new Error(problem)));
  }

  /** @type {(id: string, event: string, action: (accounts: Accounts) => Promise<unknown>) => void} */
  #on(id, event, action) {
    element(id).addEventListener(event, (happened) => {
      happened.preventDefault();
      this.#run(action);
    });
  }

  async #connect() {
    const { edges } = await this.#servers.fetchPage('regions.json');
    if (!(await this.#servers.fetchPage('game.json'))) this.#showLook(0);
    return new Accounts({
      edges: edges.map((/** @type {string} */ edge) => reachable(edge, location.href)),
      label: 'a browser',
      onRefreshToken: (token) => sessionStorage.setItem(LOGIN_KEY, token ?? ''),
    });
  }

  /**
   * Does what the player asked for, and then shows the screen that fits.
   * @param {(accounts: Accounts) => Promise<unknown>} action
   */
  async #run(action) {
    let problem = '';
    const note = (/** @type {Error} */ error) => void (problem ||= error.message);
    element('welcome').inert = true;
    this.#accounts ??= await this.#connect().catch(note);
    const accounts = this.#accounts;
    if (accounts) await action(accounts).catch(note);
    const ban = accounts?.isSignedIn ? await this.#list(accounts).catch(note) : undefined;
    element('welcome').inert = false;
    this.#show(accounts?.isSignedIn ? 'characters' : 'account');
    for (const id of ['account-error', 'characters-error']) element(id).textContent = sentence(problem || (ban ?? ''));
  }

  /** @param {string} screen */
  #show(screen) {
    for (const id of SCREENS) element(id).hidden = id !== screen;
    // The next player at this computer must find nothing of the last one.
    if (screen !== 'account') element('username').value = element('password').value = '';
    if (!this.#accounts?.isSignedIn) {
      element('new-name').value = '';
      for (const id of ['characters-about', 'character-rows']) element(id).replaceChildren();
    }
    element('deletion-password').value = '';
    element(screen).querySelector('input')?.focus();
  }

  /** @param {number} look */
  #showLook(look) {
    this.#look = look;
    element('look').hidden = false;
    element('look').replaceChildren(figure(look));
  }

  /**
   * Returns the notice of a ban or of the account's deletion.
   * @param {Accounts} accounts
   */
  async #list(accounts) {
    const { username, eraseAtMs } = accounts;
    for (const id of ['character-rows', 'new-character', 'delete-account']) element(id).hidden = eraseAtMs !== null;
    element('undelete-account').hidden = eraseAtMs === null;
    element('deletion-password').hidden = username === null;
    if (eraseAtMs !== null) {
      element('characters-about').textContent = username ?? 'Guest';
      return `This account is deleted, and will be erased on ${new Date(eraseAtMs).toLocaleDateString()}.`;
    }
    const { characters, deleted, slots, ban } = await accounts.characters();
    element('characters-about').textContent = `${username ?? 'Guest'} · ${characters.length} of ${slots}`;
    element('character-rows').replaceChildren(...[...characters, ...deleted].map((one) => this.#row(one, accounts)));
    return ban?.notice;
  }

  /** @type {(character: Character, accounts: Accounts) => HTMLElement} */
  #row(character, accounts) {
    const { id, name, summary, options, erase_at_ms: eraseAt } = character;
    /** @type {(text: string, press: () => unknown) => HTMLElement} */
    const action = (text, press) =>
      Object.assign(button(text, press, id), { type: 'button', ariaLabel: `${text} ${name}` });
    const { look = options.look ?? id, ...facts } = summary ?? {};
    const described = Object.entries(facts).map(([key, value]) => `${key}: ${JSON.stringify(value).replace(/"/g, '')}`);
    const about = eraseAt ? `Deleted, kept until ${new Date(eraseAt).toLocaleDateString()}` : described.join(' · ');
    const buttons = eraseAt ? [action('Undelete', () => this.#run(() => accounts.undeleteCharacter(id)))] : [
      action('Play', () => this.#play(character, accounts)),
      action('Delete', async () => (await confirm(`Delete ${name}? You can undo this for some days.`, 'Delete'))
        && this.#run(() => accounts.deleteCharacter(id))),
    ];
    const text = make('span', {}, make('b', {}, name), make('small', {}, about || 'New'));
    return make('li', {}, figure(Number.isInteger(look) ? Math.abs(look) : id), text, ...buttons);
  }
}
