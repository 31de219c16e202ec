// @ts-check
// The buttons that grant and confiscate a character's goods.

import { ask, reason } from './dialog.js';
import { number } from './format.js';
import { refresh } from './live.js';
import { offers, runService } from './services.js';
import { button, input, link } from './widgets.js';

/** The page is read again once the line has reached the ledger. */
const LAG_MS = 1200;
const COUNT = { type: 'number', min: 1, max: Number.MAX_SAFE_INTEGER };

/** @type {(tab: string, query: Values, text: Child) => Child} */
export const ledgerLink = (tab, query, text) => link(`#/ledger/${tab}?${new URLSearchParams(query)}`, text);

const recorded = () => reason('Recorded in the ledger and the audit log.', 200);

/** @type {(operator: Operator, who: Named, verb: 'Grant' | 'Confiscate', fields: Child, item?: string) => Child} */
function command(operator, who, verb, fields, item) {
  const [name, isDestructive] = [`goods.${verb.toLowerCase()}`, verb === 'Confiscate'];
  return offers(operator, name) && button(verb, () => ask({
    verb, isDestructive,
    title: `${verb} ${item ? `item ${item}` : 'goods'} ${isDestructive ? 'from' : 'to'} ${who.name}`,
    effect: isDestructive && offers(operator, 'goods.seize')
      ? 'The goods are destroyed now, also in its letters, listings and trades. Shared places are left out.'
      : `The goods are ${isDestructive ? 'destroyed' : 'created'} now, or when the character next signs in.`,
    fields: [fields, recorded()],
    async run({ asset, count, reason }, key) {
      const goods = { asset: asset?.trim(), count: count ? Number(count) : undefined, item };
      /** @type {{ status: string, result: GoodsResult }} */
      const { status, result } = await runService({
        name, kind: 'character_command', target: `id:${who.id}`, arguments: { ...goods, reason }, reason, key,
      });
      if (status === 'queued') return 'Queued until the character signs in. Do not repeat it.';
      setTimeout(refresh, LAG_MS);
      return [
        isDestructive ? 'Confiscated' : 'Granted',
        ` ${number((result.total ?? result.count ?? +count) + (result.revoked ?? 0))} ${asset ?? 'item'}.`,
        result.waiting ? ` Waiting for room: ${number(result.waiting)}.` : '',
        result.also_waiting && !result.total && ' The rest is taken from any goods that wait for room.',
        result.warning && ` Warning: ${result.warning}.`,
      ];
    },
  }), isDestructive ? 'danger' : '');
}

const asset = () => input('Asset', 'asset', { required: true }, 'Its id in the game’s table of assets.');

/** @type {(operator: Operator, who: Named) => Child} */
export const grantAndConfiscate = (operator, who) => [
  command(operator, who, 'Grant', [asset(), input('Count', 'count', { ...COUNT, required: true })]),
  command(operator, who, 'Confiscate', [asset(), input('Count', 'count', COUNT, 'Leave it empty to take all.')]),
];

/** @type {(operator: Operator, who: Named, item: string) => Child} */
export const confiscateItem = (operator, who, item) => command(operator, who, 'Confiscate', [], item);

/**
 * Confiscates from one place.
 * @param {Operator} operator
 * @param {string} target - the character, if the place is on it
 * @param {Pick<Holding, 'place' | 'place_name' | 'asset' | 'count' | 'item'>} holding
 */
export function seize(operator, target, { place, place_name, asset, count: max, item }) {
  const title = `Confiscate ${asset}: ${place_name}`;
  return offers(operator, 'goods.seize') && button('Confiscate', () => ask({
    title,
    verb: 'Confiscate',
    isDestructive: true,
    effect: 'The goods are destroyed now.',
    fields: [!item && input('Count', 'count', { ...COUNT, max, value: max, required: true }), recorded()],
    async run({ count, reason }, key) {
      const goods = item ? { item } : { asset, count: Number(count) };
      /** @type {{ result: GoodsResult }} */
      const { result } = await runService({
        name: 'goods.seize', target, arguments: { ...goods, place, reason }, reason, key,
      });
      setTimeout(refresh, LAG_MS);
      return `Confiscated ${number((result.total ?? 0) + (result.revoked ?? 0))} ${asset}.`;
    },
  }), 'danger', title);
}
