// Decodes files of SQL. A lenient decoder would store a replacement character for each letter of another encoding.

import { invalid } from '../../../core/base/check-options.ts';
import { withoutComments } from './tokens.ts';

/** PowerShell redirects the output of a program as UTF-16. */
export function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** Only comments may have bytes of another encoding. */
export function scriptIn(bytes: Uint8Array, file: string): string {
  const encoding = encodingOf(bytes);
  const script = new TextDecoder(encoding).decode(bytes);
  const code = withoutComments(script);
  // UTF-16 without a byte order mark is valid UTF-8, but SQLite stops at its first zero.
  if (script.includes('\0') || (code.includes('\ufffd') && !isValid(bytes, encoding)))
    throw invalid(
      `${file} has not run, because it is neither UTF-8 nor UTF-16 with a byte order mark. Save it as UTF-8.`,
    );
  return script;
}

function isValid(bytes: Uint8Array, encoding: string): boolean {
  try {
    new TextDecoder(encoding, { fatal: true }).decode(bytes);
    return true;
  } catch {
    return false;
  }
}
