// @ts-check
// Predicts the player's movement in a level, by the time model in `docs/design/levels.md`.
//
// A move covers the time that follows it, so the predicted pose is a little ahead, and the shown position plays its
// steps. Whatever would make that position jump glides instead: a correction, a stair, or, without the level's file,
// every frame.

import { NO_WALLS } from './ground.js';
import { canJump, withJumps } from './level-jumps.js';
import { STEP_MS, blockOf, isAirborneAt, step } from './level-step.js';
import { GLIDE_MS, Prediction, dashLeftMs } from './prediction.js';

/** @import { Pose } from './level-step.js' */

/** A fall at full speed must still glide. */
const GLIDE_MAX_M = 8;
/** For so long, the last move is continued if the next one is late. */
const LATE_MAX_MS = 200;
const ZERO = [0, 0, 0];

/** @type {(a: number[], b: number[], times: number) => number[]} */
const add = (a, b, times) => a.map((part, axis) => part + b[axis] * times);
/** @type {(a: number[], b: number[]) => number} */
const distance = (a, b) => Math.hypot(...add(a, b, -1));

export class LevelPrediction extends Prediction {
  /** @type {import('./level-file.js').Level|undefined} */
  level;
  /** The part of `Gait.ahead_ms` that the pending moves do not cover. */
  debtMs = 0;
  /** @type {Pose} */
  #pose = { position: ZERO, rise: undefined };
  /** @type {number[][]} */
  #blocks = [];
  /** @type {unknown[]} the level, the obstacles and the speed that `#results` hold for */
  #conditions = [];
  /** @type {WeakMap<object, Pose[]>} the poses of each pending move, so that an expected frame replays nothing */
  #results = new WeakMap();
  /** @type {number[][]} the displacements of the last steps, which are still to be shown */
  #ways = [];
  #playedMs = 0;
  #dashMs = 0;
  /** @type {number[]|undefined} the direction that the next move is likely to have */
  #heading;
  #error = ZERO;
  #errorMs = 0;

  constructor() {
    super(NO_WALLS, 0);
  }

  get isDashing() {
    return this.#dashMs > 0;
  }

  /** @returns {boolean} */
  get isAirborne() {
    // The pose is already at the end of a dash.
    return this.isDashing ? Boolean(this.server?.gait?.airborne) : this.#pose.rise !== undefined;
  }

