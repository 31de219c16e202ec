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
   * @param {any} record - a value of `World.byAlias`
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
    const left = new Set(entities.values());
    const [entered, changed] = [/** @type {Entity[]} */ ([]), /** @type {Entity[]} */ ([])];
    for (const record of world.byAlias.values()) {
      let entity = entities.get(BigInt(record.entity));
      if (entity) {
        left.delete(entity);
        if (!sameBytes(entity.look, record.look)) changed.push(entity);
        // A full frame replaces every record.
        entity.#record = record;
        entity.look = record.look;
      } else {
        entity = new Entity(world, record, inLevel);
        entities.set(entity.id, entity);
        entered.push(entity);
      }
    }
    for (const entity of left) entities.delete(entity.id);
    return { left, entered, changed };
  }
}

/**
 * @param {Uint8Array|undefined} a
 * @param {Uint8Array|undefined} b
 */
export const sameBytes = (a, b) => a === b || (!!a && !!b && a.length === b.length && a.every((x, i) => x === b[i]));
