// @ts-check
// The entities around a click on the map. The nearest one is shown with all its fields.

import { h } from './dom.js';
import { entity, inspect, inspected, title } from './inspector-values.js';
import { refresh } from './live.js';
import { changed } from './location.js';
import { button, card, hint, link, row } from './widgets.js';

/** @import { Live } from './live.js' */
/** @typedef {{ area: number[], places: number[][], chosen?: number[] }} Found - metres east and south */

/** Half the side of the square that a click searches. */
const REACH_PX = 48;
const FOUND_MAX = 200;
const LISTED_MAX = 6;

/** @type {(metres: number[], scale: number) => string} the parameter `near` for a click; `scale` is pixels per metre */
export const near = ([x, z], scale) => [x, z, REACH_PX / scale].map((it) => Number(it.toFixed(2))).join();

/** @type {(view: View) => { found: Found, card: Child } | undefined} */
export function entitiesNear({ query, operator }) {
  const [x, z, reach] = query.get('near')?.split(',').map(Number) ?? [];
  if (!operator.moderates || !Number.isFinite(x + z + reach) || reach <= 0) return undefined;
  const area = [x - reach, z - reach, x + reach, z + reach].map((it) => Number(it.toFixed(2)));
  /** @type {Live<InspectionPage<InspectedEntity>>} */
  const live = inspect({ subject: 'entities', area, limit: FOUND_MAX });
  const placeOf = (/** @type {InspectedEntity} */ it) => [it.position[0], it.position[2]];
  const distance = (/** @type {InspectedEntity} */ it) => Math.hypot(it.position[0] - x, it.position[2] - z);
  const all = live.data?.items.toSorted((a, b) => distance(a) - distance(b)) ?? [];
  const wanted = query.get('entity');
  const chosen = wanted ? all.find((it) => it.id === wanted) : all.at(0);
  const choices = all.slice(0, LISTED_MAX).map((it) =>
    h('a', { href: changed({ entity: it.id }), 'aria-current': it === chosen && 'true' }, title(it)));
  const body = inspected(live, ({ next }) => [
    row(hint(`${next ? 'More than ' : ''}${all.length} ${all.length === 1 ? 'entity' : 'entities'} here.`),
      all.length > 0 && link(`#/inspector/entities?area=${area}`, 'List all')),
    next && hint('Zoom in to find the nearest.'),
    all.length > 1 && h('nav', { 'aria-label': 'Entities here' }, choices),
    chosen ? entity(chosen, operator)
      : wanted && link(`#/inspector/entities?entity=${encodeURIComponent(wanted)}`, 'Find the entity that has left'),
  ]);
  return {
    found: { area, places: all.map(placeOf), chosen: chosen && placeOf(chosen) },
    card: card(chosen ? title(chosen) : 'Entities', body, button('Refresh', refresh, '', 'Refresh the entities')),
  };
}
