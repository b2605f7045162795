// A folder in which today's package is installed, for programs as others have written them.

import { execFile, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { RunningProgram } from '../../support/running-program.ts';

const root = join(import.meta.dirname, '../../..');
const run = promisify(execFile);

export class Sandbox implements AsyncDisposable {
  readonly folder = temporaryDirectory();
  readonly #running: RunningProgram[] = [];

  constructor() {
    const modules = join(this.folder, 'node_modules');
    mkdirSync(modules);
    for (const name of readdirSync(join(root, 'node_modules'))) {
      if (!name.startsWith('.')) symlinkSync(join(root, 'node_modules', name), join(modules, name));
    }
    symlinkSync(root, join(modules, 'kontiki'));
    cpSync(join(root, 'tsconfig.base.json'), join(this.folder, 'tsconfig.base.json'));
    this.write('package.json', '{ "type": "module" }');
  }

  write(name: string, text: string): void {
    const file = join(this.folder, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Rejects with what the compiler says. */
  async check(names: readonly string[]): Promise<void> {
    const types = { types: ['node'], typeRoots: ['./node_modules/@types'] };
    const compilerOptions = {
      noEmit: true,
      lib: ['ES2023', 'ESNext.Disposable'],
      ...types,
    };
    const config = { extends: './tsconfig.base.json', compilerOptions, files: names };
    this.write('tsconfig.json', JSON.stringify(config));
    const tsc = join(root, 'node_modules/typescript/bin/tsc');
    await run(process.execPath, [tsc, '-p', this.folder]).catch(({ stdout }) => {
      throw new Error(stdout);
    });
  }

  start(name: string, args: readonly string[] = [], env: NodeJS.ProcessEnv = {}): RunningProgram {
    const file = resolve(this.folder, name);
    // Node runs TypeScript itself, except for decorators.
    const loader = 'TSX_TSCONFIG_PATH' in env ? ['--import', 'tsx'] : [];
    const child = spawn(process.execPath, [...loader, file, ...args], {
      cwd: isAbsolute(name) ? this.folder : dirname(file),
      env: { ...process.env, ...env },
    });
    const program = new RunningProgram(child);
    this.#running.push(program);
    return program;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map(program => program.kill()));
    removeDirectory(this.folder);
  }
}
