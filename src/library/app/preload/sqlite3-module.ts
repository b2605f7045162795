// The module `sqlite3` of an unedited application. Only another file than the replicated one loads the real driver.

import { resolve } from 'node:path';
import util from 'node:util';
import { invalid } from '../../../core/base/check-options.ts';
import { type Callback, FileConnection } from './file-connection.ts';
import type { ReplicatedFile } from './replicated-file.ts';

interface RealModule {
  readonly Database: new (...values: unknown[]) => object;
}

/** The part of `node:util` that Node 20 lacks. */
interface WithCallSites {
  getCallSites(frames: number): readonly { scriptName: string }[];
}

const FLAGS = {
  OPEN_READONLY: 0x1,
  OPEN_READWRITE: 0x2,
  OPEN_CREATE: 0x4,
  OPEN_URI: 0x40,
  OPEN_FULLMUTEX: 0x1_0000,
  OPEN_SHAREDCACHE: 0x2_0000,
  OPEN_PRIVATECACHE: 0x4_0000,
};
/** The names of the real module's other exports. Loaders and Knex's migrator ask for more, which must not load it. */
const EXPORTED = /^[A-Z]/;

export function sqlite3Module(replicated: ReplicatedFile, load: () => RealModule): object {
  let loaded: RealModule | undefined;
  const real = (): RealModule => (loaded ??= load());

  function Database(filename: string, ...rest: unknown[]): object {
    if (!replicated.file.isNamedBy(filename)) return new (real().Database)(filename, ...rest);
    refuseTypeorm();
    const [mode] = rest;
    const isReadOnly = typeof mode === 'number' && (mode & FLAGS.OPEN_READWRITE) === 0;
    const connection = new FileConnection(replicated, filename, { isReadOnly, hasKeysOn: false });
    queueMicrotask(() => {
      callbackIn(rest)?.call(connection, null);
      connection.emit('open');
    });
    return connection;
  }
  Database.prototype = FileConnection.prototype;
  Object.defineProperty(Database, Symbol.hasInstance, {
    value: (one: unknown) =>
      one instanceof FileConnection || (loaded !== undefined && one instanceof loaded.Database),
  });

  const objects: Record<string, object> = {};
  function cachedDatabase(filename: string, ...rest: unknown[]): object {
    if (['', ':memory:'].includes(filename)) return Database(filename, ...rest);
    const known = objects[resolve(filename)];
    if (known !== undefined) queueMicrotask(() => callbackIn(rest)?.call(known, null));
    return (objects[resolve(filename)] = known ?? Database(filename, ...rest));
  }

  const own = {
    ...FLAGS,
    Database,
    cached: { Database: cachedDatabase, objects },
    verbose: (): object => module,
  };
  const module: object = new Proxy(own, {
    get: (target, name) =>
      name in target || typeof name === 'symbol' || !EXPORTED.test(name)
        ? Reflect.get(target, name)
        : Reflect.get(real(), name),
  });
  return module;
}

function callbackIn(values: readonly unknown[]): Callback | undefined {
  return values.find(one => typeof one === 'function') as Callback | undefined;
}

/** TypeORM makes the same calls as any other user of `sqlite3`, so only the stack shows it. */
function refuseTypeorm(): void {
  const isTypeorm = (util as unknown as WithCallSites)
    .getCallSites(8)
    .some(({ scriptName }) => /[\\/]typeorm[\\/].*SqliteDriver/.test(scriptName));
  if (!isTypeorm) return;
  throw invalid(
    "TypeORM 0.3 can't use the replicated file, because all its requests share one connection, and a rollback could undo another request's writes. Use typeormDataSource() (docs/guide/orms.md).",
  );
}
