import { expect, test } from 'vitest';
import { KontikiError } from '../../core/base/errors.ts';
import { LostLogError, NotRepairedError } from '../../core/engine/driver/errors.ts';
import { haltError } from '../../core/engine/driver/halt-error.ts';
import { RemovedError } from '../../core/engine/storage/data-loss-marker.ts';
import { failureAdvice } from '../../etcd/server/advice/failure-advice.ts';
import { formatReport } from '../terminal/report.ts';
import { nodeFailureReport, stopReport } from './node-advice.ts';

test('a server that failed says why and what to do', () => {
  const error = new KontikiError('STORAGE_FULL', 'unknown', 'no space left on the device');
  const report = stopReport(error);
  expect(formatReport(report)).toBe(`✗ The server has failed.
  why    STORAGE_FULL: no space left on the device
  next   free space on the disk of --data-dir
         if the other members are healthy: delete its folders member/damaged-N
         then start the server again: it catches up from the others
         if its own data fills the disk: start it as it is, and it uses its reserve. Then delete keys, compact and defragment
`);
  expect(report.exitCode).toBe(1);
});

test('a server that may not use its files asks for their owner, and blames no disk', () => {
  const error = new KontikiError(
    'STORAGE_DENIED',
    'unknown',
    "EACCES: permission denied, open 'x'",
  );
  const text = formatReport(nodeFailureReport("can't start", error));
  expect(text).toContain('make the user that the server runs as the owner of --data-dir');
  expect(text).not.toContain('replace');
});

test('a copy that is damaged is first taken for one that was made of a running server', () => {
  const error = new KontikiError('STORAGE_CORRUPT', 'unknown', 'data/log/2.log at offset 1024');
  const [, next] = formatReport(nodeFailureReport("can't start", error)).split('next');
  expect(next!.trim()).toMatch(/^if it was copied or restored while its server ran/);
});

test('a removed member is not told to look for a broken disk', () => {
  const reason =
    'condemned says: n3 was removed from its cluster, and has ended. Empty --data-dir.';
  const report = nodeFailureReport(
    "can't start",
    new KontikiError('STORAGE_LOST', 'unknown', reason, {
      cause: new RemovedError('LOST', reason),
    }),
  );
  expect(formatReport(report)).not.toMatch(/next|disk/);
});

test('a server whose files were taken away asks by whom, and blames no disk', () => {
  const reason = "data/log/2.log: ENOENT: no such file or directory, open 'data/log/2.log'";
  const cause = Object.assign(new Error(reason), { code: 'ENOENT' });
  const error = new KontikiError('STORAGE_FAILED', 'unknown', reason, { cause });
  const text = formatReport(stopReport(error));
  expect(text).toContain('find out what removes files of --data-dir while the server runs');
  expect(text).not.toContain('replace the disk');
});

test('a lost log leads to repair or salvage, and a failed repair does not advise the flag again', () => {
  const adviceOn = (error: KontikiError) => formatReport(nodeFailureReport('Failed.', error));
  const cause = new LostLogError('STORAGE_MISMATCH', 'not-applied', 'the log is new');
  expect(adviceOn(cause)).toMatch(/--auto-repair.*kontiki recover/s);
  expect(adviceOn(cause)).not.toContain('another member or cluster');
  const failed = adviceOn(new NotRepairedError(cause.code, 'not-applied', 'no leader', { cause }));
  expect(failed).toContain('kontiki recover');
  expect(failed).not.toContain('--auto-repair');
});

test('damage that a read has found calls for a restart, and damage at the start for repair or salvage', () => {
  const cause = Object.assign(new Error('the database is damaged'), { diskProblem: 'damaged' });
  const error = new KontikiError('STORAGE_CORRUPT', 'unknown', cause.message, { cause });
  expect(formatReport(stopReport(error))).toContain('start the server again without changing');
  expect(formatReport(nodeFailureReport("can't start", error))).toContain('kontiki recover');
});

test('advice that was stored as text is offered as data only if the message has it', () => {
  const actionsOn = (text: string) =>
    failureAdvice(new KontikiError('STORAGE_LOST', 'unknown', text), 'start').map(
      one => one.action,
    );
  const { message } = haltError({
    kind: 'lostTerm',
    leader: 1,
    term: 3,
    acknowledged: 9,
    ownTerm: 2,
  });
  expect(actionsOn(`condemned says: ${message}`)).toContain('removeAndAdd');
  expect(actionsOn('the log is too short')).toEqual([
    'lookForOldCopy',
    'replaceDisk',
    'autoRepair',
    'salvageLastCopy',
  ]);
});
