// Immutable copies of a student's fields, and the checks of the values that a student's code hands to the lab.

import { inspect } from 'node:util';
import type { LogId } from '../../src/core/engine/raft/types.ts';
import type { Entry, PersistentState, Raft } from '../skeleton.ts';

export interface Durable extends Readonly<Omit<PersistentState, 'log'>> {
  readonly log: readonly Entry[];
}

export interface State extends Durable {
  readonly role: Raft['role'];
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly nextIndex: readonly number[];
  readonly matchIndex: readonly number[];
}

export const NOTHING_SAVED: Durable = {
  currentTerm: 0,
  votedFor: null,
  log: [],
  lastIncludedIndex: 0,
  lastIncludedTerm: 0,
  snapshotData: null,
};

/** A value that does not have the type that the skeleton declares. */
export class BadValue extends Error {
  readonly details: { readonly name: string; readonly value: string; readonly type: string };

  constructor(name: string, value: unknown, type: string) {
    super(`${name} is not of type ${type}`);
    this.details = { name, value: inspect(value, { breakLength: Infinity }).slice(0, 80), type };
  }
}

const isIndex = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;
const isEntry = (entry: Partial<Entry> | undefined): boolean =>
  isIndex(entry?.term) && typeof entry?.command === 'string';

const TYPES = {
  'integer ≥ 0': isIndex,
  'integer ≥ 0 | null': (value: unknown) => value === null || isIndex(value),
  boolean: (value: unknown) => typeof value === 'boolean',
  string: (value: unknown) => typeof value === 'string',
  'string | null': (value: unknown) => value === null || typeof value === 'string',
  'Entry[]': (value: unknown) => Array.isArray(value) && value.findIndex(e => !isEntry(e)) === -1,
  'number[]': Array.isArray,
  "'follower' | 'candidate' | 'leader'": (value: unknown) =>
    value === 'follower' || value === 'candidate' || value === 'leader',
};

export type Shape = Readonly<Record<string, keyof typeof TYPES>>;
export const INDEX = 'integer ≥ 0';

const DURABLE: Shape = {
  currentTerm: INDEX,
  votedFor: 'integer ≥ 0 | null',
  lastIncludedIndex: INDEX,
  lastIncludedTerm: INDEX,
  snapshotData: 'string | null',
};
const VOLATILE: Shape = {
  role: "'follower' | 'candidate' | 'leader'",
  commitIndex: INDEX,
  lastApplied: INDEX,
  nextIndex: 'number[]',
  matchIndex: 'number[]',
};

/** Throws BadValue unless `value` has the fields of the shape. */
export function checkShape(name: string, value: unknown, shape: Shape): void {
  if (typeof value !== 'object' || value === null) throw new BadValue(name, value, 'object');
  for (const field in shape) {
    const type = shape[field]!;
    const found = (value as Record<string, unknown>)[field];
    if (!TYPES[type](found)) throw new BadValue(`${name}.${field}`, found, type);
  }
}

/** The copy shares its log with `previous` if that has not changed. */
export function copyDurable(name: string, live: Durable, previous: Durable): Durable {
  checkShape(name, live, DURABLE);
  const { currentTerm, votedFor, lastIncludedIndex, lastIncludedTerm, snapshotData } = live;
  const log = copyLog(name, live.log, previous.log);
  return { currentTerm, votedFor, log, lastIncludedIndex, lastIncludedTerm, snapshotData };
}

export function copyState(raft: Raft, previous: Durable): State {
  checkShape('this', raft, VOLATILE);
  checkShape('this', raft, DURABLE);
  return {
    role: raft.role,
    currentTerm: raft.currentTerm,
    votedFor: raft.votedFor,
    log: copyLog('this', raft.log, previous.log),
    lastIncludedIndex: raft.lastIncludedIndex,
    lastIncludedTerm: raft.lastIncludedTerm,
    snapshotData: raft.snapshotData,
    commitIndex: raft.commitIndex,
    lastApplied: raft.lastApplied,
    nextIndex: raft.nextIndex.slice(),
    matchIndex: raft.matchIndex.slice(),
  };
}

function copyLog(name: string, live: readonly Entry[], known: readonly Entry[]): readonly Entry[] {
  if (!Array.isArray(live)) throw new BadValue(`${name}.log`, live, 'Entry[]');
  const same = commonLength(live, known);
  if (same === live.length && same === known.length) return known;
  const copy = known.slice(0, same);
  for (let i = same; i < live.length; i++) {
    const entry = live[i]!;
    if (!isEntry(entry)) throw new BadValue(`${name}.log[${i}]`, entry, 'Entry');
    copy.push({ term: entry.term, command: entry.command });
  }
  return copy;
}

/** Returns the number of equal entries at the beginning of two lists. */
export function commonLength(a: readonly Entry[], b: readonly Entry[]): number {
  if (a === b) return a.length;
  const end = Math.min(a.length, b.length);
  let same = 0;
  while (same < end && isSameEntry(a[same], b[same])) same += 1;
  return same;
}

export function isSameEntry(a: Entry | undefined, b: Entry | undefined): boolean {
  return a?.term === b?.term && a?.command === b?.command;
}

export function entryAt(state: Durable, index: number): Entry | undefined {
  return state.log[index - state.lastIncludedIndex - 1];
}

/** Undefined for an index beyond the log or before the end of the snapshot. */
export function termAt(state: Durable, index: number): number | undefined {
  return index === state.lastIncludedIndex ? state.lastIncludedTerm : entryAt(state, index)?.term;
}

export function lastOf(state: Durable): LogId {
  const index = state.lastIncludedIndex + state.log.length;
  return { index, term: termAt(state, index)! };
}

/** Returns the first index of `before`'s log that `after` has lost or changed. Compacted entries do not count. */
export function firstLost(before: Durable, after: Durable): number | null {
  if (before.log === after.log && before.lastIncludedIndex === after.lastIncludedIndex) return null;
  const first = Math.max(before.lastIncludedIndex, after.lastIncludedIndex) + 1;
  for (let index = first, last = lastOf(before).index; index <= last; index++) {
    if (!isSameEntry(entryAt(before, index), entryAt(after, index))) return index;
  }
  return null;
}
