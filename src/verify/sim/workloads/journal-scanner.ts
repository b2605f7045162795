// The scanner of the simulator's journal, for the comparison of states.

import { SCANNER, type StateScanner } from '../../../library/node/interfaces/state-scanner.ts';
import type { AnyJournal } from './task.ts';

/** Lets the nodes compare the journal, in two slices. */
export function withScanner(journal: AnyJournal): AnyJournal {
  const scan: StateScanner['scan'] = cursor =>
    cursor === null
      ? { parts: [['the count', journal.place.count]], next: 1 }
      : { parts: [['the hash', journal.place.hash]], next: null };
  return Object.assign(journal, { [SCANNER]: { engine: '', scan } });
}
