// @ts-check
// The demo's chat: its commands, its lines, and the history of the player's guild and party.

/** @import { ChatChannel, ChatLine, GameTypes } from './demo-types.js' */

/**
 * Calls a route, and shows a refusal. It returns whether the call was applied.
 * @typedef {<R extends keyof GameTypes['routes']>(route: R, request?: GameTypes['routes'][R]['request'])
 *   => Promise<boolean>} Attempt
 */

export const HELP = 'Chat: /world, /party or /guild TEXT · /w NAME TEXT · /join or /leave CHANNEL · /c CHANNEL TEXT'
  + ' · /report NAME REASON, or click a line';
/** @type {Map<string, ChatChannel>} */
const CHANNELS = new Map([
  ['/world', 'World'], ['/party', 'Party'], ['/guild', 'Guild'], ['/w', 'Whisper'], ['/c', 'Named'],
]);
/** @type {ChatChannel[]} */
const RECALLED = ['Guild', 'Party'];

export class Chat {
  #client;
  #page;
  #do;
  /** @type {ChatLine|undefined} the line that the player has clicked, for the next report */
  #picked;
  #hasRecalled = false;

  /**
   * @param {import('./index.js').Client<GameTypes>} client
   * @param {import('./demo.js').Page} page
   * @param {Attempt} attempt
   */
  constructor(client, page, attempt) {
    this.#client = client;
    this.#page = page;
    this.#do = attempt;
    client.on('resync', () => this.#recall());
    client.onEvent('ChatLine', (line) => this.#show(line));
    client.onEvent('SocialLineRemoved', (line) => page.hud.removeLine(keyOf(line)));
  }

  /**
   * Returns whether the line was accepted.
   * @param {string} typed - a line for those nearby, or a command
   */
  async say(typed) {
    const { hud } = this.#page;
    const [command, rest] = firstWord(typed);
    const channel = typed.startsWith('/') ? CHANNELS.get(command) : 'Local';
    if (command === '/report' && rest) return this.#report(rest);
    this.#picked = undefined;
    if (command === '/join' || command === '/leave') {
      const isDone = await this.#do(command === '/join' ? 'chat.join' : 'chat.leave', { name: rest });
      if (isDone) hud.line('', `You ${command === '/join' ? 'joined' : 'left'} #${rest}.`);
      return isDone;
    }
    if (!channel) {
      hud.line('', HELP);
      return false;
    }
    const line = channel === 'Local' ? typed : rest;
    const [to, text] = channel === 'Whisper' || channel === 'Named' ? firstWord(line) : ['', line];
    const isSent = await this.#do('chat.say', { channel, to, text });
    if (isSent && channel === 'Whisper') hud.line(`[to ${to}]`, text);
    return isSent;
  }

  /** @param {string} words - a name and a reason */
  async #report(words) {
    const picked = this.#picked && `${words} `.startsWith(`${this.#picked.name} `) ? this.#picked : undefined;
    const [name, reason] = picked ? [picked.name, words.slice(picked.name.length).trim()] : firstWord(words);
    // The server has the line's text. Sending it too could make the request too large.
    if (!(await this.#do('chat.report', { name, reason, line: picked && { ...picked, text: '' } }))) return false;
    this.#picked = undefined;
    this.#page.hud.line('', `You reported ${name}.`);
    return true;
  }

  async #recall() {
    const isSignIn = !this.#hasRecalled;
    this.#hasRecalled = true;
    // The call is refused unless the character is in such a group.
    const pages = await Promise.all(RECALLED.map((channel) =>
      this.#client.call('chat.history', { channel, to: '', before: 0n }).catch(() => ({ lines: [] }))));
    const lines = pages.flatMap((page) => page.lines).sort((a, b) => Number(a.time - b.time));
    const items = lines.flatMap((line) => this.#show(line, true) ?? []);
    // Old lines must not push waiting whispers and reminders out of sight.
    if (isSignIn) this.#page.hud.moveToTop(items);
  }

  /** @param {ChatLine} line */
  #show(line, isRecalled = false) {
    const [{ channel, to, from, name, text, time }, { hud }] = [line, this.#page];
    if (RECALLED.includes(channel) && !hud.isNew(`${keyOf(line)} ${time}`)) return undefined;
    const by = `[${channel === 'Named' ? `#${to}` : channel}] ${name}`;
    const item = channel === 'Local' ? this.#page.said(name, text) : hud.line(by, text);
    item.dataset.key = keyOf(line);
    item.classList.toggle('note', isRecalled);
    item.classList.toggle('whisper', channel === 'Whisper');
    if (from === this.#page.characterId()) return item;
    item.title = 'Report this line';
    item.onclick = () => {
      // The player is selecting text to copy it.
      if (getSelection()?.type === 'Range' && getSelection()?.containsNode(item, true)) return;
      this.#picked = line;
      hud.prompt(`/report ${name} `);
    };
    return item;
  }
}

/** @param {Pick<ChatLine, 'channel'|'to'|'number'>} line */
const keyOf = ({ channel, to, number }) => `${channel} ${number} ${to}`;

/** @param {string} text - a name with spaces is written in double quotes */
function firstWord(text) {
  const [word, quoted] = /^"([^"]* [^"]*)"|^[^ ]*/.exec(text) ?? [''];
  return [quoted ?? word, text.slice(word.length).trim()];
}
