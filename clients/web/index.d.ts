// The public API of the npm package. `test/declarations.ts` checks it against the implementation.

/** A position or direction on the ground, in metres: `x` points east and `y` south. */
export interface Vec2 {
  x: number;
  y: number;
}

/** A position in metres: `x` points east, `y` up and `z` south. In a 3D level, a character's position is its feet. */
export interface Vec3 {
  x: number;
  y: number;
  z: number;
}

/** A map with gravity. */
export interface Level {
  /** Differs between any two versions of its file. */
  readonly id: string;
  /** In a side view, `position` is the centre of a body on the 2D map, and its `y` points down. */
  readonly isSideView: boolean;
  /** A character's size, in metres. */
  readonly radius: number;
  readonly height: number;
}

/** The types of one game. `marchland generate` writes them. */
export interface GameTypes {
  routes: { [name: string]: { request: unknown; reply: unknown } };
  events: { [name: string]: unknown };
  components: object;
  layers?: object;
}

/** The types of a client without generated code. */
export interface Untyped {
  routes: { [name: string]: { request: any; reply: any } };
  events: { [name: string]: any };
  components: { [name: string]: any };
  layers: { [name: string]: any };
}

export interface ClientOptions {
  /** The character's name. With a development token it is also the account's name. */
  name: string;
  /** A node's HTTP address, such as `http://127.0.0.1:7201`. It supplies a development token and the map. */
  url?: string;
  /** Gets a token: `accounts.credentials`, or your own. It is called again whenever the session cannot be resumed. */
  signIn?: () => Promise<{ token: string; edges: string[] }>;
  /**
   * Predicts collisions outside instances. The default is the map at `url`, or else the server's walls. After an
   * upgrade, the server's walls replace the default or a result of `groundFrom`, but not a rule of your own.
   */
  ground?: Ground;
  /**
   * The `.level` files of the 3D scenes that the game draws. Any other level comes from the server if it is at most
   * 128 KiB, or else from `url`. The constructor throws if one is not a level file.
   */
  levels?: readonly (Uint8Array | ArrayBuffer)[];
  /** Time for `enter`, not counting time in the server's sign-in queue. The default is 15,000. */
  enterTimeoutMs?: number;
  /** Time to restore a lost connection before the session ends. The default is 120,000. */
  reconnectTimeoutMs?: number;
  /** Time for a reply. The default is 30,000. */
  callTimeoutMs?: number;
}

/** `waiting` is the pause between two connection attempts. */
export type State = 'idle' | 'connecting' | 'joining' | 'playing' | 'waiting' | 'stopped';

/** A character or object in view. The same object is updated for as long as the entity stays in view. */
export interface Entity<Components = Untyped['components']> {
  readonly id: bigint;
  /** 1 for a character, otherwise the code of the first component that the entity was spawned with. */
  readonly kind: number;
  /** Empty for most objects. */
  readonly name: string;
  /** Where to draw it now: interpolated, `Statistics.interpolationMs` in the past. */
  readonly position: Vec2;
  /** Its position in the latest frame. */
  readonly serverPosition: Vec2;
  /** The same two with their height. */
  readonly position3d: Vec3;
  readonly serverPosition3d: Vec3;
  /** Along the ground, in metres per second, as drawn. */
  readonly speed: number;
  /** Upward, also in a side view. */
  readonly verticalSpeed: number;
  /** Whether it is drawn above the floor. It is false outside levels, and until the level's file is loaded. */
  readonly isAirborne: boolean;
  /** In radians: 0 is east, and a quarter turn is south. */
  readonly facing: number;
  /** The components that everyone sees. */
  readonly components: Readonly<Components>;
  /** The undecoded components, or the look of a game without a schema. */
  readonly look: Uint8Array;
}

/** A rectangle that blocks movement, from its north-west corner to its south-east corner. */
export interface Obstacle {
  readonly min: Vec2;
  readonly max: Vec2;
  /** In a 3D level, the heights between which it blocks. */
  readonly bottom?: number;
  readonly top?: number;
}

