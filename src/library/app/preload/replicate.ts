// replicateSqliteFile(): gives an unedited application a replicated database in place of its file.

import { resolve } from 'node:path';
import { checkNames, checkNumber, wrongValue } from '../../../core/base/check-options.ts';
import { checkJoinOptions, JOIN_OPTIONS, type JoinOptions } from '../../entry/join/options.ts';
import { HOLD_MS_MAX, LONG_HOLD_MS } from '../../node/transactions/request.ts';
import { checkMigrationOptions } from '../../sqlite/drivers/libsql/migration-lock.ts';
import { pathOf } from '../../sqlite/import-export/path-of.ts';
import { sqliteDatabase } from '../../sqlite/machine/sqlite-database.ts';
import { SERVE_OPTIONS, type ServeOptions, settingsOf } from '../serve/service.ts';
import { checkNoDriverIsLoaded, replaceDrivers } from './module-hooks.ts';
import { ReplicatedFile } from './replicated-file.ts';

export interface FileOptions {
  /** The path with which the application opens its database. The file need not exist, and is never changed or created. */
  readonly file: string | URL;
  /**
   * The name of the application's release, such as its commit. The first start of a new name stops other writers from its
   * beginning. Only a migration that reads and rewrites rows outside a transaction needs that.
   */
  readonly release?: string | undefined;
  /**
   * The file or dump with which a new cluster begins, usually `file` itself. It must be set on all nodes or on none. Without
   * it, no empty cluster starts while `file` has data.
   */
  readonly importFrom?: string | URL | undefined;
  /**
   * An application that does not begin to listen has ended its start after this long without work, or after a tenth of it
   * if it has listened before. Above a minute, it is also the time for each migration. Default 60,000.
   */
  readonly holdMs?: number | undefined;
}

export type ReplicateOptions = FileOptions &
  ServeOptions &
  Omit<JoinOptions, 'machine'> & { readonly dataDir: string };

const OPTIONS = [
  ...['file', 'release', 'importFrom', 'holdMs'],
  ...SERVE_OPTIONS,
  ...JOIN_OPTIONS.filter(name => name !== 'machine'),
];

/**
 * Call it in a file that `node --import` loads before the application. The application's connections to `file` through
 * `sqlite3` or Knex then use a node of joinCluster(), whose options it takes. The node joins at the first connection. If
 * that fails, the process ends with the reason.
 */
export function replicateSqliteFile(options: ReplicateOptions): void {
  if (typeof options !== 'object' || options === null)
    throw wrongValue('options', options, 'an object with name, file and dataDir');
  checkNames(options, OPTIONS);
  const { file, release: name, importFrom, holdMs = LONG_HOLD_MS, ...rest } = options;
  const { timeoutMs, probes, adminPort, ...given } = rest;
  if (!(file instanceof URL) && (typeof file !== 'string' || ['', ':memory:'].includes(file)))
    throw wrongValue('file', file, "the path of the application's database file");
  // A variable that is set to nothing is the usual way to remove a setting.
  const release = name === '' ? undefined : name;
  checkMigrationOptions({ release });
  const isHold = holdMs > 0 && holdMs <= HOLD_MS_MAX;
  checkNumber('holdMs', holdMs, isHold, `positive, and at most ${HOLD_MS_MAX}`);
  const source = importFrom ? resolve(pathOf('importFrom', importFrom)) : undefined;
  const machine = sqliteDatabase({ importFrom: source });
  checkJoinOptions({ ...given, dataDir: given.dataDir, machine });
  // The application may change its working directory before it connects.
  const join = { ...given, dataDir: resolve(given.dataDir), machine };
  const serve = settingsOf({ timeoutMs, probes, adminPort });
  checkNoDriverIsLoaded();
  const imports = source !== undefined;
  replaceDrivers(
    new ReplicatedFile({ file: pathOf('file', file), release, holdMs, imports, serve, join }),
  );
}
