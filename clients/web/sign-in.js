// @ts-check
// What a client fetches from a node's HTTP port: a development token, the map and the game's description.

const FETCH_TIMEOUT_MS = 10_000;
const LOOPBACK = ['127.0.0.1', 'localhost', '0.0.0.0', '[::1]', '[::]'];

/**
 * @param {string} url - any address of the node's HTTP port
 * @param {string} page - relative to `/play/`
 * @returns {Promise<any>}
 */
export async function fetchPage(url, page) {
  const address = new URL(`/play/${page}`, url);
  const options = { cache: /** @type {const} */ ('no-store'), signal: AbortSignal.timeout(FETCH_TIMEOUT_MS) };
  const answer = await fetch(address, options).catch((error) => {
    throw new Error(`cannot reach ${address.origin}: ${(error.cause ?? error).message}`);
  });
  if (answer.ok) return answer.json();
  throw new Error(`${address.pathname}: ${(await answer.text()).trim().slice(0, 200) || answer.status}`);
}

/**
 * @param {string} url
 * @param {string} account
 * @returns {Promise<{ token: string, edges: string[] }>}
 */
export async function developmentToken(url, account) {
  const { token, ws, edges = [] } = await fetchPage(url, `token?name=${encodeURIComponent(account)}`);
  return { token, edges: [...new Set([ws, ...edges])] };
}

/**
 * An edge's address as seen from here. A loopback address means the machine that `base` is on.
 * @param {string} edge
 * @param {string} base
 */
export function reachable(edge, base) {
  const url = new URL(edge, base);
  url.protocol = url.protocol.replace('http', 'ws');
  if (LOOPBACK.includes(url.hostname)) url.hostname = new URL(base).hostname;
  return url.href;
}
