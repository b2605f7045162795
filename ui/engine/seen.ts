// What a log file tells of servers that ran elsewhere, in another language perhaps: at some moment a
// server had this term, this role, this log.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { RoleName } from '../../src/core/engine/raft/report.ts';
import type { Cell } from './frame.ts';
import type { Example } from './lines/kinds.ts';

/** A line that names a server and anything of its state. What it leaves out is as before. */
export interface Seen {
  /** Counted from 1. */
  readonly line: number;
  readonly text: string;
  readonly server: string;
  readonly at: number | null;
  readonly term: number | null;
  readonly role: RoleName | 'down' | null;
  readonly vote: string | null;
  readonly commit: number | null;
  readonly applied: number | null;
  /** A new cluster begins with this line: what was before has nothing to do with it. */
  readonly isAnew: boolean;
  /** It has lost its memory since, and what it holds is told anew. */
  readonly hasRestarted: boolean;
  /** From this index on the log holds these cells and nothing else; null: as before. */
  readonly log: { readonly from: number; readonly cells: readonly Cell[] } | null;
  /** Its log lacks what it has committed, and nobody knows what it holds. */
  readonly isCut: boolean;
  /** The message that it had received, where a trace tells when that was sent. */
  readonly message: Received | null;
  /** The server may have entered a higher term without a line. */
  readonly isTermUnsure?: boolean;
  /** Its log may have changed without a line. */
  readonly logMayLag?: boolean;
  /** Other servers that have gone down (false) or come up (true) since the line before. */
  readonly others?: ReadonlyMap<string, boolean>;
  /** All links that lose their messages from now on. */
  readonly cuts?: readonly (readonly [from: string, to: string])[];
}

/** What keeps a log from being called sound. */
export interface Gaps {
  /** The first thing that could not be read, and was left out. */
  readonly unread: { readonly line: number; readonly text: string } | null;
  /** The first line that may be about another server than the one that printed it. */
  readonly unclear: Example | null;
  /** The first log that lacks what its server had committed: a snapshot has it, or it is lost. */
  readonly lacking: { readonly line: number; readonly server: string } | null;
  /** The first line in which a test says that it has failed. */
  readonly failed: Example | null;
  /** Fields of which no line says anything. */
  readonly untold: readonly string[];
}

export interface Received {
  readonly from: string;
  readonly sentAt: number;
  readonly kind: Message['kind'];
  readonly granted?: boolean | null;
  /** The number of entries of an AppendEntries. */
  readonly entries?: number;
}

/** What reads one line after the other; null for a line that says nothing of a server. */
export interface LineReader {
  /** What the file itself says was broken at its end. */
  readonly verdict?: string | null;
  readonly gaps?: Gaps;
  readonly examples?: readonly Example[];
  read(text: string, line: number): Seen | null;
}
