import { expect, test } from 'vitest';
import {
  FIRST_UPLOAD_STATE,
  isAttemptDue,
  type OpenChain,
  stepUpload,
  type UploadEvent,
} from './upload-state.ts';

const chainWith = (queue: object) => ({ queue }) as OpenChain;
const after = (...events: UploadEvent[]) =>
  events.reduce((state, event) => stepUpload(state, event, 0), FIRST_UPLOAD_STATE);
const FAILED = { kind: 'failed', text: 'down' } as const;

test('a new chain waits for a backup that has its first entry', () => {
  const begun = { kind: 'begun', chain: chainWith({}), from: 5 } as const;
  expect(after(begun, { kind: 'backupSaved', index: 4 }).is).toBe('awaitingBackup');
  expect(after(begun, { kind: 'backupSaved', index: 5 }).is).toBe('continuing');
});

test('a doubt outlasts failures and backups, but not the leadership', () => {
  const events: UploadEvent[] = [{ kind: 'doubted', lacked: [] }, FAILED];
  expect(after(...events, { kind: 'backupSaved', index: 9 }).is).toBe('doubting');
  expect(after(...events, { kind: 'notLeader' })).toMatchObject({ is: 'seeking', failure: null });
});

test('a full segment is due at once, except during the growing pause after a failure', () => {
  const resumed = { kind: 'resumed', chain: chainWith({ fillsSegment: true }) } as const;
  expect(isAttemptDue(after(resumed, { kind: 'uploading' }), 1)).toBe(true);
  const failed = after(resumed, FAILED, FAILED);
  expect([1999, 2000].map(now => isAttemptDue(failed, now))).toEqual([false, true]);
  expect(after(...Array(9).fill(FAILED)).dueAt).toBe(15_000);
});
