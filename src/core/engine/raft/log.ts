// The replicated log as one node holds it: the entries since the compacted prefix, and the cursors
// that say how far they are handed to storage, durable, committed and applied.
//
//        base      stable      handed      last
//   ......|-----------|-----------|----------|
//               applied <= committed <= last, applied <= stable
//
// It knows nothing of roles and messages. Indexes are positions in the whole log, never offsets.

import { assert } from './assert.ts';
import { Marks } from './extensions/marks.ts';
import { PackedEntries } from './packed-entries.ts';
import type {
  Configuration,
  Entry,
  LogId,
  LogIndex,
  PersistentState,
  SnapshotMeta,
  Term,
} from './types.ts';

/** The assumed size of an entry without its data, for limits on messages and memory. */
const ENTRY_OVERHEAD_BYTES = 32;
const NO_ENTRIES: readonly Entry[] = [];

/** The size of an entry for those limits. */
export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

export interface PlacedConfig {
  readonly index: LogIndex;
  readonly config: Configuration;
}

/** The log of one replica, in memory. Storage gets each change through a Ready. */
export class Log {
  /** The host asks for a snapshot that reaches this index; 0 if it asks for none. */
  wantedIndex: LogIndex = 0;
  /** The position right before the first entry held; its entry is compacted away. */
  #base: LogId;
  /** The first entries after the base. They are all within the snapshot. */
  #packed = new PackedEntries();
  /** The others. */
  #entries: Entry[];
  /** The newest durable snapshot, which is sent to a follower that is behind the base. */
  #snapshot: SnapshotMeta;
  /** Configurations in the log, oldest first; never empty, the last one is in force (§4.1). */
  #configs: PlacedConfig[];
  #marks: Marks;
  #stableIndex: LogIndex;
  /** Entries up to here were handed out in a Ready; a truncation takes it back. */
  #handedIndex: LogIndex;
  #commitIndex: LogIndex;
  /** Entries up to here were handed out to be applied. At least appliedIndex. */
  #applyingIndex: LogIndex;
  #appliedIndex: LogIndex;

  constructor(state: PersistentState, appliedIndex: LogIndex) {
    const { snapshot, hardState } = state;
    const usable = usableEntries(snapshot, state.entries);
    this.#snapshot = snapshot;
    this.#base = baseOf(snapshot, usable);
    this.#entries = usable.filter(entry => entry.index > this.#base.index);
    checkConsecutive(this.#base, this.#entries);
    this.#configs = configsOf(snapshot, this.#entries);
    this.#marks = new Marks({ snapshot, entries: this.#entries });
    const last = this.last.index;
    assert(appliedIndex <= last, 'the recovered log reaches what the state machine has applied');
    this.#stableIndex = last;
    this.#handedIndex = last;
    // The stored commitIndex is a hint that may be missing or ahead of what survived.
    const hint = Math.min(hardState.commitIndex, last);
    this.#commitIndex = Math.max(snapshot.last.index, appliedIndex, hint);
    this.#appliedIndex = appliedIndex;
    this.#applyingIndex = appliedIndex;
  }

  get base(): LogId {
    return this.#base;
  }

  get snapshot(): SnapshotMeta {
    return this.#snapshot;
  }

  get marks(): Pick<Marks, 'all' | 'newest' | 'from'> {
    return this.#marks;
  }

  get last(): LogId {
    return { term: this.lastTerm, index: this.lastIndex };
  }

  get lastTerm(): Term {
    const held = this.#entries.length;
    return held === 0 ? this.term(this.lastIndex)! : this.#entries[held - 1]!.term;
  }

  get lastIndex(): LogIndex {
    return this.#packedIndex + this.#entries.length;
  }

  /** The index before `#entries`. */
  get #packedIndex(): LogIndex {
    return this.#base.index + this.#packed.length;
  }

  get stableIndex(): LogIndex {
    return this.#stableIndex;
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  /** Whether the state is lost or unwanted. Only a leader's snapshot can restore it. */
  get lacksState(): boolean {
    return this.#isStateLost || this.wantedIndex > 0;
  }

  /** Whether the state machine is behind the log's snapshot, and that snapshot is lost. */
  get #isStateLost(): boolean {
    return this.#applyingIndex < this.#snapshot.last.index;
  }

  /** Whether a leader's snapshot is useful: it is beyond the commit index, or replaces a lost or unwanted state. */
  canUse({ index }: LogId): boolean {
    if (index < this.wantedIndex) return false;
    return index > this.#commitIndex || (this.lacksState && index >= this.#snapshot.last.index);
  }

  get config(): Configuration {
    return this.#configs.at(-1)!.config;
  }

  get configIndex(): LogIndex {
    return this.#configs.at(-1)!.index;
  }

