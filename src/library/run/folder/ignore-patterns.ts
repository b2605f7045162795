// Rule `folder-limits`: reads the patterns of --ignore, and matches paths against them.

import { existsSync } from 'node:fs';
import { extname, isAbsolute, normalize } from 'node:path';
import picomatch from 'picomatch';
import { invalid } from '../../../core/base/check-options.ts';
import { databaseOf, sqliteFileOf } from '../../../core/base/journal-names.ts';
import { shellWord } from '../../../core/base/shell-word.ts';

type Matcher = (path: string) => boolean;

/** A list of JSON or YAML, the beginning of one, or quotes that no shell has removed. As a glob, `["cache"]` is one letter. */
const LIST = /^(\[[^\]]*\]?$|\[\s*["']|'.*'$)/s;
const RANGES = /^\[(\w-\w)+\]$/;

/** Normalizes a pattern of --ignore. Rejects what is ambiguous. The result is relative to the folder, unless it is beyond it. */
export function patternOf(
  given: string,
  dir: string,
  insideOf: (path: string) => string | undefined,
): string {
  const pattern = normalize(given).replace(/(?<=.)\/$/, '');
  const inside = isAbsolute(pattern) ? insideOf(pattern) : pattern;
  if (given.startsWith('!'))
    throw invalid(
      `--ignore has no exceptions such as ${given}. List only the paths that may be lost.`,
    );
  if (LIST.test(given) && !RANGES.test(given))
    throw invalid(
      `--ignore ${given} is ambiguous. For a list, repeat the flag, or separate the paths in KONTIKI_IGNORE by commas, without brackets or quotes. For a pattern with these characters, write --ignore ${shellWord(`./${given}`)}.`,
    );
  if (given.replace(/\{[^{}]*\}/g, '').includes(','))
    throw invalid(
      `--ignore ${given} is one pattern. Repeat the flag for each, or write ? for a comma.`,
    );
  if (inside === undefined && !given.startsWith('//') && mayMeanInside(pattern))
    throw invalid(
      `--ignore ${given} is ambiguous. For a path in --dir, write --ignore '${pattern.slice(1)}'. For the absolute path, write --ignore '/${pattern}'.`,
    );
  if (inside === undefined) return pattern;
  if (/^[.*/]*$/.test(inside) && inside !== '.*')
    throw invalid(
      `--ignore ${given} would match the whole folder, so nothing would be replicated.`,
    );
  const meant = isAbsolute(pattern) ? undefined : insideOf(pattern);
  if (pattern.startsWith('../') || meant !== undefined)
    throw invalid(
      `--ignore is relative to --dir ${dir}, so ${given} is ambiguous. ${meant ? `Write --ignore '${meant}', or` : 'Write'} an absolute path.`,
    );
  return inside;
}

/** In a .gitignore, a first slash means the top of the folder, as in `/tmp` and `/tmp/*`. */
function mayMeanInside(absolute: string): boolean {
  const [, top = '', second = '*'] = absolute.split('/');
  return !existsSync(`/${top}`) || picomatch.scan(second).isGlob;
}

/**
 * A matcher for the ignored paths within the folder. A journal is ignored only with its database, whatever the patterns say,
 * because it has the latest commits.
 */
export function insideMatcher(patterns: readonly string[]): Matcher {
  const matches = matcherOf(patterns);
  const isIgnored: Matcher = path => {
    const database = databaseOf(path);
    if (database === null) return matches(path);
    // A name without an extension is more often a folder, and `audit-journal` beside it the application's data.
    const isOfSqlite = sqliteFileOf(path) !== null && extname(database) !== '';
    return isIgnored(database) && (isOfSqlite || matches(path));
  };
  return isIgnored;
}

/** A matcher for the ignored absolute paths beyond the folder, which are never replicated. */
export function outsideMatcher(patterns: readonly string[]): Matcher {
  const matches = matcherOf(patterns);
  return path => matches(path) || matches(sqliteFileOf(path) ?? path);
}

function matcherOf(patterns: readonly string[]): Matcher {
  const matches = picomatch(
    patterns.flatMap(one => [one, `${one}/**`]),
    { dot: true },
  );
  return path => matches(path);
}
