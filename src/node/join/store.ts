// Opens the `store` of joinCluster().

import { realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { invalid } from '../../base/check-options.ts';
import type { CheckpointStore } from '../backups/checkpoint-options.ts';
import { backupDirectory } from '../system-backup-directory.ts';
import type { PostgresPool } from '../system-postgres-queue.ts';
import { postgresStore } from '../system-postgres-store.ts';

export interface OpenedStore {
  readonly store: CheckpointStore;
  /** Names the store without its password. Null for the application's own store. */
  readonly location: string | null;
  /** Tells stores at one location apart: the user or the parameters of a URL may choose a schema. */
  readonly identity?: string | undefined;
  close?(): Promise<void>;
}

interface Pg {
  readonly Pool: new (options: object) => PostgresPool & { end(): Promise<void> };
}

const CONNECT_MS_MAX = 5000;

export function openStore(store: string | CheckpointStore, service: string): OpenedStore {
  if (typeof store !== 'string' && typeof store.saveLease === 'function')
    return { store, location: null };
  if (typeof store === 'string') {
    if (/^postgres(ql)?:\/\//i.test(store)) return openPostgres(store, service);
    if (!/^$|:\/\/|password=/i.test(store)) return openDirectory(resolve(store));
  }
  // The message omits the value, which may have a password.
  throw invalid(
    "store (KONTIKI_STORE) must be a postgres:// URL, a directory's path, or a store with a lease, such as postgresStore(pool).",
  );
}

function openDirectory(path: string): OpenedStore {
  // Creating the directory would give a replica without the shared volume a store of its own.
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw invalid(`the store ${path} is not a directory. Mount the shared volume, or create it.`);
  return { store: backupDirectory(path), location: realpathSync(path) };
}

function openPostgres(connectionString: string, service: string): OpenedStore {
  const pool = new (loadPg().Pool)({
    connectionString,
    max: 2,
    connectionTimeoutMillis: CONNECT_MS_MAX,
    allowExitOnIdle: true,
  });
  const url = URL.canParse(connectionString) ? new URL(connectionString) : null;
  return {
    store: postgresStore(pool, { service }),
    location: url === null ? 'PostgreSQL' : `postgres://${url.host}${url.pathname}`,
    identity: url ? [url.username, url.host, url.pathname, url.search].join(' ') : connectionString,
    close: () => pool.end(),
  };
}

/** Loads the application's copy, unseen by bundlers: an import would fail the build of every application without it. */
function loadPg(): Pg {
  const { createRequire } = process.getBuiltinModule('node:module');
  for (const from of [process.argv[1] ?? 'package.json', 'package.json']) {
    try {
      return createRequire(resolve(from))('pg');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error;
    }
  }
  throw invalid(
    'a postgres:// store needs the package pg: npm install pg. In a bundle, pass `store: postgresStore(pool)` instead.',
  );
}
