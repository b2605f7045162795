import { expect, test } from 'vitest';
import type { MembershipVersion } from '../members/address-book.ts';
import { unrelatedBackups } from './backup-location.ts';

test("a backup without a lineage is unrelated unless it is the cluster's own or a predecessor's", () => {
  const predecessors = [{ cluster: 2 }, { cluster: 0, backup: 'restored' }];
  const membership = {
    cluster: 1,
    members: new Map(),
    predecessors,
  } as unknown as MembershipVersion;
  const named = (clusters: Record<string, number>) =>
    unrelatedBackups(
      Object.entries(clusters).map(([id, cluster]) => ({
        id,
        cluster,
        position: 0,
        time: 0,
        lineage: null,
      })),
      membership,
    );
  expect(named({ own: 1, predecessor: 2, restored: 0 })).toEqual([]);
  expect(named({ damaged: 3, restored: 0, copied: 0 })).toEqual(['damaged', 'copied']);
});
