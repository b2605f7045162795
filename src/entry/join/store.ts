// Opens the `store` of joinCluster().

import { realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { invalid } from '../../base/check-options.ts';
import { BackupReader } from '../../node/backups/format.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { identityOf } from '../../stores/store-identity.ts';
import { backupDirectory } from '../../stores/system-backup-directory.ts';
import type { PostgresPool } from '../../stores/system-postgres-queue.ts';
import { postgresStore } from '../../stores/system-postgres-store.ts';

export interface OpenedStore {
  readonly store: CheckpointStore;
  /** Names the store without its password. Null for the application's own store. */
  readonly location: string | null;
  /** Tells stores apart. Undefined if that is not possible. */
  readonly identity: string | undefined;
  close?(): Promise<void>;
}

interface Pg {
  readonly Pool: new (options: object) => PostgresPool & { end(): Promise<void> };
}

const CONNECT_MS_MAX = 5000;

export function openStore(store: string | CheckpointStore, service: string): OpenedStore {
  if (typeof store !== 'string' && typeof store.saveLease === 'function')
    return { store, location: null, identity: identityOf(store) };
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
  const store = backupDirectory(path);
  return { store, location: realpathSync(path), identity: identityOf(store) };
}

function openPostgres(connectionString: string, service: string): OpenedStore {
  const pool = new (loadPg().Pool)({
    connectionString,
    max: 2,
    connectionTimeoutMillis: CONNECT_MS_MAX,
    allowExitOnIdle: true,
  });
  const url = URL.canParse(connectionString) ? new URL(connectionString) : null;
  const [store, unkeyed] = [postgresStore(pool, { service }), postgresStore(pool)];
  const load: CheckpointStore['load'] = async call =>
    (await store.load(call)) ?? checkNotOwn(await unkeyed.load(call), service);
  return {
    store: { ...store, load },
    location: url === null ? 'PostgreSQL' : `postgres://${url.host}${url.pathname}`,
    identity: identityOf(store),
    close: () => pool.end(),
  };
}

/** A service that used `postgresStore(pool)` has its state under the default key, and must not start empty beside it. */
async function checkNotOwn(checkpoint: Uint8Array | null, service: string): Promise<null> {
  const header = checkpoint && (await new BackupReader(checkpoint).header().catch(() => null));
  if (header?.service !== service) return null;
  throw new Error(
    `the checkpoint of ${JSON.stringify(service)} has the key "default", but a postgres:// URL uses the name as the key. Pass \`store: postgresStore(pool)\` as before, or stop all replicas and change the column \`service\` of that row in kontiki_checkpoints`,
  );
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
    'a postgres:// store needs the package pg: npm install pg. In a bundle, pass `store: postgresStore(pool, { service: name })` instead.',
  );
}
