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
  const points = samples.map((it, at) =>
    ({ x: x(it), label: () => CLOCK.format(it.at_ms), followsGap: it.at_ms - samples[at - 1]?.at_ms > GAP_MS }));
  return card(title, ...plot(title, `${minutes} min`, points,
    series.map(([key, name]) => [name, samples.map((it) => it[key])]), format, faults().map(x).filter(Boolean)));
}

/**
 * @param {string} title
 * @param {string} span - the time that the width stands for
 * @param {{ x: number, label: () => string, followsGap?: boolean }[]} points - `x` is from 0 to 100
 * @param {[string, number[]][]} series - up to eight names, each with a value for every point
 * @param {(value: number) => string} format
 * @param {number[]} marks - the `x` of each fault
 * @returns {[Child, Child]} the picture and its legend
 */
export function plot(title, span, points, series, format, marks = []) {
  const all = series.flatMap(([, values]) => values);
  const [low, high] = [Math.min(0, ...all), Math.max(0, ...all)];
  const peak = Math.max(high, -low);
  const unit = 10 ** Math.floor(Math.log10(peak || 1));
  const top = ([2, 3, 4, 6, 8, 10].find((it) => it * unit > peak) ?? 10) * unit;
  // Zero is always on a grid line.
  const bottom = low < 0 ? -top : 0;
  const distance = (/** @type {number} */ at) => Math.abs(points[at].x - 100 * (cursor ?? 1));
  const chosen = points.reduce((best, _, at) => (distance(at) < distance(best) ? at : best), 0);
  const lines = series.map(([, values], index) => h(`path.series${index}`, {
    d: points.map(({ x, followsGap }, at) =>
      `${!at || followsGap ? 'M' : 'L'}${x.toFixed(2)} ${(100 * (top - values[at]) / (top - bottom)).toFixed(1)}`)
      .join(''),
  }));
  const picture = h('svg', {
    viewBox: '0 0 100 100', preserveAspectRatio: 'none', onpointermove: point, onpointerleave: point,
    role: 'img', 'aria-label': `${title} in the last ${span}: between ${format(low)} and ${format(high)}`,
  }, h('path', { d: `M0 0H100M0 50H100M0 100H100${cursor === undefined ? '' : `M${points[chosen].x} 0V100`}` }),
  h('path.faults', { d: marks.map((x) => `M${x.toFixed(2)} 0V100`).join('') }), lines.reverse());
  const labels = (/** @type {string[]} */ texts) => texts.map((text) => h('span', {}, text));
  const levels = [top, (top + bottom) / 2, bottom].map((it) => (it ? format(it) : '0'));
  return [
    h('div.chart', {}, h('div.values', {}, labels(levels)), picture,
      h('div.times', {}, labels([`${span} ago`, cursor === undefined ? '' : points[chosen].label(), 'now']))),
    series.map(([name, values], at) => h(`span.key.series${at}`, {}, h('b', {}, format(values[chosen])), ` ${name}`)),
  ];
}
