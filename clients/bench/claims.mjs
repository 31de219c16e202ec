// How far the server lets a client walk that claims more speed or more time than it has.

import { Session } from '../web/session.js';

export const TICKS = 200;
/** The time that a character saves while it stands is used up after this many ticks. */
const START_TICKS = 20;

/**
 * Sends one move east for each tick. Returns the metres above full speed at the start, and in `TICKS` after that.
 * @param {string} edge
 * @param {{ name: string, token: string }} player
 * @param {{ length: number, durationMs: number }} claim
 */
export function gainOf(edge, { name, token }, { length, durationMs }) {
  return new Promise((resolve, reject) => {
    let [perTickM, x, rest, start] = [];
    const gainSince = (then, tick) => x - then.x - (tick - then.tick) * perTickM;
    const frame = ({ self, tick }) => {
      x = self?.x ?? x;
      if (!rest || x === rest.x) rest = { x, tick };
      if (tick >= rest.tick + START_TICKS) start ??= { x, tick, gainM: gainSince(rest, tick) };
      session.input({ move: { x: length, z: 0, yaw: 0 }, duration_ms: durationMs });
      if (!start || tick < start.tick + TICKS) return;
      resolve({ startM: start.gainM, laterM: gainSince(start, tick) });
      session.goodbye();
    };
    const session = new Session({
      signIn: async () => ({ urls: [edge], token, characterName: name }),
      on: {
        frame,
        welcome: ({ max_speed, tick_ms }) => (perTickM = (max_speed * tick_ms) / 1000),
        refused: ({ reason }) => reject(new Error(reason)),
      },
    });
    session.start();
  });
}