  get canJump() {
    return this.level && !this.isDashing ? canJump(this.level, this.#pose) : !this.isAirborne;
  }

  /** @param {number[]} position - that of another entity */
  isAirborneAt(position) {
    return this.level !== undefined && isAirborneAt(this.level, position, this.#blocks);
  }

  /** The time until the next move is needed. It is negative if that move is late. */
  get unshownMs() {
    return this.#ways.length * STEP_MS - this.#playedMs;
  }

  /** @type {(seq: number, direction: number[], ms: number, buttons?: number) => void} */
  move(seq, direction, ms, buttons = 0) {
    const [input, before] = [{ seq, direction, ms, buttons }, this.shown()];
    this.pending.push(input);
    const poses = this.#runMove(this.#pose, input);
    this.#ways.push(...poses.slice(1).map((pose, at) => this.#way(poses[at], pose)));
    this.#heading = direction;
    this.#arrive(poses[poses.length - 1]);
    this.#glideFrom(before);
  }

  /** No move follows the last one for now. */
  rest() {
    const before = this.shown();
    this.#heading = undefined;
    this.#glideFrom(before);
  }

  /** @param {import('./codec.js').client_SelfState} self */
  reconcile(self) {
    const { x, y, z, gait } = self;
    const jumped = this.server?.discontinuity !== self.discontinuity;
    const isNewDash = dashLeftMs(self) > dashLeftMs(this.server);
    const [before, expected] = [this.shown(), this.#pose];
    const wasPredicted = !jumped && this.level && this.level === this.#conditions[0];
    this.server = self;
    this.pending = this.pending.filter((input) => input.seq >= self.move_seq);
    this.#checkConditions();
    const start = { position: [x, y, z], rise: gait?.airborne ? gait.rise : undefined, jumpState: gait?.jump_state };
    const dash = gait ? this.#run(start, [gait.dash_x, gait.dash_z], 1, dashLeftMs(self), 0) : [start];
    this.#arrive(this.#replay(dash[dash.length - 1]));
    const isWrong = wasPredicted && distance(expected.position, this.#pose.position) > 0;
    if (isWrong) this.corrections++;
    if (jumped || isNewDash || (isWrong && this.isDashing)) {
      const places = dash.map((pose) => this.#replay(pose));
      this.#ways = places.slice(1).map((pose, at) => this.#way(places[at], pose));
      [this.#playedMs, this.#dashMs] = [0, dashLeftMs(self)];
    }
    if (jumped) this.#errorMs = 0;
    else this.#glideFrom(before);
    return jumped || isNewDash;
  }

  /** Where to draw the character: x, y and z. */
  shown() {
    let at = add(this.#pose.position, this.#error, this.#errorMs / GLIDE_MS);
    this.#ways.forEach((way, index) => (at = add(at, way, index === 0 ? this.#playedMs / STEP_MS - 1 : -1)));
    for (let pose = this.#pose, lateMs = -this.unshownMs; this.#heading && lateMs > 0; lateMs -= STEP_MS) {
      const [, next] = this.#run(pose, this.#heading, this.currentSpeed, STEP_MS, 0);
      [at, pose] = [add(at, this.#way(pose, next), Math.min(1, lateMs / STEP_MS)), next];
    }
    return at;
  }

  /** @type {(ms: number, timeRate?: number) => void} */
  fade(ms, timeRate = 100) {
    const playedMs = (ms * timeRate) / 100;
    this.#errorMs = Math.max(0, this.#errorMs - ms);
    this.#dashMs -= playedMs;
    this.#playedMs += Math.min(playedMs, this.unshownMs + (this.#heading ? LATE_MAX_MS : 0));
    this.#playedMs -= this.#ways.splice(0, Math.floor(this.#playedMs / STEP_MS)).length * STEP_MS;
  }

  #checkConditions() {
    const { level, obstacles } = this;
    const conditions = [level, obstacles, this.currentSpeed];
    if (conditions.every((it, at) => it === this.#conditions[at])) return;
    [this.#conditions, this.#results] = [conditions, new WeakMap()];
    this.#blocks = level ? obstacles.map((obstacle) => blockOf(level, obstacle)) : [];
  }

  /** @param {Pose} pose */
  #arrive(pose) {
    this.#pose = pose;
    // Without the file, a trip still needs an estimate, or it would overshoot by a round trip.
    this.position = (this.level ? [] : this.pending)
      .reduce((at, input) => this.advance(at, input.direction, this.left(input)), [pose.position[0], pose.position[2]]);
  }

  /** @type {(from: Pose) => Pose} */
  #replay(from) {
    this.debtMs = this.server?.gait?.ahead_ms ?? 0;
    return this.pending.reduce((pose, input) => this.#runMove(pose, input).at(-1), from);
  }

  /** @type {(from: Pose, input: { seq: number, direction: number[], ms: number, buttons?: number }) => Pose[]} */
  #runMove(from, input) {
    const ms = Math.max(0, this.left(input) - this.debtMs);
    this.debtMs -= this.left(input) - ms;
    const isBegun = ms < input.ms || input.seq === this.server?.move_seq;
    if (isBegun) return this.#run(from, input.direction, this.currentSpeed, ms, 0);
    const known = this.#results.get(input);
    const isSameFlight = known && known[0].rise === from.rise && (known[0].jumpState ?? 0) === (from.jumpState ?? 0);
    if (isSameFlight && distance(known[0].position, from.position) === 0) return known;
    const buttons = this.currentSpeed > 0 ? input.buttons ?? 0 : 0;
    const poses = this.#run(from, input.direction, this.currentSpeed, ms, buttons);
    this.#results.set(input, poses);
    return poses;
  }

  /**
   * Returns `pose`, and the pose after each step.
   * @type {(pose: Pose, direction: number[], speed: number, ms: number, buttons: number) => Pose[]}
   */
  #run(pose, direction, speed, ms, buttons) {
    const [level, poses] = [this.level, [pose]];
    for (let left = ms; left > 0; left -= STEP_MS, buttons = 0) {
      const stepMs = Math.min(left, STEP_MS);
      if (level) {
        pose = withJumps(level, pose, buttons, stepMs, (from, jumps) =>
          step(level, from, direction, speed, stepMs, jumps, this.#blocks));
      }
      poses.push(pose);
    }
    return poses;
  }

  /** @type {(from: Pose, to: Pose) => number[]} a step's displacement, without the sudden lift of a stair */
  #way(from, to) {
    const way = add(to.position, from.position, -1);
    const up = this.level?.isSideView ? 2 : 1;
    const flightM = (Math.max(Math.abs(from.rise ?? 0), Math.abs(to.rise ?? 0)) * STEP_MS) / 1000;
    const slopeM = Math.hypot(way[0], way[3 - up]) * (this.level?.slope ?? 0);
    if (Math.abs(way[up]) > 1.25 * (flightM + slopeM)) way[up] = Math.sign(way[up]) * flightM;
    return way;
  }

  /** @param {number[]} before - the shown position before a change */
  #glideFrom(before) {
    this.fade(0);
    const change = add(before, this.shown(), -1);
    // Rounding alone must not prolong a glide.
    if (Math.hypot(...change) < 1e-9) return;
    this.#error = add(change, this.#error, this.#errorMs / GLIDE_MS);
    this.#errorMs = Math.hypot(...this.#error) > GLIDE_MAX_M ? 0 : GLIDE_MS;
  }
}
