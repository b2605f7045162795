import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { PeerKeys } from './system-peer-keys.ts';

const [MET, OTHER] = ['AB', 'CD'].map(byte => Array(32).fill(byte).join(':')) as [string, string];

test('a stored first contact holds, unless the replicated state names another key', () => {
  const directory = testDirectory();
  writeFileSync(join(directory, 'known-peers'), `7 ${MET}\n`);
  const keys = new PeerKeys(directory);
  const admitted = (named?: string) => {
    const cluster = { nameOf: String, keyOf: () => named, isExpected: () => true };
    return [MET, OTHER].filter(
      key => keys.verify({ nodeId: 7, key, isPeer: true, isDialed: false }, cluster) === null,
    );
  };
  expect([admitted(), admitted(OTHER)]).toEqual([[MET], [OTHER]]);
  expect(new PeerKeys(directory).fingerprint).toBe(keys.fingerprint);
});
