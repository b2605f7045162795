// Repeats other test files of SQLite with `thread`.

import { readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe } from 'vitest';
import { testMode } from '../../../support/virtual-thread.ts';

/** @param names The paths below test/library/sqlite, up to their first dot. */
export function repeatWithThread(names: readonly string[]): void {
  describe.each(names)('%s with `thread`', async name => {
    beforeEach(() => void (testMode.usesThread = true));
    afterEach(() => void (testMode.usesThread = false));
    const folder = join(import.meta.dirname, '..', dirname(name));
    const isMeant = (file: string) =>
      file.startsWith(`${basename(name)}.`) && file.endsWith('.test.ts');
    // Test files share their modules, so the query makes this one a module of its own.
    for (const file of readdirSync(folder).filter(isMeant))
      await import(/* @vite-ignore */ `${join(folder, file)}?thread`);
  });
}
