// A folder in which today's package is installed, for programs as others have written them.

import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { endWithThisProcess } from '../../support/process-children.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

const root = join(import.meta.dirname, '../../..');
const run = promisify(execFile);
/** Examples of releases import the sources beside them. */
const SOURCES = {
  'node/index.ts': 'kontiki',
  'node/state-machine.ts': 'kontiki',
  'node/machine/state-machine.ts': 'kontiki',
  'sim/index.ts': 'kontiki/sim',
  'check/index.ts': 'kontiki/check',
};

export interface Program {
  readonly text: string;
  /** What it prints by its documentation; empty where that says nothing. */
  readonly prints: string;
}

/** By their names, from the Markdown file of a released commit. */
export function programsOf(commit: string): Map<string, Program> {
  const markdown = readFileSync(join(import.meta.dirname, `${commit}.md`), 'utf8');
  const programs = markdown.split('\n## ').slice(1);
  return new Map(
    programs.map(part => {
      const name = part.slice(0, part.indexOf('\n'));
      const [text = '', prints = ''] = [...part.matchAll(/^```\w*\n(.*?)^```$/gms)].map(m => m[1]);
      return [name, { text, prints }];
    }),
  );
}

/** The simulator's commands in the manual of a released commit, without comments and without the one that opens a browser. */
export function releasedSimulations(commit: string): string[] {
  const lines = programsOf(commit).get('sim.sh')!.text.trim().split('\n');
  return lines.map(line => line.split(/ {2,}| #/)[0]!).filter(line => !line.includes('--open'));
}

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
    for (const [path, name] of Object.entries(SOURCES)) {
      this.write(`src/${path}`, `export * from '${name}';\n`);
    }
  }

  write(name: string, text: string): void {
    const file = join(this.folder, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Rejects with what the compiler says. */
  async check(names: readonly string[], options: object = {}): Promise<void> {
    const types = { types: ['node'], typeRoots: ['./node_modules/@types'] };
    const compilerOptions = {
      noEmit: true,
      lib: ['ES2023', 'ESNext.Disposable'],
      ...types,
      ...options,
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

/** Its three nodes find each other at free ports. */
export async function withFreePorts(text: string): Promise<string> {
  const ports = await freePorts(3);
  return text.replace(/:700([123])\b/g, (_, id: string) => `:${ports[Number(id) - 1]}`);
}
