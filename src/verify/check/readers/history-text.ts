// Checks that all history readers share. An empty history is linearizable, so a file that a reader does not
// understand must be an error, or it would pass every check.

import { HistoryError } from '../history.ts';

/** Removes a byte-order mark. Throws a HistoryError for UTF-16 that was decoded as UTF-8. */
export function historyText(text: string): string {
  if (/^(\ufffd\ufffd|\xff\xfe|\xfe\xff)?(\0[^\0]\0|[^\0]\0[^\0]\0)/.test(text))
    throw new HistoryError("the text looks like UTF-16: read it as 'utf16le', or save it as UTF-8");
  return text.replace(/^\ufeff/, '');
}

export function nonEmpty<T>(operations: T[], expected: string): T[] {
  if (operations.length > 0) return operations;
  throw new HistoryError(`the text has no operation: expected ${expected}`);
}
