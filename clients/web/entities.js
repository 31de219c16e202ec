// @ts-check
// The entities in view, as objects that keep their identity from frame to frame.

import { metres } from './world.js';

/** @import { World } from './world.js' */
/** @typedef {() => import('./level-prediction.js').LevelPrediction|undefined} InLevel */

/** @param {number} yaw - in 256ths of a turn */
export const radians = (yaw) => (yaw / 256) * 2 * Math.PI;

export class Entity {
  #world;
  #record;
  #inLevel;
  /** @type {Record<string, any>} */
  components = {};

  /**
   * @param {World} world
   * @param {any} record - a value of `World.byId`
   * @param {InLevel} inLevel
   */
  constructor(world, record, inLevel) {
    this.#inLevel = inLevel;
    this.#world = world;
    this.#record = record;
    this.id = BigInt(record.entity);
    /** @type {number} */
    this.kind = record.kind;
    /** @type {string} */
    this.name = record.name;
    /** @type {Uint8Array} */
    this.look = record.look;
  }

  get position() {
    const { x, z } = this.#world.place(this.#record, performance.now());
    return { x, y: z };
  }

  get serverPosition() {
    return { x: metres(this.#record.x), y: metres(this.#record.z) };
  }

  get position3d() {
    const { x, y, z } = this.#world.place(this.#record, performance.now());
    return { x, y, z };
  }

  get serverPosition3d() {
    return { x: metres(this.#record.x), y: metres(this.#record.y), z: metres(this.#record.z) };
  }

  get facing() {
    return radians(this.#world.place(this.#record, performance.now()).yaw);
  }

  get speed() {
    const [x, , z] = this.#world.motion(this.#record, performance.now()).velocity;
    return Math.hypot(x, this.#inLevel()?.level?.isSideView ? 0 : z);
  }

  get verticalSpeed() {
    const [, y, z] = this.#world.motion(this.#record, performance.now()).velocity;
    return this.#inLevel()?.level?.isSideView ? 0 - z : y;
  }

  get isAirborne() {
    return this.#world.motion(this.#record, performance.now()).ends.some((at) => this.#inLevel()?.isAirborneAt(at));
  }

  /**
   * Brings `entities` up to date with the world, and returns the differences.
   * @param {Map<bigint, Entity>} entities
   * @param {World} world
   * @param {InLevel} inLevel
   */
  static update(entities, world, inLevel) {
    const [left, entered, changed] = /** @type {Entity[][]} */ ([[], [], []]);
    for (const id of world.takeTouched()) {
      const [record, known] = [world.byId.get(id), entities.get(BigInt(id))];
      if (record && known) {
        if (!sameBytes(known.look, record.look)) changed.push(known);
        known.#record = record;
        known.look = record.look;
      } else if (record) {
        const entity = new Entity(world, record, inLevel);
        entities.set(entity.id, entity);
        entered.push(entity);
      } else if (known) {
        entities.delete(known.id);
        left.push(known);
      }
    }
    return { left, entered, changed };
  }
}

/**
 * @param {Uint8Array|undefined} a
 * @param {Uint8Array|undefined} b
 */
export const sameBytes = (a, b) => a === b || (!!a && !!b && a.length === b.length && a.every((x, i) => x === b[i]));
