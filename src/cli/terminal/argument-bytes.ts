// Node decodes the arguments as UTF-8, and replaces invalid bytes with U+FFFD. A command would then store damaged text.

import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import type { CliStream } from './context.ts';
import { formatReport, usageError } from './report.ts';

/** The commands that store the text of their arguments. */
const STORING = ['put', 'append', 'sql', 'user', 'role', 'member'];

/**
 * Checks the arguments for bytes that are not UTF-8. Returns false if the command must not run. A real U+FFFD passes,
 * because a repair of such text needs it. It gets a warning, because only Linux shows the bytes, and a launcher such as npx
 * has already replaced them.
 */
export function checkArgumentBytes(args: readonly string[], stderr: CliStream): boolean {
  const suspects = args.filter(arg => arg.includes('\ufffd'));
  if (suspects.length === 0 || !STORING.includes(args[0]!)) return true;
  const isInvalid = rawArguments().some(bytes => !isUtf8(bytes) && suspects.includes(`${bytes}`));
  if (isInvalid) {
    const { report } = usageError('An argument is not valid UTF-8, so the command has not run.', [
      'convert the text, as with: iconv -f WINDOWS-1252 -t UTF-8 FILE',
    ]);
    stderr.write(formatReport(report));
  } else
    stderr.write(
      'An argument has the replacement character U+FFFD. Unless you meant that, its text was not UTF-8, and the command gets damaged letters.\n',
    );
  return !isInvalid;
}

/** Empty where the system does not show them. */
function rawArguments(): Buffer[] {
  try {
    const parts = readFileSync('/proc/self/cmdline', 'latin1').split('\0');
    return parts.map(part => Buffer.from(part, 'latin1'));
  } catch {
    return [];
  }
}
