// @ts-check
// Chooses the moment of the server's time at which other entities are drawn.
//
// It follows the frames that were delayed least, by a delay that grows with the jitter of the link.

/** The delay on a link without jitter. */
const BEHIND_MS = 100;
/** The lateness of frames that `BEHIND_MS` covers, after one tick and a margin. */
const COVERED_MS = 30;
/** A frame that is later than this belongs to a stall, which no acceptable delay would hide. */
const LATE_MAX_MS = 330;
const OFFSETS_MS = 2000;
const JITTER_MS = 10_000;
/** This many late frames are ignored, so that a single hitch adds no delay. */
const OUTLIERS = 2;
/** Time runs faster or slower by this share to correct an error, and jumps if the error is above the maximum. */
const CORRECTION = 0.1;
const ERROR_MAX_MS = 500;

export class Clock {
  rate = 100;
  delayMs = BEHIND_MS;
  /** @type {{ at: number, ms: number }[]} */
  #offsets = [];
  /** @type {{ at: number, ms: number }[]} */
  #late = [];
  /** The drawn offset, on its way to the wanted one. */
  #slew = { at: 0, from: 0, to: 0 };

  /** @type {(serverMs: number, now: number, rate: number) => void} */
  hear(serverMs, now, rate) {
    const [offset, previous] = [serverMs - now, this.#offsets.at(-1)];
    this.rate = rate || 100;
    this.#offsets = [...this.#offsets.filter(({ at }) => at >= now - OFFSETS_MS), { at: now, ms: offset }];
    const best = Math.max(...this.#offsets.map(({ ms }) => ms));
    // The frames that queued up behind a late one are not counted again.
    const lateMs = previous && offset < previous.ms ? best - offset : 0;
    if (lateMs > COVERED_MS && lateMs <= LATE_MAX_MS) this.#late.push({ at: now, ms: lateMs });
    this.#late = this.#late.filter(({ at }) => at >= now - JITTER_MS).sort((a, b) => b.ms - a.ms);
    this.delayMs = (BEHIND_MS * 100) / this.rate + (this.#late[OUTLIERS]?.ms ?? COVERED_MS) - COVERED_MS;
    const to = best - this.delayMs;
    this.#slew = { at: now, from: previous ? this.drawn(now) - now : to, to };
  }

  /** @param {number} now */
  drawn(now) {
    const { at, from, to } = this.#slew;
    const reach = Math.abs(to - from) > ERROR_MAX_MS ? Infinity : Math.max(0, now - at) * CORRECTION;
    return now + Math.min(Math.max(to, from - reach), from + reach);
  }
}
