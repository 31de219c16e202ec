// @ts-check
// The Supply tab of the ledger: the totals of each asset, and one asset's causes.

import { plot } from './chart.js';
import { h } from './dom.js';
import { compact, number, time } from './format.js';
import { changed, go } from './location.js';
import { read } from './services.js';
import { card, empty, link, pager, row, select, shown, table } from './widgets.js';

/** @import { Live } from './live.js' */
/** @typedef {{ cause: string, minted: number | string, burned: number | string }} Flow - large numbers are text */

/** @type {(flows: Flow[], key: 'minted' | 'burned') => bigint} */
const sum = (flows, key) => flows.reduce((total, it) => total + BigInt(it[key]), 0n);

/** @type {Record<string, (row: { causes: Flow[] }) => Child>} */
const TOTALS = {
  Minted: ({ causes }) => number(sum(causes, 'minted')),
  Burned: ({ causes }) => number(sum(causes, 'burned')),
  Net: ({ causes }) => h('strong', {}, number(sum(causes, 'minted') - sum(causes, 'burned'))),
};

/** @type {(asset: string, period: string) => Child} */
function history(asset, period) {
  /** @type {Live<{ times: number[], series: { cause: string, values: number[] }[] }>} */
  const live = read({ name: 'ledger.chart', target: 'all', arguments: { asset, period } });
  const title = `Net supply of ${asset} by cause`;
  return card(title, shown(live, ({ times, series }) => {
    // A young world fills the chart too.
    const steps = [5, 15, 30].find((count) => series.every((it) => !it.values.slice(0, -count).some(Boolean)))
      ?? times.length - 1;
    const points = times.slice(-steps - 1).map((ms, at) => ({ x: 100 * at / steps, label: () => time(ms) }));
    const [picture, keys] = plot(title, `${steps} ${period.toLowerCase()}s`, points,
      series.map((it) => [it.cause, it.values.slice(-steps - 1)]), compact);
    return [picture, row(keys)];
  }), select('One point per', 'period', ['Minute', 'Hour', 'Day'],
    { value: period, onchange: (event) => go({ period: event.target.value }) }));
}

/** @type {(view: View) => Child} */
export function supply({ query }) {
  const { from, asset, period = 'Hour' } = Object.fromEntries(query);
  /** @type {Live<{ assets: { asset: string, causes: Flow[] }[], next?: string | null }>} */
  const live = read({ name: 'ledger.supply', target: 'all', arguments: { from } });
  return shown(live, ({ assets, next }) => {
    const sorted = assets.toSorted((a, b) => a.asset.localeCompare(b.asset));
    const chosen = sorted.find((it) => it.asset === asset) ?? sorted[0];
    if (!chosen) return empty('No goods yet', 'An asset appears here after its first mint.');
    return [history(chosen.asset, period), h('div.columns.figures', {},
      card(`Causes of ${chosen.asset}`,
        table(chosen.causes.map((it) => ({ causes: [it] })), { Cause: (it) => it.causes[0].cause, ...TOTALS })),
      card('All assets', [table(sorted, {
        Asset: (it) => link(changed({ asset: it.asset }), it === chosen ? h('strong', {}, it.asset) : it.asset),
        ...TOTALS,
      }), pager(query, 'from', next ?? false)]))];
  });
}
