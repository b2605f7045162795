// The order of test files. The slowest start first, so that no worker is still busy long after the others have ended.

import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The folders with the files that take a minute or more. */
const SLOW = /\/(compat|platforms|sim)\//;

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ project, moduleId }: TestSpecification): number =>
      project.name === 'long' && SLOW.test(moduleId) ? 0 : 1;
    return (await super.sort(files)).sort((a, b) => rankOf(a) - rankOf(b));
  }
}
