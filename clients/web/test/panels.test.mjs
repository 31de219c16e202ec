// `node --test`: the demo's panels under an impatient player, in a real browser (see `browser.mjs`) and a mock world.
//
// The page's clock moves only when a test moves it, so "250 ms later" holds on any machine.
// `MARCHLAND_PICTURES` names a folder for screenshots.

import assert from 'node:assert/strict';
import test, { after } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Code } from '../codec.js';
import { launch } from './browser.mjs';
import { DemoMock, lot } from './demo-world.mjs';
import { startMock } from './mock.mjs';

const STEP_MS = 30_000;
const LAPTOP = { width: 1100, height: 720 };
const MARKUP = '<img src=x onerror=alert(1)> "it\'s" \u001b[31m';
const browser = await launch();
const mock = await startMock({ bots: 0 });
after(() => browser.close().finally(mock.stop));
// Loading the page takes longer than most tests do, so they share it. Each has its own world and session.
const page = await browser.newPage({ viewport: LAPTOP });
const problems = [];
page.on('pageerror', (error) => problems.push(String(error.stack ?? error)));
page.on('dialog', () => problems.push('a player has run a script'));
await page.clock.install({ time: 0 });
await page.clock.pauseAt(3_600_000);
await page.addInitScript('window.requestAnimationFrame = () => {}');

const refuse = (why) => () => {
  throw new Error(why);
};
const listing = (id, price) => ({ id, lot: lot('plank', 1), price: BigInt(price) });
const member = (id, name, rank) => ({ id: BigInt(id), name, rank });

async function until(isTrue) {
  for (const end = Date.now() + STEP_MS; !(await isTrue()); await delay(5)) {
    assert.ok(Date.now() < end, `never true: ${isTrue}`);
  }
}

class Player {
  constructor(world) {
    this.world = world;
  }

  button = (name) => page.getByRole('button', { name, exact: true }).first();
  sees = (text, where = 'body') => page.locator(where).getByText(text).filter({ visible: true }).first().waitFor();
  field = (label) => page.locator(`:is(input, select)[aria-label="${label}"]:visible`);
  focused = () => page.evaluate('document.activeElement.textContent || document.activeElement.id');
  picture = (name) => process.env.MARCHLAND_PICTURES
    && page.screenshot({ path: `${process.env.MARCHLAND_PICTURES}/panels-${name}.png` });

  async enter(name) {
    await page.fill('#name', name);
    await this.press('Enter the world');
    await this.sees(`, ${name}.`, '#log');
    await this.button('Goods I').waitFor();
  }

  /** Lets time pass until the button takes a press, and clicks it. A list presses one after the other. */
  async press(...names) {
    for (const name of names) {
      const button = name.click ? name : this.button(name);
      // A reply that moves the button under the pointer would hold it again.
      await until(() => page.evaluate('!marchland.connected || marchland.session.unacked === 0'));
      await until(async () => (await button.isEnabled()) || page.clock.runFor(500));
      await button.click();
    }
  }

  answer(label) {
    return this.press(page.locator('dialog').getByRole('button', { name: label }));
  }

  /** Clicks wherever the pointer is, 250 ms later, and waits until the world has any call that this makes. */
  async clickAgain() {
    await page.clock.runFor(250);
    await page.mouse.down();
    await page.mouse.up();
    await this.settle();
  }

  settle() {
    return until(() => page.evaluate('marchland.session.unacked === 0'));
  }

  async say(text) {
    await page.focus('#say-text');
    await page.keyboard.insertText(text);
    await page.keyboard.press('Enter');
  }

  /** @returns {Promise<boolean>} whether the pointer is over the button */
  isOver(name) {
    return this.button(name).evaluate((button) => button.matches(':hover'));
  }
}

/** `prepare` sets up a new world before Ada enters it. */
async function play(t, prepare = () => {}, server = mock) {
  const world = (server.world = new DemoMock());
  t.after(async () => {
    const injected = await page.locator('#hud img, dialog img').count();
    await page.unrouteAll();
    world.session?.connection?.refuse(Code.Goodbye, '');
    if (server === mock) await page.locator('#name').waitFor();
    assert.deepEqual([problems.splice(0), injected], [[], 0]);
  });
  prepare(world);
  if (page.url() !== server.url) await page.goto(server.url);
  const player = new Player(world);
  await player.enter('Ada');
  return player;
}

