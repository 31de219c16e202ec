// The page at /play: connects the client, the controls, the canvas and the panels.
//
// It gets a token from a development node, from an account, or from `?token=` and `?ws=` in its own address.
// `window.marchland` exposes its state to tests.

import { AnyGame } from './any.js';
import { guardPresses, hold, keepClicks, keepFocus } from './buttons.js';
import { Controls } from './controls.js';
import { schema as demoSchema } from './demo-schema.js';
import { DemoWorld } from './demo.js';
import { DescribedGame } from './described.js';
import { Drawing, KIND } from './draw.js';
import { Economy } from './economy.js';
import { Hud } from './hud.js';
import { Client, Code, groundFrom } from './index.js';
import { Instances } from './instances.js';
import { LayerPanel } from './layer-panel.js';
import { LayerView } from './layer-view.js';
import { Lobby } from './lobby.js';
import { Moves } from './moves.js';
import { Servers } from './servers.js';
import { developmentToken } from './sign-in.js';
import { Social } from './social.js';
import { interior, village } from './terrain.js';
import { WORDS, explain, nameTooLong, sentence } from './words.js';

const SAYING_MS = 6000;
const STILL_MS = 1000; // a shorter stall is not shown
const SURVEY_MS = 2000;
const STRIDE_MS = 120; // a figure keeps walking for this long after it last moved
const NAMES = ['Wren', 'Finch', 'Rowan', 'Hazel', 'Robin', 'Sage', 'Linden', 'Fern'];
const BUTTONS = {
  gather: 'gather', 'pick-up': 'pickUp', borders: 'borders', 'people-toggle': 'people', 'economy-toggle': 'economy',
  cave: 'cave', duel: 'duel', house: 'house', strike: 'strike', 'instance-leave': 'leaveInstance', door: 'door',
};

const parameters = new URLSearchParams(location.search);
const canvas = document.getElementById('view');
const hud = new Hud();
const sheet = document.getElementById('sheet');
const drawing = new Drawing(canvas, sheet);
const backdrop = village();
const servers = new Servers(location.origin);
const state = {
  client: undefined,
  ground: undefined,
  showsLevel: false,
  playing: false,
  name: '',
  description: undefined, // game.json
  game: undefined, // what the page knows of the game: DemoWorld, AnyGame or DescribedGame
  social: undefined, // the demo's chat and people
  instances: undefined, // the demo's cave, arena and house
  moving: undefined, // the demo's sprint, dash and door
  economy: undefined, // the demo's bag, vendor, trade, mail and market
  layers: undefined,
  layerPanel: undefined,
  says: new Map(),
  enteredAt: new WeakMap(),
  moves: new WeakMap(), // where and when each entity last moved
  characterId: 0n,
  look: undefined, // the demo's option, if the player chose one
  usesAccount: false,
  signIns: 0,
  showsBorders: false,
  counted: { at: performance.now(), pictures: 0, frames: 0, bytes: 0 },
  pictures: 0,
  message: '',
  messageUntil: 0,
  still: false,
};

const controls = new Controls(canvas, {
  toWorld: (x, y) => drawing.toWorld(x, y),
  act,
  client: () => state.client,
  click: (position) => state.layerPanel.click(position),
});

const lobby = new Lobby(servers, ({ name, options }, accounts) => enter(name, accounts.credentials, options.look));

// ---- entering and leaving ----

function showProblem(text) {
  hud.busy(false);
  if (state.usesAccount) lobby.return(text);
  else hud.signInError(text);
}

function forgetPlayer() {
  hud.reset();
  servers.forgetFrames();
  state.says.clear();
  Object.assign(state, { showsBorders: false, messageUntil: 0, still: false });
}

async function signInByName(name) {
  try {
    return await developmentToken(await servers.findLive(), name);
  } catch ({ status, reason }) {
    if (status === 400) throw new Error(reason);
    throw new Error(status === 403 || status === 404 ? 'this world needs an account' : 'the world does not answer');
  }
}

