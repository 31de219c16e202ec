// @ts-check
// The mailbox, and the form for a new letter.

import { brief, iconOf } from './economy-goods.js';
import { keyOf, needNumber, number, pager, picker } from './economy-ui.js';
import { button, column, confirm, fill, heading, hint, labelled, line, make, row, tabs } from './ui.js';

/** @import { Lot } from './demo-types.js' */

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function mailPanel(goods) {
  const [to, message, price, pick] = [make('input'), make('input'), number('0'), picker(goods, unattached)];
  const [views, inbox, attachments, postage] = [line(), column(), column(), hint('')];
  /** @type {Map<string, Lot>} */
  const attached = new Map();
  const pages = pager(goods, /** @type {bigint|undefined} */ (undefined), (from) =>
    goods.ask('mail.list', { from }).then((page) => page && [page.letters, page.next]));
  const form = column(
    labelled('To', to),
    labelled('Message', message),
    line(...pick.fields, pick.button('Attach', attach)),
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

  async function catchUp() {
    const { count = 0 } = (await goods.client.call('mail.unread').catch(() => undefined)) ?? {};
    if (count > 0) goods.news(`You have ${count} new ${count > 1 ? 'letters' : 'letter'}. Open Goods to read.`, true);
  }

  function unattached() {
    const rest = goods.held().map((lot) => ({ ...lot, count: lot.count - (attached.get(keyOf(lot))?.count ?? 0n) }));
    return rest.filter(({ count }) => count > 0n);
  }

  /** @param {Lot} lot */
  function attach(lot) {
    attached.set(keyOf(lot), { ...lot, count: lot.count + (attached.get(keyOf(lot))?.count ?? 0n) });
    pick.clear();
    goods.changed();
  }

  async function send() {
    // A player who has chosen goods means to send them, with or without pressing Attach.
    if (pick.hasChoice()) {
      const lot = pick.need();
      if (!lot) return;
      attach(lot);
    }
    const cash = needNumber(goods, price, undefined, 0n);
    if (cash === undefined) return;
    if (to.value.trim() === '') return goods.report('Enter the name of the receiver.', true);
    const letter = { to: to.value.trim(), text: message.value, lots: [...attached.values()].map(brief), price: cash };
    if (!(await goods.act('mail.send', letter, `Sent to ${letter.to}.`))) return loadPostage();
    [message.value, price.value] = ['', '0'];
    attached.clear();
    goods.changed();
  }

  /** @param {import('./demo-types.js').MailLetter} letter */
  function letterCard({ id, from, text, lots, price }) {
    const request = { id, price, lots: lots.map(brief) };
    const isFromGame = from.startsWith('Game: ');
    const sender = from || 'an unknown sender';
    /** @type {(label: string, route: 'mail.take'|'mail.send_back'|'mail.delete', question?: string) => HTMLElement} */
    const action = (label, route, question) => button(label, async () => {
      if (question && !(await confirm(question, label))) return;
      await goods.act(route, route === 'mail.take' ? request : { id });
      await pages.load();
    }, id);
    const words = make('p', {}, heading(from || 'Unknown sender'), text);
    if (lots.length === 0) {
      const remove = action('Delete', 'mail.delete', `Delete the letter from ${sender}?`);
      return make('div', { className: 'line card' }, words, remove);
    }
    const payment = `Pay ${goods.money(price)} for ${goods.fullText(lots)}?`;
    return make('div', { className: 'column card' }, words,
      row(iconOf(lots[0]), goods.fullText(lots), price > 0n ? `Costs ${goods.money(price)}` : '',
        price > 0n ? action('Pay and take', 'mail.take', payment) : action('Take', 'mail.take'),
        !isFromGame && action('Send back', 'mail.send_back', `Send ${goods.text(lots)} back to ${sender}?`)));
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
  return { root: column(views, inbox, form), draw, load, catchUp };
}
