import { expect, test } from 'vitest';
import { slowFileStep } from './slow-file.ts';

test.each([
  ...['app.db', 'app.db-wal', 'logs/app.db-journal', 'data.mdb', 'bolt.db', 'appendonly.aof'],
  ...['db/000004.log', 'logs/000004.log', 'log/00000000000000000000.log', 'events.log'],
  ...[
    'postgres/base/1/1259',
    'postgres/pg_wal/000000010000000000000001',
    'log/log1.dat',
    'logs/a*.log',
  ],
])('no --ignore is offered for %s', path => {
  expect(slowFileStep(path)).not.toContain('--ignore');
});

test("SQLite's journal leads to --file, and a log for people to --ignore", () => {
  expect(slowFileStep('db/app.db-wal')).toContain('of db/app.db. Name that database with --file');
  expect(slowFileStep('logs/access.log')).toContain('--ignore logs/access.log');
});
