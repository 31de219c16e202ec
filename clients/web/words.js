// @ts-check
// Explains refusals and failures in a player's words.

import { Code } from './codec.js';
import { RefusedError, UnknownOutcomeError } from './errors.js';

const NAME_MAX_BYTES = 32;

/** @type {Record<number, string|undefined>} */
export const WORDS = {
  [Code.WrongState]: 'The page and the server do not understand each other. Reload the page.',
  [Code.Malformed]: 'The page and the server do not understand each other. Reload the page.',
  [Code.TooLarge]: 'The page sent more than the server takes. Reload the page.',
  [Code.TooMany]: 'Too fast: the server asks for a pause.',
  [Code.Version]: 'The server speaks another version. Reload the page.',
  [Code.BadToken]: 'This sign-in is not valid any more. Enter again.',
  [Code.TokenExpired]: 'Your sign-in has expired. Sign in again.',
  [Code.TokenNotYetValid]: 'Your sign-in is not valid yet: a clock is wrong somewhere. Try again in a minute.',
  [Code.TokenAudience]: 'This sign-in is for another game.',
  [Code.TokenIssuer]: 'This world does not take sign-ins of that site.',
  [Code.TokenKey]: 'This sign-in is out of date. Sign in again.',
  [Code.TokenSignature]: 'This sign-in is not valid. Sign in again.',
  [Code.BadName]: 'This name cannot be used. Choose another.',
  [Code.NameTaken]: 'Another character has this name. Choose another.',
  [Code.Superseded]: 'You are playing in another window now.',
  [Code.Full]: 'The world is full at the moment.',
  [Code.GoingAway]: 'This server is stopping; another one takes over.',
  [Code.UnknownAction]: 'The world does not know this action.',
  [Code.Refused]: 'That is not possible here.',
  [Code.Internal]: 'Something went wrong in the world; nothing was changed.',
  [Code.Unavailable]: 'The world does not answer at the moment.',
  [Code.Outdated]: 'The game has been updated. Reload the page.',
  [Code.Goodbye]: 'You left the world.',
  [Code.TooManyCharacters]: 'You have as many characters as you may have. Enter with one of them.',
};

/** @param {string} text - a message of the server or the library, which starts in lower case and has no full stop */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/(^|[.!?])$/.test(text) ? '' : '.');

/** @param {unknown} error - of a call */
export function explain(error) {
  if (error instanceof UnknownOutcomeError) return 'The connection was lost. Check whether it worked before you retry.';
  if (!(error instanceof RefusedError)) return sentence(/** @type {Error} */ (error).message);
  // Only a player's text can make a request that large.
  if (error.code === Code.TooLarge) return 'The text is too long.';
  if (error.code === Code.Refused && error.reason) return sentence(error.reason);
  return WORDS[error.code] ?? sentence(error.message);
}

/**
 * Players cannot count bytes, so this says how many characters to remove. It returns '' if the text fits.
 * @type {(what: string, text: string, maxBytes: number) => string}
 */
export function tooLong(what, text, maxBytes) {
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(maxBytes));
  const excess = [...text.slice(read)].length;
  return excess > 0 ? `The ${what} is ${excess} character${excess > 1 ? 's' : ''} too long.` : '';
}

/** @param {string} name - of a character */
export const nameTooLong = (name) => tooLong('name', name.normalize(), NAME_MAX_BYTES);
