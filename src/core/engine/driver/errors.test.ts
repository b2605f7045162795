// The codes that tell an operator whether the disk, the program or Kontiki has failed.

import { expect, test } from 'vitest';
import { KontikiError } from '../../base/errors.ts';
import { AssertionError } from '../raft/assert.ts';
import { RemovedError } from '../storage/data-loss-marker.ts';
import { StorageError } from '../storage/log-store.ts';
import { internalError, isRemoval, machineError, startError, storageError } from './errors.ts';
import { haltError } from './halt-error.ts';

const failure = (fields: object) => Object.assign(new Error('a failure'), fields);

test.each([
  [{ syscall: 'write', code: 'ENOSPC' }, 'STORAGE_FULL'],
  [{ syscall: 'write', code: 'EDQUOT' }, 'STORAGE_FULL'],
  [{ syscall: 'fsync', code: 'EIO' }, 'STORAGE_FAILED'],
  [{ syscall: 'open', code: 'EACCES', path: 'a' }, 'STORAGE_DENIED'],
  [{ syscall: 'open', code: 'EPERM', path: 'a' }, 'STORAGE_DENIED'],
  [{ syscall: 'open', code: 'EROFS', path: 'a' }, 'STORAGE_DENIED'],
  [{ syscall: 'open', code: 'ENOTDIR', path: 'a' }, 'STORAGE_FAILED'],
  [{ syscall: 'listen', code: 'EACCES' }, 'INTERNAL'],
  [{ code: 'ENOSPC', path: 'a' }, 'INTERNAL'],
])('a start that fails with %j is %s', (fields, code) => {
  const cause = failure(fields);
  expect(startError(cause)).toMatchObject({ code, cause, outcome: 'not-applied' });
});

test.each<[Error, ...string[]]>([
  [failure({}), 'STORAGE_FAILED', 'MACHINE_FAILED', 'INTERNAL', 'INTERNAL'],
  [
    failure({ diskProblem: 'toString' }),
    'STORAGE_FAILED',
    'MACHINE_FAILED',
    'INTERNAL',
    'INTERNAL',
  ],
  [failure({ diskProblem: 'full' }), ...Array(4).fill('STORAGE_FULL')],
  [new KontikiError('REMOVED', 'unknown', 'a'), ...Array(4).fill('REMOVED')],
  [
    new StorageError('LOCKED', 'a'),
    'STORAGE_LOCKED',
    'MACHINE_FAILED',
    'INTERNAL',
    'STORAGE_LOCKED',
  ],
  [new AssertionError('a'), 'INTERNAL', 'MACHINE_FAILED', 'INTERNAL', 'INTERNAL'],
])('error %# gets its code from the store, the machine, a turn and a start', (error, ...codes) => {
  expect(
    [storageError, machineError, internalError, startError].map(wrap => wrap(error).code),
  ).toEqual(codes);
});

test('a removal is found among the causes', () => {
  const causes = [
    new KontikiError('REMOVED', 'unknown', 'a'),
    Object.create(RemovedError.prototype),
    new KontikiError('STOPPED', 'unknown', 'a'),
    failure({ code: 'REMOVED' }),
  ];
  expect(causes.map(cause => isRemoval(new Error('a', { cause })))).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

test('a node that has lost data says whether entries are missing or different, or its term is', () => {
  const promise = { leader: 2, term: 3, acknowledged: 9 };
  const endingAt = (index: number) =>
    haltError({ kind: 'lostEntries', ...promise, last: { term: 1, index } }).text;
  expect(endingAt(8)).toContain('up to 9 to leader 2 in term 3, and its log ends at 8 (of term 1)');
  expect(endingAt(9)).toContain('but now has different entries there');
  expect(haltError({ kind: 'lostTerm', ...promise, ownTerm: 1 }).text).toContain(
    'came back in term 1',
  );
});
