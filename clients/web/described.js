// @ts-check
// Shows a game that has a schema: a form for each route, its components and its events. Whatever the schema does not
// cover, such as the actions of a wrapped `Game`, is left to the game's guide.

import { AnyGame, CHARACTER } from './any.js';
import { colourOf } from './layer-colours.js';
import { inWords, inputsFor, layOut, requestFrom } from './text.js';

/** @import { Client, Entity, GameEvent, RouteSchema, Schema } from './index.js' */

const LABEL_LINES_MAX = 12;
const LABEL_COLUMNS_MAX = 48;
/** The routes of the built-in chat and its block lists. They are shown after the game's own. */
const CHAT_PLUGIN_ROUTE = /^(chat|friends)\./;

export class DescribedGame extends AnyGame {
  /**
   * Labels are drawn for every picture, but change rarely.
   * @type {WeakMap<object, { dot: string, bars: number[], name: string }>}
   */
  #looks = new WeakMap();

  /**
   * @param {import('./any.js').Guide & { schema: Schema }} description - `game.json`
   * @param {import('./demo.js').Page} page
   * @param {Client} client
   */
  constructor({ schema, ...guide }, page, client) {
    const actions = guide.actions.filter((action) => !schema.routes.some(({ code }) => code === action.code));
    super({ ...guide, actions }, page);
    this.schema = schema;
    this.client = client;
    const routes = schema.routes.map((route) => ({ ...route, inputs: inputsFor(schema, { named: route.request }) }));
    const texts = routes.filter(({ inputs }) => !this.speech && inputs.length === 1 && inputs[0].type === 'string');
    this.pluginChat = routes.find(({ name, request }) => !this.speech && name === 'chat.say' && request === 'ChatSay');
    this.chat = this.pluginChat
      ?? texts.find(({ name }) => /\b(chat|say)\b/.test(name))
      ?? texts.find(({ notify }) => notify)
      ?? texts[0];
    const isPlugins = (/** @type {RouteSchema} */ { name }) => Number(CHAT_PLUGIN_ROUTE.test(name));
    this.routes = routes.filter((route) => route !== this.chat).sort((a, b) => isPlugins(a) - isPlugins(b));
    page.hud.routes(this.routes, (route, typed) => this.call(route, typed), () => [...client.entities.values()]);
    if (this.chat) page.hud.talking(this.chat.name, true);
    this.showOwn();
  }

  /** The fields of the player's components, for tests. */
  get inventory() {
    const fields = Object.entries(this.client.own).flatMap(([component, value]) =>
      Object.entries(value).map(([name, field]) => ({ name: `${component}.${name}`, value: field })));
    return [...super.inventory, ...fields];
  }

  /**
   * @param {RouteSchema & { inputs: import('./text.js').Input[] }} route
   * @param {string[]} typed
   */
  async call(route, typed) {
    try {
      const reply = await this.client.call(route.name, requestFrom(this.schema, route.inputs, typed));
      const text = inWords(this.schema, { named: route.reply }, reply);
      if (!route.notify && route !== this.pluginChat) this.page.notice(text ? `${route.name}: ${text}` : route.name);
      return true;
    } catch (error) {
      const text = `${route.name}: ${/** @type {Error} */ (error).message}`;
      this.page.notice(text);
      this.page.said('', text);
      return false;
    }
  }

  showOwn() {
    this.page.hud.components(this.#layOut(this.client.own));
  }

  /** @param {GameEvent} event - one that the schema describes */
  describedEvent({ code, name, value }) {
    const type = String(this.schema.events.find((event) => event.code === code)?.type);
    if (type === 'ChatLine' && this.pluginChat) {
      const line = /** @type {{ name: string, text: string }} */ (value);
      this.page.said(line.name, line.text);
      return;
    }
    const { kind, fields } = this.schema.types[type];
    const texts = kind === 'struct' && fields.every((field) => field.type === 'string') ? Object(value) : {};
    const [who, words, more] = Object.values(texts);
    // A player's name and a text are speech.
    const isPlayer = who === this.page.name() || [...this.client.entities.values()].some((one) => one.name === who);
    if (who && words && more === undefined && isPlayer) this.page.said(who, words);
    else this.page.said('', [name, inWords(this.schema, { named: type }, value)].filter(Boolean).join(': '));
  }

  /** @param {Entity} entity */
  look(entity) {
    if (this.kinds.has(entity.kind) && Object.keys(entity.components).length === 0) return super.look(entity);
    const look = this.#looks.get(entity.components) ?? this.#describe(entity);
    this.#looks.set(entity.components, look);
    return look;
  }

  /** @param {number} kind */
  kindName(kind) {
    return this.schema.components.find(({ code }) => code === kind)?.name ?? super.kindName(kind);
  }

  /** @param {Entity} entity */
  #describe(entity) {
    const kind = this.schema.components.find(({ code }) => code === entity.kind);
    const parts = this.#layOut(entity.components);
    const main = parts.find(({ name }) => name === kind?.name);
    const title = entity.name || (kind?.name ?? '');
    const lines = [main?.text ? `${title}: ${main.text}` : title, ...(main?.rows ?? [])];
    for (const { name, text, bars, rows } of parts.filter((part) => part !== main)) {
      if (text || bars.length === 0) lines.push(text ? `${name}: ${text}` : name);
      lines.push(...rows);
    }
    if (lines.length > LABEL_LINES_MAX) lines.splice(LABEL_LINES_MAX - 1, Infinity, '…');
    const short = lines.map((line) => line.slice(0, LABEL_COLUMNS_MAX) + (line.length > LABEL_COLUMNS_MAX ? '…' : ''));
    const colour = kind?.colour ?? parts.find((part) => part.colour)?.colour;
    return {
      // A character has a coloured ring only if a component gives it a colour.
      dot: colour ?? (entity.kind === CHARACTER ? '' : colourOf(kind?.name ?? String(entity.kind))),
      bars: parts.flatMap(({ bars }) => bars.map(({ value, full }) => Math.max(0, Math.min(1, value / full)))),
      name: short.map((line) => line.replaceAll('\n', ' ')).join('\n'),
    };
  }

  /** @param {Readonly<Record<string, unknown>>} components */
  #layOut(components) {
    const names = Object.keys(components);
    return this.schema.components
      .filter(({ name }) => names.includes(name))
      .map(({ name, type, colour }) => ({ name, colour, ...layOut(this.schema, String(type), components[name]) }));
  }

  /**
   * The space bar calls the first route without arguments.
   * @param {string} name
   */
  act(name) {
    const first = this.routes.find(({ inputs }) => inputs.length === 0);
    if (name === 'gather' && first) this.call(first, []);
    else super.act(name);
  }

  /** @param {string} text */
  say(text) {
    if (this.pluginChat) return this.call(this.pluginChat, ['Local', '', text]);
    return this.chat ? this.call(this.chat, [text]) : super.say(text);
  }
}