async function enter(name, credentials, look) {
  if (document.getElementById('enter').disabled) return;
  Object.assign(state, { look, usesAccount: credentials !== undefined });
  hud.busy(true);
  hud.signInError('');
  // The calls that were open at the end of the last session have reported their failure since.
  forgetPlayer();
  try {
    state.name = name;
    const ground = groundFrom(await servers.fetchPage('map.json'));
    state.ground = ground;
    const token = parameters.get('token');
    const given = token === null ? undefined : async () => ({ token, edges: [parameters.get('ws') ?? '/'] });
    state.client = new Client({
      name,
      get url() {
        return servers.live;
      },
      signIn: credentials ?? given ?? (() => signInByName(name)),
      ground,
      enterTimeoutMs: Infinity,
      reconnectTimeoutMs: Infinity,
      callTimeoutMs: Infinity,
    });
    state.layers = new LayerView(state.client);
    state.layerPanel = new LayerPanel(state.client, state.layers);
    describe(await servers.fetchPage('game.json'));
    if (!credentials) localStorage.setItem('marchland-name', name);
  } catch (error) {
    console.warn(error);
    showProblem('The world cannot be reached. Try again in a moment.');
    return;
  }
  const { client } = state;
  client.on('state', sessionState);
  client.on('welcome', welcome);
  client.on('end', ended);
  client.on('frame', frame);
  client.on('enter', (entity) => state.enteredAt.set(entity, performance.now()));
  client.on('instance', changeMap);
  client.on('walls', showMap);
  client.on('worldWalls', reloadMap);
  client.on('level', showMap);
  client.on('levelMismatch', (_, reason) => hud.line('', `Cannot show ${reason}.`));
  client.on('content', describeAgain);
  client.on('own', () => state.game.showOwn?.());
  client.on('event', event);
  client.on('notice', (text) => hud.outage(text));
  client.on('updateRequired', () => hud.line('', WORDS[Code.Outdated]));
  client.on('error', (error) => hud.line('', error.message));
  // `ended` reports a failure.
  client.enter().catch(() => {});
}

function describe(description) {
  state.description = description;
  state.client.schema = description ? (description.schema ?? undefined) : demoSchema;
  state.social = description ? undefined : new Social(state.client, gamePage);
  state.instances = description ? undefined : new Instances(state.client, gamePage);
  state.moving = description ? undefined : new Moves(state.client, gamePage);
  state.economy = description ? undefined : new Economy(state.client, gamePage);
  if (description?.schema) state.game = new DescribedGame(description, gamePage, state.client);
  else state.game = description ? new AnyGame(description, gamePage) : new DemoWorld(gamePage);
  state.layerPanel.describe();
}

// After `marchland dev` or an upgrade has changed the rules, the game may have new routes and components.
async function describeAgain() {
  // If no node answers, the old description stays.
  const description = await servers.fetchPage('game.json').catch(() => undefined);
  if (!description || JSON.stringify(description) === JSON.stringify(state.description)) return;
  describe(description);
  state.game.entered();
}

function sessionState(now, detail) {
  if (now === 'waiting') hud.status(`${state.playing ? 'Connection lost: trying again' : 'Connecting'}… (${detail})`);
  else if (now === 'joining' && detail) hud.status(`Waiting to be let in: ${detail}`);
  else if (now === 'playing') hud.status('');
}

function ended({ code, tokenCode, message }) {
  controls.enabled = false;
  controls.release();
  state.playing = false;
  forgetPlayer();
  hud.show(false);
  showBackdrop();
  showProblem(sentence(code === Code.Unavailable ? message : (WORDS[tokenCode] ?? WORDS[code] ?? message)));
  document.getElementById('name').focus();
}

function welcome(world, resumed, characterId) {
  state.characterId = characterId;
  if (state.playing) describeAgain();
  else showMap();
  if (!resumed) state.signIns++;
  state.playing = true;
  document.title = `Marchland · ${world}`;
  hud.busy(false);
  hud.show(true);
  controls.enabled = true;
  if (document.activeElement === document.body || !resumed) canvas.focus();
  state.game.entered();
  servers.survey();
  if (!resumed) hud.line('', `Welcome to ${world}, ${state.name}.`);
}

// ---- what the server says ----

async function frame() {
  if (state.client.isInLevel !== state.showsLevel) showMap();
  const note = await servers.frame({ ...state.client.statistics, at: performance.now(), signIns: state.signIns });
  if (note) hud.outage(note);
}

