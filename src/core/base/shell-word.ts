// Quoting for suggested shell commands.

import { escapeControls } from './escape.ts';

/** Quotes a word for the shell, for use in a suggested command. */
export function shellWord(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (escapeControls(word) !== word) return `$'${ansiQuoted(word)}'`;
  return `'${word.replaceAll("'", "'\\''")}'`;
}

/** For `$'...'`. Control characters are written as bytes, which every shell with such quotes reads. */
function ansiQuoted(word: string): string {
  return word.replace(/[^ -~]|['\\]/gu, char => {
    if (char === "'" || char === '\\') return `\\${char}`;
    if (escapeControls(char) === char) return char;
    return encodeURIComponent(char).toLowerCase().replaceAll('%', '\\x');
  });
}
