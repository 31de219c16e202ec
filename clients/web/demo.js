// What the page knows of the demo world: its actions, its ore, and how it says why not.

import { Code, frontier } from './codec.js';
import { KIND, oreColour } from './draw.js';
import { unknownEvent } from './text.js';

const ACTION = Object.freeze({ gather: 1, drop: 2, pickUp: 3, say: 4, inventory: 5 });
const EVENT_SAID = 4;
const REASON_MAX_BYTES = 120;
// Hands rest for a second after gathering: a key that is held down need not ask more often.
const GATHER_EVERY_MS = 1050;
const ORE_NAMES = ['Copper', 'Silver', 'Gold', 'Crystal', 'Amethyst', 'Jade'];

/**
 * What a game's part of the page may do.
 * @typedef {object} Page
 * @property {(code: number, body: Uint8Array) => void} send - an action
 * @property {(text: string) => void} notice - a line that passes
 * @property {(name: string, text: string) => void} said - somebody near speaks
 * @property {() => string} name - of the player's character
 * @property {import('./hud.js').Hud} hud
 */

/** @param {number} kind */
const oreName = (kind) => ORE_NAMES[kind % ORE_NAMES.length];

/**
 * A body of the game: one that cannot be read is shown as nothing rather than ending the session.
 * @template T
 * @param {{ decode: (bytes: Uint8Array) => T }} type
 * @param {Uint8Array} body
 * @returns {T|undefined}
 */
function read(type, body) {
  try {
    return type.decode(body);
  } catch {
    return undefined;
  }
}

export class DemoWorld {
  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    /** @type {{ id: bigint, kind: number }[]} */
    this.inventory = [];
    this.gatheredAt = -Infinity;
  }

  /** The player is in the world, again or for the first time. */
  entered() {
    this.page.send(ACTION.inventory, frontier.Inventory.encode({}));
  }

  /**
   * @param {number|undefined} code - of the action that is answered; `undefined` when this page did not ask
   * @param {{ code: number, command_seq: number, body: Uint8Array }} message
   * @returns {string|undefined} why it was refused, if the game says so
   */
  reply(code, message) {
    if (message.command_seq === 0) {
      this.page.said('', unknownEvent(message.code, message.body));
      return undefined;
    }
    if (message.code !== Code.Ok) {
      if (message.code !== Code.Refused || message.body.length === 0) return undefined;
      const text = new TextDecoder().decode(message.body.subarray(0, REASON_MAX_BYTES));
      return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
    }
    if (code === ACTION.inventory) {
      this.inventory = read(frontier.Items, message.body)?.items ?? this.inventory;
      this.page.hud.inventory(this.inventory.map((item) => ({
        id: item.id,
        colour: oreColour(item.kind),
        label: `${oreName(item.kind)} #${item.id}`,
        drop: () => this.page.send(ACTION.drop, frontier.Drop.encode({ item: item.id })),
      })));
    } else if (code !== ACTION.say) {
      // Whatever it was (a reply after a reload belongs to an action that this page does not know), the server knows the bag.
      const found = code === ACTION.gather || code === ACTION.pickUp ? read(frontier.Gathered, message.body) : undefined;
      if (found?.item) this.page.notice(`You ${code === ACTION.gather ? 'gathered' : 'picked up'} ${oreName(found.kind).toLowerCase()}.`);
      this.entered();
    }
    return undefined;
  }

  /** @param {{ kind: number, body: Uint8Array }} event - that everyone near is told */
  event(event) {
    const said = event.kind === EVENT_SAID ? read(frontier.Said, event.body) : undefined;
    if (said) this.page.said(said.name, said.text);
    else this.page.said('', unknownEvent(event.kind, event.body));
  }

  /**
   * How to draw an entity that is no character of the demo world.
   * @param {{ kind: number, look: Uint8Array }} entity
   */
  look(entity) {
    if (entity.kind === KIND.character) return {};
    const look = read(frontier.Look, entity.look);
    return { variant: look?.variant ?? 0, left: look?.left };
  }

  /** @param {'gather'|'pickUp'} name */
  act(name) {
    if (name === 'pickUp') {
      this.page.send(ACTION.pickUp, frontier.PickUp.encode({}));
    } else if (performance.now() - this.gatheredAt >= GATHER_EVERY_MS) {
      this.gatheredAt = performance.now();
      this.page.send(ACTION.gather, frontier.Gather.encode({}));
    }
  }

  /** @param {string} text */
  say(text) {
    this.page.send(ACTION.say, frontier.Say.encode({ text }));
  }
}
