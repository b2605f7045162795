import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DatabaseFile } from './database-file.ts';

test('a write to the old file is noticed, unlike its removal or the empty WAL of a reader', () => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-file-'));
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(folder, { recursive: true });
  });
  const path = join(folder, 'app.db');
  writeFileSync(path, 'old');
  const onWrite = vi.fn();
  new DatabaseFile(path, () => {}).watch(onWrite);
  const writesAfter = (change: () => void): number => {
    change();
    vi.advanceTimersByTime(60_000);
    return onWrite.mock.calls.length;
  };
  expect(writesAfter(() => writeFileSync(`${path}-wal`, ''))).toBe(0);
  expect(writesAfter(() => writeFileSync(`${path}-wal`, 'a row'))).toBe(1);
  expect(writesAfter(() => rmSync(path))).toBe(1);
  expect(writesAfter(() => writeFileSync(path, 'new'))).toBe(2);
});
