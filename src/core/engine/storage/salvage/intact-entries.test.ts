import { expect, test } from 'vitest';
import { CONFIG } from '../../../../../test/core/conformance/storage-fixtures.ts';
import { NO_DATA } from '../../raft/types.ts';
import { entriesAfter } from './intact-entries.ts';
import type { ScannedRecord } from './scan-log.ts';

/** Parses `term.index` for an entry, `term.index.config` for a configuration, `cN` for a commit index and `gap`. */
function log(text: string): ScannedRecord[] {
  return text.split(' ').map((word): ScannedRecord => {
    if (word === 'gap') return { kind: 'gap' };
    const hardState = { currentTerm: 1, votedFor: 0, commitIndex: Number(word.slice(1)) };
    if (word.startsWith('c')) return { kind: 'hardState', hardState };
    const [term, index] = word.split('.').map(Number) as [number, number];
    const rest = {
      data: NO_DATA,
      session: 0,
      sequence: 0,
      config: word.endsWith('config') ? CONFIG : null,
    };
    return { kind: 'entries', entries: [{ term, index, kind: 'command', ...rest }] };
  });
}

test.each([
  ['damage before the state costs nothing', '1.1 gap 1.3 2.4', '1.3 2.4'],
  ['entries after a hole are not used', '1.3 gap 1.5 1.6', '1.3'],
  ['a gap within one term has overwritten nothing', '1.3 gap 1.4', '1.3 1.4'],
  ['a gap may have overwritten an uncommitted entry', '1.3 gap 2.4 2.5', '1.3'],
  ['a gap has not overwritten a committed entry', '1.3 c3 gap 2.4', '1.3 2.4'],
  ['a commit index confirms no entry after it', '1.3 1.4 c3 gap 2.5', '1.3 1.4'],
  ['a later leader overwrites a suffix', '1.3 1.4 1.5 2.4', '1.3 2.4'],
  ['entries that follow a conflicting entry are not used', '3.2 3.3', ''],
  [
    'a commit index beyond the intact entries confirms no later one',
    '1.3 c9 1.4 gap 2.5',
    '1.3 1.4',
  ],
  [
    'a commit index counts only for entries that are known to follow the state',
    '1.3 gap 1.1 c3 gap 2.4',
    '1.3',
  ],
  ['a hard state between two entries does not end a lost branch', '3.2 c1 3.3', ''],
  ['a partial copy of the log truncates nothing', '1.3 1.4 1.5 gap 1.3', '1.3 1.4 1.5'],
])('%s', (_, records, kept) => {
  const entries = entriesAfter({ term: 1, index: 2 }, log(records));
  expect(entries.map(({ term, index }) => `${term}.${index}`).join(' ')).toBe(kept);
});
