// An HTTP proxy in front of a world's edges, which loses requests and replies on demand.

import { once } from 'node:events';
import { createServer } from 'node:http';

/** A server on a free loopback port. Its handler also gets the request's body. */
export async function serve(handler) {
  const server = createServer(async (request, response) => {
    handler(request, response, Buffer.concat(await request.toArray().catch(() => [])).toString());
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `ws://127.0.0.1:${server.address().port}`;
}

/**
 * Each request goes to the next of `edges`, so a repetition reaches another node than the original.
 * @param {(method: string, path: string) => 'request'|'reply'|undefined} lose
 */
export function lossyProxy(edges, lose) {
  let turn = 0;
  return serve(async ({ method, url, headers: { authorization = '' } }, response, body) => {
    const lost = lose(method, url.split('?')[0]);
    if (lost === 'request') return response.destroy();
    const edge = edges[turn++ % edges.length].replace(/^ws/, 'http');
    const reply = await fetch(new URL(url, edge), { method, headers: { authorization }, body: body || undefined });
    const text = await reply.text();
    return lost === 'reply' ? response.destroy() : response.writeHead(reply.status).end(text);
  });
}