function market(world) {
  let listings = [listing('cheap', 2), listing('dear', 300)];
  Object.assign(world.routes, {
    'market.browse': { wares: [{ asset: 'plank', price: 2n }] },
    'market.search': () => ({ listings }),
    'market.buy': ({ listing: id }) => void (listings = listings.filter((one) => one.id !== id)),
    'vendor.offers': { offers: [{ id: 'planks', takes: [lot('coin', 3)], gives: [lot('plank', 1)] }] },
  });
}

test('a double click buys once, although the next row moves under the pointer', async (t) => {
  const ada = await play(t, market);
  await ada.press('Goods I', 'Market', 'Show', 'Buy 1 for 2');
  await until(() => ada.isOver('Buy 1 for 300'));
  await ada.clickAgain();
  await ada.picture('held');
  assert.deepEqual(ada.world.calls('market.buy'), [{ listing: 'cheap', count: 1n }]);
  await ada.press('Buy 1 for 300');
  await until(() => ada.world.calls('market.buy').length === 2);
});

test('a redraw during a click does not lose it', async (t) => {
  const ada = await play(t, market);
  async function clickAcrossRedraw(name) {
    await page.clock.runFor(500);
    await ada.button(name).hover();
    const pressed = await ada.button(name).elementHandle();
    await page.mouse.down();
    ada.world.tell('MailArrived', { from: 'Bo' });
    await until(() => pressed.evaluate((button) => !button.isConnected));
    await page.mouse.up();
    await ada.settle();
  }
  await ada.press('Goods I');
  await clickAcrossRedraw('Market');
  await ada.press('Show');
  await ada.settle();
  await clickAcrossRedraw('Buy 1 for 2');
  assert.deepEqual(ada.world.calls('market.buy'), [{ listing: 'cheap', count: 1n }]);
});

test('a redraw loses neither a press of Space nor an open list', async (t) => {
  const ada = await play(t, market);
  async function redraw(from) {
    ada.world.tell('MailArrived', { from });
    await ada.sees(`You have mail from ${from}.`, '#economy');
  }
  await ada.press('Goods I', 'Vendor');
  await ada.button('Buy').focus();
  await page.clock.runFor(500);
  await page.keyboard.down('Space');
  await redraw('Bo');
  await page.keyboard.up('Space');
  await ada.settle();
  assert.equal(ada.world.calls('vendor.accept').length, 1);

  await ada.press('Market', 'My listings');
  await ada.field('Goods').click();
  await page.keyboard.press('ArrowDown');
  await redraw('Cy');
  for (const key of ['ArrowDown', 'Enter']) await page.keyboard.press(key);
  assert.equal(await ada.field('Goods').inputValue(), 'hat 7');
});

test('a burst of events fetches a list twice', async (t) => {
  const ada = await play(t);
  const { world } = ada;
  async function flood(event, route) {
    await ada.settle();
    const before = world.calls(route).length;
    for (let count = 0; count < 200; count++) world.tell(event, {});
    world.tell('FightNews', { text: `after ${event}` });
    await ada.sees(`after ${event}`, '#log');
    await ada.settle();
    assert.ok(world.calls(route).length - before <= 2, `${world.calls(route).length - before} calls of ${route}`);
  }
  await flood('MarketSold', 'market.sales');
  await flood('GroupInvitation', 'groups.pending');
  await ada.press('People P');
  await flood('Contact', 'friends.list');
  await ada.press('Goods I', 'Mail');
  await flood('MailArrived', 'mail.list');
});

