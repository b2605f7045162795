// The sweep while the store is in the middle of a command that takes many turns.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { apply, compact, put, remove } from '../../../../test/support/kv-commands.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { LmdbBackend } from '../../kv/lmdb/backend.ts';
import { systemDatabaseHost } from '../../kv/lmdb/system-host.ts';
import type { Logger } from '../config/logger.ts';
import { Sweeper } from './sweeper.ts';
import { systemMemberHost } from './system-host.ts';

const KEYS = 3000;
/** More looks than this in one turn: others never have theirs. */
const LOOKS_MAX = 1000;

let path: string;
let kv: KvMachine;
let sweeper: Sweeper;
let looks: number;
let warnings: number;

beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'kontiki-sweeper-'));
  kv = new KvMachine(new LmdbBackend(systemDatabaseHost, path), { sweepPerBatch: 0 });
  looks = 0;
  warnings = 0;
  const sweep = kv.sweep.bind(kv);
  kv.sweep = budget => {
    looks += 1;
    if (looks > LOOKS_MAX) throw new Error('the sweep leaves no turn to anybody else');
    return sweep(budget);
  };
  sweeper = new Sweeper(systemMemberHost, kv, {
    warn: () => void (warnings += 1),
  } as unknown as Logger);
});
afterEach(async () => {
  sweeper.stop();
  await kv.close();
  rmSync(path, { recursive: true, force: true });
});

test('what a compaction hides goes by itself, though nobody writes or waits for it', async () => {
  const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
  for (const value of ['old', 'new']) apply(kv, ...keys.map(key => put(key, value)));
  apply(kv, compact(kv.store.revision));
  expect(kv.isSwept).toBe(false);
  await vi.waitFor(() => expect(kv.isSwept).toBe(true), 15_000);
});

test('a sweep that meets a long command lets it go on to its end', async () => {
  const keys = Array.from({ length: KEYS }, (_, i) => `k${i}`);
  for (const value of ['old', 'new']) apply(kv, ...keys.map(key => put(key, value)));
  apply(kv, compact(kv.store.revision));
  await kv.flush();
  let results = kv.apply([{ data: remove('k', 'l') }]);
  // All that was committed is on the disk, and the command has more to write than a sweep may add to.
  while (results === null && kv.backlogBytes < 300_000) results = kv.resume();
  expect(results).toBeNull();
  const swept = new Promise<void>(resolve => sweeper.whenSwept(resolve));
  while (results === null) {
    await new Promise(resolve => setImmediate(resolve));
    results = kv.resume();
  }
  kv.commit({ term: 1, index: kv.applied.index + 1 }, new Map());
  expect(warnings).toBe(0);
  await swept;
  expect(kv.isSwept).toBe(true);
});
