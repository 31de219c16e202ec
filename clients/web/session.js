// One player's session: connects, signs in, numbers and keeps inputs, resumes after a lost socket
// (base/proto/README.md).
//
// What always holds: input numbers have no gaps; an input is kept until a frame says that it is applied; a reply is
// handed on once; the attach number grows with every attempt to resume. Nothing here draws or knows the game.

import { client, Code } from './codec.js';
import { whyUnreachable } from './sign-in.js';

const PROTOCOL_VERSION = 1;
const SUBPROTOCOL = 'marchland.v1';
const UNACKED_MAX = 120; // of the 128 that are allowed: room for actions while movement waits
const INPUTS_PER_MESSAGE_MAX = 64;
const MESSAGE_BYTES = 2500; // of the 4,096 that are allowed
const VISIBLE_MAX = 256; // an alias is one byte
const STILL_MAX = 65_536; // the most that a server sends
const PING_EVERY_MS = 2000;
const QUIET_MS = 500; // after so long without a word, the edge is asked whether it is there, this often
const SILENCE_MS = 2500; // without a frame or a pong for so long the socket is taken for lost
const JOIN_MS = 12000;
const RESUME_MS = 3000; // an edge that stands still takes connections and says nothing
const REPLY_ACK_MS = 500;
const BACKOFF_MS = [0, 250, 500, 1000, 2000, 4000, 5000];
const SIGN_IN_AGAIN = new Set([Code.BadResume]);
const TRY_AGAIN = new Set([
  Code.TooMany,
  Code.Full,
  Code.GoingAway,
  Code.IdleTimeout,
  Code.SequenceGap,
  Code.Unavailable,
  Code.NotAdmitted,
  Code.Internal,
]);

/**
 * Runs something later. Browsers let the timers of a hidden page run once a minute if one starts the next. Here none
 * does: each hands on to a message, and what a message starts runs on time.
 *
 * @param {number} ms
 * @param {() => void} run
 */
function later(ms, run) {
  return setTimeout(() => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => {
      port1.close();
      run();
    };
    port2.postMessage(undefined);
  }, ms);
}

// States: idle, connecting, joining, playing, waiting (to connect again), stopped.
export class Session {
  // `signIn()` gives a promise of `{ urls, token, characterName }`, and is asked again when the session cannot be
  // resumed. `on` may have `state(state, detail, code, cause)`, `welcome(welcome)`, `frame(frame)`, `reply(reply)`,
  // `refused(refused)`. `code` says why the session is stopped, and `cause` what is wrong with the token if it is that.
  // `reachable(url)` says how the address of an edge reads from here, when the server names one.
  constructor({ signIn, clientName = '', on = {}, reachable = (url) => url, environment = {} }) {
    this.signIn = signIn;
    this.reachable = reachable;
    this.clientName = clientName;
    this.on = on;
    this.open = environment.open ?? ((url) => new WebSocket(url, SUBPROTOCOL));
    this.now = environment.now ?? (() => performance.now());
    this.random = environment.random ?? Math.random;
    this.later = environment.later ?? later;
    this.cancel = environment.cancel ?? ((timer) => clearTimeout(timer));
    this.state = 'idle';
    this.socket = undefined;
    this.urls = [];
    this.edge = 0;
    this.otherEdge = undefined;
    this.credentials = undefined;
    this.nextSeq = 1;
    this.appliedSeq = 0;
    this.frameSeq = 0; // of the newest frame of this connection
    this.unacked = [];
    this.lastReplySeq = 0;
    this.ackedReplySeq = 0;
    this.unheard = 0; // how often in a row it was looked whether the edge says anything, and it did not
    this.attempts = 0;
    this.resumes = 0;
    this.handovers = 0; // how often a stopping edge sent this client to another
    this.rttMs = undefined;
    this.standsStillMs = 0; // for how long the region has had no owner, as far as the edge knows
    this.ackMs = undefined;
    /** @type {import('./index.js').Instance|null} the same object for as long as the character stays inside */
    this.instance = null;
    /** @type {import('./codec.js').client_Walls|undefined} the newest, which belong to the map of the next frame */
    this.walls = undefined;
    this.timers = new Set();
  }

  async start() {
    this.become('connecting');
    try {
      await this.connect();
    } catch (error) {
      this.retry(`cannot sign in: ${error.message}`);
    }
  }

  // Ends the session: the character leaves the world.
  goodbye() {
    if (this.state === 'playing') this.sendMessage({ goodbye: {} });
    this.stop('you left the world');
  }

  // Numbers an input and sends it: `{ move: { x, z, yaw }, duration_ms }` or `{ action: { code, body } }`. Gives its
  // number, or `undefined` while no input can be taken (not connected, or too many unacknowledged).
  input(what) {
    if (this.state !== 'playing' || this.unacked.length >= UNACKED_MAX) return undefined;
    const input = { seq: this.nextSeq++, duration_ms: 0, ...what };
    this.unacked.push({ input, sentAt: this.now() });
    this.sendCommands([input]);
    return input.seq;
  }

