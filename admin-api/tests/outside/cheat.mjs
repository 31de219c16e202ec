// A cheat spreads coins by trade, mail, the market and a guild bank, and is banned. Its accomplices sign out.

import { setTimeout as sleep } from 'node:timers/promises';
import { schema } from '../../../clients/web/demo-schema.js';
import { Accounts, Client } from '../../../clients/web/index.js';

export async function until(probe) {
  for (const end = Date.now() + 30_000; !await probe(); await sleep(100)) {
    if (Date.now() > end) throw new Error(`timed out: ${probe}`);
  }
}

/** Returns the fees that were burned. */
export async function spreadCoins(edge, admin, total) {
  const show = async (name) => JSON.parse(await admin(`--json player show ${name}`)).characters[0];
  const players = await Promise.all(['Cheat', 'Partner', 'Mule', 'Fence'].map(async (name) => {
    const account = new Accounts({ edges: [edge] });
    await account.guest(`the device of a player called ${name}`);
    await account.createCharacter(name);
    const client = new Client({ name, signIn: () => account.credentials(), schema });
    await client.enter();
    return client;
  }));
  const [cheat, partner, mule, fence] = players;
  const lots = [{ asset: 'coin', count: total / 5 }];
  try {
    await admin(`ledger grant Cheat coin ${total} --reason exploit`);
    await admin('ledger grant Fence plank 1 --reason bait');
    await until(() => fence.own.Wallet?.amounts.size && cheat.own.Wallet?.amounts.size);
    await fence.call('market.terms');
    const listing = await fence.call('market.sell', { lot: { asset: 'plank', count: 1 }, price: total / 5 });
    [fence, mule].forEach((it) => it.leave());

    const { position: [x, z] } = await show('Cheat');
    await admin(`player move Partner --x ${x} --z ${z}`);
    await until(() => cheat.call('trade.open', { partner: partner.id }).then(() => true, () => false));
    await partner.call('trade.open', { partner: cheat.id });
    await cheat.call('trade.offer', { lots });
    await until(() => partner.own.Trading.theirs.lots.length);
    for (const it of [cheat, partner]) await it.call('trade.confirm', { revision: it.own.Trading.revision });

    await cheat.call('mail.send', { to: 'Mule', text: 'keep this', lots });
    await cheat.call('guild.create', { name: 'Launderers' });
    await cheat.call('guild_bank.deposit', { lots });
    await until(async () => !(await show('Fence')).online);
    await cheat.call('market.buy', { listing: listing.id, count: 1 });
    await admin('player ban Cheat --for forever --reason cheating');
    await until(async () => (await admin('ledger owned Cheat')).includes('Fence'));
    return total / 5 / 20;
  } finally {
    players.forEach((it) => it.leave());
  }
}
