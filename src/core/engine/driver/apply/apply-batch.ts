// One batch of committed entries being applied: which of them are commands for the state machine, which are duplicates
// or refused by their session, and the bookkeeping to commit with them.

import { KontikiError } from '../../../base/errors.ts';
import { markOf } from '../../raft/extensions/marks.ts';
import type { Entry, LogIndex } from '../../raft/types.ts';
import type { ReplyCodec } from '../driver-types.ts';
import type { BookkeepingChanges, Machine } from '../machine.ts';
import { openedSession, type Refusal, type SessionTable, type Slot } from './sessions.ts';
import { STATE_MARK, stateMarkData } from './state-mark.ts';

/** Holds the data of the newest configuration entry that has any: the addresses of the nodes. */
export const CONFIG_DATA = 'config';

/** One batch of committed entries, sorted into commands for the state machine and entries that the driver answers itself. */
export class ApplyBatch {
  readonly #sessions: SessionTable;
  readonly #replies: ReplyCodec | null;
  /** The session table's decision on each session command, by its position in the batch. */
  readonly #verdicts: (Slot | Refusal | undefined)[] = [];
  #firstIndex: LogIndex = 0;
  commands: readonly Entry[] = [];
  #bookkeeping: Map<string, Uint8Array | null> | null = null;
  #sessionsTouched = false;

  constructor(sessions: SessionTable, replies: ReplyCodec | null) {
    this.#sessions = sessions;
    this.#replies = replies;
  }

  admit(entries: readonly Entry[]): void {
    if (isPlain(entries)) {
      this.commands = entries;
      return;
    }
    this.#firstIndex = entries[0]!.index;
    const commands: Entry[] = [];
    for (const entry of entries) {
      if (entry.kind === 'command') {
        if (entry.session === 0 || this.#admitToSession(entry)) commands.push(entry);
      } else if (entry.kind === 'openSession') {
        this.#sessionsTouched = true;
        this.#sessions.open(entry.index, openedSession(entry));
      } else if (entry.kind === 'closeSession') {
        this.#sessionsTouched = true;
        this.#sessions.close(entry.session);
      } else if (entry.kind === 'config' && entry.data.length > 0) {
        this.#bookkeeping ??= new Map();
        this.#bookkeeping.set(CONFIG_DATA, entry.data);
      } else this.#recordMark(entry);
    }
    this.commands = commands;
  }

  /** The session table's decision on a session command of this batch. */
  verdictOn({ index }: Entry): Slot | Refusal {
    return this.#verdicts[index - this.#firstIndex]!;
  }

  /** Whether the entry is a command that the state machine applies in this batch. */
  isApplied(entry: Entry): boolean {
    if (entry.kind !== 'command') return false;
    if (entry.session === 0) return true;
    const verdict = this.verdictOn(entry);
    return typeof verdict === 'object' && verdict.index === entry.index;
  }

  /** Stores the replies of session commands, and returns the bookkeeping changes to commit with the batch. */
  settle(results: readonly unknown[], machine: Machine): BookkeepingChanges {
    if (this.#sessionsTouched) {
      this.#keepReplies(results);
      this.#bookkeeping ??= new Map();
      this.#sessions.takeChanges(this.#bookkeeping, machine);
    }
    return this.#bookkeeping ?? NO_CHANGES;
  }

  #recordMark(entry: Entry): void {
    const mark = markOf(entry);
    if (mark === null) return;
    this.#bookkeeping ??= new Map();
    this.#bookkeeping.set(STATE_MARK, stateMarkData(mark));
  }

  #admitToSession(entry: Entry): boolean {
    if (this.#replies === null) {
      const text = 'a session command needs a reply codec on every node.';
      throw new KontikiError('MACHINE_FAILED', 'unknown', text);
    }
    const verdict = this.#sessions.admit(entry);
    this.#verdicts[entry.index - this.#firstIndex] = verdict;
    this.#sessionsTouched = true;
    return typeof verdict === 'object' && verdict.index === entry.index;
  }

  #keepReplies(results: readonly unknown[]): void {
    for (let i = 0; i < this.commands.length; i++) {
      const entry = this.commands[i]!;
      if (entry.session === 0) continue;
      const slot = this.verdictOn(entry) as Slot;
      slot.reply = this.#replies!.encode(results[i]);
    }
  }
}

const NO_CHANGES: BookkeepingChanges = new Map();

/** Whether all entries are commands without a session. The machine then gets the core's array without a copy. */
function isPlain(entries: readonly Entry[]): boolean {
  for (let i = 0; i < entries.length; i++) {
    const { kind, session } = entries[i]!;
    if (kind !== 'command' || session !== 0) return false;
  }
  return true;
}

/** The result for an entry that is not a state machine command. */
export function resultOf(entry: Entry): unknown {
  return entry.kind === 'openSession' ? openedSession(entry) : entry.config;
}

export function sessionError(entry: Entry, refusal: Refusal): KontikiError {
  if (refusal === 'expired') {
    const text = `session ${entry.session} was closed, or evicted as the least recently used one.`;
    const next = 'This attempt was not applied. Open a new session.';
    return new KontikiError('SESSION_EXPIRED', 'not-applied', `${text} ${next}`);
  }
  const text = `command ${entry.sequence} is older than session ${entry.session} remembers.`;
  return new KontikiError('SEQUENCE_TOO_OLD', 'unknown', `${text} Don't repeat it any more.`);
}