test('an event does not undo the turn of a page, and an emptied page turns back', async (t) => {
  const older = [{ id: 1n, text: 'older' }];
  const ada = await play(t, (world) => (world.routes['mail.list'] = ({ from }) =>
    (from ? { letters: older } : { letters: [{ id: 2n, text: 'newer' }], next: 1n })));
  await ada.press('Goods I', 'Mail');
  await ada.button('Next page').waitFor();
  const resume = ada.world.stall();
  ada.world.tell('MailArrived', { from: 'Bo' });
  await ada.press('Next page');
  await ada.settle();
  resume();
  await ada.sees('You have mail from Bo.');
  await ada.settle();
  assert.match(await page.innerText('#economy'), /older/);
  older.pop();
  await ada.press('Delete');
  await ada.answer('Delete');
  await ada.sees('newer');
});

test("a tab of People never has the previous tab's buttons", async (t) => {
  const ada = await play(t);
  await ada.press('People P', 'Party');
  await ada.button('Invite').waitFor();
  const resume = ada.world.stall();
  await ada.press('Guild');
  assert.equal(await page.locator('#people :is(li, form button):visible').count(), 0);
  resume();
  await ada.sees('You are not in a guild.');
});

test('each rank has its buttons, and a member can still answer invitations', async (t) => {
  const ada = await play(t);
  const { routes, session: { entity } } = ada.world;
  const members = [member(entity.id, 'Ada', 'Leader'), member(98, 'Bo', 'Officer'), member(99, 'Cy', 'Member')];
  routes['guild.info'] = { members };
  routes['groups.pending'] = { invitations: [{ kind: 'Guild', key: 'guild smiths', name: 'Smiths', by: 'Di' }] };
  routes['guild.promote'] = () => void (members[0].rank = 'Officer');
  await ada.press('People P', 'Guild', 'Demote');
  await ada.button('Demote').waitFor({ state: 'detached' });
  assert.deepEqual(ada.world.calls('guild.promote'), [{ name: 'Bo', rank: 'Member' }]);
  assert.deepEqual(await page.locator('#people li button').allTextContents(), ['Accept', 'Decline', 'Leave', 'Kick']);
});

test('a full guild leaves its names readable and its form in view on a phone', async (t) => {
  const ada = await play(t);
  const { routes, session: { entity } } = ada.world;
  const officers = Array.from({ length: 99 }, (_, at) => member(1000 + at, `Bo${at}`, 'Officer'));
  routes['guild.info'] = { members: [member(entity.id, 'Ada', 'Leader'), ...officers] };
  await ada.press('People P', 'Guild');
  await ada.sees('Bo0');
  await page.setViewportSize({ width: 390, height: 844 });
  t.after(() => page.setViewportSize(LAPTOP));
  const [name, kick, field, panel] = await Promise.all(
    [page.getByText('Bo0'), ada.button('Kick'), ada.field('Name or text'), page.locator('#people')]
      .map((it) => it.boundingBox()));
  assert.ok(name.width >= 80, `a name has ${name.width} px`);
  assert.ok(kick.x + kick.width <= panel.x + panel.width && field.y + field.height <= panel.y + panel.height);
});

test('many requests are one line of the log, and come first in their list', async (t) => {
  const askers = Array.from({ length: 20 }, (_, at) => ({ id: BigInt(at), name: `Cy${at}`, relation: 'Incoming' }));
  const contacts = [{ id: 99n, name: 'Bo', relation: 'Friend' }, ...askers];
  const ada = await play(t, (world) => (world.routes['friends.list'] = { contacts }));
  await ada.settle();
  assert.deepEqual(await page.locator('#log li').allTextContents(),
    ['Welcome to mock, Ada.', '20 invitations and requests wait for you. Open People to answer.']);
  await ada.press('People P');
  assert.match(await page.locator('#people li').first().textContent(), /^Cy0/);
});

test('a button waits for a slow reply, and then for the player to see it', async (t) => {
  const ada = await play(t, market);
  await ada.press('Goods I', 'Vendor');
  await ada.button('Buy').waitFor();
  const resume = ada.world.stall();
  await ada.press('Buy');
  for (let click = 0; click < 4; click++) await ada.clickAgain();
  resume();
  await ada.sees('You got Planks ×1.');
  await ada.clickAgain();
  assert.equal(ada.world.calls('vendor.accept').length, 1);

  await page.clock.runFor(500);
  await page.keyboard.press('Enter');
  await ada.settle();
  await page.clock.runFor(250);
  await page.keyboard.press('Enter');
  await ada.settle();
  assert.equal(ada.world.calls('vendor.accept').length, 2, 'a double Enter buys once too');

  await ada.press('Market', 'My listings');
  await ada.field('Goods').selectOption('Planks ×50');
  await ada.field('Price each').fill('2');
  await ada.press('Sell');
  await ada.sees('You listed Planks ×1.');
  await ada.clickAgain();
  assert.equal(ada.world.calls('market.sell').length, 1);
});

