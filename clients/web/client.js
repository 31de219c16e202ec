// @ts-check
// The high-level client: ties the session, the entities in view, movement and the game's schema together.
// `index.d.ts` documents its members. Generated classes extend it, so the generator must know every public name.

import { AccountError } from './accounts.js';
import { Calls, deadline } from './calls.js';
import { ChunkStore } from './chunks.js';
import { Code, CodecError } from './codec.js';
import { Entity, radians, sameBytes } from './entities.js';
import { RefusedError, SessionError } from './errors.js';
import { NO_WALLS, OpenGround, TileGround, groundFrom, groundFromWalls, widthOf } from './ground.js';
import { Levels } from './levels.js';
import { MapLayers } from './map-layers.js';
import { Codec, findSubclasses, plainCode, splitComponents, wouldMisread } from './schema.js';
import { Session } from './session.js';
import { developmentToken, fetchPage, reachable } from './sign-in.js';
import { ARRIVED_M } from './trip.js';
import { INPUT_MS, Walker } from './walker.js';
import { World, metres } from './world.js';

/** @import { ClientOptions, GameEvent, Instance, Listeners, Schema, State, Vec2, Vec3, Walls } from './index.js' */
/** @import { client_Walls } from './codec.js' */

/** The event that carries changes of the player's own components. */
const OWN_COMPONENTS = 1_000_000;
/** How long `enter` waits for that event. It never comes if the server lacks all components of the client's schema. */
const OWN_WITHIN_FRAMES = 40;
/** The event that carries a game master's notice, in UTF-8. */
const NOTICE = 1_000_002;
/** A node may be unable to serve a level for a while, during a restart or an upgrade. */
const LEVEL_RETRY_MS = 10_000;

export class Client {
  #options;
  /** @type {Codec|undefined} */
  #codec;
  /** @type {ReturnType<typeof findSubclasses>} */
  #subclasses = new Map();
  /** @type {Map<string, Set<Function>>} */
  #listeners = new Map();
  /** @type {Session|undefined} */
  #session;
  /** @type {Calls|undefined} */
  #calls;
  #world = new World();
  #chunks = new ChunkStore();
  #layers = new MapLayers(this.#chunks, () => this.schema, this.#decode.bind(this));
  #walker;
  #worldGround;
  /** @type {client_Walls|undefined} the walls that the server sent for the map of `#worldGround` */
  #worldWalls;
  /** @type {number|bigint|undefined} as of the last frame */
  #contentHash;
  /** @type {Instance|null} */
  #instance = null;
  /** @type {Walls|undefined} */
  #instanceWalls;
  /** @type {client_Walls|undefined} what the current walls are, or are being, unpacked from */
  #packedWalls;
  #levels;
  /** @type {{ walls: client_Walls, attempts: number, dueAt: number }|undefined} a level that is not loaded yet */
  #wantedLevel;
  #wasAirborne = false;
  /** @type {Map<bigint, Entity>} */
  #entities = new Map();
  /** @type {Map<number, Uint8Array>|undefined} */
  #ownBytes;
  #isOutdated = false;
  /** @type {Record<string, any>} */
  #own = {};
  /** @type {bigint|undefined} */
  #id;
  /** @type {{ resolve: () => void, reject: (error: Error) => void, frames: number }|undefined} */
  #entering;
  /** @type {ReturnType<typeof deadline>} */
  #giveUp;
  /** @type {ReturnType<typeof setInterval>|undefined} */
  #steps;
  /** Why the last connection attempt failed. */
  #trouble = '';
  #bytesReceived = 0;

  /** @param {ClientOptions & { schema?: Schema|undefined }} options */
  constructor(options) {
    if (!options?.name || !(options.url || options.signIn)) {
      throw new TypeError('a client needs the option name, and either url or signIn');
    }
    this.#options = options;
    this.#levels = new Levels(options);
    this.#worldGround = options.ground ?? NO_WALLS;
    this.#walker = new Walker(this.#worldGround);
    this.#walker.prediction.chunks = this.#chunks;
    this.schema = options.schema;
  }

  get schema() {
    return this.#codec?.schema;
  }

