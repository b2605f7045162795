// One failure ends many calls at once. A caller may change the error that it catches, its message above all, so each
// call gets an error object of its own.

import { KontikiError } from './errors.ts';

const handedOut = new WeakSet<KontikiError>();

/** The error itself for the first call, and a copy for each later one. */
export function ownError<E>(error: E): E | KontikiError {
  // Other errors come from the caller's own code, and keep their identity.
  if (!(error instanceof KontikiError) || error.constructor !== KontikiError) return error;
  if (handedOut.has(error)) return copyOf(error);
  handedOut.add(error);
  return error;
}

/** The copy has the stack of the original, which shows where the failure arose. */
function copyOf({ code, outcome, text, cause, stack }: KontikiError): KontikiError {
  const copy = new KontikiError(code, outcome, text, cause === undefined ? {} : { cause });
  if (stack !== undefined) copy.stack = stack;
  return copy;
}
