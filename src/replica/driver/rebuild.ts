// A command on which a state machine broke half way is taken out of it again: the state is built anew,
// from the last snapshot and the log, without that command. All of it was applied before, so nobody is
// answered and nothing is announced a second time.

import type { Clock } from '../../base/clock.ts';
import { Pace } from '../../base/pace.ts';
import type { Entry, LogId, LogIndex } from '../../raft/types.ts';
import type { ReplyCodec } from './driver-types.ts';
import type { Machine } from './machine.ts';
import { SESSION_PREFIX, SessionTable } from './sessions.ts';
import { Slice } from './slice.ts';

const ENTRIES_AT_ONCE = 128;

export interface RebuildParts {
  readonly machine: Machine;
  readonly clock: Clock;
  readonly replies: ReplyCodec | null;
  readonly sessionsMax: number;
  entryAt(index: LogIndex): Entry | undefined;
  isStopped(): boolean;
}

/**
 * Applies up to `last` what follows the state that the machine holds now. False: a snapshot that was
 * under way is there now, and the log begins behind it. Then that is the state to begin with.
 */
export async function applyAgain(parts: RebuildParts, last: LogId): Promise<boolean> {
  const { machine, clock, replies } = parts;
  const sessions = new SessionTable(parts.sessionsMax);
  sessions.load(machine.bookkeeping(SESSION_PREFIX));
  const pace = new Pace(clock);
  while (machine.applied.index < last.index && !parts.isStopped()) {
    const entries = entriesAfter(parts, machine.applied.index, last.index);
    if (entries.length === 0) return false;
    const slice = new Slice(sessions, replies);
    slice.admit(entries);
    let results = machine.apply(slice.commands, EVERY_RESULT);
    while (results === null) {
      await machine.working;
      results = machine.resume!();
    }
    const { term, index } = entries.at(-1)!;
    machine.commit({ term, index }, slice.settle(results));
    if (pace.isDue) await pace.turn();
  }
  return true;
}

const EVERY_RESULT = { has: () => true };

function entriesAfter({ entryAt }: RebuildParts, after: LogIndex, to: LogIndex): Entry[] {
  const entries: Entry[] = [];
  for (let i = after + 1; i <= to && entries.length < ENTRIES_AT_ONCE; i++) {
    const entry = entryAt(i);
    if (entry === undefined) break;
    entries.push(entry);
  }
  return entries;
}
