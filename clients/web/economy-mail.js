// @ts-check
// The mailbox, and the form for a new letter.

import { brief, iconOf } from './economy-goods.js';
import {
  button, column, fill, heading, hint, keyOf, labelled, line, make, number, pager, picker, row, tabs,
} from './economy-ui.js';

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function mailPanel(goods) {
  const [to, message, price, pick] = [make('input'), make('input', { maxLength: 500 }), number('0'), picker(goods)];
  const [views, inbox, attachments, postage] = [line(), column(), column(), hint('')];
  /** @type {Map<string, import('./demo-types.js').Lot>} */
  const attached = new Map();
  const pages = pager(goods, /** @type {bigint|undefined} */ (undefined), (from) =>
    goods.ask('mail.list', { from }).then((page) => page && [page.letters, page.next]));
  const form = column(
    labelled('To', to),
    labelled('Message', message),
    line(...pick.fields, pick.button('Attach', (lot) => attached.set(keyOf(lot), lot) && goods.changed())),
    attachments,
    line(labelled('Cash on delivery', price), Object.assign(button('Send', send), { className: 'primary' })),
    postage,
  );
  form.hidden = true;
  goods.client.onEvent('MailReturned', ({ lots }) => goods.news(`Your mail came back: ${goods.text(lots)}.`));
  goods.client.onEvent('MailArrived', ({ from }) => {
    goods.news(`You have mail from ${from}.`);
    if (inbox.checkVisibility()) pages.load();
  });

  /** The server refuses a letter if the postage is not the one that it last showed. */
  async function loadPostage() {
    const terms = await goods.ask('mail.terms');
    if (terms) fill(postage, `Postage: ${goods.text([terms.postage])}`);
  }

  async function send() {
    const lots = [...attached.values()];
    const letter = { to: to.value.trim(), text: message.value, lots, price: BigInt(price.value) };
    if (!(await goods.act('mail.send', letter, `Sent to ${letter.to}.`))) return loadPostage();
    [message.value, price.value] = ['', '0'];
    attached.clear();
    goods.changed();
  }

  /** @param {import('./demo-types.js').MailLetter} letter */
  function letterCard({ id, from, text, lots, price }) {
    const request = { id, price, lots: lots.map(brief) };
    const isFromGame = from.startsWith('Game: ');
    /** @type {(label: string, route: 'mail.take'|'mail.send_back'|'mail.delete') => HTMLElement} */
    const action = (label, route) =>
      button(label, () => goods.act(route, route === 'mail.take' ? request : { id }).then(() => pages.load()), id);
    const words = make('p', {}, heading(from || 'Unknown sender'), text);
    if (lots.length === 0) return make('div', { className: 'line card' }, words, action('Delete', 'mail.delete'));
    return make('div', { className: 'column card' }, words,
      row(iconOf(lots[0]), goods.fullText(lots), price > 0n ? `Costs ${goods.money(price)}` : '',
        action(price > 0n ? 'Pay and take' : 'Take', 'mail.take'),
        !isFromGame && action('Send back', 'mail.send_back')));
  }

  function draw() {
    fill(views, ...tabs(['Inbox', 'Write'], form.hidden ? 'Inbox' : 'Write', (view) => {
      [form.hidden, inbox.hidden] = [view === 'Inbox', view === 'Write'];
      goods.changed();
      if (form.hidden) pages.load();
      else loadPostage();
    }));
    const letters = pages.entries?.map(letterCard);
    fill(inbox, pages.buttons(), letters?.length === 0 && hint('No letters.'), ...(letters ?? []));
    fill(attachments, ...Array.from(attached, ([key, lot]) =>
      row(iconOf(lot), goods.text([lot]), goods.data.text(lot),
        button('Remove', () => attached.delete(key) && goods.changed(), key))));
    pick.draw();
  }

  const load = () => (form.hidden ? pages.load([undefined]) : loadPostage());
  return { root: column(views, inbox, form), draw, load };
}
