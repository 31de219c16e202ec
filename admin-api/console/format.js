// @ts-check
// Numbers and times for people.

import { now } from './live.js';

const NUMBER = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const SHORT = new Intl.NumberFormat('en', { maximumSignificantDigits: 2 });
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 4 });

/** A local time with its offset, in a form that `restore --at` accepts. */
export function time(/** @type {number} */ ms) {
  const minutes = -new Date(ms).getTimezoneOffset();
  const local = new Date(ms + minutes * 60_000).toISOString().slice(0, -5).replace('T', ' ');
  const offset = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
  return `${local}${minutes < 0 ? '-' : '+'}${offset}`;
}

export const number = (/** @type {number | bigint} */ value) => NUMBER.format(value);
export const compact = (/** @type {number} */ value) => COMPACT.format(value);
export const micros = (/** @type {number} */ us) => `${SHORT.format(us / 1000)} ms`;
export const ago = (/** @type {number} */ ms) => `${duration(now() - ms)} ago`;
export const capital = (/** @type {string} */ text) => text.charAt(0).toUpperCase() + text.slice(1);
export const words = (/** @type {string} */ name) => capital(name.replaceAll('_', ' '));

/** @type {(amount: number, noun: string) => string} */
export const count = (amount, noun) => `${number(amount)} ${noun}${amount === 1 ? '' : 's'}`;

/** @param {number} ms */
export function duration(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 60) return `${s} s`;
  if (s < 2 * 3600) return `${Math.floor(s / 60)} min`;
  if (s < 2 * 86400) return `${Math.floor(s / 3600)} h`;
  return s < 730 * 86400 ? `${Math.floor(s / 86400)} days` : `${number(Math.floor(s / 365 / 86400))} years`;
}

/** @param {number | null | undefined} size */
export function bytes(size) {
  if (typeof size !== 'number') return undefined;
  const power = Math.min(4, Math.floor(Math.log10(size || 1) / 3));
  return `${number(size / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}

/** @type {(ground: Ground) => string} */
export const extent = (it) => `x ${it.min_x} to ${it.max_x}, z ${it.min_z} to ${it.max_z}`;
