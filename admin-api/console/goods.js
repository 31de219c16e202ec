// @ts-check
// The buttons that grant and confiscate a character's goods.

import { ask, reason } from './dialog.js';
import { h, patch } from './dom.js';
import { number } from './format.js';
import { refresh } from './live.js';
import { offers, readPages, runService } from './services.js';
import { button, input, link } from './widgets.js';

/** The page is read again once the line has reached the ledger. */
const LAG_MS = 1200;
const REASON_MAX_BYTES = 200;
const COUNT = { type: 'number', min: 1, max: Number.MAX_SAFE_INTEGER };

/** @type {(tab: string, query: Values, text: Child) => Child} */
export const ledgerLink = (tab, query, text) => link(`#/ledger/${tab}?${new URLSearchParams(query)}`, text);

const recorded = () => reason('Recorded in the ledger and the audit log.', REASON_MAX_BYTES);

/**
 * A field that suggests the game's assets. `idOf` takes an id or a name, in any case.
 * @type {(isGrant: boolean) => { field: Child, idOf: (text: string) => Promise<string> }}
 */
function assetField(isGrant) {
  /** @type {Promise<{ assets: ListedAsset[], next?: string }[]>} */
  const pages = readPages({ name: 'goods.assets', target: 'all' });
  // Without the list, the operator can still type an id.
  const assets = pages.then((all) => all.flatMap((page) => page.assets), () => []);
  const choices = h('datalist', { id: 'assets' });
  assets.then((all) => patch(choices, all.filter((it) => !isGrant || !it.is_retired)
    .map(({ id, name }) => h('option', { value: id }, name))));
  return {
    field: [input('Asset', 'asset', { required: true, list: 'assets' }, 'Its id or name, in any case.'), choices],
    async idOf(text) {
      const [wanted, all] = [text.trim().toLowerCase(), await assets];
      const named = all.filter((it) => it.name?.toLowerCase() === wanted);
      return named.length === 1 && !all.some((it) => it.id === wanted) ? named[0].id : wanted;
    },
  };
}

/** @type {(who: Named, verb: 'Grant' | 'Confiscate', canSeize: boolean, item?: string) => void} */
function askFor(who, verb, canSeize, item) {
  const isDestructive = verb === 'Confiscate';
  const whom = `${isDestructive ? 'from' : 'to'} ${who.name}`;
  const assets = item ? undefined : assetField(!isDestructive);
  const count = input('Count', 'count', { ...COUNT, required: !isDestructive },
    isDestructive && 'Leave it empty to take all.');
  ask({
    verb, isDestructive,
    title: `${verb} ${item ? `item ${item}` : 'goods'} ${whom}`,
    effect: isDestructive && canSeize
      ? 'The goods are destroyed now, also in its letters, listings and trades. Shared places are left out.'
      : `The goods are ${isDestructive ? 'destroyed' : 'created'} now, or when the character next signs in.`,
    fields: [assets && [assets.field, count], recorded()],
    async run({ count, reason, ...values }, key) {
      const asset = await assets?.idOf(values.asset);
      const goods = { asset, count: count ? Number(count) : undefined, item };
      /** @type {{ status: string, result: GoodsResult }} */
      const { status, result } = await runService({
        name: `goods.${verb.toLowerCase()}`, kind: 'character_command', target: `id:${who.id}`,
        arguments: { ...goods, reason }, reason, key,
      });
      if (status === 'queued') return `Queued until ${who.name} signs in. Do not repeat it.`;
      setTimeout(refresh, LAG_MS);
      return [
        isDestructive ? 'Confiscated' : 'Granted',
        ` ${number((result.total ?? result.count ?? +count) + (result.revoked ?? 0))} ${asset ?? 'item'} ${whom}.`,
        result.waiting ? ` Waiting for room: ${number(result.waiting)}.` : '',
        result.also_waiting && !result.total && ' The rest is taken from any goods that wait for room.',
        result.warning && ` Warning: ${result.warning}.`,
      ];
    },
  });
}

/** @type {(operator: Operator, who: Named, verb: 'Grant' | 'Confiscate', item?: string) => Child} */
function command(operator, who, verb, item) {
  const canSeize = offers(operator, 'goods.seize');
  return offers(operator, `goods.${verb.toLowerCase()}`)
    && button(verb, () => askFor(who, verb, canSeize, item), verb === 'Grant' ? '' : 'danger');
}

/** @type {(operator: Operator, who: Named) => Child} */
export const grantAndConfiscate = (operator, who) =>
  [command(operator, who, 'Grant'), command(operator, who, 'Confiscate')];

/** @type {(operator: Operator, who: Named, item: string) => Child} */
export const confiscateItem = (operator, who, item) => command(operator, who, 'Confiscate', item);

/**
 * Confiscates from one place.
 * @param {Operator} operator
 * @param {string} target - the character, if the place is on it
 * @param {Pick<Holding, 'place' | 'place_name' | 'asset' | 'count' | 'item'>} holding
 */
export function seize(operator, target, { place, place_name, asset, count: max, item }) {
  const title = `Confiscate ${asset}${item ? ` ${item}` : ''}: ${place_name}`;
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