function showMap() {
  const { currentInstance: instance, instanceWalls: walls, isInLevel, currentLevel: level } = state.client;
  state.showsLevel = isInLevel;
  hud.showJumps(isInLevel, level?.isSideView);
  if (isInLevel) drawing.showLevel(level);
  else drawing.show(instance ? walls && interior(walls, instance.template) : state.ground, Boolean(instance));
}

/** @param {import('./ground.js').TileGround} walls - the main map's, after an upgrade */
async function reloadMap(walls) {
  const ground = await servers.fetchPage('map.json').then(groundFrom).catch(() => undefined);
  // The node may still have the old map, or none may answer. The walls are then drawn without their classes.
  const isCurrent = ground?.open
    || ['firstColumn', 'firstRow', 'wide', 'deep'].every((it) => ground?.[it] === walls[it]);
  state.ground = isCurrent ? ground : walls;
  if (state.playing) showMap();
}

function changeMap(instance) {
  const { client } = state;
  showMap();
  // An instance is not on the map of regions.
  if (instance) state.showsBorders = false;
  hud.showRegions(state.showsBorders);
  document.getElementById('borders').disabled = instance !== null;
  if (!instance || !client.schema?.routes.some(({ name }) => name === 'instance.ready')) return;
  // It is refused if the character has left again meanwhile.
  client.call('instance.ready', { serial: instance.serial }).catch(() => {});
}

function event(told) {
  if (told.name) state.game.describedEvent?.(told);
  else if (told.at) state.game.event({ kind: told.code, body: told.body });
  else state.game.reply(undefined, { code: told.code, command_seq: 0, body: told.body });
}

function notice(text) {
  state.message = text;
  state.messageUntil = performance.now() + 2500;
  hud.status(text);
}

// ---- what the player does ----

const gamePage = {
  hud,
  notice,
  said(name, text) {
    if (name) gamePage.bubble(name, text);
    return hud.line(name, text);
  },
  bubble: (name, text) => state.says.set(name, { text, until: performance.now() + SAYING_MS }),
  inView: () => inView(),
  openBag: () => state.economy?.openBag() ?? false,
  name: () => state.name,
  refresh: () => state.game.entered(),
  characterId: () => state.characterId,
  send: (action, body) => state.client.act(action, body).then((answer) => {
    state.game.reply(action, { code: Code.Ok, command_seq: 1, body: answer });
    return true;
  }, (error) => {
    notice(explain(error));
    return false;
  }),
};

function act(name) {
  switch (name) {
    case 'gather':
    case 'pickUp':
      if (name === 'gather' || !state.economy?.pickUp()) state.game.act(name);
      break;
    case 'cave':
    case 'duel':
    case 'house':
    case 'strike':
    case 'leaveInstance':
      return state.instances?.act(name);
    case 'sprint':
    case 'walk':
    case 'dash':
    case 'door':
      state.moving?.act(name);
      break;
    case 'jump':
      state.client.startJump();
      break;
    case 'drop':
      state.client.dropDown();
      break;
    case 'borders':
      state.showsBorders = !state.showsBorders && !state.client.currentInstance;
      hud.showRegions(state.showsBorders);
      break;
    case 'people':
      state.economy?.toggle(false);
      state.social?.toggle();
      break;
    case 'economy':
      state.social?.toggle(false);
      state.economy?.toggle();
      break;
    case 'close':
      state.economy?.toggle(false);
      state.social?.toggle(false);
      canvas.focus();
      break;
    case 'talk':
      document.getElementById('say-text').focus();
      break;
    case 'nearer':
      drawing.zoom = Math.min(3, drawing.zoom * 1.25);
      break;
    default:
      drawing.zoom = Math.max(0.4, drawing.zoom / 1.25);
  }
}

// ---- the picture ----

// Ids in the form that the protocol's codec gives them: a Number if that is exact.
const narrow = (id) => (id <= Number.MAX_SAFE_INTEGER ? Number(id) : id);
const inView = () => [...(state.client?.entities.values() ?? [])];

function showBackdrop() {
  if (state.playing) return;
  drawing.show(backdrop);
  drawing.draw({ centre: [backdrop.widthM / 2, backdrop.depthM / 2], entities: [], now: 0 });
}