/** A rectangle of cells, from its north-west cell. */
export interface CellRect {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** The cells of the game's layers around the character. They arrive in square chunks, the nearest first. */
export interface MapLayers<Layers = Untyped['layers']> {
  /** The side of a cell in metres, or 0 on a map without layers. */
  readonly cellM: number;
  /** Undefined if the cell is not loaded. Throws a `RangeError` for an unknown layer or a fractional cell. */
  get<L extends keyof Layers & string>(layer: L, cell: Vec2): Readonly<Layers[L]> | undefined;
  /** Whether a layer or a solid occupant stops walkers there. A cell that is not loaded does. */
  isBlocked(cell: Vec2): boolean;
  /** The loaded chunks of a layer. */
  chunks(layer: keyof Layers & string): CellRect[];
  /** The cell at a position in metres. */
  cellAt(position: Vec2): Vec2;
  cellCenter(cell: Vec2): Vec2;
}

/** A dungeon, a room, a match, or one of the game's further maps. It has its own walls and its own coordinates. */
export interface Instance {
  /** Differs between any two instances of a world. The route `instance.ready` takes it. */
  readonly serial: bigint;
  /** The game's name for this kind of instance, by which a client chooses the map to load. */
  readonly template: string;
}

/** Any event. `name` and `value` are undefined if the schema does not describe it. */
export interface GameEvent {
  code: number;
  body: Uint8Array;
  /** Where it happened. Undefined for an event that was sent to this player only. */
  at: Vec2 | undefined;
  at3d?: Vec3 | undefined;
  name: string | undefined;
  value: unknown;
}

/** What `Client.on` can listen to. */
export interface Listeners<Components = Untyped['components']> {
  /** `detail` explains a wait or the end of the session. */
  state(state: State, detail: string): void;
  /** The server accepted a sign-in or resumed the session. */
  welcome(world: string, resumed: boolean, characterId: bigint): void;
  /** The session has ended, and the client will not reconnect. After `leave`, the code is `Code.Goodbye`. */
  end(error: SessionError): void;
  /** A frame was applied. This happens 20 times a second. */
  frame(): void;
  enter(entity: Entity<Components>): void;
  leave(entity: Entity<Components>): void;
  /** An entity's components changed. */
  change(entity: Entity<Components>): void;
  /** The player's own components changed. */
  own(own: Readonly<Components>): void;
  event(event: GameEvent): void;
  /** A game master's announcement, or news of a mute. Show it to the player. */
  notice(text: string): void;
  /** Pushed events have begun to arrive, or some may have been missed. Fetch the state that they describe. */
  resync(): void;
  /** A publish or an upgrade has changed the rules. Fetch tables again, such as assets and prices. */
  content(): void;
  /**
   * A patch has changed something since the schema was made, so ask the player to update. It follows each call that is
   * refused with `Code.Outdated`, and a session's first event or component that the client cannot read.
   */
  updateRequired(): void;
  /**
   * The character is in another instance, or `null`: back in the world, or the session has ended. All entities of the
   * old map have left the view, and `position` and `entities` are those of the new one.
   */
  instance(instance: Instance | null): void;
  /** `instanceWalls` were unpacked, shortly after `instance`, or an upgrade has changed them. */
  walls(walls: Walls | undefined): void;
  /** The server's walls now predict the main map, because of an upgrade or because the client had no map. */
  worldWalls(walls: Walls): void;
  /** These cells of a layer can now be read. */
  chunk(layer: string, cells: CellRect): void;
  /** They are out of range, or the character has left their map. */
  chunkUnloaded(layer: string, cells: CellRect): void;
  /** `currentLevel` has changed. */
  level(level: Level | undefined): void;
  /**
   * The server's 3D level is not among a non-empty option `levels`, or its file is damaged or unavailable. The game
   * continues. Without a listener, `reason` is logged as a warning.
   */
  levelMismatch(levelId: string, reason: string): void;
  /** A jump or a fall has ended, as predicted. */
  landed(): void;
  /** A notify route failed, or a message did not match the schema. */
  error(error: Error): void;
}

export interface Statistics {
  /** Round trip to the edge. */
  rttMs: number | undefined;
  /** Time from an input to its acknowledgement. */
  ackMs: number | undefined;
  /** How long the region has had no owner. */
  stalledMs: number;
  /** Speed of the world's clock, in percent. */
  timeRate: number;
  /** How far in the past other entities are drawn: 100 ms, and up to 300 ms more on a link with jitter. */
  interpolationMs: number;
  /** The region that the character is in; 0 before the first frame. */
  region: number;
  tick: number;
  frames: number;
  skippedFrames: number;
  bytesReceived: number;
  resumes: number;
  /** How often an edge that was stopping sent the client to another. */
  handovers: number;
  /** How often the server corrected the predicted position. */
  corrections: number;
  nextSeq: number;
  appliedSeq: number;
  moveSeq: number;
  unacknowledged: number;
}

/** One player. It predicts movement and reconnects by itself, and each call is applied at most once. */
export class Client<G extends GameTypes = Untyped> {
  constructor(options: ClientOptions & { schema?: Schema | undefined });
  /** Can be replaced after the server's rules changed. */
  schema: Schema | undefined;
  readonly state: State;
  /** The character's entity id. Undefined before the first sign-in. */
  readonly id: bigint | undefined;
  /** Where to draw the character now. It moves as soon as the player walks. */
  readonly position: Vec2;
  /** The last position that the server confirmed. */
  readonly serverPosition: Vec2;
  /** The same two with their height. */
  readonly position3d: Vec3;
  readonly serverPosition3d: Vec3;
  /** In radians: 0 is east, and a quarter turn is south. */
  readonly facing: number;
  /** The target of `walkTo`, until it is reached or abandoned. */
  readonly destination: Vec2 | undefined;
  /** The character's components. Changes made by a route are here before its reply arrives. */
  readonly own: Readonly<G['components']>;
  /** Other entities in view, by id. They may arrive a few frames after `enter` resolves. */
  readonly entities: ReadonlyMap<bigint, Entity<G['components']>>;
  /** The instance that the character is in, or `null` in the world. */
  readonly currentInstance: Instance | null;
  /** The walls that movement in an instance is predicted against. Undefined in the world and while they are unknown. */
  readonly instanceWalls: Walls | undefined;
  /** The closed doors and other walls that rules have placed near the character. A change replaces the array. */
  readonly nearbyObstacles: readonly Obstacle[];
  readonly mapLayers: MapLayers<NonNullable<G['layers']>>;
  /** Whether the character is shown in a dash or a knock-back. It does not walk meanwhile. */
  readonly isDashing: boolean;
  /** Whether the map is a 3D level or a side view. */
  readonly isInLevel: boolean;
  /** Undefined on a 2D map, and while the level's file is missing. Movement in a level is predicted only with it. */
  readonly currentLevel: Level | undefined;
  /** Whether the character jumps or falls, as predicted. */
  readonly isAirborne: boolean;
  readonly statistics: Statistics;