  /** The newest configuration that is known to be committed. */
  get committedConfig(): Configuration {
    let committed = this.#configs[0]!;
    for (const placed of this.#configs) if (placed.index <= this.#commitIndex) committed = placed;
    return committed.config;
  }

  /** The term of the entry at `index`; undefined if it is compacted or beyond the end. */
  term(index: LogIndex): Term | undefined {
    if (index === this.#base.index) return this.#base.term;
    return this.entry(index)?.term;
  }

  entry(index: LogIndex): Entry | undefined {
    const position = index - this.#packedIndex - 1;
    return position < 0 ? this.#packed.at(index - this.#base.index - 1) : this.#entries[position];
  }

  matches(id: LogId): boolean {
    return this.term(id.index) === id.term;
  }

  /**
   * Whether a log that ends at `candidate` is at least as up to date as this one: the later last term wins, and with equal
   * terms the longer log (RV2, §5.4.1). Length alone would not do. A leader that was cut off may have many entries that nobody
   * committed, and lack the few that its successor has.
   */
  isUpToDate(candidate: LogId): boolean {
    const own = this.last;
    if (candidate.term !== own.term) return candidate.term > own.term;
    return candidate.index >= own.index;
  }

  /** Entries from `from` on, at least one if there is one, within the bounds. */
  slice(from: LogIndex, entriesMax: number, bytesMax: number): Entry[] {
    assert(from > this.#base.index, 'only entries in memory are read');
    const entries: Entry[] = [];
    const { lastIndex } = this;
    for (let index = from, bytes = 0; index <= lastIndex && entries.length < entriesMax; index++) {
      const entry = this.entry(index)!;
      bytes += entryBytes(entry);
      if (bytes > bytesMax && index > from) break;
      entries.push(entry);
    }
    return entries;
  }

  /** The lowest index, at least `from`, such that the entries after it up to `to` fit into `bytesMax`. */
  baseWithin(from: LogIndex, to: LogIndex, bytesMax: number): LogIndex {
    let base = to;
    for (let bytes = 0; base > from; base--) {
      const isPacked = base <= this.#packedIndex;
      if (isPacked)
        bytes += this.#packed.lengthAt(base - this.#base.index - 1) + ENTRY_OVERHEAD_BYTES;
      else bytes += entryBytes(this.entry(base)!);
      if (bytes > bytesMax) break;
    }
    return base;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, 'entries are appended in order');
      assert(entry.term >= this.lastTerm, 'terms never decrease along the log');
      this.#entries.push(entry);
      if (entry.kind === 'noop') this.#marks.record(entry);
      if (entry.config !== null) this.#configs.push({ index: entry.index, config: entry.config });
    }
  }

  /** Removes the entry at `index` and all after it. */
  truncate(index: LogIndex): void {
    assert(index > this.#commitIndex, 'committed entries are never truncated');
    assert(index > this.#packedIndex, 'only entries in memory are truncated');
    this.#entries.length = index - this.#packedIndex - 1;
    this.#marks.truncate(index);
    this.#stableIndex = Math.min(this.#stableIndex, index - 1);
    this.#handedIndex = Math.min(this.#handedIndex, index - 1);
    while (this.#configs.at(-1)!.index >= index) this.#configs.pop();
    assert(this.#configs.length > 0, 'a configuration is always known');
  }

  hasUnstable(): boolean {
    return this.#handedIndex !== this.lastIndex;
  }

  /** Entries not handed out to storage yet; the cursor moves past them. */
  takeUnstable(): readonly Entry[] {
    if (this.#handedIndex === this.lastIndex) return NO_ENTRIES;
    const entries = this.#entries.slice(this.#handedIndex - this.#packedIndex);
    this.#handedIndex = this.lastIndex;
    return entries;
  }

  /**
   * Storage has made everything up to `id` durable. The term shows whether the entry at that index is still the one
   * that was written: a truncation may have replaced it (the ABA problem).
   */
  stableTo(id: LogId): void {
    if (id.index <= this.#stableIndex || !this.matches(id)) return;
    assert(id.index <= this.#handedIndex, 'only entries returned in a Ready become durable');
    this.#stableIndex = id.index;
  }

  commitTo(index: LogIndex): void {
    assert(index >= this.#commitIndex, 'commitIndex never decreases');
    assert(index <= this.lastIndex, 'a committed entry is in the log');
    this.#commitIndex = index;
  }

  /** Committed entries to apply next. Only durable ones: a crash can't leave the state ahead. */
  takeCommitted(): readonly Entry[] {
    if (this.#isStateLost) return NO_ENTRIES;
    const upTo = Math.min(this.#commitIndex, this.#stableIndex);
    if (upTo <= this.#applyingIndex) return NO_ENTRIES;
    const first = this.#applyingIndex - this.#packedIndex;
    this.#applyingIndex = upTo;
    return this.#entries.slice(first, upTo - this.#packedIndex);
  }

  hasCommitted(): boolean {
    if (this.#isStateLost) return false;
    return Math.min(this.#commitIndex, this.#stableIndex) > this.#applyingIndex;
  }

  appliedTo(index: LogIndex): void {
    assert(index >= this.#appliedIndex, 'appliedIndex never decreases');
    assert(index <= this.#applyingIndex, 'only entries returned in a Ready are applied');
    this.#appliedIndex = index;
  }

  /** The local state machine's state at `meta.last` is safe; entries up to `base` may go. */
  compact(meta: SnapshotMeta, base: LogIndex): void {
    if (meta.last.index <= this.#snapshot.last.index) return;
    assert(meta.last.index <= this.#appliedIndex, 'only applied entries are compacted');
    assert(this.matches(meta.last), 'the snapshot ends at an entry of this log');
    this.#snapshot = meta;
    if (base > this.#base.index) this.#dropUpTo({ index: base, term: this.term(base)! });
    const covered = this.#entries.slice(0, Math.max(0, meta.last.index - this.#packedIndex));
    this.#entries.splice(0, this.#packed.append(covered));
  }

  /** IS6, IS7: a leader's snapshot takes the place of the log up to its last entry. */
  restore(meta: SnapshotMeta): void {
    assert(this.canUse(meta.last), 'a snapshot moves the commit forward, or brings a lost state');
    // IS6: an entry with the snapshot's last index and term keeps those that follow it (§7).
    // IS7: otherwise discard the entire log.
    const suffix = this.matches(meta.last)
      ? this.slice(meta.last.index + 1, Infinity, Infinity)
      : [];
    this.#snapshot = meta;
    this.#base = meta.last;
    this.#packed = new PackedEntries();
    this.#entries = suffix;
    this.#configs = configsOf(meta, suffix);
    this.#marks = new Marks({ snapshot: meta, entries: suffix });
    this.#applyingIndex = meta.last.index;
    this.wantedIndex = 0;
    // The snapshot only replaces a lost state, so the log's cursors stay as they are.
    if (meta.last.index <= this.#commitIndex) return;
    // The suffix is given to storage again, which skips the entries that it has. Only storage knows which those are,
    // because the last ones may still be in flight.
    this.#stableIndex = Math.min(this.#stableIndex, this.#commitIndex);
    this.#handedIndex = meta.last.index;
    this.#commitIndex = meta.last.index;
  }

  /** The first index held that has this term, at or before `from`. */
  firstIndexOfTerm(term: Term, from: LogIndex): LogIndex {
    let index = from;
    while (index > this.#base.index + 1 && this.term(index - 1) === term) index -= 1;
    return index;
  }

  /** The last index whose term is at most `term`, searched from `from` downwards. */
  lastIndexAtMost(term: Term, from: LogIndex): LogIndex {
    let index = Math.min(from, this.lastIndex);
    while (index > this.#base.index && this.term(index)! > term) index -= 1;
    return index;
  }

  #dropUpTo(base: LogId): void {
    this.#entries = this.#entries.slice(Math.max(0, base.index - this.#packedIndex));
    this.#packed.drop(base.index - this.#base.index);
    this.#base = base;
    while (this.#configs.length > 1 && this.#configs[1]!.index <= base.index) this.#configs.shift();
  }
}

/**
 * The recovered entries, or none if the snapshot is ahead of them or contradicts them: they are then obsolete or were
 * never committed.
 */
function usableEntries(snapshot: SnapshotMeta, entries: readonly Entry[]): readonly Entry[] {
  const { last } = snapshot;
  const first = entries[0];
  if (first === undefined || first.index === last.index + 1) return entries;
  assert(first.index <= last.index, 'no gap lies between the snapshot and the log');
  return entries[last.index - first.index]?.term === last.term ? entries : [];
}

/**
 * With entries kept from before the snapshot's last one, the first of them is the base: the term
 * before it is not known, and followers that far back are sent the snapshot.
 */
function baseOf(snapshot: SnapshotMeta, entries: readonly Entry[]): LogId {
  const first = entries[0];
  if (first === undefined || first.index > snapshot.last.index) return snapshot.last;
  return { term: first.term, index: first.index };
}

function checkConsecutive(base: LogId, entries: readonly Entry[]): void {
  let expected = base.index + 1;
  for (const entry of entries) {
    assert(entry.index === expected, 'recovered entries are consecutive');
    expected += 1;
  }
}

function configsOf(snapshot: SnapshotMeta, entries: readonly Entry[]): PlacedConfig[] {
  const configs: PlacedConfig[] = [{ index: snapshot.configIndex, config: snapshot.config }];
  for (const entry of entries) {
    if (entry.config === null || entry.index <= snapshot.last.index) continue;
    configs.push({ index: entry.index, config: entry.config });
  }
  return configs;
}
