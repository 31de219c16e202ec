// The mock world with the demo's routes, for tests of the panels. A test supplies the replies, and reads the calls.

import { Code, Writer } from '../codec.js';
import { schema } from '../demo-schema.js';
import { Codec } from '../schema.js';
import { MockWorld } from './mock.mjs';

const OWN_COMPONENTS = 1_000_000;
const codec = new Codec(schema);
const named = (list, name) => list.find((one) => one.name === name);

export const lot = (asset, count, item) => ({ asset, count: BigInt(count), item });

const ASSETS = [
  { id: 'coin', name: 'Coins', form: 'Currency' },
  { id: 'plank', name: 'Planks', form: 'Stack' },
  { id: 'hat', name: 'Hat', form: 'Unique', equip: 'head', binds: 'Equip' },
];
const OWN = {
  Wallet: { amounts: new Map([['coin', 500n], ['plank', 50n]]) },
  Bag: { size: 4, slots: new Map([[0, lot('plank', 50)], [1, lot('hat', 1, 7n)]]) },
};

export class DemoMock extends MockWorld {
  /** By name: a reply, or a function of the request, which refuses by throwing. Other routes reply with zeros. */
  routes = { 'assets.list': { assets: ASSETS } };
  /** The routes that the world does not know. */
  lacks = [];
  own = { ...OWN };
  #calls = [];
  #withheld;

  constructor() {
    super({ bots: 0 });
  }

  get session() {
    return [...this.sessions.values()].at(-1);
  }

  /** The requests that a route has got. */
  calls(route) {
    return this.#calls.filter(({ name }) => name === route).map(({ request }) => request);
  }

  tell(name, value) {
    const { code, type } = named(schema.events, name);
    this.reply(this.session, 0, code, codec.encode(type, value));
  }

  /** Keeps all replies back until the returned function is called. */
  stall() {
    this.#withheld = [];
    return () => {
      const replies = this.#withheld;
      this.#withheld = undefined;
      for (const reply of replies) this.reply(...reply);
    };
  }

  reply(...reply) {
    if (this.#withheld) this.#withheld.push(reply);
    else super.reply(...reply);
  }

  hello(connection, hello) {
    super.hello(connection, hello);
    if (!connection.session) return;
    const { send } = connection;
    connection.send = ({ frame, ...rest }) => send(frame ? { frame: { ...frame, resync: frame.full } } : rest);
    const writer = new Writer();
    for (const [name, value] of Object.entries(this.own)) {
      const { code, type } = named(schema.components, name);
      writer.tag(code * 8 + 2);
      writer.bytes_(codec.encode(type, value));
    }
    this.reply(connection.session, 0, OWN_COMPONENTS, writer.finish());
  }

  act(session, action) {
    const route = schema.routes.find(({ code }) => code === action.code);
    if (!route) return super.act(session, action);
    if (this.lacks.includes(route.name)) return [Code.UnknownAction, new Uint8Array()];
    const request = codec.decode(route.request, action.body.subarray(route.shape?.length ?? 0));
    this.#calls.push({ name: route.name, request });
    const answer = this.routes[route.name];
    let reply;
    try {
      reply = answer instanceof Function ? answer(request) : answer;
    } catch (error) {
      return [Code.Refused, new TextEncoder().encode(error.message)];
    }
    return [Code.Ok, codec.encode(route.reply, reply ?? {})];
  }
}
