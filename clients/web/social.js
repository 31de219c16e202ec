// @ts-check
// The demo's chat, friends, party, guild and leaderboard: an example of a client for the social plugins.

import { People } from './people.js';

/** @import { ChatChannel, ChatLine, Contact, GameTypes, GroupInvitation, GroupMember } from './demo-types.js' */
/** @import { Buttons, Row, Sheet } from './people.js' */

const HELP = 'Chat: /world, /party or /guild TEXT · /w NAME TEXT · /join or /leave CHANNEL · /c CHANNEL TEXT'
  + ' · /report NAME REASON, or click a line';
/** @type {Map<string, ChatChannel>} */
const CHANNELS = new Map([
  ['/world', 'World'], ['/party', 'Party'], ['/guild', 'Guild'], ['/w', 'Whisper'], ['/c', 'Named'],
]);
const CHANGES = {
  Joined: 'joined', Left: 'left', Kicked: 'was removed from', Ranked: 'has a new rank in', Motd: 'set the message of',
};
const INVITATIONS_MAX = 5;

export class Social {
  /** Whether the world has these features. A demo world can have them turned off. */
  isAvailable = false;
  #client;
  #page;
  /** @type {GroupInvitation[]} */
  #invitations = [];
  /** @type {ChatLine|undefined} the line that the player has clicked, for the next report */
  #picked;
  /** @type {{ text: string, after: string }|undefined} */
  #search;
  #people = new People({
    Friends: () => this.#friends(),
    Party: () => this.#group('party'),
    Guild: () => this.#group('guild'),
    Ranking: () => this.#ranking(),
  });

  /**
   * @param {import('./index.js').Client<GameTypes>} client
   * @param {import('./demo.js').Page} page
   */
  constructor(client, page) {
    this.#client = client;
    this.#page = page;
    client.on('resync', () => {
      this.isAvailable = true;
      this.#people.offer();
      this.#people.refresh();
    });
    client.onEvent('ChatLine', (line) => this.#heard(line));
    client.onEvent('SocialLineRemoved', (line) => page.hud.removeLine(keyOf(line)));
    client.onEvent('SocialGuildRequest', ({ name }) => this.#news(`${name} asks to join the guild.`));
    client.onEvent('SocialGuildRenamed', ({ name }) => this.#news(`Your guild is now called ${name}.`));
    client.onEvent('Contact', ({ name, relation }) =>
      this.#news(relation === 'Incoming' ? `${name} asks to be your friend.` : ''));
    client.onEvent('GroupChanged', ({ kind, change, name }) =>
      this.#news(`${name} ${CHANGES[change]} the ${kind.toLowerCase()}.`));
    client.onEvent('GroupInvitation', (invitation) => {
      const others = this.#invitations.filter(({ key }) => key !== invitation.key);
      this.#invitations = [...others, invitation].slice(-INVITATIONS_MAX);
      this.#news(`${invitation.by} invites you to a ${invitation.kind.toLowerCase()}. Open People to accept.`);
    });
  }

  toggle() {
    if (this.isAvailable) this.#people.toggle();
  }

  /** @param {string} typed - a line for those nearby, or a command */
  async say(typed) {
    const [command, rest] = firstWord(typed);
    const channel = typed.startsWith('/') ? CHANNELS.get(command) : 'Local';
    const picked = this.#picked;
    this.#picked = undefined;
    if (command === '/report' && rest) {
      const line = picked && `${rest} `.startsWith(`${picked.name} `) ? picked : undefined;
      const [name, reason] = line ? [line.name, rest.slice(line.name.length).trim()] : firstWord(rest);
      if (await this.#do('chat.report', { name, reason, line })) this.#news(`You reported ${name}.`);
    } else if (command === '/join' || command === '/leave') {
      const isDone = await this.#do(command === '/join' ? 'chat.join' : 'chat.leave', { name: rest });
      if (isDone) this.#news(`You ${command === '/join' ? 'joined' : 'left'} #${rest}.`);
    } else if (channel) {
      const line = channel === 'Local' ? typed : rest;
      const [to, text] = channel === 'Whisper' || channel === 'Named' ? firstWord(line) : ['', line];
      const isSent = await this.#do('chat.say', { channel, to, text });
      if (isSent && channel === 'Whisper') this.#page.hud.line(`[to ${to}]`, text);
    } else {
      this.#news(HELP);
    }
  }

  /** @param {ChatLine} line */
  #heard(line) {
    const [{ channel, to, from, name, text }, { hud }] = [line, this.#page];
    const by = `[${channel === 'Named' ? `#${to}` : channel}] ${name}`;
    const item = channel === 'Local' ? this.#page.said(name, text) : hud.line(by, text);
    item.dataset.key = keyOf(line);
    if (from === this.#page.characterId()) return;
    item.title = 'Report this line';
    item.onclick = () => {
      // The player is selecting text to copy it.
      if (getSelection()?.type === 'Range' && getSelection()?.containsNode(item, true)) return;
      this.#picked = line;
      hud.prompt(`/report ${name} `);
    };
  }

  /** @param {string} text */
  #news(text) {
    if (text) this.#page.hud.line('', text);
    this.#people.refresh();
  }

  /**
   * Calls a route, and shows a refusal.
   * @template {keyof GameTypes['routes']} R
   * @param {R} route
   * @param {GameTypes['routes'][R]['request']} [request]
   */
  async #do(route, request) {
    try {
      await this.#client.call(route, request);
      return true;
    } catch (error) {
      const { message } = /** @type {Error} */ (error);
      this.#page.hud.line('', `${message.charAt(0).toUpperCase()}${message.slice(1)}.`);
      return false;
    }
  }

  /** @returns {Promise<Sheet>} */
  async #friends() {
    const { contacts } = await this.#client.call('friends.list');
    /** @type {(name: string) => unknown} */
    const add = (name) => this.#do('friends.add', { name });
    /**
     * @param {Contact} contact
     * @returns {Row}
     */
    const row = ({ name, relation, region }) => {
      const remove = () => this.#do('friends.remove', { name });
      switch (relation) {
        case 'Incoming':
          return { text: name, note: 'asks you', buttons: { Accept: () => add(name), Decline: remove } };
        case 'Outgoing':
          return { text: name, note: 'has not answered', buttons: { Cancel: remove } };
        case 'Blocked':
          return { text: name, note: 'blocked', buttons: { Unblock: () => this.#do('friends.unblock', { name }) } };
        default:
          return { text: name, note: region ? `online in region ${region}` : 'offline', buttons: { Remove: remove } };
      }
    };
    return {
      rows: [...contacts.map(row), { text: '', note: HELP }],
      field: 'Name',
      buttons: { Add: add, Block: (name) => this.#do('friends.block', { name }) },
    };
  }

  /**
   * @param {'party'|'guild'} kind
   * @returns {Promise<Sheet>}
   */
  async #group(kind) {
    const { name, motd, members } = await this.#client.call(`${kind}.info`);
    /** @type {Buttons} */
    const buttons = { Invite: (name) => this.#do(`${kind}.invite`, { name }) };
    if (members.length === 0) {
      const invitations = this.#invitations.filter((one) => one.kind.toLowerCase() === kind).map((one) => {
        const accept = () => {
          this.#invitations = this.#invitations.filter(({ key }) => key !== one.key);
          return this.#do(`${kind}.accept`, { key: one.key });
        };
        const text = one.name || `${one.by}'s party`;
        return { text, note: `${one.by} invites you`, key: one.key, buttons: { Accept: accept } };
      });
      const rows = [{ text: `You are not in a ${kind}.` }, ...invitations];
      if (kind === 'party') return { rows, field: 'Name', buttons };
      return {
        rows: [...rows, ...await this.#guildsFound()],
        field: 'Name of a guild',
        buttons: {
          Search: (text) => (this.#search = { text, after: '' }),
          Create: (name) => this.#do('guild.create', { name }),
        },
      };
    }
    const isLeader = members.some((one) => one.rank === 'Leader' && this.#isSelf(one));
    /**
     * @param {GroupMember} member
     * @returns {Buttons}
     */
    const actions = (member) => {
      const { name, rank } = member;
      if (this.#isSelf(member)) return { Leave: () => this.#do(`${kind}.leave`) };
      const promote = () => this.#do(`${kind}.promote`, { name, rank: rank === 'Member' ? 'Officer' : 'Leader' });
      return isLeader ? { Promote: promote, Kick: () => this.#do(`${kind}.kick`, { name }) } : {};
    };
    const rows = members.map((one) => ({ text: one.name, note: one.rank.toLowerCase(), buttons: actions(one) }));
    if (kind === 'party') return { rows, field: 'Name', buttons };
    buttons['Set message'] = (text) => this.#do('guild.set_motd', { text });
    const requests = members.some((one) => one.rank !== 'Member' && this.#isSelf(one)) ? await this.#requests() : [];
    return { rows: [{ text: name, note: motd }, ...requests, ...rows], field: 'Name or text', buttons };
  }

  /** @returns {Promise<Row[]>} */
  async #guildsFound() {
    const search = this.#search;
    if (!search) return [];
    const found = await this.#client.call('guild.search', search).catch((/** @type {Error} */ error) => error);
    if (found instanceof Error) return [{ text: found.message }];
    /** @type {(name: string) => Promise<unknown>} */
    const ask = async (name) => (await this.#do('guild.request', { name })) && this.#news(`You asked to join ${name}.`);
    /** @type {Row[]} */
    const rows = found.guilds.map(({ name }) => ({ text: name, buttons: { 'Ask to join': () => ask(name) } }));
    const next = { ...search, after: found.next };
    if (found.next) rows.push({ text: '', key: JSON.stringify(next), buttons: { More: () => (this.#search = next) } });
    return rows.length > 0 ? rows : [{ text: 'No guild was found.' }];
  }

  /** @returns {Promise<Row[]>} */
  async #requests() {
    // The call is refused for a plain member.
    const { requests } = await this.#client.call('guild.requests').catch(() => ({ requests: [] }));
    return requests.map(({ name }) => ({
      text: name,
      note: 'asks to join',
      buttons: { Admit: () => this.#do('guild.invite', { name }), Decline: () => this.#do('guild.decline', { name }) },
    }));
  }

  /** @param {GroupMember} member */
  #isSelf({ id }) {
    return id === this.#page.characterId();
  }

  /** @returns {Promise<Sheet>} */
  async #ranking() {
    const query = { board: 'ore', count: 5, skip: 0, previous: false };
    const top = this.#client.call('leaderboard.top', query);
    const pages = await Promise.all([top, this.#client.call('leaderboard.around', query)]);
    const entries = new Map(pages.flatMap((page) => page.entries).map((entry) => [entry.rank, entry]));
    const rows = [...entries.values()].map(({ rank, name, score }) => ({ text: `${rank}. ${name}: ${score}` }));
    return { rows: [{ text: 'The fullest bags this week' }, ...rows] };
  }
}

/** @param {Pick<ChatLine, 'channel'|'to'|'number'>} line */
const keyOf = ({ channel, to, number }) => `${channel} ${number} ${to}`;

/** @param {string} text - a name with spaces is written in double quotes */
function firstWord(text) {
  const [word, quoted] = /^"([^"]* [^"]*)"|^[^ ]*/.exec(text) ?? [''];
  return [quoted ?? word, text.slice(word.length).trim()];
}
