// @ts-check
// The demo's chat, friends, party, guild and leaderboard: an example of a client for the social plugins.

import { Chat, HELP } from './chat.js';
import { Code } from './codec.js';
import { oneAtATime } from './loader.js';
import { People } from './people.js';
import { confirm } from './ui.js';
import { Waiting } from './waiting.js';
import { explain } from './words.js';

/** @import { Contact, GameTypes, GroupInvitation, GroupMember, SocialOwnRequest } from './demo-types.js' */
/** @import { Buttons, Row, Sheet } from './people.js' */

/** More would push the whispers that have waited out of sight. */
const REMINDERS_MAX = 3;
const RANKS = ['Member', 'Officer', 'Leader'];
const CHANGES = {
  Joined: 'joined', Left: 'left', Kicked: 'was removed from', Ranked: 'has a new rank in', Motd: 'set the message of',
};

/** @param {GroupInvitation} invitation */
const invites = ({ by, kind }) => `${by} invites you to a ${kind.toLowerCase()}. Open People to accept.`;
const befriends = (/** @type {string} */ name) => `${name} asks to be your friend.`;
const asksToJoin = (/** @type {string} */ name) => `${name} asks to join the guild.`;

export class Social {
  /** Whether the world has these features. A demo world can have them turned off. */
  isAvailable = false;
  chat;
  #client;
  #page;
  /** @type {{ text: string, after: string }|undefined} */
  #search;
  /** @type {Waiting<string, GroupInvitation>} */
  #invitations = new Waiting();
  /** @type {SocialOwnRequest[]} */
  #ownRequests = [];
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
    this.chat = new Chat(client, page, this.#do);
    client.on('resync', () => {
      this.isAvailable = true;
      this.#people.offer();
      this.#people.refresh();
      this.#remind();
    });
    client.onEvent('SocialGuildRequest', ({ name }) => this.#news(asksToJoin(name)));
    client.onEvent('SocialGuildRenamed', ({ name }) => this.#news(`Your guild is now called ${name}.`));
    client.onEvent('Contact', ({ name, relation }) => this.#news(relation === 'Incoming' ? befriends(name) : ''));
    client.onEvent('GroupChanged', ({ kind, change, name }) =>
      this.#news(`${name} ${CHANGES[change]} the ${kind.toLowerCase()}.`));
    client.onEvent('GroupInvitation', (invitation) => {
      this.#invitations.add(invitation.key, invitation);
      // Once it is listed, a later list shows whether it has ended.
      this.#loadPending();
      this.#news(invites(invitation));
    });
  }

  /** @param {boolean} [isOpen] */
  toggle(isOpen) {
    if (this.isAvailable) this.#people.toggle(isOpen);
  }

  /** @param {string} text */
  #news(text) {
    if (text) this.#page.hud.news(text);
    this.#people.refresh();
  }

  /** Announces everything that still waits for the player's answer. */
  async #remind() {
    const friends = this.#client.call('friends.list').catch(() => ({ contacts: [] }));
    const [{ contacts }, requests] = await Promise.all([friends, this.#requests(), this.#loadPending()]);
    const reminders = [
      ...contacts.filter(({ relation }) => relation === 'Incoming').map(({ name }) => befriends(name)),
      ...requests.map(({ text }) => asksToJoin(text)),
      ...this.#invitations.all.values().map(invites),
    ];
    const untold = reminders.filter((text) => this.#page.hud.isNew(text));
    const summary = `${reminders.length} invitations and requests wait for you. Open People to answer.`;
    for (const text of untold.length > REMINDERS_MAX ? [summary] : untold) this.#page.hud.line('', text);
  }

  /** What is known stays if the world lacks the route, or its rate limit is reached. */
  #loadPending = oneAtATime(async () => {
    const pending = await this.#client.call('groups.pending').catch(() => undefined);
    if (!pending) return;
    this.#invitations.setList(pending.invitations.map((one) => [one.key, one]));
    this.#ownRequests = pending.requests;
  });

  /** @type {(kind: 'party'|'guild', key: string) => Promise<void>} */
  async #accept(kind, key) {
    if (await this.#do(`${kind}.accept`, { key })) this.#invitations.delete(key);
  }

  /** @param {string} key */
  async #decline(key) {
    this.#invitations.delete(key);
    await this.#client.call('groups.decline', { key }).catch((error) => {
      if (error.code !== Code.UnknownAction) this.#page.hud.line('', explain(error));
    });
  }