// The place and pose of an entity or of the client's own character.
function figure(who, now) {
  const { position3d: { x, y, z }, facing } = who;
  // Only the view needs it, and for others it costs a collision test.
  const isAirborne = who === state.client && who.isAirborne;
  const last = state.moves.get(who) ?? { x, z, at: -Infinity };
  const at = Math.hypot(x - last.x, z - last.z) > 0.002 ? now : last.at;
  state.moves.set(who, { x, z, at });
  return { x, y, z, facing, isAirborne, isWalking: now - at < STRIDE_MS };
}

// The entities that can appear on the screen. Thousands of others may be in view.
function onScreen() {
  const [[acrossM, downM], centre] = [drawing.reach, state.client.position];
  return inView().filter(({ serverPosition: { x, y } }) =>
    Math.abs(x - centre.x) <= acrossM && Math.abs(y - centre.y) <= downM);
}

function scene(now, entities) {
  const { client, game } = state;
  const others = entities.map((entity) => ({
    ...figure(entity, now),
    name: entity.name,
    enteredAt: state.enteredAt.get(entity),
    ...game.look(entity),
    ...game.sprite(entity),
    ...state.instances?.look(entity),
  }));
  const sprite = game.ownSprite({ id: client.id, characterId: state.characterId, look: state.look });
  const self = { ...figure(client, now), name: state.name, own: true, sprite, ...state.instances?.look(client) };
  const target = client.destination && [client.destination.x, client.destination.y];
  const regions = state.showsBorders ? servers.latest.regions : undefined;
  const obstacles = client.nearbyObstacles;
  const { layers, says } = state;
  return { centre: [self.x, self.z], entities: [...others, self], layers, target, obstacles, regions, says, now };
}

function picture() {
  const now = performance.now();
  const { client } = state;
  if (state.playing && client.statistics.frames > 0) {
    controls.followPointer();
    state.layerPanel.show(controls.hovered());
    const shown = scene(now, onScreen());
    drawing.draw(shown);
    if (shown.regions) hud.regions(shown.regions, client.statistics.region, shown.centre);
    state.pictures++;
    for (const [name, said] of state.says) if (said.until < now) state.says.delete(name);
    const still = client.state === 'playing' && client.statistics.stalledMs >= STILL_MS;
    if (still !== state.still) {
      state.still = still;
      hud.status(still ? 'The world stands still here. What you do is kept until it goes on.' : '');
    }
    if (state.messageUntil !== 0 && state.messageUntil < now && client.state === 'playing') {
      state.messageUntil = 0;
      hud.status('');
    }
  }
  requestAnimationFrame(picture);
}

function figures() {
  const now = performance.now();
  const { counted, client } = state;
  if (!client) return;
  const { rttMs, ackMs, frames, timeRate, bytesReceived } = client.statistics;
  const seconds = (now - counted.at) / 1000;
  const per = (name, value) => Math.max(0, value - counted[name]) / seconds;
  const milliseconds = (value) => (value === undefined ? '–' : `${Math.round(value)} ms`);
  const { x, y, z } = client.serverPosition3d;
  const place = client.currentLevel?.isSideView === false ? [x, y, z] : [x, z];
  hud.figures({
    rtt: milliseconds(rttMs),
    ack: milliseconds(ackMs),
    ticks: `${per('frames', frames).toFixed(1)} / s`,
    rate: `${timeRate} %`,
    fps: `${per('pictures', state.pictures).toFixed(0)} / s`,
    visible: String(client.entities.size),
    position: frames > 0 ? place.map((metres) => metres.toFixed(1)).join(', ') : '–',
    bytes: `${(per('bytes', bytesReceived) / 1000).toFixed(1)} kB/s`,
  });
  state.counted = { at: now, pictures: state.pictures, frames, bytes: bytesReceived };
}

// ---- wiring ----

