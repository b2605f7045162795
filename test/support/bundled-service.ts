// Programs that embed a node, bundled from the source as a service would be, and started.

import { fork } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { RunningProgram } from './running-program.ts';

const root = resolve(import.meta.dirname, '../..');
const sources = {
  'kontiki/testing': join(root, 'src/verify/testing/index.ts'),
  kontiki: join(root, 'src/library/entry/index.ts'),
};

export class BundledService {
  /** Its text, as the docs print it, is bundled into this file. */
  readonly file: string;
  readonly #directory: string;

  private constructor(directory: string) {
    this.file = join(directory, 'service.js');
    this.#directory = directory;
  }

  static async build(text: string): Promise<BundledService> {
    const cache = join(root, '.cache');
    mkdirSync(cache, { recursive: true });
    // Within the project, for there the packages are found.
    const service = new BundledService(mkdtempSync(join(cache, 'service-')));
    const stdin = { contents: text, loader: 'ts', resolveDir: import.meta.dirname } as const;
    const settings = { bundle: true, format: 'esm', platform: 'node', target: 'node26' } as const;
    const common = { ...settings, alias: sources, packages: 'external' } as const;
    await build({ ...common, stdin, outfile: service.file });
    if (!text.includes('thread')) return service;
    const thread = join(root, 'src/library/entry/thread.ts');
    await build({ ...common, entryPoints: [thread], outdir: service.#directory });
    return service;
  }

  /** @param cwd where it keeps its data. */
  start(args: string[], cwd: string, log: (text: string) => void): RunningProgram {
    const child = fork(this.file, args, {
      cwd,
      execArgv: ['--import', join(root, 'test/support/blocking.mjs')],
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    child.stderr!.on('data', text => log(String(text)));
    return new RunningProgram(child);
  }

  remove(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
