// @ts-check
// Turns a direction or a destination into move inputs, and predicts where they lead.

import { Prediction } from './prediction.js';

/** @import { Ground, Vec2 } from './index.js' */
/** @import { Session } from './session.js' */

export const INPUT_MS = 50;
const INPUT_MAX_MS = 250;
export const ARRIVED_M = 0.12;
/** A destination is abandoned after this much walking that got no nearer. */
const STUCK_MS = 600;
const PROGRESS_M = 0.02;

/**
 * @typedef {object} Trip
 * @property {Vec2} target
 * @property {number} withinM
 * @property {number} nearestM
 * @property {number} stuckMs
 * @property {(arrived: boolean) => void} resolve
 */

export class Walker {
  /** @type {Trip|undefined} */
  trip;
  /** In 256ths of a turn. */
  yaw = 64;
  #direction = { x: 0, y: 0 };
  /** The direction of the last input, if the next one is likely to continue it. */
  #walking = [0, 0];
  #steppedAt = performance.now();
  #fadedAt = performance.now();
  #leftoverMs = 0;
  /** Movement time per unit of real time. */
  #pace = 1;

  /** @param {Ground} ground */
  constructor(ground) {
    this.prediction = new Prediction(ground, 0);
  }

  /** @returns {Vec2} */
  get position() {
    const now = performance.now();
    this.prediction.fade(now - this.#fadedAt);
    this.#fadedAt = now;
    const aheadMs = Math.min(now - this.#steppedAt, INPUT_MAX_MS) * this.#pace;
    const [x, y] = this.prediction.shown(this.#walking, aheadMs) ?? [0, 0];
    return { x, y };
  }

  /** @param {Vec2} direction */
  walk({ x, y }) {
    if (!Number.isFinite(x) || !Number.isFinite(y)) throw new RangeError(`(${x}, ${y}) is not a direction`);
    this.#endTrip(false);
    this.#direction = { x, y };
  }

  /**
   * @param {Vec2} target
   * @param {number} withinM
   * @returns {Promise<boolean>}
   */
  walkTo({ x, y }, withinM) {
    if (!Number.isFinite(x) || !Number.isFinite(y)) throw new RangeError(`(${x}, ${y}) is not a position`);
    this.walk({ x: 0, y: 0 });
    return new Promise((resolve) => {
      this.trip = { target: { x, y }, withinM: Math.max(withinM, ARRIVED_M), nearestM: Infinity, stuckMs: 0, resolve };
    });
  }

  /** Forgets what refers to the old map. Pending moves stay, because the server runs them on the new one. */
  changeMap() {
    this.#endTrip(false);
    this.prediction.restart(0);
  }

  /** @param {Ground} ground */
  useGround(ground) {
    const { prediction } = this;
    prediction.ground = ground;
    if (prediction.server) prediction.reconcile(prediction.server);
  }

  /**
   * Forgets a move that the server had no room for.
   * @param {number} seq
   */
  dropped(seq) {
    const { prediction } = this;
    prediction.pending = prediction.pending.filter((input) => input.seq !== seq);
    if (prediction.server) prediction.reconcile(prediction.server);
  }

  /**
   * Sends one input that covers the time since the last step.
   * @param {Session} session
   * @param {number} timeRate - speed of the world's clock, in percent
   */
  step(session, timeRate) {
    const { prediction } = this;
    const now = performance.now();
    const passed = Math.min(now - this.#steppedAt, INPUT_MAX_MS) * this.#pace + this.#leftoverMs;
    const ms = Math.min(Math.floor(passed), INPUT_MAX_MS);
    this.#steppedAt = now;
    this.#leftoverMs = passed % 1;
    this.#pace = (timeRate / 100) * prediction.pace(session.ackMs ?? 0);
    this.#walking = [0, 0];
    if (session.state !== 'playing' || !prediction.server || ms === 0) return;

    const wanted = this.trip ? this.#steer(this.trip, ms) : { ...this.#direction, ms };
    if (!wanted || (wanted.x === 0 && wanted.y === 0)) return;
    this.yaw = Math.round((Math.atan2(wanted.y, wanted.x) / (2 * Math.PI)) * 256) & 255;
    // Predict with the same rounding as the wire format.
    const [x, z] = [Math.fround(wanted.x), Math.fround(wanted.y)];
    const seq = session.input({ move: { x, z, yaw: this.yaw }, duration_ms: wanted.ms });
    if (seq === undefined) return;
    prediction.move(seq, [x, z], wanted.ms);
    if (this.trip) this.trip.stuckMs += wanted.ms;
    if (wanted.ms === ms) this.#walking = [x, z];
  }

  /**
   * The next move of a trip, if it needs one.
   * @param {Trip} trip
   * @param {number} ms
   */
  #steer(trip, ms) {
    const { prediction } = this;
    const [x, y] = [trip.target.x - prediction.position[0], trip.target.y - prediction.position[1]];
    const leftM = Math.hypot(x, y);
    if (leftM < trip.nearestM - PROGRESS_M) Object.assign(trip, { nearestM: leftM, stuckMs: 0 });
    if (leftM <= trip.withinM) {
      // Until the server has run every move, it could still refuse an action as out of reach.
      if (prediction.pending.every((input) => prediction.left(input) === 0)) this.#endTrip(true);
      return undefined;
    }
    if (trip.stuckMs > STUCK_MS) return this.#endTrip(false);
    return { x: x / leftM, y: y / leftM, ms: Math.min(ms, Math.max(1, Math.round((leftM / prediction.speed) * 1000))) };
  }

  /**
   * @param {boolean} arrived
   * @returns {undefined}
   */
  #endTrip(arrived) {
    this.trip?.resolve(arrived);
    this.trip = undefined;
  }
}
