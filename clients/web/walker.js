// @ts-check
// Turns a direction or a destination into move inputs, and predicts where they lead.

import { JUMP, RELEASE } from './level-jumps.js';
import { LevelPrediction } from './level-prediction.js';
import { STEP_MS } from './level-step.js';
import { obstacleFrom } from './obstacles.js';
import { Prediction } from './prediction.js';
import { Trip } from './trip.js';

/** @import { Ground, Vec2, Vec3 } from './index.js' */
/** @import { Session } from './session.js' */

export const INPUT_MS = 50;
const INPUT_MAX_MS = 250;
/** A region queues 32 moves and drops the rest, so moves get longer when this many are pending. */
const LONG_MOVES_FROM = 28;
const LONG_MOVE_MS = 125;
/** A jump waits this long for a landing while the level's own setting is not known. */
const JUMP_KEPT_MS = 100;
/** The server would shorten a diagonal that rounding has made longer than 1, and the prediction would be inexact. */
const DIAGONAL_MAX = 0.99999;
/** With a jump, a southward part above 0.5 drops through a platform. */
const DROP_SOUTH = 0.6;

/** @type {(east: number, south: number) => number} */
const yawOf = (east, south) => Math.round((Math.atan2(south, east) / (2 * Math.PI)) * 256) & 255;

/** @type {(east: number, south: number) => number[]} a direction that the server takes as it is */
function exact(east, south) {
  const excess = Math.max(1, Math.hypot(east, south) / (east && south ? DIAGONAL_MAX : 1));
  return [Math.fround(east / excess), Math.fround(south / excess)];
}

export class Walker {
  /** @type {Trip|undefined} */
  trip;
  /** In 256ths of a turn. */
  yaw = 64;
  #direction = { x: 0, y: 0 };
  /** The direction of the last input, if the next one is likely to continue it. */
  #walking = [0, 0];
  /** For how long it can continue. A move of a trip ends at the next corner of its path. */
  #walkingMs = 0;
  #steppedAt = performance.now();
  #fadedAt = performance.now();
  #leftoverMs = 0;
  /** Movement time per unit of real time. */
  #pace = 1;
  #timeRate = 100;
  /** @type {{ isDrop: boolean, waitedMs: number }|undefined} */
  #jump;
  #wantsRelease = false;
  /** That of the chunks which the pending moves were predicted with. */
  #blocksRevision = 0;

  /** @param {Ground} ground */
  constructor(ground) {
    this.prediction = new Prediction(ground, 0);
  }

  /** @returns {Vec2} */
  get position() {
    const { x, z } = this.position3d;
    return { x, y: z };
  }

  /** @returns {Vec3} */
  get position3d() {
    const at = this.#shown(performance.now());
    const [x, y, z] = this.inLevel ? at : [at[0], this.prediction.server?.y ?? 0, at[1]];
    return { x, y, z };
  }

  /** The prediction, if the map is a level. */
  get inLevel() {
    return this.prediction instanceof LevelPrediction ? this.prediction : undefined;
  }

  jump(isDrop = false) {
    if (this.inLevel && !(isDrop && this.inLevel.level?.isSideView === false)) this.#jump = { isDrop, waitedMs: 0 };
    this.#wantsRelease = false;
  }

  releaseJump() {
    this.#wantsRelease = true;
  }

