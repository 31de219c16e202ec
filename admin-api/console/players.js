// @ts-check
// The Players page, for game masters. Every lookup is in the audit log, so nothing here refreshes by itself.

import { ask, reason } from './dialog.js';
import { h } from './dom.js';
import { ago, count, duration, time, words } from './format.js';
import { history } from './history.js';
import { refresh } from './live.js';
import { changed, go } from './location.js';
import { act, lookUp } from './moderation.js';
import { askToMove } from './move.js';
import { offers, read } from './services.js';
import {
  badge, banner, button, card, code, empty, facts, form, heading, hint, input, json, limited, link, pager, prose,
  select, shown, table, tabs, written,
} from './widgets.js';

/** @import { Live } from './live.js' */

const NOTICE_MAX_BYTES = 512;
const PERIODS = [['1h', '1 hour'], ['1d', '1 day'], ['7d', '7 days'], ['30d', '30 days'], ['forever', 'Forever']];
const LISTS = ['online', 'banned', 'muted'];
const SANCTIONS = {
  mute: { state: 'Muted', effect: 'No character of this account can chat in this world until the mute ends.' },
  ban: { state: 'Banned', effect: 'All characters of this account are disconnected, and cannot enter this world.' },
};

const shownReason = () => reason('Shown to the player, and recorded in the audit log.');

/** @type {(online: boolean, deleted: boolean) => Child} */
const presence = (online, deleted) => (online ? badge('Online', 'good') : badge(deleted ? 'Deleted' : 'Offline'));

/** @type {(it: Sanction) => string} */
const until = (it) => (it.until_ms ? `until ${time(it.until_ms)}` : 'forever');

/** @type {(account: Account) => Child} */
export const inForce = ({ ban, mute }) => Object.entries({ Banned: ban, Muted: mute })
  .map(([state, it]) => it && banner('bad', h('strong', {}, `${state} ${until(it)}: `), written(it.reason)));

/** @type {(operator: Operator, who: Named) => Child} */
export const playerLink = ({ moderates }, { id, name }) =>
  (moderates && name ? link(`#/players?character=${id}`, written(name)) : written(name || 'An erased character'));

/** @type {(account: string, name: string, character?: number | null) => Child} */
const open = (account, name, character) => link(changed({ account, character: character ?? '' }), written(name));

const announce = () => ask({
  title: 'Announce',
  effect: 'Every player in this world sees the text at once.',
  verb: 'Announce',
  fields: limited('Text', 'text', NOTICE_MAX_BYTES, { required: true }),
  run: ({ text }) => act({ action: 'announce', text }, 'The announcement was sent.'),
});

/** @type {(action: keyof typeof SANCTIONS, account: Account, who: Partial<Named> & { name: string }) => Child} */
function sanction(action, { account, characters, [action]: inForce }, { id, name }) {
  const [verb, { state, effect }] = [words(inForce ? `un${action}` : action), SANCTIONS[action]];
  const [title, target] = [`${verb} ${name}`, id ? { id } : { account }];
  if (inForce) {
    return button(verb, () => ask({
      title, verb,
      effect: `The ${action} ends at once.`,
      fields: reason(),
      run: (values) => act({ action: `un${action}`, target, ...values }, `The ${action} of ${name} was lifted.`),
    }));
  }
  const others = characters.filter((it) => it.id !== id).map((it, at) => [at > 0 && ', ', written(it.name)]);
  return button(verb, () => ask({
    title, verb, isDestructive: true,
    effect: [effect, others.length > 0 && [' That includes ', others, '.']],
    fields: [select('Duration', 'for', PERIODS, { value: '1d' }), shownReason()],
    run: (values) => act({ action, target, ...values }, `${state} ${name}.`),
  }), 'danger');
}

/** @type {(account: Account, who: Partial<Named> & { name: string }) => Child} the dialogs name `who` */
export const sanctions = (account, who) => [sanction('mute', account, who), sanction('ban', account, who)];

/** @type {(key: string) => Child} a guild's key is the name that it was founded with, in lower case */
function guildLink(key) {
  /** @type {Live<Guild>} */
  const { data } = read({ name: 'guild.show', target: `key:${key}` });
  const guild = data?.name || key;
  return link(`#/game/guilds?${new URLSearchParams({ guild })}`, written(guild));
}

/** @type {(character: Character, hasLedger: boolean, hasMaps: boolean) => Child} */
function character(it, hasLedger, hasMaps) {
  const { id, name, online, region, map, position, components, items = [], ...rest } = it;
  const [target, x, z] = [{ id }, Math.round(position?.[0] ?? 0), Math.round(position?.at(-1) ?? 0)];
  const kick = () => ask({
    title: `Kick ${name}`,
    effect: 'The session ends at once. The player can sign in again.',
    verb: 'Kick',
    isDestructive: true,
    fields: shownReason(),
    run: (values) => act({ action: 'kick', target, ...values }, `Kicked ${name}.`),
  });
  const guild = components?.SocialMemberships?.seats?.find((seat) => seat.kind === 'Guild')?.key.replace(/^guild /, '');
  const [parts, place] = [Object.entries(components ?? {}), `x ${x}, z ${z}${region ? ` in region ${region}` : ''}`];
  return card([h('bdi', {}, name), ' ', presence(online, rest.erase_at_ms !== null)], [
    facts({
      'Id': id,
      'Created': rest.created_ms ? time(rest.created_ms) : undefined,
      'Map': map ? link('#/game/maps', map) : undefined,
      'Place': position && (map ? place : link(`#/map?region=${region ?? ''}&at=${x},${z},120`, place)),
      'Will move to': [rest.moves_to_map ?? [], rest.moves_to ?? []].flat().join(', ') || undefined,
      'Guild': components && (guild ? guildLink(guild) : 'None'),
      'Goods': hasLedger ? [link(`#/ledger/owned?find=id:${id}`, 'All that it owns'), ', ',
        link(`#/ledger/statement?find=id:${id}`, 'Statement')] : undefined,
    }),
    h('details', {}, h('summary', {}, count(items.length, 'item')), table(items, {
      Item: (it) => (hasLedger ? link(`#/ledger/item?find=${it.id}`, it.id) : it.id),
      Kind: (it) => it.kind,
      Data: (it) => (it.hex ? code(it.hex) : undefined),
    })),
    h('details', {}, h('summary', {}, count(parts.length, 'component')),
      table(parts, { Component: ([name]) => name, Value: ([, value]) => json(value) })),
  ], button('Move', () => askToMove(it, hasMaps), '', `Move ${name}`),
  online && button('Kick', kick, 'danger', `Kick ${name}`));
}