  /** Signs in. Resolves when `position`, `own` and `currentLevel` are known, or rejects with a `SessionError`. */
  enter(): Promise<void>;
  /** Removes the character from the world and ends the session. */
  leave(): void;
  /** Drops the connection, as a network failure would. The session resumes. */
  reconnect(): void;
  /** Walks until told otherwise. A length of 1 is full speed, and 0 stops. A level also takes a `Vec3`'s x and z. */
  walk(direction: Vec2): void;
  /** Jumps, in a level. A jump that is not possible yet waits for the level's `jump_buffer_time`. */
  startJump(): void;
  /** Cuts the jump short, in a level with a `min_jump_height`. Call it when the player lets go of the button. */
  releaseJump(): void;
  /** Drops through a one-way platform, in a side view. */
  dropDown(): void;
  /**
   * Walks around walls. Resolves to true once the server has the character within `withinM` metres, and to false
   * if another walk begins, the map changes or the session ends. Without a path, the character walks as near as it
   * can, and the result is false.
   *
   * In a level, it walks straight, ignores the target's height, and gives up when it makes no progress.
   */
  walkTo(target: Vec2, withinM?: number): Promise<boolean>;
  /** Calls a route. Rejects with `RefusedError`, `UnknownOutcomeError` or `CodecError`. */
  call<R extends keyof G['routes'] & string>(
    route: R,
    request?: G['routes'][R]['request'],
  ): Promise<G['routes'][R]['reply']>;
  /** Calls a route without waiting. A failure goes to the `error` listeners. */
  notify<R extends keyof G['routes'] & string>(route: R, request?: G['routes'][R]['request']): void;
  /** Sends an action by its code, for games without a schema. Resolves to the reply's body. */
  act(code: number, body?: Uint8Array): Promise<Uint8Array>;
  /** Adds a listener, and returns a function that removes it. */
  on<K extends keyof Listeners>(what: K, listener: Listeners<G['components']>[K]): () => void;
  /** Listens to one of the game's events. `at` is undefined for an event that was sent to this player only. */
  onEvent<E extends keyof G['events'] & string>(
    name: E,
    listener: (event: G['events'][E], at: Vec2 | undefined, at3d: Vec3 | undefined) => void,
  ): () => void;
  /** Listens to one of the character's components. The value is undefined after it was removed. */
  onOwn<C extends keyof G['components'] & string>(name: C, listener: (value: G['components'][C]) => void): () => void;
  /** Listens to changes of a layer's loaded cells, which precede the reply of the route that made them. */
  onCell<L extends keyof NonNullable<G['layers']> & string>(
    layer: L,
    listener: (cell: Vec2, value: Readonly<NonNullable<G['layers']>[L]> | undefined) => void,
  ): () => void;
}

export interface AccountsOptions {
  /** Addresses of a world's edges, such as `wss://play.example.com`. The first reply adds the world's others. */
  edges: string[];
  /** Names this device in the list of logins. */
  label?: string;
  /** Called with each new refresh token, and with undefined when the login ends. Store it for `resume`. */
  onRefreshToken?: (refreshToken: string | undefined) => void;
  /** Supplies tokens of your own site, in place of a built-in account. Only characters and worlds are then usable. */
  token?: () => Promise<string>;
  /**
   * Keeps the proof that this device has signed in before, so that a stranger's guesses cannot lock it out. The default
   * is `localStorage`, or else memory.
   */
  storage?: { getItem(key: string): string | null | undefined; setItem(key: string, value: string): unknown };
}

export interface Account {
  /** The account's name in the worlds. It never changes. */
  account: string;
  /** Null for a guest. */
  username: string | null;
  /** The Steam account that can sign in to this one. */
  steam_id: string | null;
  created_ms: number;
  /** When a deleted account is erased for good. Null unless it is deleted. */
  erase_at_ms: number | null;
}

export interface Login {
  id: string;
  label: string;
  created_ms: number;
  refreshed_ms: number;
  current: boolean;
}

export interface World {
  id: number;
  name: string;
  status: 'online' | 'offline';
  /** The notice for players, while only staff may enter. */
  maintenance: string | null;
  players: number;
  edges: string[];
  /** Whether this is the world that was asked. */
  here: boolean;
}

export interface Character {
  id: number;
  name: string;
  created_ms: number;
  online: boolean;
  options: { [name: string]: any };
  /** The game defines it. Null before the character has played. */
  summary: any;
  /** When a deleted character is erased for good. Null unless it is deleted. */
  erase_at_ms: number | null;
}

/** A ban or a mute. */
export interface Sanction {
  reason: string;
  /** Null if it does not expire. */
  until_ms: number | null;
  /** Both as a sentence for the player. */
  notice: string;
}

export interface CharacterList {
  characters: Character[];
  /** Those that can still be undeleted. */
  deleted: Character[];
  slots: number;
  ban: Sanction | null;
  mute: Sanction | null;
}

/**
 * A player's account and characters. It refreshes tokens by itself, and repeats a call that gets no reply, at any edge,
 * for up to 20 s. Every call rejects with an `AccountError`.
 */
export class Accounts {
  constructor(options: AccountsOptions);
  /** Assign the edges of another world to use the characters there. */
  edges: string[];
  readonly isSignedIn: boolean;
  /** Null for a guest. */
  readonly username: string | null;
  /** When the account is erased for good. Null unless it is deleted. */
  readonly eraseAtMs: number | null;
  signUp(username: string, password: string): Promise<void>;
  signIn(username: string, password: string): Promise<void>;
  /** `device` is a random secret of at least 16 bytes that this device keeps, such as `crypto.randomUUID()`. */
  guest(device: string): Promise<void>;
  /**
   * `ticket` is from Steam's `GetAuthTicketForWebApi("marchland")`, in hex. A new player gets an account, or the code
   * `not_found` if `create` is false.
   */
  steam(ticket: string, create?: boolean): Promise<void>;
  /** Lets a Steam account sign in to this one. A guest needs no password. */
  linkSteam(ticket: string, password?: string): Promise<Account>;
  /** Also ends all other logins. */
  unlinkSteam(password: string): Promise<Account>;
  /** Continues a login with its newest refresh token, or begins one with a launcher's ticket. */
  resume(refreshToken: string): Promise<void>;
  /** Sets the password with a code from an operator, and signs in. */
  reset(username: string, code: string, newPassword: string): Promise<void>;
  /** Gives a guest a username and a password. */
  upgrade(username: string, password: string): Promise<void>;
  /** Also ends all other logins. */
  changePassword(password: string, newPassword: string): Promise<void>;
  signOut(): Promise<void>;
  account(): Promise<Account>;
  /** Starts the grace period, in which the player can sign in but not play. A guest needs no password. */
  deleteAccount(password?: string): Promise<Account>;
  undeleteAccount(): Promise<Account>;
  /** Everything that this world stores about the account and its characters. */
  exportAccount(): Promise<{ [part: string]: any }>;
  logins(): Promise<Login[]>;
  revoke(id: string): Promise<void>;
  /** A ticket with which another program can `resume` once, within a minute. */
  ticket(): Promise<string>;
  worlds(): Promise<World[]>;
  characters(): Promise<CharacterList>;
  character(id: number): Promise<Character>;
  createCharacter(name: string, options?: object): Promise<Character>;
  renameCharacter(id: number, name: string): Promise<Character>;
  deleteCharacter(id: number): Promise<Character>;
  undeleteCharacter(id: number): Promise<Character>;
  /** A valid access token. */
  token(): Promise<string>;
  /** For the option `signIn` of a client. */
  credentials: () => Promise<{ token: string; edges: string[] }>;
}

/** A refusal of the accounts API. The message is for the player. */
export class AccountError extends Error {
  constructor(code: string, message: string, retryAfterS?: number);
  /** Such as `name_taken` or `wrong_password`. With `unavailable`, a change may still take effect. */
  readonly code: string;
  /** With `too_many`: how long to wait. */
  readonly retryAfterS: number;
}

/** A call had no effect. */
export class RefusedError extends Error {
  constructor(code: number, reason: string);
  /** One of `Code`. The rules refuse with `Code.Refused`. */
  readonly code: number;
  /** The text that the rules gave. It is also the message, unless it is empty. */
  readonly reason: string;
}

/** A call was sent, but it timed out or the session ended. It may or may not have been applied. */
export class UnknownOutcomeError extends Error {
  constructor(message: string);
}

/** A session ended or could not begin. */
export class SessionError extends Error {
  constructor(code: number, message: string, tokenCode?: number);
  /** One of `Code`. */
  readonly code: number;
  /** With `Code.BadToken`: the specific problem, such as `Code.TokenExpired`. Otherwise 0. */
  readonly tokenCode: number;
}

/** A value does not fit its type, or bytes are not a valid message. */
export class CodecError extends Error {
  constructor(message: string);
}

/** The protocol's refusal codes. */
export const Code: Readonly<{
  Ok: 0; WrongState: 1; Malformed: 2; TooLarge: 3; TooMany: 4; Version: 5; BadToken: 6; BadName: 7; NameTaken: 8;
  Superseded: 9; BadResume: 10; Full: 11; GoingAway: 12; IdleTimeout: 13; SequenceGap: 14; UnknownAction: 15;
  Refused: 16; Internal: 17; Unavailable: 18; NotAdmitted: 19; NotLeader: 20; Gap: 21; Forbidden: 22; Goodbye: 23;
  Unborn: 24; Moved: 25; TooManyCharacters: 26; TokenExpired: 27; TokenNotYetValid: 28; TokenAudience: 29;
  TokenIssuer: 30; TokenKey: 31; TokenSignature: 32; Banned: 33; Kicked: 34; NoCharacter: 35; Maintenance: 36;
  Unloadable: 37; Outdated: 38;
}>;

/** The server's collision rule: where a character ends up if it tries to move by `way`. Both are `[east, south]`. */
export interface Ground {
  walk(from: [number, number], way: [number, number]): number[];
}

/** The tiles of a map. The corner of tile (0, 0) is at the origin, and open ground is one large tile. */
export interface Walls extends Ground {
  /** The westernmost column. It is negative if the map has grown to the west. */
  readonly firstColumn: number;
  /** The northernmost row. */
  readonly firstRow: number;
  /** The number of tiles from west to east. */
  readonly wide: number;
  /** The number of tiles from north to south. */
  readonly deep: number;
  /** The side of a tile, in metres. */
  readonly tileM: number;
  /** Whether a tile blocks movement. Everything outside the map does. */
  isSolid(column: number, row: number): boolean;
}

/** Builds the ground from the contents of `/play/map.json`. */
export function groundFrom(map: unknown): Ground;

/** Encodes and decodes a game's messages. */
export class Codec {
  constructor(schema: Schema);
  readonly schema: Schema;
  /** Missing fields get their zero value. Throws `CodecError`, which names the field. */
  encode(type: string, value: unknown): Uint8Array;
  /** Skips unknown fields. Throws `CodecError`. */
  decode(type: string, bytes: Uint8Array): any;
}

/** The output of a game's `schema` command, and the `schema` field of `/play/game.json`. */
export interface Schema {
  format: number;
  name: string;
  types: { [name: string]: TypeSchema };
  components: ComponentSchema[];
  routes: RouteSchema[];
  /** After a patch has moved an event's fields, the client reads only the values that list its `shape`. */
  events: { name: string; code: number; type: string; shape?: number }[];
  layers?: LayerSchema[];
  /** Where the scripts of a Godot client declare enums. */
  shared_enums?: { [name: string]: { script: string; path: string[] } };
}

export interface TypeSchema {
  doc?: string;
  kind: 'struct' | 'enum' | 'oneof';
  fields: FieldSchema[];
}

export interface FieldSchema {
  name: string;
  /** As a script writes it. The codec gives the members of an enum by their spellings. */
  spelling?: string;
  /** For a member of an enum, its value. It is a text if a `number` would round it. */
  number: number | string;
  doc?: string;
  type: FieldType;
  /** Whether the rules give it an initial value, and so always send it. */
  default?: boolean;
  /** Show the field as a bar that is full at this value. */
  bar?: number;
}

export interface ComponentSchema {
  name: string;
  code: number;
  seen_by: 'everyone' | 'owner' | 'server';
  type?: string;
  colour?: string;
  /** The nearest of a script's base classes that clients see too. */
  base?: string;
  /** As for an event. */
  shape?: number;
}

export interface LayerSchema {
  name: string;
  code: number;
  type: string;
  /** As for an event. */
  shape?: number;
}

export interface RouteSchema {
  name: string;
  code: number;
  request: string;
  reply: string;
  notify: boolean;
  /** Precedes each request, so that the world can refuse it with `Code.Outdated` if the route has changed. */
  shape?: readonly number[];
}

export type Scalar =
  | 'bool' | 'u8' | 'u16' | 'u32' | 'i8' | 'i16' | 'i32' | 'f32' | 'f64' | 'string' | 'bytes'
  | 'u64' | 'i64' | 'entity' | 'character' | 'item' | 'duration' | 'time' | 'unit';
export type SingleType = Scalar | { named: string };
export type FieldType =
  | SingleType | { optional: SingleType } | { list: SingleType } | { map: [SingleType, SingleType] };
