// A game that this page does not know, shown by what the game tells of itself (`game.json`): a button for each action,
// a colour for each kind of entity, and fields that are read one after the other, little-endian, as the server's
// `Writer` writes them.

import { Code } from './codec.js';
import { spriteByName } from './sprites.js';
import { unknownEvent } from './text.js';
import { sentence } from './words.js';

export const CHARACTER = 1;
const UNKNOWN = Object.freeze({ name: '', colour: '#8a8f94', look: [] });

/**
 * @typedef {{ name: string, form: 'number'|'bar'|'text', full?: number }} Field
 * @typedef {{ name: string, form: 'number'|'bar'|'text', full?: number, value: number|string }} Value
 * @typedef {{ code: number, name: string, takes: Field[], answers: Field[] }} ActionGuide
 * @typedef {object} Guide
 * @property {{ code: number, name: string, colour: string, look: Field[] }[]} kinds
 * @property {ActionGuide[]} actions
 * @property {{ kind: number, name: string, tells: Field[] }[]} events
 * @property {{ action: number, event: number, tells: Field[] }|null} own
 */

/**
 * The values of a body. What is missing at its end, or is no text, is left out.
 * @param {Field[]} fields
 * @param {Uint8Array} body
 * @returns {Value[]}
 */
export function readFields(fields, body) {
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
  const values = [];
  let at = 0;
  for (const field of fields) {
    if (at + 4 > body.length) break;
    const number = view.getUint32(at, true);
    at += 4;
    if (field.form !== 'text') {
      values.push({ ...field, value: number });
      continue;
    }
    if (at + number > body.length) break;
    values.push({ ...field, value: new TextDecoder().decode(body.subarray(at, at + number)) });
    at += number;
  }
  return values;
}

/**
 * The body of an action whose fields a player has typed.
 * @param {Field[]} fields
 * @param {string[]} typed
 * @returns {Uint8Array}
 */
export function writeFields(fields, typed) {
  const bytes = [];
  const number = (value) => bytes.push(value & 255, (value >>> 8) & 255, (value >>> 16) & 255, (value >>> 24) & 255);
  fields.forEach((field, at) => {
    if (field.form === 'text') {
      const text = new TextEncoder().encode(typed[at] ?? '');
      number(text.length);
      bytes.push(...text);
    } else {
      number(Number.parseInt(typed[at] ?? '0', 10) || 0);
    }
  });
  return Uint8Array.from(bytes);
}

/** @param {Value[]} values */
const inWords = (values) => values.map(({ name, value }) => `${name} ${value}`).join(', ');

export class AnyGame {
  /**
   * @param {Guide} guide
   * @param {import('./demo.js').Page} page
   */
  constructor(guide, page) {
    this.guide = guide;
    this.page = page;
    /** @type {Value[]} */
    this.own = [];
    this.kinds = new Map(guide.kinds.map((kind) => [kind.code, kind]));
    this.actions = new Map(guide.actions.map((action) => [action.code, action]));
    // What takes one text and nothing else is said in the field for talking.
    this.speech = guide.actions.find((action) => action.takes.length === 1 && action.takes[0].form === 'text');
    page.hud.actions(guide.actions.filter((action) => action !== this.speech), (action, typed) =>
      page.send(action.code, writeFields(action.takes, typed)));
    page.hud.talking(this.speech?.name);
  }

  /**
   * What the player has, as the page's tests ask for it.
   * @returns {{ name: string, value: unknown }[]}
   */
  get inventory() {
    return this.own.map(({ name, value }) => ({ name, value }));
  }

  entered() {
    if (this.guide.own) this.page.send(this.guide.own.action, new Uint8Array());
    else this.page.hud.own([]);
  }

  /** See `DemoWorld.reply`. */
  reply(code, message) {
    const { own } = this.guide;
    if (
      own &&
      ((code === undefined && message.command_seq === 0 && message.code === own.event) ||
        (code === own.action && message.code === Code.Ok))
    ) {
      this.own = readFields(own.tells, message.body);
      this.page.hud.own(this.own);
      return undefined;
    }
    if (message.command_seq === 0) {
      this.page.said('', unknownEvent(message.code, message.body));
      return undefined;
    }
    if (message.code === Code.Refused) return sentence(new TextDecoder().decode(message.body));
    const action = this.actions.get(code);
    if (message.code === Code.Ok && action && action !== this.speech) {
      const values = readFields(action.answers, message.body);
      this.page.notice(values.length > 0 ? `${action.name}: ${inWords(values)}` : action.name);
    }
    return undefined;
  }

  event(event) {
    const known = this.guide.events.find((one) => one.kind === event.kind);
    if (!known) {
      this.page.said('', unknownEvent(event.kind, event.body));
      return;
    }
    const values = readFields(known.tells, event.body);
    // Two texts are a speaker and a line.
    if (values.length === 2 && values.every(({ form }) => form === 'text'))
      this.page.said(String(values[0].value), String(values[1].value));
    else this.page.said('', [known.name, inWords(values)].filter(Boolean).join(': '));
  }

  look(entity) {
    const kind = this.kinds.get(entity.kind) ?? UNKNOWN;
    const values = readFields(kind.look, entity.look);
    return {
      dot: kind.colour,
      bars: values
        .filter(({ form }) => form === 'bar')
        .map(({ value, full }) => Math.min(1, Number(value) / (full || 1))),
      // The name of a character comes from the world.
      name:
        entity.name ||
        [kind.name, ...values.filter(({ form }) => form !== 'bar').map(({ value }) => value)].join(' ').trim(),
    };
  }

  /** @param {{ id: bigint, kind: number, name: string }} entity */
  sprite({ id, kind, name }) {
    return { sprite: spriteByName(kind === CHARACTER && name ? 'player' : this.kindName(kind), id) };
  }

  /** @param {{ id: bigint }} own */
  ownSprite({ id }) {
    return spriteByName('player', id);
  }

  /** @param {number} kind */
  kindName(kind) {
    return this.kinds.get(kind)?.name ?? '';
  }

  /** The space bar does what the first button does. */
  act(name) {
    const [first] = this.guide.actions.filter((action) => action !== this.speech && action.takes.length === 0);
    if (name === 'gather' && first) this.page.send(first.code, new Uint8Array());
  }

  say(text) {
    return Boolean(this.speech) && this.page.send(this.speech.code, writeFields(this.speech.takes, [text]));
  }
}
