// The logs that a crash may legally leave: everything durable, plus a prefix of the batches in flight. The last of
// these may be partial, because storage splits a large batch into several writes.

import type {
  LogIndex,
  NodeId,
  PersistentState,
  SnapshotMeta,
  Term,
} from '../../../core/engine/raft/types.ts';
import { chain, type ShadowLog } from './shadow-log.ts';

export interface Vote {
  readonly term: Term;
  readonly votedFor: NodeId;
}

/** A node's durable log and vote at some moment. */
export interface DurablePast {
  readonly log: ShadowLog;
  readonly vote: Vote;
}

/** What one batch does to the log, in hashes. */
export interface Change {
  readonly vote: Vote | null;
  readonly snapshot: SnapshotMeta | null;
  readonly snapshotHash: number;
  readonly first: LogIndex;
  readonly terms: readonly Term[];
  readonly chains: readonly number[];
}

export function applyChange(log: ShadowLog, change: Change): void {
  const { first, terms, chains } = change;
  applySnapshot(log, change);
  if (terms.length === 0) return;
  log.truncate(first);
  for (let i = 0; i < terms.length; i++) log.push(terms[i]!, chains[i]!);
}

function applySnapshot(log: ShadowLog, { snapshot, snapshotHash }: Change): void {
  if (snapshot === null || log.chainAt(snapshot.last.index) === snapshotHash) return;
  log.reset(snapshot.last.index, snapshot.last.term, snapshotHash);
}

export function crashStates(durable: DurablePast, underWay: readonly Change[]): CrashState[] {
  let { log, vote } = durable;
  const states = [new CrashState(log.clone(), vote)];
  for (const change of underWay) {
    log = log.clone();
    // The hard state and the snapshot go first.
    vote = change.vote ?? vote;
    applySnapshot(log, change);
    states.push(new CrashState(log.clone(), vote));
    if (change.terms.length === 0) continue;
    const shortest = firstNew(log, change);
    applyChange(log, change);
    states.push(new CrashState(log, vote, shortest));
  }
  return states;
}

/** The first entry of the batch that the log did not have yet. A partial write must not drop earlier ones. */
function firstNew(log: ShadowLog, { first, chains }: Change): LogIndex {
  let held = 0;
  while (held < chains.length && log.chainAt(first + held) === chains[held]) held += 1;
  return first + held;
}

export class CrashState {
  readonly #log: ShadowLog;
  readonly #vote: Vote;
  /** The lowest index at which the recovered log may end. */
  readonly #shortest: LogIndex;

  constructor(log: ShadowLog, vote: Vote, shortest: LogIndex = log.lastIndex) {
    this.#log = log;
    this.#vote = vote;
    this.#shortest = Math.min(shortest, log.lastIndex);
  }

  get vote(): Vote {
    return this.#vote;
  }

  get text(): string {
    const { lastIndex, lastTerm } = this.#log;
    const { term, votedFor } = this.#vote;
    const part = this.#shortest < lastIndex ? ` or a part from ${this.#shortest} on` : '';
    return `${lastIndex}/${lastTerm}${part}, term ${term}, vote ${votedFor}`;
  }

  /** The expected log, cut to the length that was recovered. */
  logOf({ entries, snapshot }: PersistentState): ShadowLog {
    const last = entries.at(-1) ?? snapshot.last;
    const log = this.#log.clone();
    log.truncate(last.index + 1);
    return log;
  }

  matches({ hardState, snapshot, entries }: PersistentState): boolean {
    const log = this.#log;
    const { term, votedFor } = this.#vote;
    if (hardState.currentTerm !== term || hardState.votedFor !== votedFor) return false;
    const last = entries.at(-1) ?? snapshot.last;
    if (last.index < this.#shortest || last.term !== log.termAt(last.index)) return false;
    const first = entries[0];
    if (first === undefined) return true;
    let hash = log.chainAt(first.index - 1);
    if (hash === undefined) {
      // Earlier entries are compacted, so only terms can be compared.
      return entries.every(e => (log.termAt(e.index) ?? e.term) === e.term);
    }
    for (const entry of entries) hash = chain(hash, entry);
    return hash === log.chainAt(last.index);
  }
}

export function mismatch(state: PersistentState, states: readonly CrashState[]): string {
  const last = state.entries.at(-1) ?? state.snapshot.last;
  const { currentTerm, votedFor } = state.hardState;
  const found = `a log up to ${last.index}/${last.term}, term ${currentTerm}, vote ${votedFor}`;
  return `${found}, instead of ${states.map(({ text }) => text).join(', or ')} (index/term)`;
}