  set schema(schema) {
    this.#codec = schema && new Codec(schema);
    this.#subclasses = schema ? findSubclasses(schema) : new Map();
    for (const entity of this.#entities.values()) this.#decodeLook(entity);
    this.#own = this.#decodeComponents(this.#ownBytes ?? new Map());
  }

  get state() {
    return /** @type {State} */ (this.#session?.state ?? 'idle');
  }

  get id() {
    return this.#id;
  }

  get position() {
    return this.#walker.position;
  }

  /** @returns {Vec2} */
  get serverPosition() {
    const { server } = this.#walker.prediction;
    return server ? { x: server.x, y: server.z } : this.position;
  }

  get position3d() {
    return this.#walker.position3d;
  }

  /** @returns {Vec3} */
  get serverPosition3d() {
    const { x, y, z } = this.#walker.prediction.server ?? this.position3d;
    return { x, y, z };
  }

  get isInLevel() {
    return Boolean(this.#walker.inLevel);
  }

  get currentLevel() {
    return this.#walker.inLevel?.level;
  }

  get isAirborne() {
    return this.#walker.inLevel?.isAirborne ?? false;
  }

  get facing() {
    return radians(this.#walker.yaw);
  }

  get destination() {
    return this.#walker.trip?.target;
  }

  get own() {
    return this.#own;
  }

  get entities() {
    return this.#entities;
  }

  // A generated class has the routes `instance.*` under the name `instance`.
  get currentInstance() {
    return this.#instance;
  }

  get instanceWalls() {
    return this.#instanceWalls;
  }

  get nearbyObstacles() {
    return this.#walker.prediction.obstacles;
  }

  get mapLayers() {
    return this.#layers;
  }

  get isDashing() {
    return this.#walker.prediction.isDashing;
  }

  get statistics() {
    const [session, world, { prediction }] = [this.#session, this.#world, this.#walker];
    return {
      rttMs: session?.rttMs,
      ackMs: session?.ackMs,
      stalledMs: session?.standsStillMs ?? 0,
      timeRate: world.clock.rate,
      interpolationMs: world.clock.delayMs,
      region: world.region ?? 0,
      tick: world.tick,
      frames: world.frames,
      skippedFrames: world.skipped,
      bytesReceived: this.#bytesReceived,
      resumes: session?.resumes ?? 0,
      handovers: session?.handovers ?? 0,
      corrections: prediction.corrections,
      nextSeq: session?.nextSeq ?? 1,
      appliedSeq: session?.appliedSeq ?? 0,
      moveSeq: prediction.server?.move_seq ?? 0,
      unacknowledged: session?.unacked.length ?? 0,
    };
  }

  /** @returns {Promise<void>} */
  async enter() {
    if (this.#calls) throw new SessionError(Code.WrongState, 'this client is already in a session');
    if (typeof WebSocket === 'undefined') throw new TypeError('WebSocket is not available: use Node.js 26 or newer');
    /** @type {Session} */
    const session = new Session({
      signIn: () => this.#signIn(session),
      clientName: 'marchland-web/1',
      reachable: (edge) => reachable(edge, this.#options.url ?? session.urls[0]),
      on: {
        state: this.#onState.bind(this),
        welcome: this.#onWelcome.bind(this),
        frame: this.#onFrame.bind(this),
        reply: this.#onReply.bind(this),
      },
      environment: { open: this.#open.bind(this) },
    });
    this.#session = session;
    this.#calls = new Calls(session, this.#options.callTimeoutMs ?? 30_000);
    this.#steps = setInterval(() => {
      this.#walker.step(session, this.#world.clock.rate);
      this.#checkLanded();
    }, INPUT_MS);
    this.#trouble = 'the server did not answer';
    await /** @type {Promise<void>} */ (new Promise((resolve, reject) => {
      this.#entering = { resolve, reject, frames: 0 };
      this.#giveUpLater();
      session.start();
    }));
  }

  leave() {
    if (this.#calls) this.#session?.goodbye();
  }

  reconnect() {
    if (this.#session?.socket) this.#session.lose(this.#session.socket, 'the connection was dropped');
  }

  /** @param {Vec2|Vec3} direction */
  walk(direction) {
    this.#walker.walk(this.#onGround(direction));
  }

  /** @param {Vec2|Vec3} target */
  async walkTo(target, withinM = ARRIVED_M) {
    return this.#calls ? this.#walker.walkTo(this.#onGround(target), withinM) : false;
  }

  /** @type {(vector: Vec2|Vec3) => Vec2} TypeScript accepts a `Vec3` as a `Vec2`, but its `y` is a height. */
  #onGround(vector) {
    return this.isInLevel && 'z' in vector ? { x: vector.x, y: vector.z } : vector;
  }

  startJump() {
    this.#walker.jump();
  }

  releaseJump() {
    this.#walker.releaseJump();
  }

  dropDown() {
    this.#walker.jump(true);
  }

  /**
   * @param {string} name
   * @param {unknown} [request]
   */
  async call(name, request) {
    const codec = this.#codec;
    const route = codec?.schema.routes.find((one) => one.name === name);
    if (!codec || !route) throw new RefusedError(Code.UnknownAction, `the client's schema has no route ${name}`);
    const body = Uint8Array.from([...(route.shape ?? []), ...codec.encode(route.request, request)]);
    return codec.decode(route.reply, await this.act(route.code, body));
  }

  /**
   * @param {string} name
   * @param {unknown} [request]
   */
  notify(name, request) {
    this.call(name, request).catch((error) => this.#emit('error', error));
  }

  /**
   * @param {number} code
   * @param {Uint8Array} body
   */
  async act(code, body = new Uint8Array()) {
    if (!this.#calls) throw new RefusedError(Code.Unavailable, 'the client is not in a session: call enter() first');
    return this.#calls.add(code, body);
  }

  /**
   * @template {keyof Listeners} K
   * @param {K} what
   * @param {Listeners[K]} listener
   */
  on(what, listener) {
    return this.#listen(what, listener);
  }

  /**
   * @param {string} name
   * @param {(event: any, at: Vec2|undefined, at3d: Vec3|undefined) => void} listener
   */
  onEvent(name, listener) {
    return this.#listen(`event ${name}`, listener);
  }

  /**
   * @param {string} name
   * @param {(value: any) => void} listener
   */
  onOwn(name, listener) {
    return this.#listen(`own ${name}`, listener);
  }

  /**
   * @param {string} layer
   * @param {(cell: Vec2, value: any) => void} listener
   */
  onCell(layer, listener) {
    return this.#listen(`cell ${layer}`, (/** @type {Vec2} */ cell) => listener(cell, this.#layers.get(layer, cell)));
  }

  /**
   * @param {string} key
   * @param {Function} listener
   */
  #listen(key, listener) {
    const listeners = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, listeners.add(listener));
    return () => void listeners.delete(listener);
  }

  /**
   * @param {string} key
   * @param {unknown[]} values
   */
  #emit(key, ...values) {
    for (const listener of [...(this.#listeners.get(key) ?? [])]) {
      try {
        listener(...values);
      } catch (error) {
        // Thrown here, it would look like a malformed frame to the session.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }

  /** @param {Session} session */
  async #signIn(session) {
    const { name, url, signIn, ground } = this.#options;
    try {
      const { token, edges } = await (signIn ? signIn() : developmentToken(String(url), name));
      if (!token || !edges?.length) throw new Error('signIn must return a token and at least one edge');
      if (url && !ground && this.#entering) {
        const map = await fetchPage(url, 'map.json');
        // A game may serve a map in a format of its own.
        const isFlat = (map.open || map.solid) && !map.level_id && !this.isInLevel;
        if (isFlat) this.#walker.prediction.ground = this.#worldGround = groundFrom(map);
        if (isFlat) this.#worldWalls = undefined;
      }
      return { urls: url ? edges.map((edge) => reachable(edge, url)) : edges, token, characterName: name };
    } catch (error) {
      if (session.state === 'stopped') return {};
      // The session retries later sign-ins. A failure of the first one is most likely a wrong address.
      // No retry brings back a login that has ended.
      if (error instanceof AccountError && error.code === 'bad_token') session.stop(error.message, Code.BadToken);
      else if (!this.#entering) throw error;
      else session.stop(`cannot sign in: ${/** @type {Error} */ (error).message}`, Code.Unavailable);
      return {};
    }
  }

  /** @param {string} url */
  #open(url) {
    const socket = new WebSocket(url, 'marchland.v1');
    socket.addEventListener('message', ({ data }) => (this.#bytesReceived += data.byteLength));
    return socket;
  }

  #giveUpLater() {
    const { enterTimeoutMs = 15_000, reconnectTimeoutMs = 120_000 } = this.#options;
    const ms = this.#entering ? enterTimeoutMs : reconnectTimeoutMs;
    clearTimeout(this.#giveUp);
    this.#giveUp = deadline(ms, () => {
      this.#session?.stop(`no connection to the world within ${ms} ms: ${this.#trouble}`, Code.Unavailable);
    });
  }

  #stopGivingUp() {
    clearTimeout(this.#giveUp);
    this.#giveUp = undefined;
  }

  /**
   * @param {State} state
   * @param {number} code
   */
  #onState(state, detail = '', code = Code.Goodbye, cause = 0) {
    if (state === 'waiting') this.#trouble = detail;
    const isQueued = state === 'joining' && detail !== '';
    if (isQueued || (state === 'waiting' && this.#giveUp === undefined)) this.#giveUpLater();
    // `#onWelcome` reports this state.
    if (state === 'playing') return;
    if (state !== 'stopped') return this.#emit('state', state, detail);

    const error = new SessionError(code, detail, cause);
    this.#stopGivingUp();
    clearInterval(this.#steps);
    this.#calls?.end(`the session ended: ${detail}`);
    this.#entering?.reject(error);
    this.#calls = this.#entering = this.#ownBytes = undefined;
    this.#isOutdated = false;
    this.#own = {};
    this.#walker.walk({ x: 0, y: 0 });
    this.#walker.prediction.obstacles = [];
    const world = this.#world;
    this.#world = new World();
    world.clear();
    this.#updateEntities(world);
    this.#chunks.clear();
    this.#announceCells();
    if (this.#instance) {
      this.#changeMap(null);
      this.#emit('instance', null);
    }
    this.#emit('state', state, detail);
    this.#emit('end', error);
  }

  /**
   * @param {import('./codec.js').client_Welcome} welcome
   * @param {boolean} resumed
   */
  #onWelcome(welcome, resumed) {
    const { prediction } = this.#walker;
    this.#id = BigInt(welcome.self_entity);
    this.#worldWalls ??= this.#session?.walls;
    prediction.speed = welcome.max_speed;
    prediction.restart(resumed ? welcome.next_seq : Infinity);
    if (!resumed) this.#calls?.restart();
    if (!resumed) this.#chunks.clear();
    if (!this.#entering) this.#stopGivingUp();
    // The session resends its unacknowledged inputs after this callback. A listener's calls must follow those.
    queueMicrotask(() => {
      if (this.state !== 'playing') return;
      this.#emit('state', 'playing', '');
      this.#emit('welcome', welcome.world, resumed, BigInt(welcome.character_id));
    });
  }

  /** @param {import('./codec.js').client_Frame} frame */
  #onFrame(frame) {
    const { instance, walls } = /** @type {Session} */ (this.#session);
    const levelBefore = this.currentLevel;
    const isOtherMap = instance !== this.#instance;
    if (isOtherMap) this.#changeMap(instance);
    // A listener may have ended the session.
    if (!this.#calls) return;
    if (!instance && walls && this.#isWorldGroundOutdated(walls)) {
      this.#worldGround = NO_WALLS;
      this.#packedWalls = undefined;
    }
    const needsWalls = instance || this.#worldGround === NO_WALLS || walls?.level_id;
    if (needsWalls && walls && walls !== this.#packedWalls) this.#unpack(walls);
    if (this.#wantedLevel) this.#loadLevel();
    this.#chunks.apply(frame.layers, frame.full);
    this.#world.apply(frame, performance.now());
    this.#walker.apply(frame);
    this.#updateEntities();
    if (isOtherMap && this.#calls) this.#emit('instance', instance);
    if (levelBefore && !this.currentLevel) this.#emit('level', undefined);
    this.#announceCells();
    this.#checkLanded();
    for (const { kind, body, x, y, z } of frame.area_events) {
      this.#onEvent(kind, body, { x: metres(x), y: metres(y), z: metres(z) });
    }
    for (const { code, body } of frame.pushes) this.#onEvent(code, body, undefined);
    this.#calls?.flush();
    this.#checkEntered();
    if (frame.resync) this.#emit('resync');
    const hashBefore = this.#contentHash;
    this.#contentHash = walls?.content_hash ?? hashBefore;
    if (hashBefore !== undefined && hashBefore !== this.#contentHash) this.#emit('content');
    this.#emit('frame');
  }

  /** @param {client_Walls} walls - the world's latest */
  #isWorldGroundOutdated(walls) {
    // The server's tiles cannot replace a game's own collision rule.
    if (!(this.#worldGround instanceof TileGround || this.#worldGround instanceof OpenGround)) return false;
    const known = this.#worldWalls;
    if (known && widthOf(known) > 0) return walls.content_hash !== known.content_hash;
    // The map came from a node in the middle of an upgrade, or it is too large for `Walls`.
    return widthOf(walls) > 0;
  }

  /** @param {Instance|null} instance */
  #changeMap(instance) {
    this.#instance = instance;
    this.#instanceWalls = this.#packedWalls = this.#wantedLevel = undefined;
    this.#wasAirborne = false;
    this.#walker.changeMap();
    this.#walker.useGround(instance ? NO_WALLS : this.#worldGround);
    // Even an entity that comes along leaves the view, so that nothing is drawn between two maps.
    this.#world.clear();
    this.#updateEntities();
  }

  /** @param {client_Walls} packed */
  async #unpack(packed) {
    const [before, instance] = [this.#packedWalls, this.#instance];
    // A resume repeats the walls, or comes through an edge that cannot describe them.
    const isKnown = before && (widthOf(before) > 0 || before.level_id) && before.content_hash === packed.content_hash;
    if (isKnown) return;
    this.#packedWalls = packed;
    this.#wantedLevel = undefined;
    // A level that an edge cannot describe during an upgrade is most likely still a level.
    if (packed.level_id || (this.isInLevel && widthOf(packed) === 0)) return this.#enterLevel(packed);
    if (this.isInLevel) this.#walker.useGround(NO_WALLS);
    const walls = widthOf(packed) === 0 ? undefined : await groundFromWalls(packed).catch((error) => {
      this.#emit('error', new CodecError(`the server's walls cannot be read: ${error.message}`));
      return undefined;
    });
    if (packed !== this.#packedWalls || instance !== this.#instance) return;
    if (!instance) {
      this.#worldWalls = packed;
      this.#worldGround = walls ?? NO_WALLS;
      this.#walker.useGround(this.#worldGround);
      if (walls) this.#emit('worldWalls', walls);
      return;
    }
    if (walls === this.#instanceWalls) return;
    this.#instanceWalls = walls;
    this.#walker.useGround(walls ?? NO_WALLS);
    this.#emit('walls', walls);
  }

  /** @param {client_Walls} walls */
  #enterLevel(walls) {
    if (walls.level_id === this.currentLevel?.id) return;
    if (!this.#instance) this.#worldGround = NO_WALLS;
    if (walls.level_id) this.#wantedLevel = { walls, attempts: 0, dueAt: 0 };
    this.#instanceWalls = undefined;
    this.#walker.useLevel(undefined);
  }

  async #loadLevel() {
    const wanted = this.#wantedLevel;
    if (!wanted || performance.now() < wanted.dueAt) return;
    wanted.dueAt = Infinity;
    const { level, mismatch } = await this.#levels.find(wanted.walls);
    if (wanted !== this.#wantedLevel) return;
    if (this.#options.url) wanted.dueAt = performance.now() + LEVEL_RETRY_MS * 2 ** wanted.attempts;
    if (level) {
      this.#wantedLevel = undefined;
      this.#walker.useLevel(level);
      this.#emit('level', level);
    }
    if (wanted.attempts++ > 0 || !mismatch) return;
    if (!this.#listeners.get('levelMismatch')?.size) console.warn(`marchland: ${mismatch}`);
    this.#emit('levelMismatch', wanted.walls.level_id, mismatch);
  }

  #checkLanded() {
    const hasLanded = this.#wasAirborne && !this.isAirborne;
    this.#wasAirborne = this.isAirborne;
    if (hasLanded) this.#emit('landed');
  }

  /** @param {{ command_seq: number, code: number, body: Uint8Array }} reply */
  #onReply(reply) {
    if (!this.#calls) return;
    if (reply.command_seq !== 0) {
      if (!this.#calls.answer(reply)) this.#walker.dropped(reply.command_seq);
      if (reply.code === Code.Outdated) this.#emit('updateRequired');
    } else if (reply.code === OWN_COMPONENTS && this.#codec) {
      this.#updateOwn(reply.body);
    } else {
      this.#onEvent(reply.code, reply.body, undefined);
    }
  }

  #checkEntered() {
    if (!this.#entering || !this.#walker.prediction.server) return;
    // The server sends the player's components after a sign-in, unless the game has none that a client can see.
    const lacksOwn = !this.#ownBytes && this.schema?.components.some(({ type }) => type);
    if (lacksOwn && ++this.#entering.frames < OWN_WITHIN_FRAMES) return;
    this.#stopGivingUp();
    // The download has its own time limit.
    if (this.#wantedLevel?.attempts === 0) return;
    this.#entering.resolve();
    this.#entering = undefined;
  }

  /**
   * @param {number} code
   * @param {Uint8Array} body
   * @param {Vec3|undefined} at3d
   */
  #onEvent(code, body, at3d) {
    const at = at3d && { x: at3d.x, y: at3d.z };
    if (code === NOTICE && !at) return this.#emit('notice', new TextDecoder().decode(body));
    const known = this.schema?.events.find((event) => event.code === plainCode(code));
    const value = known && this.#decode(known, body);
    /** @type {GameEvent} */
    const event = { code, body, at, at3d, name: undefined, value };
    if (known && value !== undefined) Object.assign(event, { code: known.code, name: known.name });
    this.#emit('event', event);
    if (event.name) this.#emit(`event ${event.name}`, value, at, at3d);
  }

  #announceCells() {
    // A listener may end the session, which calls this again.
    for (let news; (news = this.#chunks.takeNews());) {
      if (news.what === 'cell') this.#emit(`cell ${news.layer}`, news.cell);
      else this.#emit(news.what, news.layer, news.cells);
    }
  }

  #updateEntities(world = this.#world) {
    const { left, entered, changed } = Entity.update(this.#entities, world, () => this.#walker.inLevel);
    for (const entity of [...entered, ...changed]) this.#decodeLook(entity);
    for (const entity of left) this.#emit('leave', entity);
    for (const entity of entered) this.#emit('enter', entity);
    for (const entity of changed) this.#emit('change', entity);
  }

  /** @param {Entity} entity */
  #decodeLook(entity) {
    try {
      entity.components = this.#codec ? this.#decodeComponents(splitComponents(entity.look).set) : {};
    } catch (error) {
      // Rules that implement the `Game` trait by hand choose their own format.
      if (!(error instanceof CodecError)) throw error;
      entity.components = {};
    }
  }

  /** @param {Uint8Array} body */
  #updateOwn(body) {
    const { reset, removed, set } = splitComponents(body);
    const before = this.#ownBytes;
    const after = new Map(reset ? [] : before);
    for (const code of removed) after.delete(code);
    for (const [code, bytes] of set) after.set(code, bytes);
    const own = this.#decodeComponents(after);
    [this.#ownBytes, this.#own] = [after, own];
    for (const component of this.schema?.components ?? []) {
      const { name } = component;
      const family = [component, ...(this.#subclasses.get(name) ?? [])];
      const hasChanged = family.some(({ code }) => !sameBytes(before?.get(code), after.get(code)));
      if (hasChanged) this.#emit(`own ${name}`, own[name]);
    }
    this.#emit('own', own);
    this.#checkEntered();
  }

  /** @param {Map<number, Uint8Array>} encoded */
  #decodeComponents(encoded) {
    const found = new Map((this.schema?.components ?? []).flatMap((component) => {
      const bytes = encoded.get(component.code);
      const value = bytes && this.#decode(component, bytes);
      return value === undefined ? [] : [[component.name, value]];
    }));
    const components = Object.fromEntries(found);
    for (const [base, subclasses] of this.#subclasses) {
      const standIn = subclasses.find(({ name }) => found.has(name));
      // It is not enumerable, so that a loop meets each of the entity's components once.
      if (standIn && !found.has(base)) Object.defineProperty(components, base, { value: found.get(standIn.name) });
    }
    return components;
  }

  /**
   * @param {{ type?: string, shape?: number }} described - an event or a component
   * @param {Uint8Array} bytes
   */
  #decode({ type, shape }, bytes) {
    if (!type) return undefined;
    if (wouldMisread(shape, bytes)) {
      const isFirst = !this.#isOutdated;
      this.#isOutdated = true;
      if (isFirst) this.#emit('updateRequired');
      return undefined;
    }
    try {
      return this.#codec?.decode(type, bytes);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#emit('error', new CodecError(`the server's ${type} does not match the schema: ${error.message}`));
      return undefined;
    }
  }
}
