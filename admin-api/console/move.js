// @ts-check
// The dialog that moves a character. It suggests a position only on the map that the position belongs to.

import { ask, optionalReason } from './dialog.js';
import { h } from './dom.js';
import { act } from './moderation.js';
import { readPages } from './services.js';
import { field, input } from './widgets.js';

const MAIN_MAP = 'world';

/** @type {(own: string, position: Values) => Child} */
function mapField(own, position) {
  /** @param {{ target: HTMLSelectElement }} event */
  const onchange = ({ target: { form, value } }) => {
    for (const [axis, metres] of Object.entries(position)) {
      /** @type {HTMLInputElement} */ (form?.elements.namedItem(axis)).value = value === own ? metres : '';
    }
  };
  const option = (/** @type {string} */ name) => h('option', { value: name }, name);
  const choice = h('select', { name: 'map', onchange }, [...new Set([own, MAIN_MAP])].map(option));
  const help = h('span', {}, 'Without a position, it moves to the map’s spawn point.');
  /** @type {Promise<{ maps: GameMap[], next?: string }[]>} */
  const pages = readPages({ name: 'instance.maps', target: '' }, 'after');
  pages.then((all) => choice.append(...all.flatMap((page) => page.maps).map((it) => it.name)
    .filter((name) => name !== own).map(option)), () => help.append(' The other maps cannot be listed now.'));
  return field('Map', choice, help);
}

/** @type {(character: Character, hasMaps: boolean) => void} */
export function askToMove({ id, name, online, map, position, height }, hasMaps) {
  const rounded = (/** @type {number | undefined} */ metres) => metres?.toFixed(1) ?? '';
  const now = { x: rounded(position?.[0]), z: rounded(position?.at(-1)), y: rounded(height) };
  const metres = { type: 'number', step: 'any', required: !hasMaps };
  ask({
    title: `Move ${name}`,
    effect: `The character moves to the nearest free place${online ? ' at once' : ' when it next enters'}.`,
    verb: 'Move',
    fields: [
      hasMaps && mapField(map ?? MAIN_MAP, now),
      input('Metres east', 'x', { ...metres, value: now.x }),
      input('Metres south', 'z', { ...metres, value: now.z }),
      input('Metres up', 'y', { ...metres, required: false, value: now.y },
        'Optional. In a 3D level, it selects the floor.'),
      optionalReason(),
    ],
    run(to) {
      const [x, y, z] = [to.x, to.y, to.z].map((it) => (it ? Number(it) : undefined));
      const action = { action: 'move', target: { id }, x, y, z, map: to.map, reason: to.reason || undefined };
      return act(action, `Moved ${name}.`);
    },
  });
}
