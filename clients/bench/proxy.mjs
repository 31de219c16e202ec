// A TCP link on loopback with delay, jitter and stalls. As on any stream, nothing overtakes.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const STALL_EVERY_MS = 10_000;

/**
 * Returns the address at which the link leads to `edge`. The times apply to each direction.
 * @param {string} edge
 * @param {{ delayMs?: number, jitterMs?: number, stallMs?: number }} link
 */
export async function startProxy(edge, { delayMs = 0, jitterMs = 0, stallMs = 0 }) {
  const carry = (from, to) => {
    let previous = Promise.resolve();
    const later = (deliver) => {
      const arrives = performance.now() + delayMs + (2 * Math.random() - 1) * jitterMs;
      const due = arrives + Math.max(0, stallMs - (arrives % STALL_EVERY_MS));
      previous = previous.then(() => due > performance.now() && sleep(due - performance.now())).then(deliver);
    };
    from.setNoDelay();
    from.on('data', (bytes) => later(() => to.write(bytes)));
    from.on('close', () => later(() => to.end()));
    from.on('error', () => to.destroy());
  };
  const server = createServer((near) => {
    const far = connect(Number(new URL(edge).port), '127.0.0.1');
    carry(near, far);
    carry(far, near);
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `ws://127.0.0.1:${server.address().port}`;
}
