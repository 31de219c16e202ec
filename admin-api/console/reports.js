// @ts-check
// The Reports page: the queue of players' reports, each with the chat as the server saw it.

import { h } from './dom.js';
import { ago, count, time } from './format.js';
import { refresh } from './live.js';
import { lookUp } from './moderation.js';
import { inForce, playerLink, sanctions } from './players.js';
import { calls, change, offers, read } from './services.js';
import {
  badge, button, card, empty, facts, heading, hint, link, pager, row, shown, table, written,
} from './widgets.js';

/** @import { Live } from './live.js' */

/** @type {(view: View) => Child} */
function queue({ query, operator }) {
  const after = Number(query.get('after')) || undefined;
  /** @type {Live<{ reports: ReportSummary[], next?: number, open: number }>} */
  const live = read({ name: 'report.list', target: 'all', arguments: { after } });
  return card('Queue', shown(live, ({ reports, next }) => [table(reports, {
    Accused: (it) => playerLink(operator, it.accused),
    Reason: (it) => written(it.reason),
    Reporter: (it) => playerLink(operator, it.reporter),
    Filed: (it) => h('time', { title: time(it.time) }, ago(it.time)),
    Actions: (it) => h('a', { href: `#/reports/${it.id}`, 'aria-label': `Read report ${it.id}` }, 'Read'),
  }, empty('No open reports', 'Reports from players appear here.')), pager(query, 'after', next)]),
  live.data && hint(count(live.data.open, 'open report')));
}

/** @type {(operator: Operator, report: PlayerReport) => Child} */
function chat(operator, { summary, channel, lines, reported }) {
  const hasNumbers = lines.some((it) => it.number > 0);
  /** @type {Live<{ numbers: number[] }> | undefined} the report keeps its copy of a line that was removed */
  const history = hasNumbers ? read({ name: 'chat.numbers', target: channel }) : undefined;
  /** @type {(line: ChatLine) => Child} */
  const remove = ({ number, name, text }) => {
    if (number === 0) return false;
    if (history?.data?.numbers.includes(number) === false) return badge('No longer in the chat');
    return change(operator, { name: 'chat.remove', target: channel, arguments: { number } }, {
      title: `Remove line ${number}`,
      effect: ['Players no longer see “', written(text), '” by ', written(name), '. This report keeps its copy.'],
      verb: 'Remove',
      isDestructive: true,
    });
  };
  return card('Chat', table(lines, {
    Speaker: (it) => [playerLink(operator, { id: it.from, name: it.name }), ' ',
      it.from === summary.accused.id && badge('Accused', 'warn')],
    Text: (it) => [written(it.text), ' ', it === lines[reported ?? -1] && badge('Reported', 'bad')],
    Channel: (it) => [it.channel, ' ', h('bdi', {}, it.to)],
    Time: (it) => time(it.time),
    Actions: hasNumbers && remove,
  }, empty('No chat', 'The server had no lines for this report.')));
}

/** @type {(operator: Operator, report: PlayerReport) => Child} */
function details(operator, report) {
  const { id, accused, reporter, reason, time: filed } = report.summary;
  /** @type {Live<Account>} */
  const account = lookUp({ action: 'show', target: { id: accused.id } });
  const close = change(operator, { name: 'report.close', target: `${id}` }, {
    title: `Close report ${id}`,
    effect: 'The report leaves the queue, and its copy of the chat is deleted.',
    verb: 'Close report',
  }, () => location.assign('#/reports'));
  return [
    card('Details', [
      facts({
        Accused: playerLink(operator, accused),
        Reason: written(reason),
        Reporter: playerLink(operator, reporter),
        Filed: time(filed),
      }),
      shown(account, (it) => [inForce(it), row(sanctions(it, accused))]),
    ], close),
    chat(operator, report),
  ];
}

/** @type {(view: View) => Child} */
export function reports(view) {
  const { id, operator } = view;
  if (!operator.moderates) return [heading('Reports'), empty('Not for your role', 'This page is for game masters.')];
  const content = () => {
    if (!offers(operator, 'report.list')) {
      return empty('This world has no reports', 'They need the chat plugin. An older world also needs an upgrade.');
    }
    return id ? shown(read({ name: 'report.show', target: id }), (it) => details(operator, it)) : queue(view);
  };
  return [
    heading(id ? [link('#/reports', 'Reports'), ` / ${id}`] : 'Reports', button('Refresh', refresh)),
    shown(calls(), content),
  ];
}
