// The order of test files. The slowest start first, so that no worker is still busy long after the others have ended.

import { relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { DURATIONS_FILE, readTable } from '../../scripts/checks/groups.mjs';

export class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const seconds = readTable(DURATIONS_FILE);
    const secondsOf = ({ moduleId }: TestSpecification): number =>
      seconds[relative(this.ctx.config.root, moduleId)] ?? Number.MAX_SAFE_INTEGER;
    const sorted = await super.sort(files);
    // The files of a project stay together, because a worker keeps its imports only within one project.
    const projects = [...new Set(['long', ...sorted.map(({ project }) => project.name)])];
    const rankOf = ({ project }: TestSpecification): number => projects.indexOf(project.name);
    return sorted.sort((a, b) => rankOf(a) - rankOf(b) || secondsOf(b) - secondsOf(a));
  }
}
