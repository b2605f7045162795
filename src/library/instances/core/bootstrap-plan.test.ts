import { expect, test } from 'vitest';
import { proposerOf } from './bootstrap-plan.ts';
import type { LocalInstance } from './local-instance.ts';
import type { InstanceStatus } from './status.ts';

/** The choice of instance b, which reads format 7 and has no state. Instance a is first on the list. */
function proposerBeside(first: { reads: number; index: number; checkpointProblem?: string }) {
  const own = { address: 'b', reads: 7, copy: { index: 0 } } as InstanceStatus;
  const other = { ...first, address: 'a', copy: { index: first.index } };
  const peers = {
    list: ['a', 'b'],
    statusAt: (address: string) => (address === 'a' ? other : null),
    problemAt: () => null,
  };
  return proposerOf({ peers } as unknown as LocalInstance, own);
}

test('an older release that cannot load the checkpoint leaves the bootstrap to a newer one', () => {
  const failing = { reads: 6, index: 0, checkpointProblem: 'it has cluster format 7' };
  expect(proposerBeside(failing)).toBe('b');
  expect(proposerBeside({ reads: 6, index: 0 })).toBe('a');
  expect(proposerBeside({ ...failing, reads: 7 })).toBe('a');
  expect(proposerBeside({ ...failing, index: 5 })).toBe('a');
});