test('a click does not hit a row that another player has just moved under the pointer', async (t) => {
  const asks = (id, name) => ({ id, name, relation: 'Incoming' });
  const ada = await play(t, (world) => (world.routes['friends.list'] = { contacts: [asks(9n, 'Bo')] }));
  await ada.press('People P');
  await ada.button('Accept').hover();
  ada.world.routes['friends.list'] = { contacts: [asks(8n, 'Cy'), asks(9n, 'Bo')] };
  ada.world.tell('Contact', asks(8n, 'Cy'));
  await ada.sees('Cy', '#people');
  assert.ok(await ada.isOver('Accept'));
  await ada.clickAgain();
  assert.deepEqual(ada.world.calls('friends.add'), []);
});

test('a double click promotes to officer or joins a party, and does no more', async (t) => {
  const ada = await play(t);
  const { routes, session: { entity: { id } } } = ada.world;
  const guild = { name: 'Miners', members: [member(id, 'Ada', 'Leader'), member(99, MARKUP, 'Member')] };
  Object.assign(routes, {
    'guild.info': guild,
    'guild.promote': ({ rank }) => void (guild.members[1].rank = rank),
    'groups.pending': { invitations: [{ kind: 'Party', key: 'party 1', by: 'Bo' }] },
    'party.accept': () => void (routes['party.info'] = { members: [member(9, 'Bo', 'Leader'), member(id, 'Ada')] }),
  });
  await ada.press('People P', 'Party', 'Accept');
  await ada.button('Leave').waitFor();
  await ada.sees('leader', '#people');
  await ada.clickAgain();
  await ada.press('Guild', 'Promote');
  await ada.button('Make leader').waitFor();
  await ada.clickAgain();
  assert.equal(await page.locator('dialog').count(), 0);
  assert.deepEqual(ada.world.calls('guild.promote'), [{ name: MARKUP, rank: 'Officer' }]);
  assert.deepEqual([ada.world.calls('party.accept').length, ada.world.calls('party.leave').length], [1, 0]);
});

test('what cannot be undone asks first, and a second Enter cancels', async (t) => {
  const ada = await play(t);
  const { routes, session: { entity } } = ada.world;
  Object.assign(routes, {
    'friends.list': { contacts: [{ id: 99n, name: MARKUP, relation: 'Friend' }] },
    'guild.info': { members: [member(entity.id, 'Ada', 'Leader'), member(99, MARKUP, 'Officer')] },
    'mail.list': { letters: [{ id: 1n, from: MARKUP, text: MARKUP }, { id: 2n, lots: [lot('plank', 1)], price: 9n }] },
  });
  const inPeople = (name) => page.locator('#people').getByRole('button', { name });
  for (const [route, way, label, question] of [
    ['friends.remove', ['People P'], 'Remove', `Remove ${MARKUP} from your friends?`],
    ['guild.promote', ['Guild'], 'Make leader', `Make ${MARKUP} the leader?`],
    ['guild.kick', [], 'Kick', `Remove ${MARKUP} from the guild?`],
    ['guild.leave', [], 'Leave', 'Leave the guild?'],
    ['guild.set_motd', [], 'Set message', "Clear the guild's message?"],
    ['bag.destroy', ['Goods I', 'Slot 1: Planks ×50'], 'Destroy', 'Destroy Planks ×50 for good?'],
    ['bag.equip', ['Slot 2: Hat'], 'Equip', 'It will be bound to you'],
    ['mail.delete', ['Mail'], 'Delete', `Delete the letter from ${MARKUP}?`],
    ['mail.take', [], 'Pay and take', 'Pay Coins ×9 for Planks ×1?'],
    ['mail.send_back', [], 'Send back', 'Send Planks ×1 back'],
  ]) {
    await ada.press(...way, label === 'Leave' ? inPeople(label) : label);
    await ada.sees(question, 'dialog');
    if (route === 'guild.promote') await ada.picture('question');
    await page.keyboard.press('Enter');
    await until(async () => (await page.locator('dialog').count()) === 0);
    await ada.settle();
    assert.deepEqual([ada.world.calls(route), await ada.focused()], [[], label]);
    await ada.press(label === 'Leave' ? inPeople(label) : label);
    await ada.answer(label);
    await until(() => ada.world.calls(route).length === 1);
  }
});

