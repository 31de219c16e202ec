// The mock world with a game that has a schema, for tests of the client and of the page.

import { Code, Writer } from '../codec.js';
import { Codec } from '../schema.js';
import { MockWorld } from './mock.mjs';

const fields = (types) => Object.entries(types).map(([name, type], at) => ({ name, number: at + 1, type }));
const struct = (types = {}) => ({ kind: 'struct', fields: fields(types) });

export const SCHEMA = {
  format: 1,
  name: 'mock',
  types: {
    Empty: struct(),
    Vec2: struct({ x: 'f32', y: 'f32' }),
    Purse: struct({ gold: 'u64' }),
    Health: { kind: 'struct', fields: [{ name: 'left', number: 1, type: 'u8', bar: 100 }] },
    Score: struct({ name: 'string', gold: 'u32' }),
    Board: struct({ richest: { list: { named: 'Score' } } }),
    Say: struct({ words: 'string' }),
    Said: struct({ who: 'string', words: 'string' }),
    School: { kind: 'enum', fields: ['Fire', 'Ice'].map((name, number) => ({ name, number, type: 'unit' })) },
    Shape: { kind: 'oneof', fields: fields({ Point: { named: 'Empty' }, Line: { named: 'Vec2' } }) },
    Cast: struct({
      school: { named: 'School' },
      at: { named: 'Vec2' },
      target: 'entity',
      shape: { named: 'Shape' },
      runes: { map: ['u64', 'bytes'] },
      power: { optional: 'i8' },
    }),
  },
  components: [
    { name: 'Purse', code: 101, seen_by: 'owner', type: 'Purse' },
    { name: 'Health', code: 102, seen_by: 'everyone', type: 'Health' },
    { name: 'Board', code: 103, seen_by: 'everyone', type: 'Board', colour: '#c9a227' },
    { name: 'Wolf', code: 104, seen_by: 'server' },
  ],
  routes: [
    { name: 'purse.add', code: 201, request: 'Purse', reply: 'Purse', notify: false },
    { name: 'purse.drop', code: 202, request: 'Empty', reply: 'Empty', notify: false },
    { name: 'chat.say', code: 203, request: 'Say', reply: 'Empty', notify: true },
    { name: 'spell.cast', code: 204, request: 'Cast', reply: 'Cast', notify: false },
  ],
  events: [{ name: 'Said', code: 301, type: 'Said' }, { name: 'Cast', code: 302, type: 'Cast' }],
};

const codec = new Codec(SCHEMA);
const refuse = (why) => [Code.Refused, new TextEncoder().encode(why)];

/** Components by name as a look, after the bytes of `prefix`. */
function encode(components, prefix = []) {
  const writer = new Writer();
  for (const { name, code, type } of SCHEMA.components.filter((one) => one.name in components)) {
    writer.tag(code * 8 + 2);
    writer.bytes_(codec.encode(type, components[name]));
  }
  return Uint8Array.of(...prefix, ...writer.finish());
}

export class DescribedWorld extends MockWorld {
  description = { kinds: [], actions: [], events: [], own: null, schema: SCHEMA };

  constructor() {
    super({ bots: 0 });
    this.entities.clear();
    const richest = [{ name: '<b>Ada</b>', gold: 3 }, { name: 'Bo', gold: 1 }];
    this.board = this.add({ kind: 103, name: '', at: [44, 44], look: { Board: { richest } } });
    this.wolf = this.add({ kind: 104, name: '', at: [38, 46], look: { Health: { left: 40 } } });
  }

  freePlace() {
    return [41, 47];
  }

  lookOf(entity) {
    return encode(entity.look);
  }

  hello(connection, hello) {
    super.hello(connection, hello);
    if (hello.how !== 'sign_in' || !connection.session) return;
    const { entity } = connection.session;
    entity.own ??= { Purse: { gold: 0n }, Health: { left: 70 } };
    this.reply(connection.session, 0, 1_000_000, encode(entity.own, [16, 1]));
  }

  act(session, { code, body }) {
    const { own, name, at } = session.entity;
    switch (code) {
      case 201:
        if (!own.Purse) return refuse('you have no purse');
        own.Purse.gold += codec.decode('Purse', body).gold;
        this.reply(session, 0, 1_000_000, encode({ Purse: own.Purse }));
        return [Code.Ok, codec.encode('Purse', own.Purse)];
      case 202:
        delete own.Purse;
        // How a server reports dropped events. It must change nothing.
        this.reply(session, 0, 1_000_000, encode({}, [8, 0]));
        this.reply(session, 0, 1_000_000, encode({}, [8, 101]));
        return [Code.Ok];
      case 203: {
        const { words } = codec.decode('Say', body);
        if (words === '') return refuse('say something');
        const [x, z] = at.map((metres) => Math.round(metres * 64));
        this.events.push({ kind: 301, x, z, body: codec.encode('Said', { who: name, words }) });
        return [Code.Ok];
      }
      case 204:
        this.reply(session, 0, 302, body);
        this.reply(session, 0, 9, Uint8Array.of(0xca, 0xfe));
        return [Code.Ok, body];
      default:
        return [Code.UnknownAction];
    }
  }
}
