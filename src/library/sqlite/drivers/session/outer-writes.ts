// Makes a write of the outer client wait for its caller's transaction. If that transaction awaits the write, all writers of the
// cluster wait until its time limit. Kontiki can't see what a caller awaits, so it recognizes a deadlock only the second time.

import { every } from '../../../../core/base/clock.ts';
import { KontikiError } from '../../../../core/base/errors.ts';
import { writerOf } from '../../../node/transactions/writer.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import type { Client } from '../client.ts';
import { nodeOf } from '../sql-client.ts';
import type { Session } from './session.ts';

/** The kinds of statements that may need the write lock. */
export const WRITES: readonly string[] = ['change', 'write', 'boundary', 'savepoint'];

const IDLE_MS = 100;
/** A transaction that was awaiting a refused write sends its next statement, or ends, within this time. */
const REACTION_MS = 10;
const REMEMBERED_MAX = 200;

/** For each node, the writes that have deadlocked, each with the last statement of its transaction. */
const deadlocks = new WeakMap<object, Set<string>>();

/** Resolves when the write `sql` may run. Returns null if it may run at once, because the session does not hold the write lock. */
export function afterTransaction(
  client: Client,
  session: Session,
  sql: string,
): Promise<void> | null {
  const ended = session.whenEnded();
  const { source } = client;
  if (ended === null || source === null) return ended;
  const clock = client.clock!;
  const known = deadlocks.get(source) ?? new Set<string>();
  deadlocks.set(source, known);
  const turn = new Promise<void>((resolve, reject) => {
    let last = session.idleAfter;
    /** Identifies the write and the transaction's last statement. Null unless the transaction was idle for the last interval. */
    let key: string | null = null;
    const timer = every(clock, IDLE_MS, () => {
      const before = last;
      last = session.idleAfter;
      key = last !== null && last === before ? excerptOf(last.sql) + excerptOf(sql) : null;
      if (key === null || !known.has(key)) return;
      const refused = key;
      key = null;
      timer.cancel();
      reject(deadlockError(sql));
      clock.after(REACTION_MS, () => {
        // The transaction has not reacted, so it waits for something else. The first timeout was then probably no deadlock
        // either.
        if (session.idleAfter === last) known.delete(refused);
      });
    });
    const timedOut = (error: unknown): void => {
      if (key !== null) known.add(key);
      if (known.size > REMEMBERED_MAX) known.delete(known.values().next().value!);
      reject(error);
    };
    void ended.then(resolve, timedOut).then(() => timer.cancel());
  });
  return writerOf(nodeOf(source))!.waitingWrites.track(
    { nameOf: () => excerptOf(sql) },
    () => turn,
  );
}

function deadlockError(sql: string): KontikiError {
  const text = `${excerptOf(sql)} of the outer client has not run, because it waits for its caller's own transaction, and has deadlocked there before. Within a transaction, write through the transaction.`;
  return new KontikiError('TIMEOUT', 'not-applied', text);
}
