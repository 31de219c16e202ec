// The HTTP API of this node, with the operator's ticket. openapi.json describes the documents.

/**
 * @typedef {{ region: number, min_x: number, min_z: number, max_x: number, max_z: number }} Ground
 * @typedef {Ground & { owner: number | null, players: number, entities: number, step_us: number,
 *   load_percent: number, handoffs: number, asleep: boolean, positions?: [number, number][] }} Region
 * @typedef {{ map_epoch: number, regions: Region[], balancer: { mode: string, advice: string } }} World
 * @typedef {{ id: number, kind: string, what: string, state: string, note: string, actor: string, reason: string,
 *   ordered_ms: number, before: Ground[], after: Ground[] }} Operation
 */

const PATIENCE_MS = 6000;

/** @param {string} ticket kept for this tab; empty signs out */
export function keepTicket(ticket) {
  sessionStorage.setItem('ticket', ticket.trim().replace(/[^!-~]/g, '?'));
}

/** @returns {string} */
export function ticket() {
  const linked = new URLSearchParams(location.hash.slice(1)).get('ticket');
  if (linked) {
    keepTicket(linked);
    // A copied address must not pass it on.
    history.replaceState(null, '', location.pathname);
  }
  return sessionStorage.getItem('ticket') ?? '';
}

/**
 * @template T
 * @param {string} path below /api/v1
 * @param {object} [body] makes it a POST
 * @returns {Promise<T>}
 */
export async function call(path, body) {
  const answer = await fetch(`/api/v1/${path}`, {
    method: body ? 'POST' : 'GET',
    headers: { authorization: `Bearer ${ticket()}`, 'content-type': 'application/json' },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(PATIENCE_MS),
  });
  if (answer.ok) return answer.json();
  const problem = await answer.json().catch(() => ({ error: `status ${answer.status}` }));
  throw new Error(problem.error);
}
