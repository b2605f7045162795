import { expect, test } from 'vitest';
import { StartActivity } from './start-activity.ts';

const HOLD_MS = 5000;

function begun() {
  const time = { now: 0, computed: 0 };
  const idleMs = () => time.now - time.computed;
  const activity = new StartActivity(HOLD_MS, () => time.now, idleMs);
  const connection = { isInTransaction: false };
  const reasonAt = (now: number) => {
    time.now = now;
    return activity.reasonToEnd();
  };
  const run = (sql: string, changes = 0) => activity.sent(connection, sql)(changes);
  return { activity, connection, time, reasonAt, run };
}

test('a start that has awaited its statements ends a second after listen(), despite the writes of a timer', () => {
  const { activity, reasonAt, run } = begun();
  run('CREATE TABLE a (n)');
  activity.schemaChanged();
  activity.listening(true);
  for (let now = 0; now < 1000; now += 100) {
    expect(reasonAt(now)).toBe(null);
    run(`INSERT INTO t${now} VALUES (1)`, 1);
    expect(activity.wroteAfterListen).toBe(now > 500);
  }
  expect(reasonAt(1000)).toBe('listens');
});

test('a schema change that begins in that second lets the start end as after an earlier listen()', () => {
  const { activity, connection, reasonAt, run } = begun();
  activity.listening(true);
  connection.isInTransaction = true;
  run('BEGIN');
  expect(reasonAt(3000)).toBe(null);
  activity.schemaChanged();
  connection.isInTransaction = false;
  run('COMMIT');
  expect(reasonAt(3499)).toBe(null);
  expect(reasonAt(3500)).toBe('idle');
});

test('transactions that follow each other without a pause keep only the migration lock after that second', () => {
  const { activity, connection, reasonAt } = begun();
  activity.listening(true);
  const send = (sql: string) => {
    const ended = activity.sent(connection, sql);
    connection.isInTransaction = sql === 'BEGIN';
    ended(0);
  };
  send('BEGIN');
  expect(reasonAt(1000)).toBe(null);
  for (const sql of ['COMMIT', 'BEGIN']) send(sql);
  expect(activity.isPastListen).toBe(true);
  expect(reasonAt(2000)).toBe(null);
  send('COMMIT');
  expect(reasonAt(2019)).toBe(null);
  expect(reasonAt(2020)).toBe('listens');
});

test('the time that a migration computes between its statements is no pause', () => {
  const { activity, time, reasonAt, run } = begun();
  activity.listening(true);
  for (let now = 0; now < 10 * HOLD_MS; now += 300) {
    time.computed = now;
    expect(reasonAt(now)).toBe(null);
    run(`UPDATE users SET hash = 'a' WHERE id = ${now}`, 1);
  }
  time.computed = 10 * HOLD_MS;
  expect(reasonAt(10 * HOLD_MS)).toBe('limit');
});

test('a pause counts even if the start is asked only during statements', () => {
  const { activity, connection, time, reasonAt } = begun();
  activity.listening(true);
  time.now = 950;
  const ended = activity.sent(connection, 'INSERT INTO visits VALUES (1)');
  expect(reasonAt(1000)).toBe(null);
  ended(1);
  time.now = 1050;
  activity.sent(connection, 'INSERT INTO visits VALUES (1)');
  expect(reasonAt(1050)).toBe('listens');
});

test('a migration that was not awaited keeps the lock across its pauses', () => {
  const { activity, reasonAt, run } = begun();
  activity.listening(false);
  expect(reasonAt(900)).toBe(null);
  run('CREATE TABLE a (n)');
  expect(reasonAt(1800)).toBe(null);
  expect(reasonAt(1900)).toBe('listens');
});

test('a running statement and an open transaction are work', () => {
  const { activity, connection, reasonAt } = begun();
  const ended = activity.sent(connection, 'BEGIN');
  expect(reasonAt(2 * HOLD_MS)).toBe(null);
  connection.isInTransaction = true;
  ended(0);
  expect(reasonAt(9 * HOLD_MS)).toBe(null);
});

test('a repeated statement is work only if it changes rows', () => {
  const { reasonAt, run } = begun();
  run('DELETE FROM jobs');
  reasonAt(1000);
  run('DELETE FROM jobs', 1);
  expect(reasonAt(HOLD_MS)).toBe(null);
  run('DELETE FROM jobs');
  expect(reasonAt(HOLD_MS + 1000)).toBe('idle');
});

test('an application that keeps writing ends its start after ten times holdMs', () => {
  const { reasonAt, run } = begun();
  reasonAt(10 * HOLD_MS - 1);
  run('INSERT INTO jobs VALUES (1)', 1);
  expect(reasonAt(10 * HOLD_MS)).toBe('limit');
});

test('a statement that differs only in its values is a repetition', () => {
  const { reasonAt, run } = begun();
  run("SELECT * FROM jobs WHERE due < '10:00' AND id > 7");
  reasonAt(1000);
  run("SELECT * FROM jobs WHERE due < '10:01' AND id > 8");
  expect(reasonAt(HOLD_MS)).toBe('idle');
});

test('a server that has listened before ends its start after a tenth of holdMs', () => {
  const { activity, reasonAt, run } = begun();
  activity.begin(true);
  expect(reasonAt(400)).toBe(null);
  run('CREATE TABLE a (n)');
  expect(reasonAt(899)).toBe(null);
  expect(reasonAt(900)).toBe('idle');
});

test.each([
  ['before it connects', (activity: StartActivity) => activity.begin(true)],
  ['without awaiting its statements', (activity: StartActivity) => activity.listening(false)],
])("a timer's writes do not keep the lock of a server that listens %s", (_, listen) => {
  const { activity, reasonAt, run } = begun();
  listen(activity);
  for (let now = 0; now < 1000; now += 600) {
    reasonAt(now);
    run('UPDATE visits SET n = n + 1', 1);
  }
  expect(reasonAt(1000)).not.toBe(null);
});

// Without the lock, another replica of the release could begin the same migration.
test('a server that has listened before keeps the lock while it migrates row by row', () => {
  const { activity, reasonAt, run } = begun();
  activity.begin(true);
  for (let now = 0; now < HOLD_MS; now += 100) {
    expect(reasonAt(now)).toBe(null);
    run(`UPDATE prices SET cents = cents * 100 WHERE id = ${now}`, 1);
    expect(activity.onlyLoops).toBe(now >= 500);
  }
  expect(reasonAt(HOLD_MS + 500)).toBe('idle');
});
