import { expect, test } from 'vitest';
import { adviceIn, explain, withAdvice } from './advice.ts';
import { LIBRARY_WORDING } from './wording.ts';

test('each piece of advice is a sentence with its condition and parameters', () => {
  const advice = [
    { action: 'checkDisk' },
    { when: 'votersGone', action: 'restoreFrom', backup: 'b1' },
  ] as const;
  expect(explain('it waits', advice, LIBRARY_WORDING)).toEqual({
    text: "it waits. Check the disk. If they are gone for good, start all members with `backups.restoreFrom: 'b1'`",
    advice,
  });
});

test('advice continues a description that ends with a colon', () => {
  expect(explain('two run:', [{ action: 'stopDuplicate' }]).text).toBe('two run: stop one of them');
});

test('the advice of an error is in its message, survives wrapping, and adds no property', () => {
  const cause = withAdvice(new Error('it is damaged'), { action: 'restoreBackup' });
  expect(cause.message).toBe('it is damaged. Restore a backup');
  expect(Object.keys(cause)).toEqual([]);
  expect(adviceIn(new Error('no start', { cause }))).toEqual([{ action: 'restoreBackup' }]);
  expect(adviceIn(new Error('no start'))).toEqual([]);
});
