// What the client knows of others: applies frames, and says where everyone is at a moment a little in the past.
//
// Positions are kept in quanta of 1/64 m, as they travel: deltas are exact. A frame is applied in the order that the
// protocol names (full, leaves, enters, motion, looks), and costs nothing for entities that it does not name. Motion
// that cannot be read throws: the caller closes the socket and resumes.
//
// Regions count their ticks for themselves: all that is drawn goes by `server_ms`, which does not go back from one to
// the next.

import { Clock } from './clock.js';

const QUANTA_PER_M = 64;
const GAP_MS = 250;
const HISTORY_MS = 1500;
// A move that is both longer and faster than this is a teleport. Mounts and dashes reach 50 m/s.
const JUMP_M = 2;
const JUMP_M_PER_S = 52;
// The server can run five ticks of late moves at once. One more is a margin.
const BURST_TICKS = 6;
// No honest server sends more; beyond it the alias would not be a byte.
const RECORD_BYTES = [4, 5, 8, 10];

export const metres = (quanta) => quanta / QUANTA_PER_M;

export class World {
  // The ids of the entities that have entered, left or changed their look since `takeTouched`.
  #touched = new Set();
  // Entities from before the last full frame that the server may yet send again.
  #unconfirmed = new Set();

  constructor(onEvent = () => {}) {
    // All entities in view. Still ones have no alias.
    this.byId = new Map();
    this.byAlias = new Map();
    this.clock = new Clock();
    this.onEvent = onEvent;
    this.region = undefined;
    this.tick = 0;
    this.serverMs = 0;
    this.frames = 0;
    this.skipped = 0;
  }

  // Takes a frame that arrived at `now`, on the client's clock.
  apply(frame, now) {
    const before = this.serverMs;
    // The first frame of another region says nothing about how many were left out.
    if (this.region === frame.region && !frame.full && frame.tick > this.tick + 1)
      this.skipped += frame.tick - this.tick - 1;
    this.region = frame.region;
    this.tick = frame.tick;
    this.serverMs = Math.max(this.serverMs, frame.server_ms);
    this.frames++;
    this.clock.hear(frame.server_ms, now, frame.time_rate);
    // Nobody who moves now did so before the frame before this one: that is where the way from there begins.
    const from = this.serverMs - before > GAP_MS ? this.serverMs - 50 : before;

    this.#enterAndLeave(frame, from, now);
    motions(frame.motion, (alias, update) => {
      const entity = this.byAlias.get(alias);
      if (entity !== undefined) this.#move(entity, from, update);
    });
    for (const look of frame.looks) {
      const entity = this.byAlias.get(look.alias);
      if (entity === undefined) continue;
      entity.look = look.look;
      this.#touched.add(entity.entity);
    }
    for (const event of frame.area_events) this.onEvent(event);
  }

