// @ts-check
// Data that stays fresh while it is on the screen. A page asks for what it shows each time that it is drawn, and
// whatever the last drawing did not ask for is dropped. A hidden tab asks for nothing.

import { call } from './api.js';
import { redraw } from './dom.js';

/**
 * @template T
 * @typedef {{ data?: T, error?: import('./api.js').ApiError, atMs: number, isStale?: boolean }} Live
 */
/** @typedef {Live<any> & { load: () => Promise<unknown>, everyMs: number, dueMs: number, askedMs: number }} Entry */

/** Data is stale once a request for it has taken this long. */
const SLOW_MS = 3000;
const RETRY_MS = 3000;
const MANY_REGIONS = 300;
/** A node may apply a change later than its leader, so polled data is loaded a second time. */
const SETTLES_MS = 1200;

/** @type {Map<string, Entry>} */
const entries = new Map();
const wanted = new Set();

/**
 * @template T
 * @param {string} path - or, with `load`, any name
 * @param {number} everyMs - `Infinity` loads it once
 * @param {() => Promise<T>} [load]
 * @returns {Live<T>}
 */
export function watch(path, everyMs, load = () => call(path)) {
  const entry = entries.get(path) ?? { load, everyMs, atMs: 0, dueMs: 0, askedMs: 0 };
  entries.set(path, entry);
  wanted.add(path);
  return entry;
}

/** @type {() => Live<Cluster>} */
export const cluster = () => watch('cluster', 2000);

/** The world's clock, which may differ from the browser's. */
export function now() {
  const { data, atMs = 0 } = entries.get('cluster') ?? {};
  return Date.now() + (data ? data.now_ms - atMs : 0);
}

/** Call it after each drawing. */
export function settle() {
  for (const path of entries.keys()) if (!wanted.has(path)) entries.delete(path);
  wanted.clear();
  poll();
}

/** Loads the world's state again, after a change. */
export function refresh() {
  for (const [path, entry] of entries) if (!path.startsWith('/play/')) entry.dueMs = 0;
  poll();
  for (const entry of entries.values()) {
    if (entry.everyMs < Infinity) entry.dueMs = Math.min(entry.dueMs, Date.now() + SETTLES_MS);
  }
}

/** Forgets everything, because the ticket has changed. */
export function reset() {
  entries.clear();
  redraw();
}

/** Responses cost the nodes more in a large world, so it is polled half as often. */
function slowdown() {
  /** @type {[Cluster?, World?]} a visitor has only the second */
  const [health, world] = [entries.get('cluster')?.data, entries.get('world')?.data];
  const sizes = [world?.regions.length, ...(health?.nodes ?? []).map((it) => it.vitals?.replicas)];
  return sizes.some((size = 0) => size > MANY_REGIONS) ? 2 : 1;
}

/** @param {Entry} entry */
async function load(entry) {
  [entry.askedMs, entry.dueMs] = [Date.now(), Date.now() + entry.everyMs * slowdown()];
  try {
    Object.assign(entry, { data: await entry.load(), error: undefined, atMs: Date.now(), isStale: false });
  } catch (error) {
    const { status } = Object.assign(entry, { error, isStale: true }).error ?? {};
    if (!status || status >= 500) entry.dueMs = Math.min(entry.dueMs, Date.now() + RETRY_MS);
    // A refusal is an answer: what the page showed is gone, or may no longer be seen.
    else entry.data = undefined;
  }
  entry.askedMs = 0;
  redraw();
}

function poll() {
  if (document.hidden) return;
  for (const entry of entries.values()) {
    // It is also overdue after the tab was hidden.
    const waitsSinceMs = entry.askedMs || entry.dueMs || Infinity;
    if (!entry.isStale && Date.now() - waitsSinceMs > SLOW_MS) {
      entry.isStale = true;
      redraw();
    }
    if (!entry.askedMs && Date.now() >= entry.dueMs) load(entry);
  }
}

setInterval(poll, 200);