  // ---- from here on: the machine itself ----

  become(state, detail, code, cause) {
    this.state = state;
    this.on.state?.(state, detail, code, cause);
  }

  async connect() {
    let how;
    if (this.credentials) {
      this.credentials.attachNumber++;
      const { characterId, sessionEpoch, resumeSecret, attachNumber } = this.credentials;
      how = {
        resume: {
          character_id: characterId,
          session_epoch: sessionEpoch,
          resume_secret: resumeSecret,
          attach_number: attachNumber,
          last_reply_seq: this.lastReplySeq,
        },
      };
    } else {
      const { urls, token, characterName } = await this.signIn();
      if (this.state === 'stopped') return;
      this.urls = urls;
      how = { sign_in: { token, character_name: characterName } };
    }
    // Edges are alike: one that does not answer is left for the next.
    const url = this.otherEdge ?? this.urls[this.edge % this.urls.length];
    this.otherEdge = undefined;
    const socket = this.open(url);
    socket.binaryType = 'arraybuffer';
    this.socket = socket;
    this.refusal = undefined;
    socket.onopen = () => {
      if (socket !== this.socket) return;
      socket.onclose = () => this.lose(socket, 'the connection was lost');
      this.become('joining');
      this.heardAt = this.now();
      const hello = { protocol_version: PROTOCOL_VERSION, client_name: this.clientName, ...how };
      const wishes = { can_wait: true, wants_walls: true, wants_layers: true };
      this.sendMessage({ hello: { ...hello, ...wishes, visible_max: VISIBLE_MAX, still_max: STILL_MAX } });
    };
    socket.onmessage = (event) => {
      if (socket !== this.socket) return;
      try {
        this.take(client.ServerMessage.decode(new Uint8Array(event.data)));
      } catch (error) {
        this.lose(socket, `the server sent what cannot be read: ${error.message}`);
      }
    };
    socket.onclose = () => this.lose(socket, `cannot reach ${url}: ${whyUnreachable(url)}`);
    socket.onerror = () => {};
    this.awaitWelcome(socket, how.resume ? RESUME_MS : JOIN_MS);
  }

  awaitWelcome(socket, ms) {
    const by = this.now() + ms;
    socket.welcomeBy = by;
    this.timer(ms, () => {
      // A client that was told to wait has another moment to wait for.
      if (socket !== this.socket || this.state === 'playing' || socket.welcomeBy !== by) return;
      this.leave(socket, 'the server did not answer');
    });
  }

  take(message) {
    this.heardAt = this.now();
    this.unheard = 0;
    switch (message.body) {
      case 'welcome':
        this.welcome(message.welcome);
        break;
      case 'frame':
        if (this.state === 'playing') this.frame(message.frame);
        // Messages come on time, also to a hidden page.
        if (this.state === 'playing') this.ping(this.socket);
        break;
      case 'walls':
        this.walls = message.walls;
        break;
      case 'pong':
        this.rttMs = this.now() - message.pong.client_ms;
        this.standsStillMs = message.pong.stands_still_ms;
        break;
      case 'refused':
        this.refused(message.refused);
        break;
      case 'waiting':
        if (this.state === 'joining') this.queued(message.waiting);
        break;
      default: // a later server's message: nothing that this client asked for
    }
  }

  // Many sign in at once. The server says so about every second.
  queued({ ahead, wait_ms }) {
    this.awaitWelcome(this.socket, JOIN_MS);
    this.become('joining', `${ahead} are before you, about ${Math.ceil(wait_ms / 1000)} s`);
  }

  welcome(welcome) {
    const resumed = welcome.resume_secret.length === 0;
    if (!resumed) {
      this.lastReplySeq = 0;
      this.ackedReplySeq = 0;
      this.unacked = [];
    }
    this.credentials = {
      characterId: welcome.character_id,
      sessionEpoch: welcome.session_epoch,
      resumeSecret: resumed ? this.credentials.resumeSecret : welcome.resume_secret,
      attachNumber: Math.max(welcome.attach_number, resumed ? this.credentials.attachNumber : 0),
    };
    if (resumed) this.resumes++;
    this.attempts = 0;
    this.unacked = this.unacked.filter(({ input }) => input.seq >= welcome.next_seq);
    this.nextSeq = this.unacked.length > 0 ? this.unacked[this.unacked.length - 1].input.seq + 1 : welcome.next_seq;
    this.appliedSeq = welcome.next_seq - 1;
    this.frameSeq = 0;
    // Those that the page knew come first: the way to them is known to be open.
    this.urls = [...new Set([...this.urls, ...welcome.edges.map(this.reachable)])];
    this.become('playing');
    this.on.welcome?.(welcome, resumed);
    this.sendAgain();
    this.watch(this.socket);
  }

