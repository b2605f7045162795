// Small logs, written as the terms of their entries, and the requests that servers with such logs send.

import type { Entry } from '../skeleton.ts';
import type { Request } from '../student/step.ts';

export type Log = readonly number[];

/** Both ends are included. */
export function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}

/** Returns all logs of these terms, shortest first. */
export function logsOf(terms: readonly number[], lengthMax: number): Log[] {
  const logs: Log[] = [[]];
  for (const log of logs) {
    if (log.length === lengthMax) break;
    for (const term of new Set(terms)) if (term >= (log.at(-1) ?? 0)) logs.push([...log, term]);
  }
  return logs;
}

/** Whether one log is a prefix of the other. */
export function agree(a: Log, b: Log): boolean {
  return a.every((term, i) => term === (b[i] ?? term));
}

export function entriesOf(log: Log): Entry[] {
  return log.map((term, i) => ({ term, command: `i${i + 1}t${term}` }));
}

export function voteRequest(peer: number, term: number, log: Log): Request {
  const args = { term, candidateId: peer, lastLogIndex: log.length, lastLogTerm: log.at(-1) ?? 0 };
  return { method: 'requestVote', peer, args };
}

/** The request has the entries of `log` after `prevLogIndex`. */
export function appendRequest(
  peer: number,
  term: number,
  log: Log,
  prevLogIndex = 0,
  leaderCommit = 0,
): Request {
  const prevLogTerm = log[prevLogIndex - 1] ?? 0;
  const entries = entriesOf(log).slice(prevLogIndex);
  const args = { term, leaderId: peer, prevLogIndex, prevLogTerm, entries, leaderCommit };
  return { method: 'appendEntries', peer, args };
}

export function snapshotRequest(peer: number, term: number, log: Log, data: string): Request {
  const lastIncludedIndex = log.length;
  const lastIncludedTerm = log.at(-1)!;
  const args = { term, leaderId: peer, lastIncludedIndex, lastIncludedTerm, data };
  return { method: 'installSnapshot', peer, args };
}
