// Signs a guest in, and plays until its input ends. It prints one JSON line on entering, and one at the end.
//   node player.mjs NAME EDGE...
import { Accounts, Client } from '../../clients/web/index.js';

const [name, ...edges] = process.argv.slice(2);
const accounts = new Accounts({ edges });
const client = new Client({ name, signIn: accounts.credentials });
const seen = { connections: 0, sessions: 0, frames: 0, patches: 0, solidTiles: 0 };
let isLeaving = false;
let character;

function end({ code, message }) {
  console.log(JSON.stringify({ ...seen, code, message }));
  process.exit();
}

client.on('welcome', (_world, resumed, id) => {
  character = Number(id);
  seen.connections++;
  seen.sessions += !resumed;
});
// Leaving only after another frame shows that it was served to the end.
client.on('frame', () => (isLeaving ? client.leave() : seen.frames++));
client.on('content', () => seen.patches++);
client.on('worldWalls', (walls) => (seen.solidTiles = walls.solid.filter(Boolean).length));
client.on('end', end);
await accounts.guest(`the device of a player called ${name}`).then(() => client.enter()).catch(end);
console.log(JSON.stringify({ character }));
process.stdin.on('end', () => (isLeaving = true)).resume();
