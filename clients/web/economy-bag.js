// @ts-check
// The bag: slots, equipment, goods that wait for room, and piles within reach.

import { iconOf } from './economy-goods.js';
import { button, column, fill, heading, hint, keyOf, labelled, line, make, number, row } from './economy-ui.js';

/** @import { Lot } from './demo-types.js' */
/** @typedef {{ slot: number, key: string, step?: 'move'|'destroy' }} Choice */

/** @type {(goods: import('./economy-goods.js').Goods) => import('./economy-ui.js').Panel} */
export function bagPanel(goods) {
  const [grid, title, buttons, rest] = [make('div', { className: 'slots' }), column(), line(), column()];
  const count = number();
  const actions = line(labelled('Count', count), buttons);
  /** @type {Choice|undefined} */
  let chosen;

  /** @param {Choice|undefined} next */
  function choose(next) {
    chosen = next;
    goods.changed();
  }

  /** @type {(slot: number, lot: Lot|undefined) => HTMLElement} */
  function slotButton(slot, lot) {
    const element = button('', () => {
      if (chosen?.slot === slot) return choose(undefined);
      if (chosen?.step === 'move') {
        goods.act('bag.move', { from: chosen.slot, to: slot, count: BigInt(count.value) });
        return choose(undefined);
      }
      count.value = String(lot?.count);
      choose(lot && { slot, key: keyOf(lot) });
    }, slot);
    if (lot) fill(element, iconOf(lot), lot.item === undefined && make('span', {}, String(lot.count)));
    element.title = element.ariaLabel = `Slot ${slot + 1}: ${lot ? goods.fullText([lot]) : 'empty'}`;
    element.ariaPressed = String(chosen?.slot === slot);
    element.disabled = !lot && chosen?.step !== 'move';
    return element;
  }

  /** @type {(choice: Choice, lot: Lot) => void} */
  function drawActions({ slot, key, step }, lot) {
    const remove = (/** @type {'bag.drop'|'bag.destroy'} */ route) => {
      goods.act(route, { lot: { ...lot, count: BigInt(count.value) }, slot });
      choose(undefined);
    };
    const help = { move: 'Choose a slot. A smaller count splits the stack.', destroy: 'Press again to destroy it.' };
    fill(title, heading(goods.text([lot])), hint(goods.data.text(lot)));
    fill(
      buttons,
      button('Move', () => choose({ slot, key, step: 'move' })),
      goods.assets.get(lot.asset)?.equip && button('Equip', () => goods.act('bag.equip', { item: lot.item ?? 0n })),
      button('Drop', () => remove('bag.drop')),
      button('Destroy', () => (step === 'destroy' ? remove('bag.destroy') : choose({ slot, key, step: 'destroy' }))),
    );
    if (step) rest.prepend(hint(help[step]));
  }

  function draw() {
    const { Bag: bag, Wallet: wallet } = goods.client.own;
    if (!bag) return;
    const selected = chosen && bag.slots.get(chosen.slot);
    if (!selected || keyOf(selected) !== chosen?.key) chosen = undefined;
    fill(grid, ...Array.from({ length: bag.size }, (_, slot) => slotButton(slot, bag.slots.get(slot))));
    fill(
      rest,
      bag.overflow > 0n && heading(`Without a slot: ${bag.overflow}. Make room to see them.`),
      ...Array.from(bag.worn, ([place, lot]) => row(iconOf(lot), goods.fullText([lot]), `Equipped: ${place}`,
        button('Unequip', () => goods.act('bag.unequip', { item: lot.item ?? 0n }), place))),
      ...(wallet?.waiting ?? []).map((lot) => row(iconOf(lot), goods.text([lot]), 'Waiting for room')),
      ...goods.piles().map(({ id, components: { Pile: { lots } = { lots: [] } } }) =>
        row(lots[0] && iconOf(lots[0]), goods.text(lots), 'On the ground',
          button('Pick up', () => goods.act('bag.pick_up', { pile: id, lots: [] }), id))),
    );
    actions.hidden = !chosen;
    if (chosen && selected) drawActions(chosen, selected);
    else fill(title, hint('Choose a slot to move, equip or drop its goods.'));
  }

  return { root: column(grid, title, actions, rest), draw };
}
