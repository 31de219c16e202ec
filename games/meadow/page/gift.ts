// Two players of the finished tutorial game, through generated code only. One draws gold and gives it to the other.

import { RefusedError, type Vec2 } from 'marchland';
import { EntityKind, MyGame, type ChatLine } from './mygame.ts';

/** Next to the spawn points. With `--grid 2x2`, a border runs between these two places. */
const NORTH: Vec2 = { x: 29, y: 39.2 };
const SOUTH: Vec2 = { x: 29, y: 40.8 };

function check(condition: unknown, what: string): asserts condition {
  if (!condition) throw new Error(`failed: ${what}`);
}

async function until(what: string, condition: () => unknown): Promise<void> {
  for (const end = Date.now() + 20_000; !condition(); await new Promise((resolve) => setTimeout(resolve, 20))) {
    check(Date.now() < end, what);
  }
}

const [giver, taker] = ['Tess', 'Tom'].map((name) => new MyGame({ url: 'http://127.0.0.1:7201', name }));
const heard: ChatLine[] = [];
taker.onEvent('ChatLine', (line) => heard.push(line));
await Promise.all([giver.enter(), taker.enter()]);
const refusal = await giver.well.draw().catch((error) => error);
check(refusal instanceof RefusedError && refusal.reason !== '', 'there is no well at the spawn point');

// A character changes regions only some way past the border. The taker goes first, because gold attracts the wolf.
check((await taker.walkTo({ ...SOUTH, y: SOUTH.y + 7 })) && (await taker.walkTo(SOUTH)), 'the taker walks south');

const distance = ({ x, y }: Vec2) => Math.hypot(x - giver.position.x, y - giver.position.y);
const wells = [...giver.entities.values()].filter(({ kind }) => kind === EntityKind.Well);
const [well] = wells.sort((a, b) => distance(a.position) - distance(b.position));
check(well.components.Well?.gold, 'the well has gold');
check(await giver.walkTo(well.position, 1), 'the well can be reached');
await giver.well.draw();
const { gold } = await giver.well.draw();
check(gold === 2 && giver.own.Purse?.gold === 2, 'the purse has the gold');

check((await giver.walkTo({ ...NORTH, y: NORTH.y - 7 })) && (await giver.walkTo(NORTH)), 'the giver walks north');
await giver.purse.give({ gold });
await until('the gift arrives', () => taker.own.Purse?.gold === 2 && giver.own.Purse?.gold === 0);
await giver.chat.say({ channel: 'Local', to: '', text: 'for you' });
await until('the taker hears the giver', () => heard.some(({ name, text }) => name === 'Tess' && text === 'for you'));
const scores = () => [...giver.entities.values()].flatMap(({ components }) => components.Board?.richest ?? []);
await until('the scoreboard has the taker', () => scores().some(({ name, gold }) => name === 'Tom' && gold === 2));
giver.leave();
taker.leave();
console.log('TypeScript played: gold from a well, a gift, speech and the scoreboard');
