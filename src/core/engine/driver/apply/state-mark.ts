// The state records the mark of the last leadership that it has applied (raft/extensions/marks.ts). The mark detects a state and a
// log from different histories, even where index and term agree.

import { isSameMark, Marks } from '../../raft/extensions/marks.ts';
import type { Mark, PersistentState } from '../../raft/types.ts';
import type { Machine } from '../machine.ts';

export const STATE_MARK = 'leadership';

export function stateMarkData({ index, term, value }: Mark): Uint8Array {
  return new TextEncoder().encode(`${index} ${term} ${value}`);
}

export function stateMarkOf(machine: Pick<Machine, 'bookkeeping'>): Mark | undefined {
  const [stored] = machine.bookkeeping(STATE_MARK);
  if (stored === undefined) return undefined;
  const [index = 0, term = 0, value = 0] = new TextDecoder()
    .decode(stored[1])
    .split(' ')
    .map(Number);
  return { index, term, value };
}

/** Whether the state and the log have different marks. False if either has no mark to compare. */
export function isOfOtherHistory(machine: Machine, log: PersistentState): boolean {
  const { index } = machine.applied;
  // A state that is older than the log is replaced anyway.
  if (index < log.snapshot.last.index) return false;
  const inLog = new Marks(log).upTo(index).at(-1);
  if (inLog === undefined) return false;
  const inState = stateMarkOf(machine);
  return inState !== undefined && !isSameMark(inState, inLog);
}
