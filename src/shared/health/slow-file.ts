// The step for a file that slows the answers of `kontiki run`.

import { databaseOf, sqliteFileOf } from '../../core/base/journal-names.ts';
import { shellWord } from '../../core/base/shell-word.ts';

/**
 * A store's file can have any name, also one that ends in .log. So only such a name in a folder for logs counts as a log for
 * people, and not if it is a number. It has no characters that a pattern would read as wildcards.
 */
const READABLE_LOG = /^([\w. -]+\/)*logs?\/[a-z][\w. -]*\.log$/i;

/**
 * The advice for a file that is slow to replicate. It has a ready --ignore only for a log for people, because an operator
 * may paste the flag without a second thought.
 */
export function slowFileStep(path: string): string {
  const sqlite = sqliteFileOf(path);
  if (sqlite !== null)
    return `It is a journal with the latest commits of ${sqlite}. Name that database with --file, so that the launcher reads only its new commits.`;
  if (databaseOf(path) !== null) return 'It is the journal of a store, and must be replicated.';
  if (READABLE_LOG.test(path))
    return `If this log may be lost, the flag --ignore ${shellWord(path)} leaves it out.`;
  return 'If it is a SQLite database, name it with --file. The file of any other store must be replicated as it is.';
}
