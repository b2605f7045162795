import { expect, test } from 'vitest';
import { backupDirectory } from '../../stores/system-backup-directory.ts';
import { withSafeDefaults } from './defaults.ts';

const store = backupDirectory('store');
const { loadJournal, appendJournal, pruneJournal, ...withoutJournal } = store;

test.each([
  ['lacks the methods of the journal', withoutJournal],
  ['replaces only load() of a built-in one', { ...store, load: async () => null }],
])('a store that %s is refused, unless the lease is optional', (_, store) => {
  const choose = (more: object) => () =>
    withSafeDefaults({ instances: [], checkpoint: { store, ...more } } as never);
  expect(choose({})).toThrow('has no journal');
  expect(choose({ requireLease: false })).not.toThrow();
});
