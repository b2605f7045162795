// The files through which measure.ts and its runs of Vitest share their progress. They survive a run that has to be killed.

import {
  appendFileSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

interface Contents {
  plan: { names: string[]; sources: Record<string, string> };
  /** The mutant that runs, and the time at which it counts as an endless loop. */
  running: { name: string; test: string; endsAt: number } | null;
}

/** `failed` has mutants, `done` tests, `files` finished test files, and `unusable` tests that fail without a mutant. */
type List = 'failed' | 'done' | 'files' | 'unusable';

export class RunFiles {
  readonly folder: string;

  constructor(folder: string = process.env.KONTIKI_MUTATION_FOLDER!) {
    this.folder = folder;
  }

  read<K extends keyof Contents>(name: K): Contents[K] {
    return JSON.parse(readFileSync(join(this.folder, name), 'utf8').split('\n', 1)[0]!);
  }

  write<K extends keyof Contents>(name: K, value: Contents[K]): void {
    // In place, because a reader may come at any time, and a rename would wait for the disk.
    const flag = constants.O_WRONLY | constants.O_CREAT;
    const file = openSync(join(this.folder, name), flag);
    writeFileSync(file, `${JSON.stringify(value)}\n`);
    closeSync(file);
  }

  add(list: List, key: string, note = ''): void {
    appendFileSync(join(this.folder, list), `${JSON.stringify([key, note])}\n`);
  }

  list(list: List): Map<string, string> {
    const path = join(this.folder, list);
    const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
    return new Map(lines.map(line => JSON.parse(line)));
  }
}
