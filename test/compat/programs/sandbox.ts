// A folder in which today's package is installed, for programs as others have written them.

import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { endWithThisProcess } from '../../support/process-children.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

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
    const loader = file.endsWith('.ts') ? ['--import', 'tsx'] : [];
    const child = spawn(process.execPath, [...loader, file, ...args], {
      cwd: isAbsolute(name) ? this.folder : dirname(file),
      env: { ...process.env, ...env },
    });
    endWithThisProcess(child);
    const program = new RunningProgram(child);
    this.#running.push(program);
    return program;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map(program => program.kill()));
    removeDirectory(this.folder);
  }
}

export class RunningProgram {
  /** All that it has printed, and its log. */
  output = '';
  log = '';
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<number | null>;

  constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child;
    child.stdout.setEncoding('utf8').on('data', text => (this.output += text));
    child.stderr.setEncoding('utf8').on('data', text => (this.log += text));
    this.#ended = new Promise(resolve => child.once('close', resolve));
  }

  /** The signal that ended the program; null if it runs or has exited with a code. */
  get signal(): NodeJS.Signals | null {
    return this.#child.signalCode;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.signal === null;
  }

  type(text: string): void {
    this.#child.stdin.write(text);
  }

  closeInput(): void {
    this.#child.stdin.end();
  }

  /** Rejects when the program fails. */
  async ended(): Promise<string> {
    const code = await this.#ended;
    if (code !== 0) throw new Error(`ended with ${code}\n${this.output}\n${this.log}`);
    return this.output;
  }

  async says(what: string | RegExp): Promise<void> {
    const said = () => `${this.output}\n${this.log}`;
    const isSaid = () => (typeof what === 'string' ? said().includes(what) : what.test(said()));
    await until(`a program says ${what}`, isSaid, 45_000).catch(error => {
      throw new Error(`${error.message}\n${said()}`);
    });
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.#child.kill(signal);
    await this.#ended;
  }
}
