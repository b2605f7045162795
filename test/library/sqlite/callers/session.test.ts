// The states of a session and of its callers, on a client that records its calls and fails on request.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { currentTask, inOwnTask } from '../../../../src/library/node/transactions/tasks.ts';
import { type Access, Callers } from '../../../../src/library/sqlite/drivers/session/callers.ts';
import {
  Session,
  type SessionOptions,
} from '../../../../src/library/sqlite/drivers/session/session.ts';
import { SharedConnection } from '../../../../src/library/sqlite/drivers/session/shared-connection.ts';
import { type Query, queryOf } from '../../../../src/library/sqlite/engine/query.ts';
import { VirtualClock } from '../../../../src/verify/testing/virtual-clock.ts';
import { failure } from '../../transactions/lone-writer.ts';

const SQL: Record<string, string> = {
  write: 'INSERT INTO t VALUES (1)',
  read: 'SELECT 1',
  off: 'PRAGMA foreign_keys = OFF',
  on: 'PRAGMA foreign_keys = ON',
  defer: 'PRAGMA defer_foreign_keys = ON',
};
const query = (word: string) => queryOf(SQL[word] ?? word, [], 'arrays');
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    ({ code }) => code.replace('SQLITE_', ''),
  );

class RecordingClient {
  readonly clock = new VirtualClock(1000);
  /** A transaction is in brackets, and `!` follows a write without foreign keys. */
  readonly calls: string[] = [];
  readonly reports: string[] = [];
  readonly errors: { begin?: Error; commit?: Error } = {};
  readonly settings: { holdMs?: number; signal?: AbortSignal } = {};
  /** The options of each transaction. */
  readonly options: object[] = [];
  /** For each statement, the number that run at its start, with itself. */
  readonly running: number[] = [];
  /** Runs in place of the next statement of a transaction. */
  failNext: ((scope: { isOpen: boolean }) => never) | null = null;
  migrator: { hasKeysOff: boolean } | null = null;
  /** Ends the open transaction, as the node does. */
  abort: (error: Error) => void = () => {};
  readonly source = {
    read() {},
    inspector: { clock: this.clock },
    writer: { failedTransactions: { add: () => this.reports.push('failed') } },
  };
  #rowId = 0;
  #runningNow = 0;

