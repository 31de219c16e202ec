// The public API of the npm package. `index.d.ts` declares and documents it.

export { AccountError, Accounts } from './accounts.js';
export { Client } from './client.js';
export { Code, CodecError } from './codec.js';
export { RefusedError, SessionError, UnknownOutcomeError } from './errors.js';
export { groundFrom } from './ground.js';
export { Codec } from './schema.js';
