// The bugs of test/verify/mutants that the lab's scenarios reveal in Kontiki. A change of a scenario must not lose one.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { suiteDirectory } from '../../support/directories.ts';
import { DIRECTED_MUTANTS } from '../mutants/directed-mutants.ts';
import type { Edit } from '../mutants/mutant.ts';
import { MUTANTS } from '../mutants/mutants.ts';
import { plant } from '../mutants/plant.ts';

const REVEALED = [
  'vote-twice',
  'vote-any-log',
  'vote-by-length',
  'vote-before-durable',
  'own-vote-before-durable',
  'vote-request-before-durable',
  'old-vote-replies',
  'term-not-adopted',
  'vote-kept-over-terms',
  'prevote-raises-term',
  'hard-state-not-written',
  'election-timer-never-fires',
  'no-random-timeout',
  'vote-not-in-record',
  'no-consistency-check',
  'heartbeat-not-checked',
  'old-term-append',
  'truncate-always',
  'conflict-kept',
  'commit-leader-index',
  'ack-before-durable',
  'heartbeat-acks-unstable',
  'ack-whole-log',
  'match-from-next',
  'stale-nack-lowers-match',
  'next-never-backs-up',
  'nack-of-own-end',
  'commit-old-terms',
  'self-ack-before-fsync',
  'apply-before-durable',
  'apply-twice',
  'no-noop',
  'read-at-applied',
  'lease-promise-ignored',
  'round-of-another-term',
  'old-snapshot-installed',
  'after-persist-at-once',
  'wrong-client-answered',
  'session-forgets',
  'sessions-not-stored',
  'read-not-waited',
  'written-is-not-synced',
  'applied-index-ahead',
  'segment-name-not-synced',
  'snapshot-name-not-synced',
  'match-not-sent',
  'next-sent-as-match',
  'uncommitted-is-diverged',
  'close-forgets-reads',
];

const TEST_MS = 600_000;
const directory = suiteDirectory();

/** Returns the first failure, or '' if all scenarios pass. */
async function failureWith(edits: readonly Edit[]): Promise<string> {
  const program = join(directory, 'scenarios.mjs');
  await plant(edits, 'test/verify/lab-kit/every-scenario.ts', program);
  const { stdout, stderr } = spawnSync(process.execPath, [program], { encoding: 'utf8' });
  expect(stderr).toBe('');
  return stdout;
}

test('the scenarios pass without a bug', { timeout: TEST_MS }, async () => {
  expect(await failureWith([])).toBe('');
});

test.each(REVEALED)('a scenario fails with %s', { timeout: TEST_MS }, async name => {
  const { edits } = [...MUTANTS, ...DIRECTED_MUTANTS].find(mutant => mutant.name === name)!;
  expect(await failureWith(edits)).toContain('"kind"');
});