  async execute(given: Query) {
    this.running.push(++this.#runningNow);
    await new Promise(resolve => inOwnTask(this.clock, resolve));
    this.#runningNow -= 1;
    return this.#record(given);
  }

  with() {
    return this;
  }

  unqueued() {
    this.reports.push('unqueued');
    return this;
  }

  readTransaction(callback: (client: object) => Promise<void>) {
    return callback({ scope: null, execute: async (given: Query) => this.#record(given) });
  }

  async transaction(callback: (client: object) => Promise<void>, options: { holdMs?: number }) {
    this.options.push(options);
    await new Promise(resolve => inOwnTask(this.clock, resolve));
    if (this.errors.begin) throw this.errors.begin;
    const scope = { isOpen: true };
    this.calls.push(`[${options.holdMs ?? ''}`);
    const execute = async (given: Query) => {
      this.failNext?.(scope);
      this.running.push(++this.#runningNow);
      await null;
      this.#runningNow -= 1;
      return this.#record(given);
    };
    try {
      await new Promise<void>((resolve, reject) => {
        this.abort = reject;
        callback({ scope, execute }).then(resolve, reject);
      });
      if (this.errors.commit) throw this.errors.commit;
      this.calls.push(']');
    } catch (error) {
      this.calls.push('undone]');
      throw error;
    } finally {
      scope.isOpen = false;
    }
  }

  #record({ sql, keys, kind }: Query) {
    if (sql.includes('typo')) throw new Error('no such table');
    const word = Object.keys(SQL).find(name => SQL[name] === sql) ?? sql;
    if (kind !== 'savepoint')
      this.calls.push(keys !== undefined && keys !== 'on' ? `${word}!` : word);
    return {
      changes: kind === 'change' ? 3 : 0,
      lastInsertRowid: word === 'write' ? ++this.#rowId : 0,
    };
  }
}

function sessionWith(options?: SessionOptions) {
  const client = new RecordingClient();
  const session = new Session(client as never, options);
  const events: Record<string, () => unknown> = {
    'lock lost': () => client.abort(failure('LOCK_LOST')),
    'time out': () => client.abort(failure('TIMEOUT')),
    'no lock': () => (client.errors.begin = failure('LOCK_HELD')),
    'no commit': () => (client.errors.commit = failure('STOPPED')),
    'bad keys': () => (client.errors.commit = Object.assign(new Error('keys'), { errcode: 19 })),
    close: () => session.close(),
  };
  /** Runs statements and events, and resolves to the outcomes of the statements. Those joined by `+` are not awaited in between. */
  const play = async (steps: string) => {
    const codes: string[] = [];
    for (const step of steps.split(', ')) {
      if (step in events) await Promise.all([events[step]!(), client.clock.turn()]);
      else
        codes.push(
          ...(await Promise.all(
            step.split(' + ').map(word => codeOf(session.execute(query(word)))),
          )),
        );
    }
    return codes.join(' ');
  };
  return { client, session, play };
}

describe('a session', () => {
  test.each<[string, string, string, SessionOptions?]>([
    ['BEGIN + write + COMMIT + write', 'ok ok ok ok', '[ write ] write'],
    [
      'BEGIN, BEGIN, ROLLBACK, ROLLBACK, COMMIT, write',
      'ok ERROR ok ERROR ERROR ok',
      '[ undone] write',
    ],
    [
      'BEGIN, ROLLBACK, write, BEGIN, write',
      'ok ok TRANSACTION_CLOSED ok ok',
      '[ undone] [ write',
      { isTransaction: true },
    ],
    ['BEGIN READONLY, read, write, COMMIT', 'ok ok READONLY ok', 'read'],
    [
      'SAVEPOINT a + write, SAVEPOINT A, RELEASE a, write, RELEASE A',
      'ok ok ok ok ok ok',
      '[ write write ]',
    ],
    [
      'SAVEPOINT a, SAVEPOINT b, ROLLBACK TO a, RELEASE b, write, RELEASE a',
      'ok ok ok ERROR ok ok',
      '[ write ]',
    ],
    ['RELEASE a, BEGIN, SAVEPOINT a, RELEASE a, RELEASE a', 'ERROR ok ok ok ERROR', '['],
    [
      'off, read, BEGIN, on, write, COMMIT, on, write',
      'ok ok ok ok ok ok ok ok',
      'read [ write! ] write',
    ],
    ['SAVEPOINT a, SAVEPOINT typo, write, RELEASE a', 'ok ERROR ok ok', '[ write ]'],
    ['no lock, SAVEPOINT a + write, write', 'LOCK_HELD LOCK_HELD ok', 'write'],
    ['close, write', 'CLIENT_CLOSED', ''],
    ['defer, BEGIN, defer', 'ok ok ok', '[ defer'],
    [
      '-- nothing, PRAGMA synchronous = OFF, SELECT 1; SELECT 2, SELECT 2;',
      'ok ok SQL_MANY_STATEMENTS ok',
      'SELECT 2;',
    ],
    ['BEGIN, close, write', 'ok CLIENT_CLOSED', '[ undone]'],
    ['no lock, BEGIN + write, ROLLBACK, write', 'LOCK_HELD LOCK_HELD ERROR ok', 'write'],
    [
      'no lock, BEGIN, write, ROLLBACK, write',
      'LOCK_HELD LOCK_HELD ok ok',
      'write',
      { isPipelined: true },
    ],
    ['no lock, BEGIN, ROLLBACK', 'LOCK_HELD ok', '', { isPooled: true }],
    ['BEGIN, ROLLBACK, ROLLBACK', 'ok ok ERROR', '[ undone]', { isPooled: true }],
    [
      'BEGIN, lock lost, write, BEGIN, write, ROLLBACK',
      'ok LOCK_LOST LOCK_LOST LOCK_LOST ok',
      '[ undone]',
    ],
    ['BEGIN, SELECT typo, lock lost, ROLLBACK, write', 'ok ERROR LOCK_LOST ok', '[ undone] write'],
    ['BEGIN, time out, ROLLBACK', 'ok ok', '[ undone]'],
    [
      'BEGIN, lock lost, COMMIT, write, ROLLBACK, ROLLBACK',
      'ok LOCK_LOST ok ok ERROR',
      '[ undone] write',
    ],
    [
      'SAVEPOINT a, lock lost, write, RELEASE a, write',
      'ok LOCK_LOST LOCK_LOST ok',
      '[ undone] write',
    ],
    ['no commit, BEGIN, COMMIT, write', 'ok STOPPED ok', '[ undone] write'],
    ['bad keys, BEGIN, COMMIT, write, ROLLBACK', 'ok CONSTRAINT CONSTRAINT ok', '[ undone]'],
    ['bad keys, BEGIN, COMMIT, write', 'ok CONSTRAINT ok', '[ undone] write', { isPooled: true }],
  ])('a session answers %s with %s', async (steps, codes, calls, options) => {
    const { client, play } = sessionWith(options);
    expect([await play(steps), client.calls.join(' ')]).toEqual([codes, calls]);
  });

  test.each([
    ['COMMIT', 'cannot commit - no transaction is active'],
    ['ROLLBACK', 'cannot rollback - no transaction is active'],
    ['RELEASE a', 'no such savepoint: a'],
    ['BEGIN; SAVEPOINT a; ROLLBACK TO b', 'no such savepoint: b'],
  ])('a session refuses %s with the words of SQLite', async (script, text) => {
    await expect(sessionWith().session.runScript(script)).rejects.toThrow(text);
  });

  test.each([
    ['SAVEPOINT a', 'RELEASE a', true, false],
    ['SAVEPOINT a', 'RELEASE a', false, true],
    ['SAVEPOINT a, SAVEPOINT b', 'RELEASE b', true, true],
  ])(
    'a session ends with a failed statement only if that was to commit, and the lock is gone: %s, %s, %s',
    async (before, statement, losesLock, staysOpen) => {
      const { client, session, play } = sessionWith();
      await play(before);
      client.failNext = scope => {
        scope.isOpen = !losesLock;
        throw failure('LOCK_LOST');
      };
      expect([await play(statement), session.isInTransaction]).toEqual(['LOCK_LOST', staysOpen]);
    },
  );

  test('a session lets the statements behind a COMMIT run side by side, but not those before it', async () => {
    const { client, play } = sessionWith();
    await play('BEGIN + write + write + COMMIT + write + write + write');
    expect(client.running).toEqual([1, 1, 1, 2, 3]);
  });

  test("gives its client's signal to a transaction", async () => {
    const { client, play } = sessionWith();
    await play('BEGIN, COMMIT');
    const signal = (client.settings.signal = new AbortController().signal);
    await play('BEGIN');
    expect(client.options).toStrictEqual([{}, { signal }]);
  });

  test('a session has the counters of its last change', async () => {
    const { session } = sessionWith();
    expect(session.counters).toEqual({ rowId: 0n, changes: 0 });
    const answers = await session.executeAll(['write', 'DELETE FROM t', 'read', 'on'].map(query));
    expect(answers.map(({ rowId, changes }) => [rowId, changes])).toEqual([
      [1n, 3],
      [1n, 3],
      [undefined, 0],
      [1n, 0],
    ]);
    expect(session.counters).toEqual({ rowId: 1n, changes: 3 });
    await expect(session.runScript('SELECT 1; SELECT typo')).rejects.toMatchObject({
      statementIndex: 1,
    });
  });

  test("shares a migrator's foreign_keys, which a failed script restores and which ends with it", async () => {
    const { client, session, play } = sessionWith();
    client.migrator = { hasKeysOff: false };
    await codeOf(session.runScript(`${SQL.off}; SELECT typo`));
    await play('PRAGMA foreign_keys, off, PRAGMA foreign_keys');
    client.migrator = null;
    await play('PRAGMA foreign_keys, off');
    client.migrator = { hasKeysOff: false };
    await play('PRAGMA foreign_keys, on, PRAGMA foreign_keys');
    expect(client.calls.map(sql => sql.split(' ')[1]).join()).toBe('true,false,true,false,true');
  });

  test('a session reports foreign keys as off if its client has turned them off', async () => {
    const { client, play } = sessionWith();
    Object.assign(client, { hasKeysOff: true });
    await play('on, PRAGMA foreign_keys');
    expect(client.calls).toEqual(['SELECT false AS foreign_keys']);
  });

  test('a session turns legacy_alter_table on and off', async () => {
    const { client, play } = sessionWith();
    const pragma = 'PRAGMA legacy_alter_table';
    expect(await play(`${pragma} = OFF, ${pragma} = ON, ${pragma}`)).toBe('ok ok ok');
    expect(client.calls).toEqual(['SELECT true AS legacy_alter_table']);
  });

  test.each([
    ['COMMIT', 'ok'],
    ['lock lost', 'TIMEOUT'],
    ['time out', 'TIMEOUT'],
  ])('a session tells a write that waits for its transaction of %s', async (end, code) => {
    const { session, play } = sessionWith();
    await play('BEGIN');
    const writing = play('write');
    const ended = codeOf(session.whenEnded()!);
    expect([
      session.idleAfter,
      await writing,
      session.idleAfter?.sql,
      session.holdsWriteLock,
    ]).toEqual([null, 'ok', SQL.write, true]);
    await play(end);
    expect([await ended, session.whenEnded(), session.holdsWriteLock]).toEqual([code, null, false]);
  });

  test.each([
    ['BEGIN', 0, 0, '[ undone] [ write ]'],
    ['BEGIN', 600, 9000, '[9000 undone] [60000 write ]'],
    ['read, off, BEGIN, write', 0, 0, 'read [ write! undone] [ write ]'],
    ['write, BEGIN', 0, 0, 'write [ undone]'],
    ['BEGIN, COMMIT, BEGIN', 0, 0, '[ ] [ undone]'],
    ['write, write, BEGIN', 0, 0, 'write write [ undone]'],
  ])(
    'a session repeats a batch only if it was one transaction: %s, for %d ms',
    async (steps, ms, holdMs, calls) => {
      const { client, session, play } = sessionWith();
      client.settings.holdMs = holdMs;
      let runs = 0;
      await session.withRetry(async () => {
        if (++runs > 1) return play('BEGIN, write, COMMIT');
        await play(steps);
        client.clock.skip(ms);
        await play('lock lost, read');
        await session.rollBackIfOpen();
        return session.rollBackIfOpen();
      });
      expect(client.calls.splice(0).join(' ')).toBe(calls);
      await play('BEGIN');
      expect(client.calls).toEqual([`[${holdMs || ''}`]);
    },
  );

  test('a session repeats no batch that began within a transaction', async () => {
    const { client, session, play } = sessionWith();
    await play('BEGIN');
    await session.withRetry(() => play('write, COMMIT, BEGIN, lock lost, read, ROLLBACK'));
    expect(client.calls.join(' ')).toBe('[ write ] [ undone]');
  });
});

describe('two callers of one connection', () => {
  test.each([
    ['BEGIN, write, ROLLBACK', 'write', '[ write undone] write', ''],
    ['BEGIN, write + write, COMMIT', 'BEGIN, read, COMMIT', '[ write write ] [ read ]', ''],
    ['BEGIN, lock lost, write, read, ROLLBACK', 'wait', '[ undone]', 'failed'],
    [
      'off, turn, turn, BEGIN, COMMIT, write, write',
      'turn, turn, turn, read',
      '[ ] read write! write!',
      '',
    ],
    [
      'BEGIN, turn, turn, turn, write',
      'turn, turn, turn, turn, as holder',
      '[ write read',
      'unqueued',
    ],
    ['off, write, on, read', 'write', 'write! write read', ''],
    ['BEGIN, wait, COMMIT', 'write, write', '[ write write ]', ''],
    ['BEGIN, wait, write + write, COMMIT', 'wait', '[ write write ]', ''],
    ['BEGIN, age, write, write, COMMIT', 'read', '[ write write ] read', ''],
    ['off, age, write, write, write', 'read', 'write! read write! write!', ''],
    ['no lock, BEGIN', 'write + read', '', ''],
    ['no lock, BEGIN', 'read', 'read', ''],
    ['no commit, BEGIN, COMMIT, ROLLBACK', 'BEGIN, write', '[ undone] [ write', 'failed'],
    ['BEGIN, lock lost', 'wait, read, write', '[ undone] read', 'failed'],
    ['BEGIN, write, COMMIT', 'as holder', '[ read write ]', 'unqueued'],
  ])('%s beside %s', async (first, second, calls, reports) => {
    const client = new RecordingClient();
    const { clock } = client;
    const shared = new SharedConnection(client as never);
    const steps: Record<string, () => unknown> = {
      wait: () => pause(clock, 1),
      turn: () => new Promise(resolve => inOwnTask(clock, resolve)),
      age: () => clock.skip(5000),
      read: () => shared.read(query('read'), false, null),
      'as holder': () => shared.read(query('read'), true, null),
      'no lock': () => (client.errors.begin = failure('LOCK_HELD')),
      'no commit': () => (client.errors.commit = failure('STOPPED')),
      'lock lost': () => client.abort(failure('LOCK_LOST')),
    };
    let ended = 0;
    for (const script of [first, second])
      inOwnTask(clock, async () => {
        for (const step of script.split(', '))
          await Promise.allSettled(
            step
              .split(' + ')
              .map(word => (word in steps ? steps[word]!() : shared.write(query(word), null))),
          );
        ended += 1;
      });
    await clock.advance(10);
    expect([client.calls.join(' '), client.reports.join(), ended]).toEqual([calls, reports, 2]);
  });
});

test('the result of an independent call stays in the task in which the node has delivered it', async () => {
  const client = new RecordingClient();
  const callers = new Callers(new Session(client as never), client.clock, () => true);
  const call = () => new Promise(resolve => inOwnTask(client.clock, resolve));
  const task = await callers.run(callers.current, 'read', call);
  expect(currentTask()).toBe(task);
});

describe('the callers that wait for a connection', () => {
  test('a caller that has read beside the reservation of another still waits with its write', async () => {
    const client = new RecordingClient();
    const callers = new Callers(new Session(client as never), client.clock, () => true);
    const run = (access: Access) =>
      callers.run(callers.current, access, async () => client.calls.push(access));
    inOwnTask(client.clock, () =>
      callers.run(callers.current, 'reserve', () => pause(client.clock, 10)),
    );
    inOwnTask(client.clock, () => run('beside').then(() => run('write')));
    await client.clock.advance(9);
    expect(client.calls).toEqual(['beside']);
    await client.clock.advance(1);
    expect(client.calls).toEqual(['beside', 'write']);
  });

  test('the callers that wait for a connection may be 10,000, each with any number of calls', async () => {
    const client = new RecordingClient();
    const callers = new Callers(new Session(client as never), client.clock, () => true);
    const all = Array.from({ length: 10_002 }, () => ({
      task: {},
      counters: null,
      reservation: null,
    }));
    const refused: string[] = [];
    for (const i of [...all.keys(), 1])
      callers
        .run(all[i]!, 'reserve', () => new Promise(() => {}))
        .catch(({ code }) => refused.push(`${i} ${code}`));
    await client.clock.turn();
    expect(refused).toEqual(['10001 OVERLOADED']);
  });
});
