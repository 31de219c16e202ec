// Compiles only if the implementation matches `index.d.ts`.

import { AccountError, Accounts } from '../accounts.js';
import { Client } from '../client.js';
import { Code, CodecError } from '../codec.js';
import { RefusedError, SessionError, UnknownOutcomeError } from '../errors.js';
import { groundFrom } from '../ground.js';
import type * as declared from '../index.js';
import { Codec } from '../schema.js';

type Api = Omit<typeof declared, 'Client'> & {
  Client: new (...options: ConstructorParameters<typeof declared.Client>) => declared.Client;
};

export const api: Api = {
  AccountError, Accounts, Client, Code, Codec, CodecError, RefusedError, SessionError, UnknownOutcomeError, groundFrom,
};
export const codes: typeof Code = api.Code;
