import { expect, test } from 'vitest';
import { KontikiError } from '../../../core/base/errors.ts';
import { NodeShadow } from '../oracles/node-shadow.ts';
import { WatchedStore } from '../oracles/watched.ts';
import { expectedFailureOf } from './expected-failures.ts';

test('a removed node that crashed while it wrote its data-loss marker may refuse to start', () => {
  const shadow = new NodeShadow(1, {} as never);
  const member = { shadow, disk: {} } as never;
  const emptyMarker = new KontikiError('STORAGE_LOST', 'not-applied', 'no reason is stored');
  expect(expectedFailureOf(member, emptyMarker)).toBe(null);

  const crashing = { condemn: () => new Promise(() => {}) };
  const store = new WatchedStore(crashing as never, { touch() {} } as never, shadow);
  void store.condemn('node 1 was removed from its cluster');
  expect(expectedFailureOf(member, emptyMarker)).toBe('stoppedByRemoval');
});
