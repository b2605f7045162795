import { describe, expect, test } from 'vitest';
import { neverSeen } from './coverage.ts';
import { FAULT_CLASSES } from './types.ts';

const ALL_FAULTS = Object.fromEntries(FAULT_CLASSES.map(name => [name, 1]));

describe('A-52: what a sweep has never seen', () => {
  test('is every mark and every class of fault of its stack, as long as nothing has happened', () => {
    const core = neverSeen({ marks: {}, faults: {} }, 'core');
    expect(core).toEqual(expect.arrayContaining([...FAULT_CLASSES, 'sessionEvicted']));
    expect(core).not.toContain('watchFuture');
    expect(neverSeen({ marks: {}, faults: {} }, 'kv')).toContain('watchFuture');
  });

  test('is the one that is missing, and nothing once it has happened', () => {
    const marks = Object.fromEntries(
      neverSeen({ marks: {}, faults: ALL_FAULTS }, 'core').map(name => [name, 1]),
    );
    expect(neverSeen({ marks, faults: ALL_FAULTS }, 'core')).toEqual([]);
    expect(neverSeen({ marks, faults: { ...ALL_FAULTS, clog: 0 } }, 'core')).toEqual(['clog']);
    expect(neverSeen({ marks: { ...marks, renameLost: 0 }, faults: ALL_FAULTS }, 'core')).toEqual([
      'renameLost',
    ]);
  });
});
