// @ts-check
// The Leaderboards tab: one board's scores.

import { h } from './dom.js';
import { count, number } from './format.js';
import { refresh } from './live.js';
import { go } from './location.js';
import { playerLink } from './players.js';
import { calls, change, offers, read } from './services.js';
import { button, card, empty, form, hint, input, pager, select, shown, table } from './widgets.js';

/** @import { Live } from './live.js' */

const PAGE = 50;

/** @type {(view: View, target: string) => Child} */
function scores({ query, operator }, target) {
  const [skip, previous] = [Number(query.get('skip')) || 0, query.has('season')];
  /** @type {Live<{ entries: (Named & { rank: number, score: number })[], total: number }>} */
  const live = read({ name: 'leaderboard.page', target, arguments: { count: PAGE, skip, previous } });
  /** @type {(entry: Named) => Child} */
  const remove = ({ name }) => change(operator, { name: 'leaderboard.remove', target, arguments: { name, previous } }, {
    title: `Remove the score of ${name}`,
    effect: 'The score is deleted from this season. The character can earn a new one.',
    verb: 'Remove',
    isDestructive: true,
  });
  return card(target, shown(live, ({ entries, total }) => [table(entries, {
    Character: (it) => playerLink(operator, it),
    Rank: (it) => it.rank,
    Score: (it) => number(it.score),
    Actions: offers(operator, 'leaderboard.remove') && remove,
  }, empty('No scores')), pager(query, 'skip', skip + PAGE < total && skip + PAGE)]),
  live.data && hint(count(live.data.total, 'score')), button('Refresh', refresh));
}

/** @type {(view: View) => Child} */
export const leaderboards = (view) => shown(calls(), () => {
  if (!offers(view.operator, 'leaderboard.page')) return empty('This game has no leaderboards');
  /** @type {Live<{ boards: string[] }> | false} */
  const list = offers(view.operator, 'leaderboard.list') && read({ name: 'leaderboard.list', target: 'all' });
  const boards = list ? list.data?.boards : undefined;
  const { board: value = boards?.[0] ?? '', season = '' } = Object.fromEntries(view.query);
  return [
    form((values) => go({ ...values, skip: '' }),
      boards ? select('Board', 'board', boards, { value }) : input('Board', 'board', { value, required: true }),
      select('Season', 'season', [['', 'Current'], 'previous'], { value: season }), h('button.primary', {}, 'Show')),
    value && scores(view, value),
  ];
});
