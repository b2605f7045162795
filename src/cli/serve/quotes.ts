// Strips quotes around a setting. `docker run --env-file` and pod arguments have no shell that would remove them.

import { existsSync } from 'node:fs';

const ONE_WORD = /^[^\s=<>|&;]+$/;
/** Begins with a directory, and ends like a file name. */
const PATH = /^[^\s=]*[/\\].*[^\s=\\]$/;
const WORD_END = /^[\s<>|&;]/;

export function unquote(text: string): string {
  return text.replace(/^(["'])(.*)\1$/s, '$2');
}

/** Like unquote(), but leaves a shell command alone if its first quote encloses only the program. */
export function unquoteCommand(text: string): string {
  const [, , quoted, rest] = /^(["'])(.*?)\1(.*)$/s.exec(text) ?? [];
  return quoted !== undefined && isProgram(quoted, rest!) ? text : unquote(text);
}

/** Counting quotes is not enough: an env file may wrap a command that has quotes itself, as in `"cp "$FILE" /remote"`. */
function isProgram(quoted: string, rest: string): boolean {
  // Only the file system can distinguish "/opt/my tools/ship" from "/opt/ship remote/dir".
  if (existsSync(quoted)) return true;
  if (rest === '') return false;
  if (ONE_WORD.test(quoted)) return true;
  return PATH.test(quoted) && !/\s-\S/.test(quoted) && WORD_END.test(rest);
}
