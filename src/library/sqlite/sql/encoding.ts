// Decodes files of SQL. A lenient decoder would store a replacement character for each letter of another encoding.

import { invalid } from '../../../core/base/check-options.ts';
import { decodeText } from '../../../core/base/text-encoding.ts';
import { withoutComments } from './tokens.ts';

/** Decodes the file of an SQL script. Only comments may have bytes of another encoding. */
export function scriptIn(bytes: Uint8Array, file: string): string {
  const script = decodeText(bytes);
  const code = withoutComments(script);
  // UTF-16 without a byte order mark is valid UTF-8, but SQLite stops at its first zero.
  if (script.includes('\0') || (code.includes('\ufffd') && !isValid(bytes)))
    throw invalid(
      `${file} has not run, because it is neither UTF-8 nor UTF-16 with a byte order mark. Save it as UTF-8.`,
    );
  return script;
}

function isValid(bytes: Uint8Array): boolean {
  try {
    decodeText(bytes, { fatal: true });
    return true;
  } catch {
    return false;
  }
}
