// Encodes and decodes values as JSON.

import type { KeyValue } from '../api/common.ts';
import { textOf } from './operations.ts';

/** The value of a key as JSON. Throws a SyntaxError that names the key. */
export function jsonOf<T = unknown>({ key, value }: KeyValue): T {
  try {
    // A value that was put from a file may begin with a byte order mark.
    return JSON.parse(textOf(value).replace(/^\uFEFF/, '')) as T;
  } catch (cause) {
    throw new SyntaxError(`the value of ${JSON.stringify(textOf(key))} is not JSON`, { cause });
  }
}

export function jsonText(value: unknown): string {
  const text: string | undefined = JSON.stringify(value);
  if (text === undefined)
    throw new TypeError(`a value of the type ${typeof value} can't be encoded as JSON`);
  return text;
}
