// @ts-check
// Trade with a nearby player.

import { brief, iconOf } from './economy-goods.js';
import { button, column, fill, heading, hint, keyOf, line, picker, row } from './economy-ui.js';

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function tradePanel(goods) {
  const [list, buttons, pick] = [column(), line(), picker(goods)];
  const form = line(...pick.fields, pick.button('Offer', (lot) => goods.act('trade.offer', { lots: [lot] })));
  /** @type {Set<bigint>} */
  const askers = new Set();
  goods.client.on('leave', ({ id }) => askers.delete(id));
  goods.client.onEvent('TradeAsked', ({ partner, name }) => {
    askers.add(partner);
    goods.news(`${name} asks to trade.`);
  });
  goods.client.onEvent('TradeWithdrawn', ({ partner }) => askers.delete(partner) && goods.changed());
  goods.client.onEvent('TradeEnded', ({ is_done }) => goods.news(`The trade is ${is_done ? 'done' : 'cancelled'}.`));

  /** @param {{ id: bigint, name: string }} player */
  function playerRow({ id, name }) {
    const open = async () => (await goods.act('trade.open', { partner: id })) && askers.delete(id);
    if (!askers.has(id)) return row('', name, '', button('Ask', open, id));
    const decline = () => goods.act('trade.decline', { partner: id });
    return row('', name, 'asks to trade', button('Accept', open, id), button('Decline', decline, id));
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
      const players = goods.players().sort((a, b) => Number(askers.has(b.id)) - Number(askers.has(a.id)));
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

  return { root: column(form, list, buttons), draw };
}
