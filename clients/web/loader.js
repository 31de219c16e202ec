// @ts-check
// Fetches a list sparingly. A call for each of many events would use up the rate limit, which also delays movement.

/**
 * Returns a function that runs `load`, one run at a time. All calls during a run share the next one.
 * @param {() => Promise<void>} load
 */
export function oneAtATime(load) {
  /** @type {Promise<void>|undefined} */
  let running;
  /** @type {Promise<void>|undefined} */
  let next;

  /** @returns {Promise<void>} */
  function request() {
    if (running) return (next ??= running.then(runNext, runNext));
    return (running = load().finally(() => (running = undefined)));
  }

  function runNext() {
    next = undefined;
    return request();
  }

  return request;
}
