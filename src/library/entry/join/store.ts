// Opens the `store` of joinCluster().

import { existsSync, realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { BackupReader } from '../../node/backups/format.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { identityOf, withIdentity } from '../../stores/store-identity.ts';
import { backupDirectory } from '../../stores/system-backup-directory.ts';
import type { PostgresPool } from '../../stores/system-postgres-queue.ts';
import { SchemaLocator } from '../../stores/system-postgres-schemas.ts';
import { locatedStore, postgresStore } from '../../stores/system-postgres-store.ts';
import { connectionError, parsePostgresUrl } from './postgres-url.ts';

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

export interface StoreSettings {
  readonly warn: (text: string) => void;
  /** Puts a new store where the previous release looks for it. */
  readonly keepsRollback?: boolean;
  /** Default: the application's package pg. */
  readonly loadDriver?: () => Pg;
}

const CONNECT_MS_MAX = 5000;

export function openStore(
  store: string | CheckpointStore,
  service: string,
  settings: StoreSettings,
): OpenedStore {
  if (typeof store !== 'string' && typeof store?.saveLease === 'function')
    return { store, location: null, identity: identityOf(store) };
  if (typeof store === 'string') {
    if (/^postgres(ql)?:\/\//i.test(store)) return openPostgres(store, service, settings);
    if (!/^$|:\/\/|password=/i.test(store)) return openDirectory(store);
  }
  // The message omits the value, which may have a password.
  throw invalid(
    "store (KONTIKI_STORE) must be a postgres:// URL, a directory's path, or a store with a lease, such as postgresStore(pool).",
  );
}

function openDirectory(given: string): OpenedStore {
  const path = resolve(given);
  // Creating the directory would give a replica without the shared volume a store of its own.
  if (!existsSync(path) || !statSync(path).isDirectory()) {
    throw invalid(
      /^([a-z]:\\|[./])?[\w./\\ -]*$/i.test(given) && /[./\\]/.test(given)
        ? `the store ${path} is not a directory. Mount the shared volume, or create it.`
        : 'store (KONTIKI_STORE) is not a directory, and does not begin with postgres://. Correct the URL, or mount or create the directory. The value is not shown, because it may have a password.',
    );
  }
  const store = backupDirectory(path);
  return { store, location: realpathSync(path), identity: identityOf(store) };
}

function openPostgres(
  connectionString: string,
  service: string,
  settings: StoreSettings,
): OpenedStore {
  const { Pool } = (settings.loadDriver ?? loadPg)();
  const url = parsePostgresUrl(connectionString);
  const driver = new Pool({
    connectionString,
    max: 2,
    connectionTimeoutMillis: CONNECT_MS_MAX,
    allowExitOnIdle: true,
  });
  const pool: PostgresPool = {
    async connect() {
      try {
        return await driver.connect();
      } catch (error) {
        throw connectionError(error, url);
      }
    },
    on: (event, listener) => driver.on?.(event, listener),
  };
  const { warn, keepsRollback = false } = settings;
  const locator = new SchemaLocator({ service, schema: url.schema, keepsRollback, warn });
  const store = locatedStore(pool, { service }, locator);
  const unkeyed = postgresStore(pool);
  const load: CheckpointStore['load'] = async call =>
    (await store.load(call)) ??
    (locator.seesCheckpoints ? checkNotOwn(await unkeyed.load(call), service) : null);
  // With Prisma's default, the identity is that of 0.5, so the processes of both releases find each other.
  const environment = url.schema === undefined || url.schema === 'public' ? '' : url.schema;
  const identity = identityOf(postgresStore(driver, { service }));
  return {
    store: withIdentity({ ...store, load }, () => identityOf(store)),
    location: url.location,
    identity: identity && identity + environment,
    close: () => driver.end(),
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
    "a postgres:// store needs the package pg: npm install pg. If the build copies only imported packages, as the standalone output of Next.js does, add `import 'pg'` beside joinCluster(). In a bundle without node_modules, pass `store: postgresStore(pool, { service: name })` instead.",
  );
}
