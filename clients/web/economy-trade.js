// @ts-check
// Trade with a nearby player.

import { brief, iconOf } from './economy-goods.js';
import { keyOf, picker } from './economy-ui.js';
import { button, column, fill, heading, hint, line, row } from './ui.js';
import { Waiting } from './waiting.js';

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function tradePanel(goods) {
  const [list, buttons, pick] = [column(), line(), picker(goods)];
  const form = line(...pick.fields, pick.button('Offer', (lot) => goods.act('trade.offer', { lots: [lot] })));
  /** @type {Waiting<bigint, string>} names by entity */
  const askers = new Waiting();
  goods.client.onEvent('TradeAsked', ({ partner, name }) => {
    askers.add(partner, name);
    goods.news(`${name} asks to trade.`);
  });
  goods.client.onEvent('TradeWithdrawn', ({ partner }) => {
    askers.delete(partner);
    goods.changed();
  });
  goods.client.onEvent('TradeEnded', ({ is_done }) => goods.news(`The trade is ${is_done ? 'done' : 'cancelled'}.`));

  async function loadRequests() {
    const pending = await goods.client.call('trade.requests').catch(() => undefined);
    if (pending) askers.setList(pending.requests.map(({ partner, name }) => [partner, name]));
    for (const name of askers.all.values()) goods.news(`${name} asks to trade.`, true);
    goods.changed();
  }

  /** @type {(route: 'trade.open'|'trade.decline', partner: bigint) => Promise<void>} */
  async function answer(route, partner) {
    if ((await goods.act(route, { partner })) || route === 'trade.decline') askers.delete(partner);
    await loadRequests();
  }

  function catchUp() {
    const { Trading: trade } = goods.client.own;
    if (trade) goods.news(`Your trade with ${trade.name} is still open.`, true);
    loadRequests();
  }

  /** @param {{ id: bigint, name: string }} player */
  function playerRow({ id, name }) {
    /** @type {(label: string, route: 'trade.open'|'trade.decline') => HTMLElement} */
    const action = (label, route) => button(label, () => answer(route, id), id);
    if (!askers.all.has(id)) return row('', name, '', action('Ask', 'trade.open'));
    return row('', name, 'asks to trade', action('Accept', 'trade.open'), action('Decline', 'trade.decline'));
  }

  /** @type {(title: string, side: import('./demo-types.js').TradeSide, isMine: boolean) => HTMLElement} */
  const side = (title, { has_joined, has_confirmed, lots }, isMine) => column(
    heading(`${title} · ${has_confirmed ? 'confirmed' : has_joined ? 'not confirmed' : 'not joined yet'}`),
    lots.length === 0 && hint('Nothing offered.'),
    ...lots.map((lot) => row(iconOf(lot), goods.text([lot]), goods.data.text(lot),
      isMine && button('Retract', () => goods.act('trade.retract', { lots: [brief(lot)] }), keyOf(lot)))),
  );

  function draw() {
    const trade = goods.client.own.Trading;
    form.hidden = !trade?.theirs.has_joined;
    buttons.hidden = !trade;
    if (!trade) {
      const asking = askers.all;
      const others = goods.players().filter(({ id }) => !asking.has(id));
      const players = [...Array.from(asking, ([id, name]) => ({ id, name })), ...others];
      return fill(list, hint(players.length > 0 ? 'Players nearby' : 'Nobody is nearby.'), ...players.map(playerRow));
    }
    const { name, mine, theirs, revision } = trade;
    // The button belongs to the revision that is drawn with it. A change of the offers also takes its focus away.
    const confirm = button('Confirm', () => goods.act('trade.confirm', { revision }), revision);
    Object.assign(confirm, { className: 'primary', disabled: mine.has_confirmed || !theirs.has_joined });
    pick.draw();
    fill(list, side('You', mine, true), side(name, theirs, false));
    fill(buttons, confirm, button('Cancel', () => goods.act('trade.cancel')));
  }

  return { root: column(form, list, buttons), draw, load: loadRequests, catchUp };
}