test('a click in the small bag opens the bag, and drops nothing', async (t) => {
  const ada = await play(t);
  ada.world.session.entity.items.push({ id: 7, kind: 9 });
  await page.evaluate('marchland.drop()');
  await page.clock.runFor(10);
  await ada.press('Straw hat: 1');
  await ada.button('Slot 2: Hat').waitFor();
  await ada.settle();
  assert.equal(ada.world.session.entity.items.length, 1);
});

test('the next player finds nothing of the last one', async (t) => {
  const ada = await play(t, (world) => {
    world.routes['friends.list'] = { contacts: [{ id: 9n, name: 'secret friend', relation: 'Friend' }] };
    world.routes['mail.list'] = { letters: [{ id: 1n, from: 'Bo', text: 'secret letter' }] };
  });
  const { world } = ada;
  world.tell('ChatLine', { channel: 'Whisper', from: 9n, name: 'Bo', text: `secret ${MARKUP}` });
  world.tell('FightNews', { text: 'secret defeat' });
  await ada.sees(`secret ${MARKUP}`, '#log');
  await page.fill('#say-text', 'secret draft');
  await ada.press('People P');
  await ada.field('Name').fill('secret name');
  await ada.press('Goods I', 'Mail', 'Write');
  await ada.field('Message').fill('secret message');
  await ada.press('Inbox', 'Delete');
  await ada.sees('Delete the letter', 'dialog');
  world.session.connection.refuse(Code.Superseded, 'signed in elsewhere');
  await ada.sees('You are playing in another window now.');

  const traces = () => page.evaluate(() =>
    [document.body.textContent, ...[...document.querySelectorAll('input')].map(({ value }) => value)].join());
  assert.doesNotMatch(await traces(), /secret/);
  world.routes['friends.list'] = {};
  await ada.enter('Cy');
  assert.deepEqual(await page.locator('#log li').allTextContents(), ['Welcome to mock, Cy.']);
  assert.doesNotMatch(await traces(), /secret|Delete the letter/);
});

test('a sign-in shows what is pending and what was missed, once', async (t) => {
  const line = { channel: 'Guild', from: 9n, name: 'Bo', text: MARKUP, number: 1n, time: 5n };
  const sales = [{ lot: lot('plank', 3), proceeds: 6n }];
  const ada = await play(t, (world) => Object.assign(world.routes, {
    'groups.pending': {
      invitations: [{ kind: 'Guild', key: 'guild miners', name: 'Miners', by: 'Bo' }],
      requests: [{ key: 'guild smiths', name: 'Smiths' }],
    },
    'friends.list': { contacts: [{ id: 8n, name: 'Cy', relation: 'Incoming' }] },
    'trade.requests': { requests: [{ partner: 77n, id: 77n, name: 'Di' }] },
    'match.status': { queue: 'duel' },
    'mail.unread': { count: 2 },
    'market.sales': () => ({ sales: sales.splice(0) }),
    'chat.history': ({ channel }) => (channel === 'Guild' ? { lines: [line] } : refuse('you are not in a party')()),
  }));
  const expected = [
    `[Guild] Bo: ${MARKUP}`,
    'Bo invites you to a guild. Open People to accept.',
    'Cy asks to be your friend.',
    'Di asks to trade.',
    'Waiting for an opponent.',
    'You have 2 new letters. Open Goods to read.',
    'You sold Planks ×3 for Coins ×6.',
  ];
  for (const text of expected) await ada.sees(text, '#log');
  await ada.button('Cancel duel').waitFor();
  await ada.press('People P', 'Guild');
  await ada.button('Withdraw').waitFor();
  await ada.picture('pending');
  await ada.press('Accept', 'Goods I', 'Trade', 'Accept');
  await ada.settle();
  assert.deepEqual(ada.world.calls('guild.accept'), [{ key: 'guild miners' }]);
  assert.deepEqual(ada.world.calls('trade.open'), [{ partner: 77n }]);

  const asked = ada.world.calls('mail.unread').length;
  await page.evaluate('marchland.drop()');
  await page.clock.runFor(10);
  await until(() => ada.world.calls('mail.unread').length > asked);
  await ada.settle();
  const lines = await page.locator('#log li').allTextContents();
  assert.deepEqual(lines.filter((text) => expected.includes(text)).sort(), expected.toSorted());
});

