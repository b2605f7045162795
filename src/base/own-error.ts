// One error ends all calls that were under way together. Whoever catches it may write to it, to its message above all:
// so each call has its own.

import { KontikiError } from './errors.ts';

const told = new WeakSet<KontikiError>();

/** The error itself for the first who is told, and a copy for each one after him. */
export function ownError<E>(error: E): E | KontikiError {
  // Other errors are those of the caller.
  if (!(error instanceof KontikiError) || error.constructor !== KontikiError) return error;
  if (told.has(error)) return copyOf(error);
  told.add(error);
  return error;
}

/** Looking for its own stack would take longer than a call: a hundred thousand may be refused at once. */
function copyOf({ code, outcome, text, cause, stack }: KontikiError): KontikiError {
  const limit = Reflect.get(Error, 'stackTraceLimit');
  Reflect.set(Error, 'stackTraceLimit', 0);
  const copy = new KontikiError(code, outcome, text, cause === undefined ? {} : { cause });
  Reflect.set(Error, 'stackTraceLimit', limit);
  if (stack !== undefined) copy.stack = stack;
  return copy;
}
