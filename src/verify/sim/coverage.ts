// coverage events that a long sweep must see, including every fault class. A sweep in which no disk was ever
// full, or no watch ever fell behind, says nothing about those cases.

import type { SweepSummary } from './sweep.ts';
import { FAULT_CLASSES, NODE_FAULT_CLASSES, type Stack } from './types.ts';

/**
 * The number of seeds from which a sweep counts as long. By then everything here has been seen several times, if it can
 * still happen at all. The rarest, `refusedLoss`, comes once in five hundred seeds. `shortWrite` is left out: the log writes
 * into space that its files have already, so a full disk hardly ever cuts one of its writes.
 */
export const LONG_SWEEP_SEEDS = 5000;

const IN_EVERY_STACK = [
  'beyondAtlas',
  'configuration',
  'jointConfiguration',
  'leadershipTransferred',
  'lossDetected',
  'membershipChanged',
  'noQuorumLeft',
  'recoveredLog',
  'recoveredSnapshot',
  'refusedCondemned',
  'refusedDamage',
  'renameLost',
  'snapshotInstalled',
  'startedEmpty',
  'startedWithoutState',
  'stoppedByFullDisk',
  'stoppedByLoss',
  'stoppedBySyncError',
  'writeTorn',
] as const;

export const SEEN_IN_STACK: Record<Stack, readonly string[]> = {
  core: ['outsiderHeard', 'ranUnasked', 'refusedLoss', 'sessionEvicted', 'tooMuchUncommitted'],
  kv: [
    'outsiderHeard',
    'ranUnasked',
    'tooMuchUncommitted',
    'leaseExpired',
    'leaseWithKeysRevoked',
    'pastReadOrCompacted',
    'refusedAsCompacted',
    'watchAfterRestore',
    'watchAtCompact',
    'watchCaughtUp',
    'watchCompacted',
    'watchDeleteAtCompact',
    'watchFellBehind',
    'watchFuture',
    'watchProgress',
    'watchResumedElsewhere',
    'watchSeveralKeys',
  ],
  node: ['mistakeRefused', 'readerFellBehind', 'stoppedByRemoval'],
  own: [],
};

/** The marks and classes of faults that a sweep of drawn plans has not met. */
export function neverSeen(
  { marks, faults }: Pick<SweepSummary, 'marks' | 'faults'>,
  stack: Stack,
): string[] {
  const wanted = [...IN_EVERY_STACK, ...SEEN_IN_STACK[stack]];
  const classes = stack === 'node' ? [...FAULT_CLASSES, ...NODE_FAULT_CLASSES] : FAULT_CLASSES;
  return [...classes.filter(name => !faults[name]), ...wanted.filter(name => !marks[name])];
}
