// Shows the own character's movement at once and corrects it by the server's word.
//
// `position` is the server's last position advanced by every input that it has not used up. `shown` is that plus an
// error that fades, so that a correction glides instead of jumping; after a discontinuity (a teleport) nothing glides.
// A dash runs before the pending inputs, so `position` includes all of it at once. Only `shown` plays it over time.

import { CellGround, roundingOn } from './cell-ground.js';
import { distance, minus } from './ground.js';
import { walkAmong } from './obstacles.js';

export const GLIDE_MS = 100;
// A correction larger than this is shown at once: gliding over it would show the character where it never was.
const GLIDE_MAX_M = 3;
// When more movement than this waits in the world, beside what is on its way, the character walks a little slower until
// the world has caught up: after a stall it would stay behind its player.
const WAITING_MAX_MS = 100;
const CATCHING_UP = 0.85;
// Moves that are overdue by less are put down to jitter. Slowing down for them would empty the server's queue, and
// other players would see the character stop.
const STALL_MS = 250;
// A smaller difference from the server does not count as a correction.
export const TOLERANCE_M = 0.05;
// The server runs a dash in steps of one tick.
const DASH_STEP_MS = 50;
const DASH_MAX_MS = 2000;

export const dashLeftMs = (self) => Math.min(self?.gait?.dash_left_ms ?? 0, DASH_MAX_MS);

export class Prediction {
  /** @type {readonly import('./index.js').Obstacle[]} */
  obstacles = [];
  /** @type {import('./chunks.js').ChunkStore|undefined} */
  chunks;
  // Where the character is shown after each step of a dash, relative to `position`.
  #dash = [];
  #dashedMs = 0;

  constructor(ground, speed) {
    this.ground = ground;
    this.speed = speed;
    this.pending = [];
    this.position = undefined;
    this.server = undefined;
    this.error = [0, 0];
    this.corrections = 0;
  }

  get currentSpeed() {
    return this.server?.gait?.speed ?? this.speed;
  }

  // Everything that the character collides with.
  get walls() {
    const { ground, chunks, obstacles } = this;
    return { ground: chunks?.cellM ? new CellGround(ground, chunks, this.server?.gait?.mover) : ground, obstacles };
  }

  get isDashing() {
    return this.#dashedMs < (this.#dash.length - 1) * DASH_STEP_MS;
  }

  advance(at, direction, ms) {
    const { ground, obstacles } = this.walls;
    const round = roundingOn(ground);
    const [x, z] = direction;
    const length = round(Math.sqrt(round(round(x * x) + round(z * z))));
    if (!Number.isFinite(length)) return at;
    const metres = round(round(this.currentSpeed * ms) / 1000);
    return walkAmong(ground, obstacles, at, [x, z].map((part) => round(round(part / Math.max(length, 1)) * metres)));
  }

  // An input of the player that was just numbered.
  move(seq, direction, ms) {
    this.pending.push({ seq, direction, ms });
    if (this.position) this.position = this.advance(this.position, direction, ms);
  }

  // How much of an input the server has not used up.
  left(input) {
    return input.seq === this.server?.move_seq ? Math.min(this.server.move_left_ms, input.ms) : input.ms;
  }

  // How much of the inputs up to `seq` the server has yet to run.
  leftMs(seq = Infinity) {
    return this.pending.reduce((sum, input) => sum + (input.seq <= seq ? this.left(input) : 0), 0);
  }

  // Takes `Frame.self`. Returns whether the character was teleported or began a dash.
  reconcile(self) {
    const jumped = this.server === undefined || this.server.discontinuity !== self.discontinuity;
    const isNewDash = dashLeftMs(self) > dashLeftMs(this.server);
    const before = this.position;
    this.server = self;
    this.pending = this.pending.filter((input) => input.seq >= self.move_seq);
    const steps = this.#dashSteps();
    const from = jumped ? this.#replay(steps[0]) : this.#inDash(before);
    this.position = this.#replay(steps.at(-1));
    const isWrong = !jumped && distance(before, this.position) > TOLERANCE_M;
    if (isWrong) this.corrections++;
    if (jumped || isWrong || isNewDash) this.#showDash(steps, from);
    if (jumped) this.error = [0, 0];
    else this.glide(from, this.#inDash(this.position));
    return jumped || isNewDash;
  }

  // Smooths a step of the shown position.
  glide(from, to) {
    const error = minus(this.error, minus(to, from));
    this.error = Math.hypot(...error) > GLIDE_MAX_M ? [0, 0] : error;
  }

  // The server's position now, and after each remaining step of its dash.
  #dashSteps() {
    const { x, z, gait } = this.server;
    const { ground, obstacles } = this.walls;
    const round = roundingOn(ground);
    const steps = [[x, z]];
    for (let left = dashLeftMs(this.server); left > 0; left -= DASH_STEP_MS) {
      const way = [gait.dash_x, gait.dash_z].map((speed) => round(round(speed * Math.min(left, DASH_STEP_MS)) / 1000));
      steps.push(walkAmong(ground, obstacles, steps.at(-1), way));
    }
    return steps;
  }

  #showDash(steps, from) {
    const places = steps.map((step) => this.#replay(step));
    // The server has usually run the first step already.
    if (steps.length > 1 && distance(places[0], from) > TOLERANCE_M) places.unshift(from);
    this.#dash = places.map((place) => minus(place, this.position));
    this.#dashedMs = 0;
  }

  #inDash(at) {
    if (!this.isDashing) return at;
    const steps = this.#dashedMs / DASH_STEP_MS;
    const [a, b] = this.#dash.slice(Math.floor(steps));
    return at.map((part, axis) => part + a[axis] + (b[axis] - a[axis]) * (steps % 1));
  }

  #replay(from) {
    return this.pending.reduce((at, input) => this.advance(at, input.direction, this.left(input)), from);
  }

  /**
   * How fast to walk, as a share of full speed.
   *
   * @param {number} ackMs time from an input to its acknowledgement
   */
  pace(ackMs, appliedSeq = Infinity) {
    return this.leftMs() > ackMs + STALL_MS || this.leftMs(appliedSeq) > WAITING_MAX_MS ? CATCHING_UP : 1;
  }

  // The session starts anew: inputs below `nextSeq` are gone, and the server's next word is taken as it is.
  restart(nextSeq) {
    this.pending = this.pending.filter((input) => input.seq >= nextSeq);
    this.server = undefined;
  }

  // Where to draw the character `ms` after the last input, while it walks in `direction`.
  shown(direction, ms) {
    if (!this.position) return undefined;
    const at = direction[0] === 0 && direction[1] === 0 ? this.position : this.advance(this.position, direction, ms);
    return this.#inDash([at[0] + this.error[0], at[1] + this.error[1]]);
  }

  // Lets the error fade and a dash continue by the time between two pictures.
  fade(ms, timeRate = 100) {
    this.#dashedMs += (ms * timeRate) / 100;
    const left = Math.exp((-3 * ms) / GLIDE_MS);
    this.error = [this.error[0] * left, this.error[1] * left];
  }
}
