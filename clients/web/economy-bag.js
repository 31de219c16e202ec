// @ts-check
// The bag: slots, equipment, goods that wait for room, and piles within reach.

import { iconOf } from './economy-goods.js';
import { keyOf, needNumber, number } from './economy-ui.js';
import { button, column, confirm, fill, heading, hint, labelled, line, make, row } from './ui.js';

/** @import { Lot } from './demo-types.js' */
/** @typedef {{ slot: number, lot: Lot, isMoving?: boolean }} Choice */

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

  /** @type {(choice: Choice, to: number) => unknown} */
  function move({ slot, lot }, to) {
    const moved = needNumber(goods, count, lot.count);
    if (!moved) return;
    choose(undefined);
    return goods.act('bag.move', { from: slot, to, count: moved });
  }

  /** @type {(choice: Choice, route: 'bag.drop'|'bag.destroy') => Promise<unknown>} */
  async function remove({ slot, lot: stack }, route) {
    const removed = needNumber(goods, count, stack.count);
    if (!removed) return;
    const lot = { ...stack, count: removed };
    if (route === 'bag.destroy' && !(await confirm(`Destroy ${goods.fullText([lot])} for good?`, 'Destroy'))) return;
    choose(undefined);
    return goods.act(route, { lot, slot });
  }

  /** @param {Lot} lot */
  async function equip(lot) {
    const item = lot.item ?? 0n;
    const binds = goods.assets.get(lot.asset)?.binds === 'Equip' && !goods.client.own.Bag?.bound.includes(item);
    if (binds && !(await confirm(`Equip ${goods.text([lot])}? It will be bound to you for good.`, 'Equip'))) return;
    await goods.act('bag.equip', { item });
  }

  /** @type {(slot: number, lot: Lot|undefined) => HTMLElement} */
  function slotButton(slot, lot) {
    const element = button('', () => {
      if (chosen?.slot === slot) return choose(undefined);
      if (chosen?.isMoving) return move(chosen, slot);
      count.value = String(lot?.count);
      choose(lot && { slot, lot });
    }, slot);
    if (lot) fill(element, iconOf(lot), lot.item === undefined && make('span', {}, String(lot.count)));
    element.title = element.ariaLabel = `Slot ${slot + 1}: ${lot ? goods.fullText([lot]) : 'empty'}`;
    element.ariaPressed = String(chosen?.slot === slot);
    element.disabled = !lot && !chosen?.isMoving;
    return element;
  }

  /** @param {Choice} choice */
  function drawActions(choice) {
    const { lot } = choice;
    fill(title, heading(goods.text([lot])), hint(goods.data.text(lot)));
    fill(
      buttons,
      button('Move', () => choose({ ...choice, isMoving: true })),
      goods.assets.get(lot.asset)?.equip && button('Equip', () => equip(lot)),
      button('Drop', () => remove(choice, 'bag.drop')),
      button('Destroy', () => remove(choice, 'bag.destroy')),
    );
    if (choice.isMoving) rest.prepend(hint('Choose a slot. A smaller count splits the stack.'));
  }

  function draw() {
    const { Bag: bag, Wallet: wallet } = goods.client.own;
    if (!bag) return;
    const selected = chosen && bag.slots.get(chosen.slot);
    // The stack may have grown or shrunk, or the slot may have other goods by now.
    chosen = chosen && selected && keyOf(selected) === keyOf(chosen.lot) ? { ...chosen, lot: selected } : undefined;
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
    if (chosen) drawActions(chosen);
    else fill(title, hint('Choose a slot to move, equip or drop its goods.'));
  }

  return { root: column(grid, title, actions, rest), draw };
}
