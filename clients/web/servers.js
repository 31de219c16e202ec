// @ts-check
// Asks every node for `/play/regions.json`, to find one that runs and to explain a pause in the stream of frames.
//
// A node has failed if it answered before the pause, and afterwards is silent or has restarted. A handover, a border
// crossing and a slow browser leave all nodes running. The Godot demo has the same rules in `moment.gd`.

import { fetchPage, reachable } from './sign-in.js';

const ANSWER_MS = 2000;
/** A longer pause is explained at once. A killed owner causes a shorter one, which the next survey explains. */
const PAUSE_MS = 600;
/** Allows for clocks that run at slightly different speeds. */
const DRIFT_MS = 250;

/**
 * @typedef {{ region: number, owner: number|null } & Record<'min_x'|'min_z'|'max_x'|'max_z', number>} Region
 * @typedef {{ node: number, uptime_ms: number, members: { node: number, http: string }[], regions: Region[] }} Answer
 *
 * @typedef {object} Survey - one round of questions
 * @property {number} askedAt
 * @property {number} answeredAt
 * @property {Map<number, number>} uptimes - of the nodes that answered, in milliseconds
 * @property {Region[]} regions
 * @property {boolean} [hasSharedAddress] - whether several nodes are behind one address
 *
 * @typedef {Pick<import('./index.js').Statistics, 'region'|'tick'|'appliedSeq'|'resumes'|'handovers'>
 *   & { at: number, signIns: number }} Progress - the session when a frame arrived
 * @typedef {Progress & { survey: Survey }} Moment
 */

/**
 * The note for the pause between two frames, or nothing if there is nothing to report.
 * @param {Moment} before
 * @param {Moment} after - with a survey that began after the pause
 */
export function explain(before, after) {
  const isSameSession = after.signIns === before.signIns;
  const hasReconnected = !isSameSession || after.resumes > before.resumes;
  const [owner, successor] = [before, after].map(({ survey }) =>
    survey.regions.find(({ region }) => region === before.region)?.owner);
  const failed = after.handovers > before.handovers ? [] : failedBetween(before.survey, after.survey);
  // The survey does not list the region of an instance, so any node may have been its owner.
  const mayBeOwner = owner === undefined || failed.includes(owner ?? 0);
  const isCause = failed.length > 0 && (hasReconnected || owner !== successor || mayBeOwner);
  if (!isCause && !hasReconnected) return '';

  const isRolledBack = after.region === before.region && after.tick < before.tick;
  const isIntact = after.appliedSeq >= before.appliedSeq && !isRolledBack;
  const outcome = !isSameSession ? ', signed in again' : isIntact ? ', nothing lost' : '';
  const names =
    failed.length > 1 ? `Servers ${failed.slice(0, -1).join(', ')} and ${failed.at(-1)}` : `Server ${failed}`;
  const seconds = Math.max(0.1, (after.at - before.at) / 1000).toFixed(1);
  return `${isCause ? `${names} failed, back` : 'Reconnected'} after ${seconds} s${outcome}`;
}

/** @type {(before: Survey, after: Survey) => number[]} */
function failedBetween(before, after) {
  // Frames are arriving, so some node runs. If none answers, the fault is on this side.
  if (after.uptimes.size === 0) return [];
  // Any of the nodes behind one address may answer, so the silence of the others means nothing.
  if (after.hasSharedAddress) return [];
  const passed = after.askedAt - before.answeredAt - DRIFT_MS;
  return [...before.uptimes]
    .filter(([node, uptime]) => (after.uptimes.get(node) ?? -Infinity) < uptime + passed)
    .map(([node]) => node)
    .sort((a, b) => a - b);
}

export class Servers {
  #origin;
  /** @type {Map<number, string>} the HTTP address of each node */
  #addresses = new Map();
  /** @type {Moment|undefined} */
  #last;
  /** @type {[Moment, Moment]|undefined} the frames around the longest pause since the latest survey */
  #longest;
  #explainedAt = -Infinity;
  /** @type {Survey} */
  latest = { askedAt: -Infinity, answeredAt: -Infinity, uptimes: new Map(), regions: [] };

  /** @param {string} origin - of one node */
  constructor(origin) {
    this.#origin = origin;
    /** The node that `findLive` chose last. */
    this.live = origin;
  }

  /** Returns the first node's origin, unless it is silent and another node answers. */
  async findLive() {
    const others = [...this.#addresses.values()].filter((address) => address !== this.#origin);
    const answering = async (/** @type {string} */ address) => ((await ask(address)) ? address : Promise.reject());
    const isFirst = others.length === 0 || (await ask(this.#origin));
    this.live = isFirst ? this.#origin : await Promise.any(others.map(answering)).catch(() => this.#origin);
    return this.live;
  }

  /** @param {string} page - relative to `/play/` */
  async fetchPage(page) {
    return fetchPage(await this.findLive(), page);
  }

  /** The time between two sessions is no pause to explain. */
  forgetFrames() {
    this.#last = this.#longest = undefined;
  }

  /** @returns {Promise<Survey>} */
  async survey() {
    const first = this.#addresses.size === 0 && (await ask(this.#origin));
    if (first) {
      this.#addresses.set(first.node, this.#origin);
      this.#learn(first);
    }
    const askedAt = performance.now();
    const asked = [...this.#addresses.values()].map(ask);
    const answers = (await Promise.all(asked)).filter((answer) => answer !== undefined);
    // A node that has just started knows least.
    const [oldest] = answers.filter(({ regions }) => regions.length > 0).sort((a, b) => b.uptime_ms - a.uptime_ms);
    if (oldest) this.#learn(oldest);
    const uptimes = new Map(answers.map((answer) => [answer.node, answer.uptime_ms]));
    const regions = oldest?.regions ?? this.latest.regions;
    const hasSharedAddress = answers.some(({ members }) => new Set(members.map((it) => it.http)).size < members.length);
    const survey = { askedAt, answeredAt: performance.now(), uptimes, regions, hasSharedAddress };
    if (askedAt > this.latest.askedAt && uptimes.size > 0) this.latest = survey;
    return survey;
  }

  /**
   * Call this for every frame. Resolves to a note if the frame ends a pause that the player should know about.
   * @param {Progress} now
   */
  async frame(now) {
    const before = this.#last;
    this.#last = { ...now, survey: this.latest };
    if (!before) return '';
    const isSteady = now.at - before.at < PAUSE_MS && now.resumes === before.resumes && now.signIns === before.signIns;
    if (!isSteady) {
      [this.#longest, this.#explainedAt] = [undefined, now.at];
      return explain(before, { ...now, survey: await this.survey() });
    }
    let [from, to] = this.#longest ?? [before, this.#last];
    if (now.at - before.at > to.at - from.at) [from, to] = [before, this.#last];
    this.#longest = before.survey === this.latest ? [from, to] : undefined;
    const isNews = !this.#longest && from.survey.askedAt >= this.#explainedAt;
    return isNews ? explain(from, { ...to, survey: this.latest }) : '';
  }

  /** @param {Answer} answer */
  #learn({ members }) {
    for (const { node, http } of members) {
      if (!this.#addresses.has(node)) this.#addresses.set(node, reachable(http, this.#origin).replace('ws', 'http'));
    }
  }
}

/** @type {(address: string) => Promise<Answer|undefined>} */
async function ask(address) {
  try {
    const answer = await fetch(new URL('/play/regions.json', address), { signal: AbortSignal.timeout(ANSWER_MS) });
    return answer.ok ? await answer.json() : undefined;
  } catch {
    return undefined;
  }
}
