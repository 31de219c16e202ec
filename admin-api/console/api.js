// @ts-check
// The HTTP API of this node, with the operator's ticket.

/** A node answers or gives up within 5 s. */
const PATIENCE_MS = 6000;

export class ApiError extends Error {
  /**
   * @param {string} message
   * @param {number} status - 0 without a response
   * @param {Partial<CallReport>} [body]
   */
  constructor(message, status, body) {
    super(message);
    this.status = status;
    this.body = body;
  }
}

/** @type {(values: Values) => void} keeps a ticket, and those for other worlds, for this tab */
export function keepTickets(values) {
  // The last operator's tickets for other worlds must not pass to the next one.
  if (values.ticket !== ticket()) sessionStorage.clear();
  for (const [name, it] of Object.entries(values)) sessionStorage.setItem(name, it.trim().replace(/[^!-~]/g, '?'));
}

/** The ticket for this world, or with a name such as `world2`, for another. */
export const ticket = (name = 'ticket') => sessionStorage.getItem(name) ?? '';

/** Takes the tickets out of a sign-in link, so that a copied address does not pass them on. */
export function takeLinkedTickets() {
  if (!location.hash.startsWith('#ticket=')) return false;
  const { view = 'overview', ...tickets } = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  keepTickets(tickets);
  history.replaceState(null, '', `#/${view}`);
  return true;
}

/** @type {(origin: string, ticket: string, rest?: string) => void} goes to the console of another node */
export function visit(origin, ticket, rest = '') {
  if (/^https?:\/\//.test(origin)) location.assign(`${origin}/${ticket && `#ticket=${ticket}${rest}`}`);
}

/** @type {(key: string, value: unknown, context?: { source?: string }) => unknown} 64-bit ids would be rounded */
const exact = (_key, value, context) =>
  (Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source ?? value : value);

export const parse = (/** @type {string} */ text) => JSON.parse(text, /[^.\d]\d{16}/.test(text) ? exact : undefined);

/** @type {() => never} */
function silent() {
  throw new ApiError('this node is not responding', 0);
}

/**
 * @template T
 * @param {string} path - below /api/v1, unless it begins with a slash
 * @param {object} [body] - makes it a POST
 * @returns {Promise<T>}
 */
export async function call(path, body) {
  const response = await fetch(path.startsWith('/') ? path : `/api/v1/${path}`, {
    method: body ? 'POST' : 'GET',
    headers: { authorization: `Bearer ${ticket()}`, 'content-type': 'application/json' },
    body: body && JSON.stringify(body),
    // A large map is many megabytes.
    signal: AbortSignal.timeout(path.startsWith('/play/') ? 10 * PATIENCE_MS : PATIENCE_MS),
  }).catch(silent);
  const text = await response.text().catch(silent);
  const isJson = response.headers.get('content-type')?.includes('json');
  const parsed = isJson ? parse(text) : undefined;
  if (response.ok) return parsed;
  // A proxy answers for a node that is down.
  if (!isJson && [502, 504].includes(response.status)) silent();
  throw new ApiError(parsed?.error ?? `HTTP ${response.status}: ${text.slice(0, 200)}`, response.status, parsed);
}

export const randomKey = () => crypto.getRandomValues(new Uint32Array(4)).join('-');
