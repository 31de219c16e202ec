// The player's side of docs/providers.md: a browser that fills in forms, and a game that enters the world.
//
// browser.mjs sign-in ADDRESS NAME     signs in at the site as NAME; prints the token with which the game is opened
// browser.mjs enter EDGE TOKEN NAME    enters the world as the character NAME; prints what came of it

import { Code } from '../../codec.js';
import { Session } from '../../session.js';

const STEPS_MAX = 20;

/** A browser with cookies. Follows redirects one by one. */
class Browser {
  /** @type {Map<string, string>} */
  cookies = new Map();

  /**
   * @param {URL} url
   * @param {URLSearchParams} [form] sent if it is there
   * @returns {Promise<Response>}
   */
  async load(url, form) {
    const cookie = [...this.cookies].map(([name, value]) => `${name}=${value}`).join('; ');
    const method = form ? 'POST' : 'GET';
    const answer = await fetch(url, { method, body: form, redirect: 'manual', headers: { cookie } });
    for (const line of answer.headers.getSetCookie()) {
      const [, name, value] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      this.cookies.set(name, value);
    }
    return answer;
  }
}

/**
 * The form of a page, filled in.
 * @param {string} page
 * @param {string} name typed into every field that is empty
 * @returns {[string, URLSearchParams]} where it goes, and what is in it
 */
function fillIn(page, name) {
  /** @type {(text: string, key: string) => string | undefined} */
  const attribute = (text, key) => new RegExp(`${key}="([^"]*)"`).exec(text)?.[1];
  const action = attribute(/<form[^>]*>/.exec(page)?.[0] ?? '', 'action');
  if (!action) throw new Error(`a page without a form: ${page.slice(0, 300)}`);
  const inputs = [...page.matchAll(/<input[^>]*>/g)]
    .map(([input]) => [attribute(input, 'name'), attribute(input, 'value') ?? name]);
  return [action, new URLSearchParams(inputs.filter(([key]) => key))];
}

/**
 * @param {string} address
 * @param {string} name
 * @returns {Promise<string>}
 */
async function signIn(address, name) {
  const browser = new Browser();
  let url = new URL(address);
  /** @type {URLSearchParams | undefined} */
  let form;
  for (let step = 0; step < STEPS_MAX; step++) {
    const answer = await browser.load(url, form);
    form = undefined;
    const token = url.searchParams.get('token');
    if (token) {
      if (!answer.ok) throw new Error(`${url.origin}/play answers ${answer.status}`);
      return token;
    }
    let next = answer.headers.get('location');
    if (!next) [next, form] = fillIn(await answer.text(), name);
    url = new URL(next, url);
  }
  throw new Error(`not signed in after ${STEPS_MAX} pages: ${url}`);
}

/**
 * @param {string} edge
 * @param {string} token
 * @param {string} characterName
 * @returns {Promise<string>}
 */
function enter(edge, token, characterName) {
  const name = (/** @type {number} */ number) => Object.keys(Code).find((key) => Code[key] === number);
  return new Promise((resolve) => {
    const session = new Session({
      signIn: async () => ({ urls: [edge], token, characterName }),
      on: {
        welcome: (/** @type {{ world: string }} */ { world }) => {
          resolve(`entered ${world}`);
          session.goodbye();
        },
        /** @type {(state: string, why: string, code: number, cause: number) => void} */
        state: (state, _why, code, cause) => {
          const words = ['refused', name(code), cause ? name(cause) : undefined];
          if (state === 'stopped') resolve(words.filter(Boolean).join(' '));
        },
      },
    });
    session.start();
  });
}

const [what, ...rest] = process.argv.slice(2);
console.log(await (what === 'sign-in' ? signIn(rest[0], rest[1]) : enter(rest[0], rest[1], rest[2])));