  /** @param {Vec2} direction */
  walk({ x, y }) {
    if (!Number.isFinite(x) || !Number.isFinite(y)) throw new RangeError(`(${x}, ${y}) is not a direction`);
    this.trip?.end(false);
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
      this.trip = new Trip({ x, y }, withinM, (arrived) => {
        this.trip = undefined;
        resolve(arrived);
      });
    });
  }

  /** Forgets what refers to the old map. Pending moves stay, because the server runs them on the new one. */
  changeMap() {
    this.trip?.end(false);
    this.prediction.restart(0);
  }

  /** @param {Ground} ground */
  useGround(ground) {
    this.#use(Object.assign(this.inLevel ? new Prediction(ground, 0) : this.prediction, { ground }));
  }

  /** @param {import('./level-file.js').Level|undefined} level - undefined while its file is missing */
  useLevel(level) {
    this.#use(Object.assign(this.inLevel ?? new LevelPrediction(), { level }));
  }

  /** @param {Prediction} next */
  #use(next) {
    const { speed, pending, obstacles, chunks, corrections, server } = this.prediction;
    if (next !== this.prediction) [this.#walkingMs, this.#jump] = [0, undefined];
    this.prediction = Object.assign(next, { speed, pending, obstacles, chunks, corrections });
    this.trip?.planAgain();
    if (server) next.reconcile(server);
  }

  /** @param {import('./codec.js').client_Frame} frame */
  apply({ full, obstacles, self }) {
    const { prediction } = this;
    const hasObstacles = full || Boolean(obstacles);
    if (hasObstacles) prediction.obstacles = obstacles?.boxes.map(obstacleFrom) ?? [];
    // A dash that this frame begins is shown from its start.
    this.#fade(performance.now());
    const revision = prediction.chunks?.blocksRevision ?? 0;
    const state = self ?? ((hasObstacles || revision !== this.#blocksRevision) && prediction.server);
    this.#blocksRevision = revision;
    if ((state && prediction.reconcile(state)) || hasObstacles) this.trip?.planAgain();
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
   * Sends the inputs that cover the time since the last step.
   * @param {Session} session
   * @param {number} timeRate - speed of the world's clock, in percent
   */
  step(session, timeRate) {
    const { prediction } = this;
    const now = performance.now();
    const passed = Math.min(now - this.#steppedAt, INPUT_MAX_MS) * this.#pace + this.#leftoverMs;
    const ms = Math.min(Math.floor(passed), INPUT_MAX_MS);
    const wasWalking = this.#walkingMs > 0;
    if (wasWalking && prediction.pending.length >= LONG_MOVES_FROM && ms < LONG_MOVE_MS) return;
    const before = this.#shown(now);
    this.#steppedAt = now;
    this.#leftoverMs = passed % 1;
    this.#timeRate = timeRate;
    this.#pace = (timeRate / 100) * prediction.pace(session.ackMs ?? 0, session.appliedSeq);
    this.#walkingMs = 0;
    if (this.inLevel) return this.#stepInLevel(session, this.inLevel);
    // The server runs no moves during a dash, so they would pile up. Only the one that was shown is completed.
    if (session.state !== 'playing' || !prediction.server || (prediction.isDashing && !wasWalking)) return;
    const restMs = this.#move(session, ms);
    this.#move(session, restMs);
    if (prediction.isDashing) this.#walkingMs = 0;
    prediction.glide(before, this.#shown(now));
  }

  /**
   * Sends a move of up to `ms`. Returns the time that is left if the move ends at a corner of a path.
   * @type {(session: Session, ms: number) => number}
   */
  #move(session, ms) {
    const wanted = ms > 0 && (this.trip ? this.#follow(this.trip) : { ...this.#direction, ms: Infinity });
    if (!wanted || (wanted.x === 0 && wanted.y === 0)) return 0;
    this.yaw = yawOf(wanted.x, wanted.y);
    // Predict with the same rounding as the wire format.
    const [x, z, usedMs] = [Math.fround(wanted.x), Math.fround(wanted.y), Math.min(ms, wanted.ms)];
    const seq = session.input({ move: { x, z, yaw: this.yaw }, duration_ms: usedMs });
    if (seq === undefined) return 0;
    this.prediction.move(seq, [x, z], usedMs);
    [this.#walking, this.#walkingMs] = [[x, z], wanted.ms - usedMs];
    return ms - usedMs;
  }

  /**
   * Sends the move that lasts until the next step. A dash that is being shown postpones it.
   * @type {(session: Session, prediction: LevelPrediction) => void}
   */
  #stepInLevel(session, prediction) {
    /** @type {(direction: number[], ms: number, buttons: number) => boolean} */
    const send = ([x, z], ms, buttons) => {
      const seq = session.input({ move: { x, z, yaw: this.yaw + buttons }, duration_ms: ms });
      if (seq !== undefined) prediction.move(seq, [x, z], ms, buttons);
      return seq !== undefined;
    };
    const isPlaying = session.state === 'playing' && prediction.server;
    const canJump = () => (this.#jump?.isDrop ? !prediction.isAirborne : prediction.canJump);
    if (this.#jump && (!isPlaying || !canJump() || prediction.isDashing)) {
      if ((this.#jump.waitedMs += INPUT_MS) > (prediction.level?.bufferMs ?? JUMP_KEPT_MS)) this.#jump = undefined;
    }
    if (!isPlaying) return prediction.rest();
    while (prediction.debtMs > 0) {
      if (!send([0, 0], Math.min(Math.ceil(prediction.debtMs / STEP_MS) * STEP_MS, INPUT_MAX_MS), 0)) break;
    }
    const steps = Math.round((INPUT_MS * this.#pace - prediction.unshownMs) / STEP_MS);
    if (steps <= 0 && prediction.unshownMs > 0) return;
    const shortestMs = prediction.pending.length >= LONG_MOVES_FROM ? LONG_MOVE_MS : STEP_MS;
    const ms = Math.min(Math.max(steps * STEP_MS, shortestMs), INPUT_MAX_MS);
    const leg = this.trip?.nextLeg(prediction)?.map((metres) => (1000 * metres) / (prediction.currentSpeed * ms));
    const [east, south] = leg ?? [this.#direction.x, prediction.level?.isSideView ? 0 : this.#direction.y];
    const [x, z] = exact(east, south);
    const jump = canJump() ? this.#jump : undefined;
    // A release waits for its jump.
    const releases = this.#wantsRelease && !this.#jump;
    if (releases) this.#wantsRelease = false;
    const buttons = (jump ? JUMP : 0) + (releases ? RELEASE : 0);
    if (jump) this.#jump = undefined;
    if (x || z) this.yaw = yawOf(x, z);
    const isNeeded = x || z || buttons || prediction.isAirborne;
    if (!isNeeded || !send(jump?.isDrop ? exact(x, DROP_SOUTH) : [x, z], ms, buttons)) prediction.rest();
  }

  /** @param {Trip} trip */
  #follow(trip) {
    const leg = trip.nextLeg(this.prediction);
    if (!leg) return undefined;
    // Durations are whole milliseconds, so a slightly lower speed ends exactly at the corner.
    const perMs = this.prediction.currentSpeed / 1000;
    const ms = Math.ceil(Math.hypot(...leg) / perMs);
    return { x: leg[0] / perMs / ms, y: leg[1] / perMs / ms, ms };
  }

  /** @type {(now: number) => number[]} */
  #shown(now) {
    this.#fade(now);
    const aheadMs = Math.min(now - this.#steppedAt, INPUT_MAX_MS) * this.#pace;
    return this.prediction.shown(this.#walking, Math.min(aheadMs, this.#walkingMs)) ?? [0, 0];
  }

  /** @param {number} now */
  #fade(now) {
    const isPaced = this.inLevel && !this.prediction.isDashing;
    this.prediction.fade(now - this.#fadedAt, isPaced ? 100 * this.#pace : this.#timeRate);
    this.#fadedAt = now;
  }
}
