import { expect, test } from 'vitest';
import { restoredFlagsWarning } from './restored-flags.ts';

const members = ['a', 'b', 'c'].map((name, i) => ({
  id: i + 1,
  name,
  peerUrls: [`http://${name}:2380`],
}));
const initial = { clusterId: 1, self: members[0]!, members };
const alone = { clusterId: 1, voters: [1], members: new Map([[1, { address: 'a:2380' }]]) };

test('a longer list than that of the restore is a mistake, except with --auto-members', () => {
  const warning = (autoMembers: boolean) =>
    restoredFlagsWarning({ initialClusterState: 'new', autoMembers }, initial, alone);
  expect(warning(false)?.text).toContain('lists b, c');
  expect(warning(true)).toBeNull();
});