  clear() {
    for (const id of this.byId.keys()) this.#touched.add(id);
    for (const collection of [this.byId, this.byAlias, this.#unconfirmed]) collection.clear();
  }

  takeTouched() {
    const touched = [...this.#touched];
    this.#touched.clear();
    return touched;
  }

  // An entity that leaves and enters in one frame has only started or stopped moving, and keeps its history.
  #enterAndLeave(frame, from, now) {
    const gone = new Set(frame.still_leaves);
    if (frame.full) this.#unconfirmed = new Set(this.byId.keys());
    for (const alias of frame.full ? [...this.byAlias.keys()] : frame.leaves) {
      if (this.byAlias.has(alias)) gone.add(this.byAlias.get(alias).entity);
      this.byAlias.delete(alias);
    }
    const take = (enter) => {
      gone.delete(enter.entity);
      this.#unconfirmed.delete(enter.entity);
      return this.#enter(enter, from, now);
    };
    for (const enter of frame.enters) this.byAlias.set(enter.alias, take(enter));
    for (const enter of frame.still) take(enter);
    if (!frame.still_pending) {
      for (const id of this.#unconfirmed) gone.add(id);
      this.#unconfirmed.clear();
    }
    for (const id of gone) {
      this.byId.delete(id);
      this.#touched.add(id);
    }
  }

  #enter({ entity: id, kind, name, look, x, y, z, yaw }, from, now) {
    const told = { entity: id, kind, name, look, x, y, z, yaw: yaw & 255 };
    const known = this.byId.get(id);
    this.#touched.add(id);
    if (known) {
      this.#move(known, from, (entity) => Object.assign(entity, told));
      return known;
    }
    const entity = { ...told, enteredAt: now, history: [{ t: this.serverMs, x, y, z, yaw: told.yaw }] };
    this.byId.set(id, entity);
    return entity;
  }

  #move(entity, from, update) {
    const last = entity.history[entity.history.length - 1];
    if (last.t < from) entity.history.push({ ...last, t: from });
    update(entity);
    entity.history.push({ t: this.serverMs, x: entity.x, y: entity.y, z: entity.z, yaw: entity.yaw });
    while (entity.history.length > 2 && entity.history[1].t < this.serverMs - HISTORY_MS) entity.history.shift();
  }

  // Where one value of `byId` is drawn at `now`, in metres.
  place(entity, now) {
    return between(entity.history, this.clock.drawn(now));
  }

  // Its velocity then in metres per second, and the known positions that it is between.
  motion(entity, now) {
    const [a, b = a] = around(entity.history, this.clock.drawn(now));
    const ends = [a, b].map(({ x, y, z }) => [x, y, z].map(metres));
    return { ends, velocity: ends[1].map((part, axis) => (1000 * (part - ends[0][axis])) / (b.t - a.t || 1)) };
  }

  // Everyone with an alias at the moment that is drawn at `now`, with positions in metres.
  at(now) {
    const t = this.clock.drawn(now);
    const out = [];
    for (const [alias, entity] of this.byAlias) out.push({ alias, entity, ...between(entity.history, t) });
    return out;
  }
}

// The two known positions that an entity moved between at time `t`, or the one at which it stood.
function around(history, t) {
  let i = history.length - 1;
  while (i > 0 && history[i].t > t) i--;
  const a = history[i];
  const b = history[i + 1];
  const stands = b === undefined || t <= a.t || (isJump(a, b) && !isBurst(history, i));
  return stands ? [a] : [a, b];
}

function between(history, t) {
  const [a, b] = around(history, t);
  if (!b) return { x: metres(a.x), y: metres(a.y), z: metres(a.z), yaw: a.yaw };
  const share = (t - a.t) / (b.t - a.t);
  const turn = ((b.yaw - a.yaw + 384) % 256) - 128;
  return {
    x: metres(a.x + (b.x - a.x) * share),
    y: metres(a.y + (b.y - a.y) * share),
    z: metres(a.z + (b.z - a.z) * share),
    yaw: (a.yaw + turn * share + 256) % 256,
  };
}

// A fall is as fast as a dash, and both can happen at once.
const distance = (a, b) => metres(Math.max(Math.hypot(b.x - a.x, b.z - a.z), Math.abs(b.y - a.y)));

function isJump(a, b) {
  return distance(a, b) > Math.max(JUMP_M, (JUMP_M_PER_S * (b.t - a.t)) / 1000);
}

// Whether the step after `history[i]` fits the entity's recent speed. A burst often follows a short rest.
function isBurst(history, i) {
  return [i, i - 1].some((end) => {
    const [a, b] = [history[end - 1], history[end]];
    const isRecent = a !== undefined && history[i].t - b.t <= GAP_MS;
    return isRecent && !isJump(a, b) && distance(history[i], history[i + 1]) <= BURST_TICKS * distance(a, b);
  });
}

// Reads `Frame.motion`. Gives each record as an alias and a function that changes an entity `{ x, y, z, yaw }` in
// quanta.
export function motions(bytes, each) {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const i24 = (at) => view.getUint8(at) | (view.getUint8(at + 1) << 8) | (view.getInt8(at + 2) << 16);
  let pos = 0;
  while (pos < bytes.length) {
    const kind = bytes[pos];
    const size = RECORD_BYTES[kind];
    const end = pos + 2 + size * bytes[pos + 1];
    if (size === undefined || !(end <= bytes.length))
      throw new Error(`motion run of kind ${kind} at byte ${pos} cannot be read`);
    for (pos += 2; pos < end; pos += size) {
      const at = pos;
      each(bytes[at], (entity) => {
        switch (kind) {
          case 0:
            entity.x += view.getInt8(at + 1);
            entity.z += view.getInt8(at + 2);
            break;
          case 1:
            entity.x += view.getInt8(at + 1);
            entity.y += view.getInt8(at + 2);
            entity.z += view.getInt8(at + 3);
            break;
          case 2:
            entity.x = i24(at + 1);
            entity.z = i24(at + 4);
            break;
          default:
            entity.x = i24(at + 1);
            entity.y = view.getInt16(at + 4, true);
            entity.z = i24(at + 6);
        }
        entity.yaw = bytes[at + size - 1];
      });
    }
  }
}
