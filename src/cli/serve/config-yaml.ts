// Reads the YAML documents of --config-file, with limits on their size and depth.

import { Lexer, parseAllDocuments, type YAMLError } from 'yaml';
import { decodeText } from '../../core/base/text-encoding.ts';
import { usageError } from '../terminal/report.ts';
import { readSmallFile } from '../terminal/small-file.ts';
import { printable } from '../terminal/table.ts';
import type { GivenValue } from './go-flags.ts';

const FILE_BYTES_MAX = 1024 * 1024;
/** The maximum nesting of brackets and braces. The parser needs far more memory for a level than for a setting. */
const DEPTH_MAX = 64;
/** Parse time grows faster than linearly with the token count. A file with every setting has about 2,000 tokens. */
const TOKENS_MAX = 20_000;
/** Every value stays a string: a member named 01 is not the number 1. */
const YAML_OPTIONS = {
  schema: 'failsafe',
  merge: true,
  uniqueKeys: false,
  logLevel: 'error',
  // The excerpt for each of many errors on one long line would take quadratic time.
  prettyErrors: false,
} as const;

/** Returns the documents that have content. Throws a CliError. */
export function readDocuments({ text: path, source }: GivenValue): object[] {
  try {
    const text = decodeText(readSmallFile(path, FILE_BYTES_MAX));
    if (text.includes('\0')) throw new Error('it contains NUL characters. Save it as UTF-8 text');
    return parseDocuments(text);
  } catch (error) {
    const why = (error as Error).message.replace(/:?\n.*/s, '');
    throw usageError(`${source}: can't read ${path}: ${why}.`);
  }
}

export function isMapping(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function parseDocuments(text: string): object[] {
  checkComplexity(text);
  const documents = parseAllDocuments(text, YAML_OPTIONS);
  if ('empty' in documents && documents.errors.length > 0)
    throw located(documents.errors[0]!, text);
  return documents.flatMap(document => {
    if (document.errors.length > 0) throw located(document.errors[0]!, text);
    const content: unknown = document.toJS() || {};
    if (!isMapping(content)) throw new Error('it has no lines of the form `name: value`');
    return Object.keys(content).length > 0 ? [content] : [];
  });
}

function located({ message, pos: [offset] }: YAMLError, text: string): Error {
  const lines = text.slice(0, offset).split('\n');
  const what = printable(message.slice(0, 200));
  return new Error(`${what} at line ${lines.length}, column ${lines.at(-1)!.length + 1}`);
}

function checkComplexity(text: string): void {
  let depth = 0;
  let tokens = 0;
  for (const token of new Lexer().lex(text)) {
    if (++tokens > TOKENS_MAX) throw new Error(`it has more than ${TOKENS_MAX} YAML tokens`);
    if (token === '[' || token === '{') depth += 1;
    else if (token === ']' || token === '}') depth = Math.max(0, depth - 1);
    if (depth > DEPTH_MAX) throw new Error(`it is nested more than ${DEPTH_MAX} deep`);
  }
}
