// What the page knows about the demo world: its actions, its items and its sprites.

import { Code, frontier } from './codec.js';
import { KIND } from './draw.js';
import { frameOf, isPlayer } from './economy-goods.js';
import { variantOf } from './sprites.js';
import { unknownEvent } from './text.js';
import { confirm } from './ui.js';
import { sentence, tooLong } from './words.js';

const ACTION = Object.freeze({ gather: 1, drop: 2, pickUp: 3, say: 4, inventory: 5 });
const EVENT_SAID = 4;
const CHARACTER_LOOKS = 8n;
const SAY_MAX_BYTES = 200;
// Gathering has a cooldown of one second, so a held key need not ask more often.
const GATHER_EVERY_MS = 1050;
/** By item kind. */
const ITEM_NAMES = [
  'Copper', 'Silver', 'Gold', 'Crystal', 'Berries', 'Mushrooms', 'Firewood', 'Something else', 'Pickaxe', 'Straw hat',
];
const OTHER_KIND = 7;
/** By `Look.form`. */
const FORMS = [undefined, 'villager', 'sheep', 'chicken'];

/**
 * What a game's part of the page may do.
 * @typedef {object} Page
 * @property {(code: number, body: Uint8Array) => Promise<boolean>} send - an action; returns whether it was applied
 * @property {(text: string) => void} notice - a line that passes
 * @property {(name: string, text: string) => HTMLElement} said - a character nearby speaks; returns the log's line
 * @property {(name: string, text: string) => void} bubble - the same without a line
 * @property {() => import('./index.js').Entity[]} inView
 * @property {() => boolean} openBag - returns false if the world has no economy
 * @property {() => string} name - of the player's character
 * @property {() => bigint} characterId
 * @property {() => void} refresh - fetches the bag again
 * @property {import('./hud.js').Hud} hud
 */

/** @param {number} kind */
const stackOf = (kind) => (kind < ITEM_NAMES.length ? kind : OTHER_KIND);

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
      return sentence(new TextDecoder().decode(message.body));
    }
    if (code === ACTION.inventory) {
      this.inventory = read(frontier.Items, message.body)?.items ?? this.inventory;
      this.#showInventory();
    } else if (code !== ACTION.say) {
      // Any other action may have changed the bag, including one that was sent before a reload.
      const found =
        code === ACTION.gather || code === ACTION.pickUp ? read(frontier.Gathered, message.body) : undefined;
      const verb = code === ACTION.gather ? 'gathered' : 'picked up';
      if (found?.item) this.page.notice(`You ${verb} ${ITEM_NAMES[stackOf(found.kind)].toLowerCase()}.`);
      this.entered();
    }
    return undefined;
  }

  #showInventory() {
    const stacks = ITEM_NAMES.map((name, kind) => {
      const items = this.inventory.filter((item) => stackOf(item.kind) === kind);
      const press = async () => {
        if (this.page.openBag() || !(await confirm(`Drop one of these on the ground: ${name}?`, 'Drop'))) return;
        await this.page.send(ACTION.drop, frontier.Drop.encode({ item: items.at(-1).id }));
      };
      return { kind, name, count: items.length, press };
    });
    this.page.hud.inventory(stacks.filter(({ count }) => count > 0));
  }

  /** @param {{ kind: number, body: Uint8Array }} event - that everyone near is told */
  event(event) {
    const said = event.kind === EVENT_SAID ? read(frontier.Said, event.body) : undefined;
    if (!said) this.page.said('', unknownEvent(event.kind, event.body));
    // Villagers talk all day, and would push the players' lines out of the log.
    else if (this.#isVillager(said.name)) this.page.bubble(said.name, said.text);
    else this.page.said(said.name, said.text);
  }

  /** @param {string} name - a player may have a villager's name too */
  #isVillager(name) {
    const namesakes = this.page.inView().filter((entity) => entity.name === name);
    return name !== this.page.name() && namesakes.length > 0 && !namesakes.some(isPlayer);
  }

  /** The demo world has no labels or bars besides names. */
  look() {
    return {};
  }

  /** @param {{ kind: number, look: Uint8Array, components?: import('./demo-types.js').Components }} entity */
  sprite({ kind, look, components }) {
    if (components?.Wall) return { sprite: 'door', frame: Number(components.Wall.is_open), name: 'Inn', isOnTop: true };
    const lots = components?.Pile?.lots;
    if (lots) return { sprite: 'goods', frame: frameOf(lots.length === 1 ? lots[0].asset : '') };
    const { variant = 0, left = 0, form = 0 } = read(frontier.Look, look) ?? {};
    if (kind === KIND.item) return { sprite: 'item', frame: variant };
    if (kind === KIND.ore) return { sprite: variantOf('source', variant), frame: Number(left === 0) };
    return { sprite: variantOf(FORMS[form] ?? (kind === KIND.animal ? 'deer' : 'player'), variant) };
  }

  /**
   * A client is not sent its own look. Unless the player chose one, the rules derive it from the character's id.
   * @param {{ characterId: bigint, look?: number }} own
   */
  ownSprite({ characterId, look }) {
    return variantOf('player', look ?? Number(characterId % CHARACTER_LOOKS));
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
    const problem = tooLong('message', text, SAY_MAX_BYTES);
    if (!problem) return this.page.send(ACTION.say, frontier.Say.encode({ text }));
    this.page.notice(problem);
    return false;
  }
}
