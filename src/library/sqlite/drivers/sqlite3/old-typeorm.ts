// Refuses TypeORM 0.3, whose requests share one connection. It makes the same calls as any other user of `sqlite3`, so only
// the stack shows it: by the path of its driver, or in a bundle by the names of two methods.

import util from 'node:util';
import { invalid } from '../../../../core/base/check-options.ts';

const FRAMES = 8;
const ignore = (): void => {};

/**
 * Returns a function that throws if TypeORM has loaded this driver. Call it in verbose(). The returned function belongs into
 * `Database`, because TypeORM would hide an error of verbose().
 */
export function typeormCheck(): () => void {
  return isCalledBy('loadDependencies') ? refuseTypeorm : ignore;
}

function refuseTypeorm(): void {
  if (isCalledBy('createDatabaseConnection'))
    throw invalid(
      "TypeORM 0.3 can't use a replicated database through sqlite3, because all its requests share one connection, and a rollback could undo another request's writes. Use typeormDataSource() (docs/guide/orms.md).",
    );
}

function isCalledBy(method: string): boolean {
  return util
    .getCallSites(FRAMES)
    .some(
      ({ scriptName, functionName }) =>
        functionName === method || /[\\/]typeorm[\\/].*SqliteDriver/.test(scriptName),
    );
}
