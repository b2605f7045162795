// Changes the modules of SQLite's drivers while they load, so that none of them opens the application's file.

import { readFileSync } from 'node:fs';
import nodeModule, { createRequire, syncBuiltinESMExports } from 'node:module';
import { pathToFileURL } from 'node:url';
import { invalid } from '../../../core/base/check-options.ts';
import { adaptBetterSqlite3Dialect, adaptSqlite3Dialect } from './knex-dialects.ts';
import type { ReplicatedFile } from './replicated-file.ts';
import { sqlite3Module } from './sqlite3-module.ts';

interface Loaded {
  readonly source?: string | Uint8Array | null;
}

/** The part of `node:module` that Node 20 lacks. */
interface WithHooks {
  registerHooks(hooks: {
    load(url: string, context: object, next: (url: string, context: object) => Loaded): Loaded;
  }): unknown;
}

/** Returns the exports of a CommonJS module. `load` runs its source, and returns the original exports. */
type Replace = (replicated: ReplicatedFile, load: () => never) => unknown;

const KEY = 'kontiki.replicateSqliteFile';
const SYNCHRONOUS =
  'its calls are synchronous, and those of a replicated database wait for other nodes. Use sqlite3 or Knex';
const UNKNOWN =
  'its writes would not be replicated. Use sqlite3 or Knex, under these names in node_modules and outside any bundle';
const REPLACED: readonly (readonly [path: RegExp, replace: Replace])[] = [
  [/\/node_modules\/sqlite3\/lib\/sqlite3\.js$/, sqlite3Module],
  [
    /\/node_modules\/knex\/lib\/dialects\/sqlite3\/index\.js$/,
    (replicated, load) => adaptSqlite3Dialect(replicated, load()),
  ],
  [
    /\/node_modules\/knex\/lib\/dialects\/better-sqlite3\/index\.js$/,
    (replicated, load) => adaptBetterSqlite3Dialect(replicated, load()),
  ],
  [
    /\/node_modules\/better-sqlite3\/lib\/(index|\w+-(x64|arm64))\.js$/,
    (replicated, load) => refusingFile(replicated, 'better-sqlite3', load()),
  ],
  [
    /\/node_modules\/libsql\/(index|promise)\.js$/,
    (replicated, load) => refusingFile(replicated, 'libsql', load()),
  ],
];

/** A driver that has loaded without the hooks would write to the file. */
export function checkNoDriverIsLoaded(): void {
  if (Symbol.for(KEY) in globalThis)
    throw invalid('replicateSqliteFile() replicates one file in a process, and was called before.');
  const paths = Object.keys(createRequire(process.execPath).cache);
  const loaded = paths.find(path => indexOf(pathToFileURL(path).href) >= 0);
  if (loaded === undefined) return;
  throw invalid(
    `replicateSqliteFile() must run before the application loads ${loaded}. Call it in a file of its own, and start the application with node --import ./that-file.mjs.`,
  );
}

export function replaceDrivers(replicated: ReplicatedFile): void {
  const replace = (index: number, load: () => never): unknown =>
    REPLACED[index]![1](replicated, load);
  Reflect.set(globalThis, Symbol.for(KEY), replace);
  (nodeModule as unknown as WithHooks).registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      const index = indexOf(url);
      return index < 0 ? loaded : { ...loaded, source: wrapped(index, loaded, url) };
    },
  });
  guardBuiltin(replicated);
  guardAddons(replicated);
}

/** Guards every constructor, because Node has renamed one before. Two names of one class keep sharing their value. */
function guardBuiltin(replicated: ReplicatedFile): void {
  const builtin = process.getBuiltinModule('node:sqlite') as Record<string, unknown>;
  const guards = new Map<object, object>();
  for (const name of Object.getOwnPropertyNames(builtin)) {
    const Class = /^[A-Z]/.test(name) ? builtin[name] : null;
    if (typeof Class !== 'function') continue;
    const value = guards.get(Class) ?? refusingFile(replicated, 'node:sqlite', Class);
    guards.set(Class, value);
    Object.defineProperty(builtin, name, { value, writable: true });
  }
  syncBuiltinESMExports();
}

/** A fork, an alias or a bundled copy of a driver has another path than those above, but still loads its native part. */
function guardAddons(replicated: ReplicatedFile): void {
  const { dlopen } = process;
  process.dlopen = (...values) => {
    dlopen.apply(process, values);
    const [module, path] = values;
    const { exports } = module as { readonly exports?: { readonly Database?: unknown } };
    if (typeof exports?.Database !== 'function') return;
    Reflect.set(exports, 'Database', refusingFile(replicated, path, exports.Database, UNKNOWN));
  };
}

function indexOf(url: string): number {
  return url.includes('/node_modules/') ? REPLACED.findIndex(([path]) => path.test(url)) : -1;
}

/** The source keeps its line numbers. */
function wrapped(index: number, { source }: Loaded, url: string): string {
  const text = Buffer.from(source ?? readFileSync(new URL(url))).toString();
  const load = `(function (module, exports = module.exports) { (function () { ${text}\n}).call(exports); return module.exports; }).bind(null, { exports: {} })`;
  return `module.exports = globalThis[Symbol.for('${KEY}')](${index}, ${load});`;
}

function refusingFile<Class extends object>(
  { file }: ReplicatedFile,
  driver: string,
  Database: Class,
  reason = SYNCHRONOUS,
): Class {
  const check = (name: unknown): void => {
    if (!file.isNamedBy(name)) return;
    throw invalid(
      `${driver} can't open ${file.path}, because ${reason}, or connect your ORM to a node (docs/guide/orms.md).`,
    );
  };
  const proxy: Class = new Proxy(Database, {
    apply(target, self, values) {
      check(values[0]);
      return Reflect.apply(target as () => unknown, self, values);
    },
    construct(target, values, newTarget) {
      check(values[0]);
      return Reflect.construct(
        target as new () => object,
        values,
        newTarget === proxy ? (target as never) : newTarget,
      );
    },
  });
  return proxy;
}