test('requests can be answered before `world upgrade`, and earlier ones after it', async (t) => {
  const added = ['groups.pending', 'groups.decline', 'trade.requests', 'match.status', 'mail.unread', 'market.sales'];
  const ada = await play(t, (world) => (world.lacks = added));
  const { world } = ada;
  for (const [at, by] of ['Bo', 'Cy'].entries()) {
    world.tell('GroupInvitation', { kind: 'Party', key: `party ${by}`, by });
    world.tell('TradeAsked', { partner: BigInt(77 + at), name: by });
  }
  world.tell('MatchChanged', { queue: 'duel', state: 'Queued' });
  await ada.button('Cancel duel').waitFor();
  await ada.press('People P', 'Party', 'Decline');
  await page.locator('#people li', { hasText: 'Bo' }).waitFor({ state: 'detached' });
  await ada.press('Goods I', 'Trade', 'Accept');
  await page.locator('#economy .card', { hasText: 'Bo' }).waitFor({ state: 'detached' });

  world.lacks = [];
  await ada.press('Bag', 'Trade');
  await ada.settle();
  await ada.press('Accept', 'People P', 'Accept');
  await page.locator('#people li', { hasText: 'Cy' }).waitFor({ state: 'detached' });
  assert.deepEqual(world.calls('trade.open'), [{ partner: 77n }, { partner: 78n }]);
  assert.deepEqual(world.calls('party.accept'), [{ key: 'party Cy' }]);
  assert.doesNotMatch(await page.textContent('#hud'), /does not know/);
});

test('a text is sent whole, or stays in its field', async (t) => {
  const ada = await play(t);
  const { world } = ada;
  const long = 'ж'.repeat(250);
  await ada.say(long);
  await ada.settle();
  assert.deepEqual(world.calls('chat.say').map(({ text }) => text), [long]);

  world.routes['chat.say'] = world.routes['friends.add'] = refuse('that is too long');
  for (const [text, refusal] of [['a'.repeat(300), 'That is too long.'], [long.repeat(3), 'The text is too long.']]) {
    await ada.say(text);
    await ada.sees(refusal, '#log');
    assert.equal(await page.inputValue('#say-text'), text);
    await page.fill('#say-text', '');
  }
  await ada.press('People P');
  await ada.field('Name').fill(long);
  await ada.press('Add');
  await ada.settle();
  assert.equal(await ada.field('Name').inputValue(), long);
  await ada.press('Goods I', 'Mail', 'Write');
  assert.equal(await page.locator('[maxlength]').count(), 0);
});

test('a letter has all goods that the player has chosen', async (t) => {
  const ada = await play(t);
  await ada.press('Goods I', 'Mail', 'Write');
  await ada.field('To').fill('Bo');
  for (const [option, count] of [['Planks ×50', '5'], ['Planks ×45', '3']]) {
    await ada.field('Goods').selectOption(option);
    await ada.field('Count').fill(count);
    await ada.press('Attach');
  }
  await ada.field('Goods').selectOption('Hat');
  await ada.picture('letter');
  await ada.press('Send');
  await ada.sees('Sent to Bo.');
  const sent = ada.world.calls('mail.send').map(({ lots }) => lots.map(({ asset, count }) => `${count} ${asset}`));
  assert.deepEqual(sent, [['8 plank', '1 hat']]);
});

