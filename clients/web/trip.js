// @ts-check
// One call of `walkTo`: follows a path, and plans again when necessary. In a level, the path is a straight line.

import { CellGround } from './cell-ground.js';
import { GAP_M, distance, minus } from './ground.js';
import { LevelPrediction } from './level-prediction.js';
import { EXACT_M, STEP_M, findPath, isClear } from './path.js';

export const ARRIVED_M = 0.12;
/** A path is abandoned after this many moves that got no nearer to its next point. */
const STUCK_MOVES = 12;
/** How many points of the path a straight line may skip. */
const SHORTCUT_MAX = 32;

export class Trip {
  #withinM;
  /** @type {number[][]|undefined} */
  #path;
  #aim = [0, 0];
  #nearestM = Infinity;
  #stuckMoves = 0;
  /** The distance from the target at which the previous path ended. */
  #missedM = Infinity;
  /** @type {number|undefined} that of the chunks when the path was planned */
  #blocksRevision;

  /**
   * @param {import('./index.js').Vec2} target
   * @param {number} withinM
   * @param {(arrived: boolean) => void} end
   */
  constructor(target, withinM, end) {
    this.target = target;
    this.#withinM = Math.max(withinM, ARRIVED_M);
    this.end = end;
  }

  planAgain(missedM = Infinity) {
    this.#missedM = missedM;
    this.#path = undefined;
  }

  /**
   * The straight line that the next move follows, unless the character must stand.
   * @param {import('./prediction.js').Prediction} prediction
   */
  nextLeg(prediction) {
    const isInLevel = prediction instanceof LevelPrediction;
    const target = [this.target.x, this.target.y];
    const at = isInLevel && prediction.level?.isSideView ? [prediction.position[0], target[1]] : prediction.position;
    const leftM = distance(at, target);
    // Until the server has run every move, it could still refuse an action as out of reach.
    if (leftM <= this.#withinM && prediction.leftMs() === 0) this.end(true);
    if (leftM <= this.#withinM || prediction.currentSpeed === 0) return undefined;
    const { walls, chunks } = prediction;
    if (!this.#path) {
      this.#aim = at;
      this.#blocksRevision = chunks?.blocksRevision;
    }
    const path = (this.#path ??= isInLevel ? [target] : findPath(walls, at, target));
    while (distance(at, this.#aim) < EXACT_M && path.length > 0) {
      let skipped = Math.min(SHORTCUT_MAX, path.length - 1);
      while (skipped > 0 && !isClear(walls, at, path[skipped])) skipped = Math.floor(skipped * 0.75);
      this.#aim = path.splice(0, skipped + 1)[skipped];
      this.#nearestM = Infinity;
    }
    const legM = distance(at, this.#aim);
    this.#stuckMoves = legM < this.#nearestM - GAP_M ? 0 : this.#stuckMoves + 1;
    this.#nearestM = Math.min(this.#nearestM, legM);
    if (legM >= EXACT_M && this.#stuckMoves <= STUCK_MOVES) return minus(this.#aim, at);
    // Cells change too often for a new search each time, so they count only when the path has failed.
    if (this.#blocksRevision !== chunks?.blocksRevision) this.planAgain();
    // A search is bounded, so the next one may get further.
    else if (leftM < this.#missedM - STEP_M) this.planAgain(leftM);
    else if (!(walls.ground instanceof CellGround && walls.ground.awaitsChunks(at))) this.end(false);
    return undefined;
  }
}