  frame(frame) {
    // Servers before the count send 0. What a frame says builds upon the one before it.
    if (frame.frame_seq !== 0 && frame.frame_seq !== this.frameSeq + 1) {
      this.lose(this.socket, `frame ${this.frameSeq + 1} was lost`);
      return;
    }
    this.frameSeq = frame.frame_seq;
    this.standsStillMs = 0;
    this.appliedSeq = Math.max(this.appliedSeq, frame.applied_seq);
    while (this.unacked.length > 0 && this.unacked[0].input.seq <= this.appliedSeq) {
      this.ackMs = this.now() - this.unacked.shift().sentAt;
    }
    if (frame.full) this.locate(frame.instance);
    this.on.frame?.(frame);
    for (const reply of frame.replies) {
      if (reply.reply_seq <= this.lastReplySeq) continue;
      this.lastReplySeq = reply.reply_seq;
      this.on.reply?.(reply);
    }
    if (this.lastReplySeq > this.ackedReplySeq && this.ackTimer === undefined) {
      this.ackTimer = this.timer(REPLY_ACK_MS, () => {
        this.ackTimer = undefined;
        if (this.state === 'playing' && this.lastReplySeq > this.ackedReplySeq) this.sendCommands([]);
      });
    }
  }

  locate(told) {
    if (!told) this.instance = null;
    else if (BigInt(told.serial) !== this.instance?.serial) {
      this.instance = Object.freeze({ serial: BigInt(told.serial), template: told.template });
    }
  }

  refused(refused) {
    this.refusal = refused;
    this.on.refused?.(refused);
    if (refused.code === Code.GoingAway) this.handovers++;
    if (SIGN_IN_AGAIN.has(refused.code)) this.credentials = undefined;
    if (refused.other_edge) this.otherEdge = this.reachable(refused.other_edge);
    if (SIGN_IN_AGAIN.has(refused.code) || TRY_AGAIN.has(refused.code)) this.lose(this.socket, refused.reason);
    else this.stop(refused.reason, refused.code, refused.cause);
  }

  lose(socket, why) {
    if (socket !== this.socket) return;
    this.socket = undefined;
    socket.onclose = null;
    socket.close();
    this.rttMs = undefined;
    if (this.state !== 'stopped') this.retry(why);
  }

  // Its edge says nothing: another may be better off.
  leave(socket, why) {
    if (this.attempts === 0) this.edge++;
    this.lose(socket, why);
  }

  retry(why) {
    const backoff = BACKOFF_MS[Math.min(this.attempts, BACKOFF_MS.length - 1)] * (0.5 + this.random() / 2);
    const ms = Math.max(backoff, this.refusal?.retry_after_ms ?? 0);
    this.refusal = undefined;
    if (this.attempts > 0) this.edge++;
    this.attempts++;
    this.become('waiting', why);
    this.timer(ms, async () => {
      if (this.state !== 'waiting') return;
      await this.start();
    });
  }

  stop(why, code, cause) {
    const socket = this.socket;
    this.socket = undefined;
    for (const timer of this.timers) this.cancel(timer);
    this.timers.clear();
    this.ackTimer = undefined;
    this.instance = null;
    this.become('stopped', why, code, cause);
    if (socket) {
      socket.onclose = null;
      socket.close();
    }
  }

  // Looks twice a second whether the edge says anything.
  watch(socket) {
    if (socket !== this.socket || this.state !== 'playing') return;
    const silent = this.now() - this.heardAt;
    this.unheard = silent >= QUIET_MS ? this.unheard + 1 : 0;
    // One look is not enough: after a page stood still, what came meanwhile is handed on after this.
    if (silent > SILENCE_MS && this.unheard > 1) {
      this.leave(socket, 'the server is silent');
      return;
    }
    this.ping(socket);
    this.timer(QUIET_MS, () => this.watch(socket));
  }

  // Sends a ping if one is due.
  ping(socket) {
    const now = this.now();
    const every = now - this.heardAt >= QUIET_MS ? QUIET_MS : PING_EVERY_MS;
    if (socket.pingedAt !== undefined && now - socket.pingedAt < every) return;
    socket.pingedAt = now;
    this.sendMessage({ ping: { client_ms: Math.floor(now) } });
  }

  sendAgain() {
    let part = [];
    let bytes = 0;
    for (const { input } of this.unacked) {
      const size = 32 + (input.action?.body?.length ?? 0);
      if (part.length === INPUTS_PER_MESSAGE_MAX || bytes + size > MESSAGE_BYTES) {
        this.sendCommands(part);
        part = [];
        bytes = 0;
      }
      part.push(input);
      bytes += size;
    }
    if (part.length > 0) this.sendCommands(part);
  }

  sendCommands(inputs) {
    this.ackedReplySeq = this.lastReplySeq;
    this.sendMessage({ commands: { inputs, acked_reply_seq: this.ackedReplySeq } });
  }

  sendMessage(message) {
    if (this.socket?.readyState === 1) this.socket.send(client.ClientMessage.encode(message));
  }

  timer(ms, run) {
    const timer = this.later(ms, () => {
      if (this.timers.delete(timer)) run();
    });
    this.timers.add(timer);
    return timer;
  }
}
