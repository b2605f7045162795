import { expect, test } from 'vitest';
import { memoryBudget, oldSpaceBytes } from './memory-budget.ts';

const MIB = 1024 * 1024;

test('without a container limit, a large heap gets the full sizes', () => {
  expect(memoryBudget(4096 * MIB, null)).toMatchObject({ clients: 1024 * MIB, logHeld: 256 * MIB });
  expect(memoryBudget(256 * MIB, null)).toMatchObject({ clients: 128 * MIB, logHeld: 256 * MIB });
});

test.each([384, 512, 1024, 2048])('all buffers together fit a container of %i MiB', mib => {
  const size = memoryBudget(Math.max(256, mib / 2) * MIB, mib * MIB);
  const log = 2 * size.logCompaction + size.logHeld + 4 * size.replication;
  const total = size.clients + size.watchEvents + size.unflushedHard + log;
  expect(total / MIB).toBeLessThan(mib - 160);
  expect(size.unflushed).toBeLessThan(size.unflushedHard);
});

test('a tiny container still has room for the largest default request', () => {
  for (const bytes of Object.values(memoryBudget(256 * MIB, 64 * MIB)))
    expect(bytes).toBeGreaterThan(1.5 * MIB);
});

test.each([
  ['', 448],
  ['--max-old-space-size=256', 256],
  ['--max-old-space-size=64 --expose-gc --max_old_space_size=128', 128],
])('with the options "%s", the old space has %i MiB', (options, mib) => {
  expect(oldSpaceBytes(448 * MIB, options)).toBe(mib * MIB);
});
