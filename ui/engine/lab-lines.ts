// The recording of a scenario, as `npm run lab -- --open` serves it (lab/cluster/recorder.ts): one JSON object a line.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { RoleName } from '../../src/core/engine/raft/report.ts';
import { type LabOperation, readOperations } from './lab-history.ts';
import { Problem } from './problem.ts';
import type { LineReader, Seen } from './seen.ts';

/** The file that the page loads if its address has the query `?lab`. */
export const LAB_RECORDING = 'lab-recording.jsonl';

const INDEXES_MAX = 12;

/** Servers are counted from 0. An omitted field keeps its value. */
export interface LabLine {
  /** The version of the format. It is the first field. */
  readonly lab: 1;
  readonly at: number;
  readonly server: number;
  readonly text: string;
  readonly role: RoleName | 'down';
  readonly term?: number;
  readonly vote?: number | null;
  readonly commit?: number;
  readonly applied?: number;
  /** Replaces the log from an index on. Entries of a snapshot are included. */
  readonly log?: {
    readonly from: number;
    readonly entries: readonly (readonly [term: number, command: string])[];
  };
  /** All links that lose their messages from now on. */
  readonly cuts?: readonly (readonly [from: number, to: number])[];
  /** The message that the server has received. */
  readonly message?: {
    readonly from: number;
    readonly sentAt: number;
    readonly kind: Message['kind'];
    readonly granted: boolean | null;
    readonly entries: number;
  };
}

export function isLabLine(line: string): boolean {
  return line.startsWith('{"lab":1,');
}

export class LabLines implements LineReader {
  verdict: string | null = null;
  operations: readonly LabOperation[] = [];
  /** The log indexes that the verdict names. */
  indexes: readonly number[] = [];

  read(text: string, line: number): Seen | null {
    if (text === '') return null;
    try {
      if (isLabLine(text)) return seenOf(JSON.parse(text), line);
      const { violation, operations = [], indexes = [] } = JSON.parse(text);
      this.verdict = violation.toString();
      this.operations = readOperations(operations);
      this.indexes = indexes.filter(Number.isSafeInteger).slice(0, INDEXES_MAX);
      return null;
    } catch {
      throw new Problem('badTrace', String(line));
    }
  }
}

function seenOf(read: LabLine, line: number): Seen {
  const { at, text, role, term = null, commit = null, applied = null } = read;
  const { vote, log, cuts, message } = read;
  const cells = log?.entries.map(([of, command], i) => {
    return { index: log.from + i, term: of, kind: 'command', text: command } as const;
  });
  return {
    line,
    text,
    at,
    role,
    term,
    commit,
    applied,
    server: `S${read.server}`,
    vote: vote === undefined ? null : vote === null ? '' : `S${vote}`,
    log: log === undefined ? null : { from: log.from, cells: cells! },
    message: message === undefined ? null : { ...message, from: `S${message.from}` },
    isAnew: false,
    hasRestarted: false,
    isCut: false,
    ...(cuts && { cuts: cuts.map(([from, to]) => [`S${from}`, `S${to}`] as const) }),
  };
}
