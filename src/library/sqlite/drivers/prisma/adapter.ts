// prismaAdapter(): Prisma's interface for driver adapters, on libsqlClient(). Prisma's own adapter runs one query at a time.

import { checkNames, wrongValue } from '../../../../core/base/check-options.ts';
import type { Client } from '../client.ts';
import { HOLD_OPTIONS, type HoldOptions } from '../driver-options.ts';
import { SessionsClient, type Transaction } from '../libsql/client.ts';
import type { LibsqlClient } from '../libsql/types.ts';
import { clientOf } from '../node-client.ts';
import type { SqlClient, SqlSource } from '../sql-client.ts';
import { refuseNumericDates } from './stored-dates.ts';
import {
  adapterError,
  type PrismaQuery,
  type PrismaRows,
  rowsOf,
  statementOf,
  type TimestampFormat,
  throwForPrisma,
} from './values.ts';

interface AdapterInfo {
  readonly provider: 'sqlite';
  readonly adapterName: string;
}

interface PrismaQueryable extends AdapterInfo {
  queryRaw(query: PrismaQuery): Promise<PrismaRows>;
  executeRaw(query: PrismaQuery): Promise<number>;
}

interface PrismaTransaction extends PrismaQueryable {
  readonly options: { usePhantomQuery: boolean };
  commit(): Promise<void>;
  rollback(): Promise<void>;
  createSavepoint(name: string): Promise<void>;
  rollbackToSavepoint(name: string): Promise<void>;
  releaseSavepoint(name: string): Promise<void>;
}

interface PrismaConnection extends PrismaQueryable {
  executeScript(script: string): Promise<void>;
  startTransaction(isolationLevel?: string): Promise<PrismaTransaction>;
  dispose(): Promise<void>;
}

/** The `adapter` of a PrismaClient. */
export interface PrismaAdapter extends AdapterInfo {
  connect(): Promise<PrismaConnection>;
}

/** Prisma's default `timeout`, with a margin for a timer that fires early. */
const PRISMA_TIMEOUT_MS = 4950;
const INFO: AdapterInfo = { provider: 'sqlite', adapterName: 'kontiki' };

/**
 * Returns the adapter for `new PrismaClient({ adapter })`.
 *
 * @param source A node or a cluster, a transaction of database(node), or reports(node).
 * @param options `timestampFormat` is that of Prisma's own adapters: a database that Prisma has written without an adapter
 * needs `unixepoch-ms`.
 */
export function prismaAdapter(
  source: SqlSource | SqlClient,
  options: HoldOptions & { readonly timestampFormat?: TimestampFormat } = {},
): PrismaAdapter {
  checkNames(options, [...HOLD_OPTIONS, 'timestampFormat']);
  const { timestampFormat: format = 'iso8601' } = options;
  if (format !== 'iso8601' && format !== 'unixepoch-ms')
    throw wrongValue('timestampFormat', format, "'iso8601' or 'unixepoch-ms'");
  const client = clientOf(source).withOptions(options);
  return {
    ...INFO,
    async connect() {
      if (options.timestampFormat === undefined) await refuseNumericDates(client);
      return connectionOn(client, format);
    },
  };
}

function connectionOn(source: Client, format: TimestampFormat): PrismaConnection {
  const client = new SessionsClient(source, 'bigint', { isFollowed: true, refusesBegin: true });
  return {
    ...queriesOn(client, format),
    executeScript: script => client.executeMultiple(script).catch(throwForPrisma),
    async startTransaction(level) {
      if (level && level !== 'SERIALIZABLE')
        throw adapterError('all transactions are serializable.', {
          kind: 'InvalidIsolationLevel',
          level,
        });
      return transactionOn(await client.transaction().catch(throwForPrisma), format, source);
    },
    dispose: async () => client.close(),
  };
}

function transactionOn(
  transaction: Transaction,
  format: TimestampFormat,
  { clock }: Client,
): PrismaTransaction {
  const beganAt = clock?.now() ?? 0;
  const savepoint = (verb: string) => (name: string) =>
    transaction.executeMultiple(`${verb} ${name}`).catch(throwForPrisma);
  return {
    ...queriesOn(transaction, format),
    // Prisma then sends no COMMIT or ROLLBACK as text.
    options: { usePhantomQuery: true },
    commit: () => transaction.commit().catch(throwForPrisma),
    rollback() {
      // Prisma's timer may come before the node's, and a write that the transaction awaits must fail then too.
      if (clock && clock.now() - beganAt >= PRISMA_TIMEOUT_MS) transaction.timedOut();
      // An error of the rollback is dropped, because Prisma reports the callback's error in any case.
      return transaction.rollback().catch(() => {});
    },
    createSavepoint: savepoint('SAVEPOINT'),
    rollbackToSavepoint: savepoint('ROLLBACK TO'),
    releaseSavepoint: savepoint('RELEASE'),
  };
}

function queriesOn(
  target: Pick<LibsqlClient, 'execute'>,
  format: TimestampFormat,
): PrismaQueryable {
  const run = (query: PrismaQuery) =>
    target.execute(statementOf(query, format)).catch(throwForPrisma);
  return {
    ...INFO,
    queryRaw: async query => rowsOf(await run(query)),
    executeRaw: async query => (await run(query)).rowsAffected,
  };
}
