// Temporary directories that Vitest removes.

import { afterAll, onTestFinished } from 'vitest';
import { removeDirectory, temporaryDirectory } from './process-ports.ts';

/** Lasts as long as the running test, which must not be concurrent. */
export function testDirectory(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  return directory;
}

/** Lasts as long as the file or the `describe` that calls this. */
export function suiteDirectory(): string {
  const directory = temporaryDirectory();
  afterAll(() => removeDirectory(directory));
  return directory;
}
