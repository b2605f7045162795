// Evaluates a student's compiled file with virtual globals, and maps its errors back to lines of the source.

import { createRequire, SourceMap } from 'node:module';
import { dirname, join } from 'node:path';
import { compileFunction } from 'node:vm';
import { InputError } from '../command/input-error.ts';
import { replacing } from './calendars.ts';
import type { Program } from './compile.ts';
import { GLOBAL_NAMES, type Globals } from './globals.ts';

/** The built-in modules without I/O, clocks or randomness. */
const ALLOWED_MODULES = /^(node:)?(assert|assert\/strict|events|util)$/;
/** The functions of `node:util` that set real timers. */
const REFUSED_OF_UTIL = ['debounce', 'throttle'];
const SCRIPT = 'student-module';
const FRAME = new RegExp(`${SCRIPT}:(\\d+):(\\d+)`);
const requireBuiltIn = createRequire(import.meta.url);

export class StudentModule {
  readonly #program: Program;
  readonly #script: ReturnType<typeof compileFunction>;

  constructor(program: Program) {
    this.#program = program;
    const parameters = ['module', 'exports', 'require', ...GLOBAL_NAMES];
    this.#script = compileFunction(program.code, parameters, { filename: SCRIPT });
  }

  /** Each call gives fresh module-level variables, so that servers share nothing and a crash loses them. */
  evaluate<T>(
    { values, refuse }: Globals,
    type: 'Raft' | 'KvServer' | 'KvClient',
  ): new (
    host: object,
  ) => T {
    const { file } = this.#program;
    const module: { exports: Record<string, unknown> } = { exports: {} };
    const require = (name: string): unknown => {
      if (!ALLOWED_MODULES.test(name)) throw new InputError('forbiddenImport', { file, name });
      if (!name.endsWith('util')) return requireBuiltIn(name);
      const refused = REFUSED_OF_UTIL.map(one => [one, () => refuse(`util.${one}`)]);
      return replacing(requireBuiltIn(name), Object.fromEntries(refused));
    };
    this.#script(module, module.exports, require, ...GLOBAL_NAMES.map(name => values[name]));
    const found = module.exports[type];
    if (typeof found === 'function' && found.prototype) return found as new (host: object) => T;
    throw new InputError(type === 'Raft' ? 'noExport' : 'noServiceExport', { file, type });
  }

  /** Returns the error's message, and the innermost line of the student's code in its stack. */
  describe(error: unknown): string {
    const [, line, column] = FRAME.exec(error instanceof Error ? (error.stack ?? '') : '') ?? [];
    if (line === undefined) return String(error);
    const { file, sourceMap } = this.#program;
    const entry = new SourceMap(JSON.parse(sourceMap)).findEntry(+line - 1, Number(column) - 1);
    if (!('originalSource' in entry)) return String(error);
    return `${error} (${join(dirname(file), entry.originalSource)}:${entry.originalLine + 1})`;
  }
}
