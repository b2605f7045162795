// Finds a caller's transaction where the async context can't: Prisma, Knex, Sequelize and TypeORM call their driver from
// functions of their own. Each result of a transaction is delivered in a task that has no other caller's results.

import { currentTask, type Task } from '../../../node/transactions/tasks.ts';
import type { SqlNode } from '../sql-client.ts';
import { currentRequest } from '../with-request.ts';
import type { Session } from './session.ts';

export interface Followed {
  readonly source: SqlNode;
  readonly session: Session;
}

const byTask = new WeakMap<Task, Followed & { readonly request: object | undefined }>();

/**
 * Records that the running task belongs to the transaction. inOwnTask() must have started the task for the transaction's
 * result.
 */
export function follow({ source, session }: Followed): void {
  const task = currentTask();
  if (task !== null) byTask.set(task, { source, session, request: currentRequest() });
}

/** The session that holds the write lock of `source`, if the running code directly follows one of its results. */
export function followedTransaction(source: SqlNode | null): Session | undefined {
  const task = currentTask();
  const found = task && byTask.get(task);
  if (!found || found.source !== source || found.request !== currentRequest()) return undefined;
  return found.session.holdsWriteLock ? found.session : undefined;
}
