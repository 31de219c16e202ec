// @ts-check
// A line chart of the world's history. All charts share one cursor.

import { h, redraw } from './dom.js';
import { now } from './live.js';
import { faults } from './node-events.js';
import { card, empty } from './widgets.js';

/** A longer pause between samples is drawn as a gap. */
const GAP_MS = 35_000;
const CLOCK = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });

/** @type {number | undefined} the pointer's place, from 0 to 1 */
let cursor;

/** @param {PointerEvent & { currentTarget: Element }} event */
function point({ type, clientX, currentTarget }) {
  const { left, width } = currentTarget.getBoundingClientRect();
  cursor = type === 'pointerleave' ? undefined : (clientX - left) / width;
  redraw();
}

/**
 * @param {string} title
 * @param {Sample[]} samples
 * @param {Partial<Record<keyof Sample, string>>} names - of the series
 * @param {(value: number) => string} format
 */
export function chart(title, samples, names, format) {
  if (samples.length < 2) return card(title, empty('Collecting data', 'A sample is taken every ten seconds.'));
  const series = /** @type {[keyof Sample, string][]} */ (Object.entries(names));
  // A young world fills the chart too.
  const minutes = [2, 5, 15, 30].find((it) => it * 60_000 > now() - samples[0].at_ms) ?? 60;
  const x = (/** @type {{ at_ms: number }} */ it) => Math.max(0, 100 - (now() - it.at_ms) / (minutes * 600));
  const peak = Math.max(...series.flatMap(([key]) => samples.map((it) => it[key])));
  const unit = 10 ** Math.floor(Math.log10(peak || 1));
  const top = ([2, 3, 4, 6, 8, 10].find((it) => it * unit > peak) ?? 10) * unit;
  const distance = (/** @type {Sample} */ it) => Math.abs(x(it) - 100 * (cursor ?? 1));
  const chosen = samples.reduce((best, it) => (distance(it) < distance(best) ? it : best));
  const lines = series.map(([key], index) => h(`path.series${index}`, {
    d: samples.map((it, at) => {
      const move = it.at_ms - (samples[at - 1]?.at_ms ?? 0) > GAP_MS ? 'M' : 'L';
      return `${move}${x(it).toFixed(2)} ${(100 - 100 * it[key] / top).toFixed(1)}`;
    }).join(''),
  }));
  const plot = h('svg', {
    viewBox: '0 0 100 100', preserveAspectRatio: 'none', onpointermove: point, onpointerleave: point,
    role: 'img', 'aria-label': `${title} in the last ${minutes} minutes: at most ${format(peak)}`,
  }, h('path', { d: `M0 0H100M0 50H100M0 100H100${cursor === undefined ? '' : `M${x(chosen)} 0V100`}` }),
  h('path.faults', { d: faults().map(x).filter(Boolean).map((at) => `M${at.toFixed(2)} 0V100`).join('') }),
  lines.reverse());
  const labels = (/** @type {string[]} */ ...texts) => texts.map((text) => h('span', {}, text));
  const time = cursor === undefined ? '' : CLOCK.format(chosen.at_ms);
  return card(title,
    h('div.chart', {}, h('div.values', {}, labels(format(top), format(top / 2), '0')), plot,
      h('div.times', {}, labels(`${minutes} min ago`, time, 'now'))),
    series.map(([key, name], index) => h(`span.key.series${index}`, {}, h('b', {}, format(chosen[key])), ` ${name}`)));
}
