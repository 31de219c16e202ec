// @ts-check
// What a client fetches from a node's HTTP port: a development token, the map, levels and the game's description.

const FETCH_TIMEOUT_MS = 10_000;
const LEVEL_TIMEOUT_MS = 120_000;
const LOOPBACK = ['127.0.0.1', 'localhost', '0.0.0.0', '[::1]', '[::]'];

/**
 * @param {string} url - any address of the node's HTTP port
 * @param {string} page - relative to `/play/`
 * @returns {Promise<any>}
 */
export async function fetchPage(url, page) {
  return (await get(url, page, 'no-store', FETCH_TIMEOUT_MS)).json();
}

/** @type {(url: string, id: string) => Promise<Uint8Array>} */
export async function fetchLevel(url, id) {
  const answer = await get(url, `level/${encodeURIComponent(id)}`, 'default', LEVEL_TIMEOUT_MS);
  return new Uint8Array(await answer.arrayBuffer());
}

/** @type {(url: string, page: string, cache: RequestCache, timeoutMs: number) => Promise<Response>} */
async function get(url, page, cache, timeoutMs) {
  const address = new URL(`/play/${page}`, url);
  const answer = await fetch(address, { cache, signal: AbortSignal.timeout(timeoutMs) }).catch((error) => {
    throw new Error(`cannot reach ${address.origin}: ${whyUnreachable(address.href, error)}`);
  });
  if (answer.ok) return answer;
  const reason = (await answer.text()).trim().slice(0, 200) || String(answer.status);
  throw Object.assign(new Error(`${address.pathname}: ${reason}`), { status: answer.status, reason });
}

/**
 * Only Node's `fetch` gives a cause. Browsers and WebSockets hide it, so the likely ones are named.
 * @type {(url: string, error?: Error) => string}
 */
export function whyUnreachable(url, error) {
  if (error?.cause instanceof Error) return error.cause.message || 'it does not accept connections';
  if (error?.name === 'TimeoutError') return 'it does not answer';
  return /^(wss|https):/.test(url) ? 'it is down, or its TLS certificate is not trusted' : 'it is down';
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