  /** @type {import('./chat.js').Attempt} */
  #do = (route, request) => this.#client.call(route, request).then(() => true, (error) => {
    this.#page.hud.line('', explain(error));
    return false;
  });

  /** @returns {Promise<Sheet>} */
  async #friends() {
    const { contacts } = await this.#client.call('friends.list');
    /** @type {(name: string) => unknown} */
    const add = (name) => this.#do('friends.add', { name });
    /** @type {(name: string) => unknown} */
    const block = async (name) => name
      && (await confirm(`Block ${name}? That also ends a friendship.`, 'Block')) && this.#do('friends.block', { name });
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
        default: {
          const buttons = asking('Remove', `Remove ${name} from your friends?`, remove);
          return { text: name, note: region ? `online in region ${region}` : 'offline', buttons };
        }
      }
    };
    contacts.sort((one, other) => Number(other.relation === 'Incoming') - Number(one.relation === 'Incoming'));
    return {
      rows: [...contacts.map(row), { text: '', note: HELP }],
      field: 'Name',
      buttons: { Add: add, Block: block },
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
    const pending = await this.#pendingRows(kind);
    if (members.length === 0) {
      const rows = [{ text: `You are not in a ${kind}.` }, ...pending];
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
    const leaving = `Leave the ${kind}?${members.length === 1 ? ' It ends with its last member.' : ''}`;
    const ownRank = members.find((one) => this.#isSelf(one))?.rank ?? 'Member';
    /**
     * @param {GroupMember} member
     * @returns {Buttons}
     */
    const actions = (member) => {
      const { name, rank } = member;
      if (this.#isSelf(member)) return asking('Leave', leaving, () => this.#do(`${kind}.leave`));
      if (RANKS.indexOf(ownRank) <= RANKS.indexOf(rank)) return {};
      const rankAs = (/** @type {GroupMember['rank']} */ rank) => () => this.#do(`${kind}.promote`, { name, rank });
      const warning = `Make ${name} the leader? You will no longer lead the ${kind}.`;
      const kick = asking('Kick', `Remove ${name} from the ${kind}?`, () => this.#do(`${kind}.kick`, { name }));
      if (ownRank !== 'Leader') return kick;
      if (rank === 'Member') return { Promote: rankAs('Officer'), ...kick };
      return { Demote: rankAs('Member'), ...asking('Make leader', warning, rankAs('Leader')), ...kick };
    };
    const rows = members.map((one) => ({ text: one.name, note: one.rank.toLowerCase(), buttons: actions(one) }));
    if (kind === 'party') return { rows: [...pending, ...rows], field: 'Name', buttons };
    buttons['Set message'] = async (text) => (text !== '' || await confirm("Clear the guild's message?", 'Set message'))
      && this.#do('guild.set_motd', { text });
    const requests = ownRank === 'Member' ? [] : await this.#requests();
    return { rows: [{ text: name, note: motd }, ...pending, ...requests, ...rows], field: 'Name or text', buttons };
  }

  /** @type {(kind: 'party'|'guild') => Promise<Row[]>} */
  async #pendingRows(kind) {
    await this.#loadPending();
    const invitations = [...this.#invitations.all.values()];
    const decline = (/** @type {string} */ key) => () => this.#decline(key);
    const invited = invitations.filter((one) => one.kind.toLowerCase() === kind).map(({ key, name, by }) => {
      const buttons = { Accept: () => this.#accept(kind, key), Decline: decline(key) };
      return { text: name || `${by}'s party`, note: `${by} invites you`, key, buttons };
    });
    const asked = this.#ownRequests.map(({ key, name }) =>
      ({ text: name, note: 'has not answered', key, buttons: { Withdraw: decline(key) } }));
    return kind === 'guild' ? [...invited, ...asked] : invited;
  }

  /** @returns {Promise<Row[]>} */
  async #guildsFound() {
    const search = this.#search;
    if (!search) return [];
    const found = await this.#client.call('guild.search', search).catch((/** @type {Error} */ error) => error);
    if (found instanceof Error) return [{ text: explain(found) }];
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

/** @type {(label: string, question: string, act: () => unknown) => Buttons} a button that asks first */
function asking(label, question, act) {
  return { [label]: async () => (await confirm(question, label)) && act() };
}