test("a wrong number or name is explained in a player's words, and is not sent", async (t) => {
  const ada = await play(t, market);
  await ada.press('Goods I');
  for (const [way, label, most, route] of [
    [['Vendor'], 'Buy', '1,000,000,000', 'vendor.accept'],
    [['Market', 'Show'], 'Buy', '1,000,000,000', 'market.buy'],
    [['Bag', 'Slot 1: Planks ×50'], 'Drop', '50', 'bag.drop'],
  ]) {
    await ada.press(...way);
    for (const typed of ['', '0', '1.5', '-3', '9'.repeat(20)]) {
      await ada.field('Count').fill(typed);
      await ada.press(label);
      assert.equal(await page.textContent('#economy .refusal'), `Count must be a whole number from 1 to ${most}.`);
    }
    await ada.settle();
    assert.deepEqual(ada.world.calls(route), []);
  }
  await ada.press('Leave');
  await page.fill('#name', 'é'.repeat(20));
  await ada.press('Enter the world');
  await ada.sees('The name is 4 characters too long.');
  await page.route('**/play/token*', (route) => route.fulfill({ status: 404, body: 'development clusters only' }));
  await page.fill('#name', 'Ada');
  await ada.press('Enter the world');
  await ada.sees('Cannot sign in: this world needs an account.');
});

test('the keyboard alone works the panels', async (t) => {
  const asks = (id, name) => ({ id, name, relation: 'Incoming' });
  const friends = { contacts: [asks(8n, 'Bo'), asks(9n, 'Cy')] };
  const ada = await play(t, (world) => Object.assign(world.routes, {
    'friends.list': friends,
    'friends.add': () => void friends.contacts.shift(),
  }));
  const { world } = ada;
  const keys = async (...names) => {
    for (const name of names) await page.keyboard.press(name);
    return ada.focused();
  };
  assert.equal(await keys('p'), 'Friends');
  assert.equal(await keys('Tab', 'Enter'), 'Party');
  await ada.sees('You are not in a party.');
  assert.equal(await keys('Shift+Tab', 'Enter'), 'Friends');
  await ada.sees('Cy', '#people');
  assert.equal(await keys('Tab', 'Tab', 'Tab', 'Tab'), 'Accept');

  friends.contacts.push(asks(10n, 'Di'));
  world.tell('Contact', asks(10n, 'Di'));
  await ada.sees('Di', '#people');
  assert.equal(await keys(), 'Accept', 'a redraw keeps the focus');
  await keys('Enter');
  await page.locator('#people li', { hasText: 'Bo' }).waitFor({ state: 'detached' });
  assert.equal(await keys('Enter'), 'Friends', "the focus does not go to Cy's button");
  assert.deepEqual(world.calls('friends.add'), [{ name: 'Bo' }]);

  await ada.field('Name').focus();
  assert.deepEqual([await keys('Escape'), await page.isHidden('#people')], ['view', true]);
  assert.equal(await keys('i'), 'Bag');
  assert.deepEqual([await keys('Escape'), await page.isHidden('#economy')], ['view', true]);
});

test('villagers do not fill the log', async (t) => {
  const ada = await play(t);
  const { world } = ada;
  const { at } = world.session.entity;
  const miller = world.add({ kind: 1, name: 'Miller', at, look: { form: 1 } });
  const bo = world.add({ kind: 1, name: 'Bo', at });
  await until(() => page.evaluate('marchland.characters.length === 2'));
  world.say(miller, 'Fine weather');
  world.say(bo, 'Indeed');
  await ada.sees('Bo: Indeed', '#log');
  assert.doesNotMatch(await page.textContent('#log'), /Miller/);
});

test('the page enters through another node after its own has died', async (t) => {
  const other = await startMock({ world: new DemoMock(), node: 2 });
  t.after(other.stop);
  const own = await startMock({ bots: 0, members: [{ node: 2, http: new URL(other.url).origin }] });
  t.after(own.stop);
  const ada = await play(t, undefined, own);
  await ada.press('Leave');
  own.stop();
  await ada.enter('Ada');
});
