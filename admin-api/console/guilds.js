// @ts-check
// The Guilds tab: the list of guilds, and one guild's members.

import { h } from './dom.js';
import { refresh } from './live.js';
import { changed, go } from './location.js';
import { playerLink } from './players.js';
import { calls, change, offers, read } from './services.js';
import { card, empty, facts, form, input, limited, link, pager, shown, table, written } from './widgets.js';

/** @import { Live } from './live.js' */

const NAME_MAX_BYTES = 32;

/** @type {(operator: Operator, target: string) => Child} */
function guild(operator, target) {
  /** @type {Live<Guild>} */
  const live = read({ name: 'guild.show', target });
  /** @type {(member: Named) => Child} */
  const expel = ({ name }) => change(operator, { name: 'guild.expel', target, arguments: { name } },
    { title: `Expel ${name}`, effect: 'The character leaves the guild.', verb: 'Expel', isDestructive: true });
  const actions = [
    change(operator, { name: 'guild.rename', target }, {
      title: `Rename ${target}`,
      effect: 'The guild keeps its members.',
      verb: 'Rename',
      fields: limited('New name', 'name', NAME_MAX_BYTES, { required: true }),
    }, ({ name }) => go({ guild: name })),
    change(operator, { name: 'guild.disband', target }, {
      title: `Disband ${target}`,
      effect: 'All members leave the guild. This cannot be undone.',
      verb: 'Disband',
      isDestructive: true,
    }, () => go({ guild: '' })),
  ];
  return card(written(live.data?.name || target), shown(live, ({ motd, members }) => [
    members.length > 0 && facts({ 'Message of the day': written(motd || 'None') }),
    table(members, {
      Member: (it) => playerLink(operator, it),
      Rank: (it) => it.rank,
      Actions: offers(operator, 'guild.expel') && expel,
    }, empty('There is no such guild')),
  ]), Boolean(live.data?.members.length) && actions);
}

/** @type {(text: string, query: URLSearchParams) => Child} */
function list(text, query) {
  /** @type {Live<{ guilds: { name: string }[], next: string }>} */
  const live = read({ name: 'guild.list', target: 'all', arguments: { text, after: query.get('after') ?? '' } });
  return card('Guilds', shown(live, ({ guilds, next }) => [
    table(guilds, { Name: (it) => link(changed({ guild: it.name }), written(it.name)) }, empty('No guilds found')),
    pager(query, 'after', next),
  ]), text && link(changed({ guild: text }), 'Open by exact name'));
}

/** @type {(view: View) => Child} */
export const guilds = ({ query, operator }) => shown(calls(), () => {
  if (!offers(operator, 'guild.show')) return empty('This game has no guilds');
  const [{ find = '', guild: chosen }, hasList] = [Object.fromEntries(query), offers(operator, 'guild.list')];
  const name = chosen ?? (hasList ? '' : find);
  return [
    form((values) => (values.find === find && !chosen ? refresh() : go({ ...values, guild: '', after: '' })),
      input('Guild', 'find', { type: 'search', value: find }), h('button.primary', {}, 'Search')),
    name && guild(operator, name),
    !name && (hasList ? list(find, query) : empty('Type a guild’s full name', 'A list needs a world upgrade.')),
  ];
});