// Listens on the document, because `hud.reset` replaces the elements.
const on = (id, type, run) => document.addEventListener(type, (event) => event.target.closest(`#${id}`) && run(event));
guardPresses();
keepClicks();
keepFocus(canvas);
on('sign-in', 'submit', (event) => {
  event.preventDefault();
  const name = document.getElementById('name').value.trim().normalize();
  const problem = name === '' ? 'Enter a name.' : nameTooLong(name);
  if (problem) hud.signInError(problem);
  else enter(name);
});
on('say', 'submit', async (event) => {
  event.preventDefault();
  const field = document.getElementById('say-text');
  const text = field.value.trim();
  field.value = '';
  canvas.focus();
  const speaker = state.social?.isAvailable ? state.social.chat : state.game;
  // A refused line comes back for correction.
  if (text !== '' && !(await speaker.say(text))) field.value ||= text;
});
document.addEventListener('keydown', ({ key, target }) => {
  if (key !== 'Escape' || !state.playing) return;
  if (target.id === 'say-text') canvas.focus();
  else act('close');
});
for (const [id, action] of Object.entries(BUTTONS)) {
  on(id, 'click', (event) => {
    hold(document.getElementById(id), act(action));
    // After a click, Space and Enter must not press this button again.
    if (event.detail > 0 && action !== 'economy') canvas.focus();
  });
}
for (const id of ['jump', 'drop']) {
  // A second finger causes no click, and a jump must not wait for the release.
  on(id, 'pointerdown', () => act(id));
  on(id, 'click', (event) => (event.detail > 0 ? canvas.focus() : act(id)));
}
on('jump', 'pointerup', () => state.client.releaseJump());
on('leave', 'click', () => state.client.leave());

const below = (limit) => Math.floor(Math.random() * limit);
const offered = `${NAMES[below(NAMES.length)]}${1000 + below(9000)}`;
document.getElementById('name').value = parameters.get('name') ?? localStorage.getItem('marchland-name') ?? offered;
document.getElementById('name').select();
setInterval(figures, 1000);
// It learns the other nodes now, in case this one dies before the player enters.
servers.survey();
setInterval(() => state.playing && servers.survey(), SURVEY_MS);
window.addEventListener('resize', showBackdrop);
sheet.decode().then(() => {
  showBackdrop();
  requestAnimationFrame(picture);
});

window.marchland = {
  get connected() {
    return state.client?.state === 'playing';
  },
  get state() {
    return state.client?.state ?? 'idle';
  },
  // `x`, `z`: as shown; `server`: by the server's word. Metres.
  get self() {
    if (this.frames === 0) return undefined;
    const { position, serverPosition: server, statistics } = state.client;
    return { x: position.x, z: position.y, server: { x: server.x, z: server.y, move_seq: statistics.moveSeq } };
  },
  // `y` is the server's height of the character.
  get level() {
    const { currentLevel: level, isAirborne, serverPosition3d: server } = state.client ?? {};
    return level && { id: level.id, isAirborne, y: server.y };
  },
  get others() {
    return inView().length;
  },
  get characters() {
    return this.entities.filter(({ kind }) => kind === KIND.character).map(({ kind, ...character }) => character);
  },
  get entities() {
    return inView().map(({ id, kind, name, serverPosition: { x, y: z } }) =>
      ({ entity: narrow(id), kind, name, x, z }));
  },
  // What is written beside the things in view.
  get looks() {
    return inView().map((entity) => state.game.look(entity).name ?? entity.name);
  },
  // The instance that the character is in, or null.
  get instance() {
    const { currentInstance: instance, instanceWalls: walls } = state.client ?? {};
    if (!instance) return null;
    return { serial: narrow(instance.serial), template: instance.template, tiles: walls && [walls.wide, walls.deep] };
  },
  // What the next picture shows of each entity, the player's own character last.
  get drawn() {
    const { entities } = scene(performance.now(), inView());
    return entities.map(({ name, size = 1, bars = [] }) => ({ name, size, bars }));
  },
  get frames() {
    return state.client?.statistics.frames ?? 0;
  },
  get tick() {
    return state.client?.statistics.tick ?? 0;
  },
  // The nodes that answered the last survey.
  get servers() {
    return [...servers.latest.uptimes.keys()];
  },
  get inventory() {
    return state.game?.inventory ?? [];
  },
  get session() {
    const now = state.client?.statistics;
    return now && {
      applied_seq: now.appliedSeq, next_seq: now.nextSeq, unacked: now.unacknowledged, resumes: now.resumes,
      rtt_ms: now.rttMs, ack_ms: now.ackMs, corrections: now.corrections, skipped: now.skippedFrames,
    };
  },
  // Drops the socket as a failing network would: the session resumes.
  drop() {
    state.client?.reconnect();
  },
};