/** @type {(operator: Operator, query: URLSearchParams) => Child} the page is about the character that was chosen */
function account(operator, query) {
  const [given, id] = [query.get('account'), Number(query.get('character'))];
  const target = given ? { account: given } : { id };
  /** @type {Live<Account>} */
  const live = lookUp({ action: 'show', target });
  const { characters = [], built_in: user } = live.data ?? {};
  const chosen = characters.find((it) => it.id === id) ?? (characters.length === 1 ? characters[0] : undefined);
  const who = chosen ?? { name: user?.username ?? given ?? `id:${id}` };
  return [
    heading([link(changed({ account: '', character: '', up_to: '' }), 'Players'), ' / ', h('bdi', {}, who.name)],
      live.data && hint(`Read ${duration(Date.now() - live.atMs)} ago`), button('Refresh', refresh)),
    shown(live, (it) => [
      it.warning && banner('warn', prose(it.warning)),
      inForce(it),
      card(['Account ', it.staff && badge('Staff')], facts({
        'Account': code(it.account),
        'Username': it.built_in ? it.built_in.username ?? 'None (a guest)' : undefined,
        'Created': it.built_in ? time(it.built_in.created_ms) : undefined,
        'Characters': `${it.characters.length} of ${it.slots}`,
      }), sanctions(it, who)),
      characters.toSorted((a, b) => Number(b === chosen) - Number(a === chosen))
        .map((each) => character(each, offers(operator, 'ledger.statement'), offers(operator, 'instance.maps'))),
      history(operator, { account: it.account }, query),
      card('Logins', table(it.built_in?.logins ?? [], {
        'Device': (login) => h('span.long', {}, login.label || 'Unnamed'),
        'Signed in': (login) => time(login.created_ms),
        'Last used': (login) => ago(login.refreshed_ms),
      }, hint(it.built_in ? 'No device is signed in.' : 'Logins are kept only for built-in accounts.'))),
    ]),
  ];
}

/** @type {(found: Found) => Child} */
function results({ characters, users, warning }) {
  return [
    warning && banner('warn', prose(warning)),
    card('Characters', table(characters, {
      Name: (it) => open(it.account, it.name, it.id),
      State: (it) => presence(it.online, it.deleted),
      Id: (it) => it.id,
      Account: (it) => code(it.account),
    }, empty('No character matches', 'The search matches the beginning of a name.'))),
    users.length > 0
      && card('Accounts', table(users, { Name: (it) => open(it.account, it.username), Id: (it) => code(it.account) })),
  ];
}

/** @type {(which: string, query: URLSearchParams) => Child} */
function list(which, query) {
  /** @type {Live<{ players: ListedPlayer[], next: string | null }>} */
  const live = lookUp({ action: 'list', which, after: query.get('after') ?? undefined });
  /** @type {(it: Sanction | null) => Child} */
  const terms = (it) => it && [written(it.reason), hint(until(it))];
  return card(`${words(which)} players`, shown(live, ({ players, next }) => [table(players, {
    Name: (it) => open(it.account, it.name || it.account, it.id),
    State: which !== 'online' && ((it) => presence(it.online, false)),
    Region: which === 'online' && ((it) => it.region && link(`#/map?region=${it.region}`, `Region ${it.region}`)),
    Ban: which !== 'online' && ((it) => terms(it.ban)),
    Mute: (it) => terms(it.mute),
  }, empty(next ? 'None on this page' : `No player is ${which}`)), pager(query, 'after', next ?? false)]),
  button('Refresh', refresh));
}

/** @type {(text: string) => Child} */
function search(text) {
  return [
    form((values) => (values.find === text ? refresh() : go(values)),
      input('Character, username or account', 'find', { type: 'search', value: text, required: true }),
      h('button.primary', {}, 'Search')),
    text.trim() ? shown(lookUp({ action: 'find', text }), results)
      : empty('Find a player', 'Type the first letters of a name. Offline players are found too.'),
  ];
}

/** @type {(view: View) => Child} */
export function players({ id: tab = '', query, operator }) {
  if (!operator.moderates) return [heading('Players'), empty('Not for your role', 'This page is for game masters.')];
  const { account: id, character, find = '' } = Object.fromEntries(query);
  if (id || character) return account(operator, query);
  return [
    heading('Players', button('Announce', announce)),
    tabs('players', ['search', ...LISTS], tab || 'search'),
    LISTS.includes(tab) ? list(tab, query) : search(find),
  ];
}
