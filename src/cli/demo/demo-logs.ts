// The demo's key `l`: the end of each server's log, side by side. Pure, so that it can be tested.

import { unreachable } from '../../core/engine/raft/assert.ts';
import type { Entry, LogIndex } from '../../core/engine/raft/types.ts';
import { decodeDeleteRangeRequest, decodePutRequest } from '../../etcd/api/kv-codec.ts';
import { ProtoError } from '../../etcd/api/proto-error.ts';
import { decodeAppendRequest } from '../../etcd/api/store-codec.ts';
import { CommandTag } from '../../etcd/kv/commands/command-tag.ts';
import { formatTable, printableBytes } from '../terminal/table.ts';

const COLUMNS = 80;
/** Enough to fill a line with characters of four bytes. */
const BYTES_SHOWN = 4 * COLUMNS;
const INDENT = '  ';
const ENTRIES_SHOWN = 6;
const INTERNAL = '[internal command]';
const LEGEND = [
  "A cell is the entry's term, in ( ) until that server knows it is committed.",
  "* is a leader. ... stands for other entries, such as the servers' own checks.",
];

/** The commands that are shown by their kind alone. */
const COMMAND_NAMES: Readonly<Record<number, string>> = {
  [CommandTag.TXN]: 'txn',
  [CommandTag.COMPACT]: 'compact',
  [CommandTag.LEASE_GRANT]: 'lease grant',
  [CommandTag.LEASE_REVOKE]: 'lease revoke',
  [CommandTag.LEASE_RENEW]: 'lease keep-alive',
};

export interface ServerLog {
  readonly name: string;
  readonly isLeader: boolean;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** Undefined beyond the end of the log, and for a compacted entry. */
  entryAt(index: LogIndex): Entry | undefined;
}

/**
 * Formats the nodes' logs as a table, with one row for each entry. Where the logs conflict, an index therefore has one row
 * for each term.
 */
export function logsText(logs: readonly ServerLog[]): string {
  const titles = ['INDEX', ...logs.map(({ name, isLeader }) => ` ${name}${isLeader ? '*' : ' '}`)];
  const rows: string[][] = [];
  const commands = ['COMMAND'];
  const indexes = [...new Set(logs.flatMap(shownIndexes))].sort((a, b) => a - b);
  const end = Math.max(...logs.map(({ lastIndex }) => lastIndex)) + 1;
  for (const [i, index] of indexes.entries()) {
    for (const entry of distinctEntriesAt(logs, index)) {
      rows.push([`${index}`, ...logs.map(log => cellOf(log, entry))]);
      commands.push(describe(entry));
    }
    if ((indexes[i + 1] ?? end) > index + 1) {
      rows.push(['...']);
      commands.push('');
    }
  }
  const starts = formatTable(titles, rows).trimEnd().split('\n');
  const width = Math.max(...starts.map(start => start.length));
  const lines = starts.map((start, i) => `${start.padEnd(width)}  ${commands[i]}`.trimEnd());
  return [...lines, ...LEGEND].map(line => `${fitted(INDENT + line)}\n`).join('');
}

/** The last entries of a log, without the servers' own commands, which would push all others out within seconds. */
function shownIndexes(log: ServerLog): LogIndex[] {
  const indexes: LogIndex[] = [];
  for (let index = log.lastIndex; indexes.length < ENTRIES_SHOWN; index--) {
    const entry = log.entryAt(index);
    if (entry === undefined) break;
    if (describe(entry) !== INTERNAL) indexes.push(index);
  }
  return indexes;
}

/** Entries with the same index and term are equal (Log Matching, §5.3). */
function distinctEntriesAt(logs: readonly ServerLog[], index: LogIndex): Entry[] {
  const entries = logs.flatMap(log => log.entryAt(index) ?? []);
  const byTerm = new Map(entries.map(entry => [entry.term, entry]));
  return [...byTerm.values()].sort((a, b) => a.term - b.term);
}

function cellOf(log: ServerLog, { index, term }: Entry): string {
  if (log.entryAt(index)?.term !== term) return '';
  return index <= log.commitIndex ? ` ${term}` : `(${term})`;
}

function describe({ kind, data }: Entry): string {
  switch (kind) {
    case 'command':
      return describeCommand(data);
    case 'noop':
      return '[no-op of a new leader]';
    case 'config':
      return '[membership]';
    case 'openSession':
      return '[a client opens a session]';
    case 'closeSession':
      return '[a client closes its session]';
    default:
      return unreachable(kind);
  }
}

function describeCommand(command: Uint8Array): string {
  const tag = command[0] ?? 0;
  const request = command.subarray(1);
  try {
    if (tag === CommandTag.PUT) return `put ${keyAndValue(decodePutRequest(request))}`;
    if (tag === CommandTag.APPEND) return `append ${keyAndValue(decodeAppendRequest(request))}`;
    if (tag !== CommandTag.DELETE_RANGE) return COMMAND_NAMES[tag] ?? INTERNAL;
    const { key, rangeEnd } = decodeDeleteRangeRequest(request);
    const range = rangeEnd.length > 0 ? ` up to ${startOf(rangeEnd)}` : '';
    return `del ${startOf(key)}${range}`;
  } catch (error) {
    if (error instanceof ProtoError) return '[malformed command]';
    throw error;
  }
}

function keyAndValue({ key, value }: { key: Uint8Array; value: Uint8Array }): string {
  return `${startOf(key)} ${startOf(value)}`;
}

/** Escaping a whole large value would block the event loop, which all of the demo's servers share, and cause an election. */
function startOf(bytes: Uint8Array): string {
  let end = BYTES_SHOWN;
  // Ends before a character of UTF-8, whose further bytes begin with the bits 10.
  while (end > BYTES_SHOWN - 3 && (bytes[end] ?? 0) >> 6 === 0b10) end--;
  return printableBytes(bytes.subarray(0, end));
}

/** Cuts a line to the terminal's usual width. A character from U+1100 on may take two columns, as Chinese ones do. */
function fitted(line: string): string {
  let kept = '';
  let columns = 0;
  for (const char of line) {
    columns += char.codePointAt(0)! >= 0x1100 ? 2 : 1;
    if (columns > COLUMNS) return `${kept}...`;
    if (columns <= COLUMNS - '...'.length) kept += char;
  }
  return line;
}
