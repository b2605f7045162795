// Checks the linearizability of a whole store whose responses carry revisions, in O(n log n).
//
// The revisions propose an order: writes by their revisions, with the reads between them. The history is linearizable
// if real time allows that order, every revision was created by exactly one write, and every response matches the
// replayed store. All three are checked, so a legal verdict is sound whatever the server claims. A violation names the
// one to three operations that contradict each other.
//
// A write of unknown outcome may have created a revision that no acknowledged write claims. If its values were
// observed, they identify it. Otherwise the checker tries every candidate, and after a contradiction backjumps to the
// latest choice involved. The verdict is illegal only when no candidate is left, and undecided if the budget runs out
// first.

import { assertHistory } from '../history.ts';
import {
  describeOutput,
  type KvOperation,
  type KvRequest,
  type RevisionEvents,
} from '../kv-history.ts';
import { allows, Facts } from './facts.ts';
import { makePlan, type Plan, Role } from './plan.ts';
import { DeadEnds, indistinguishable } from './pruning.ts';
import { type KeySpan, type Mismatch, RevisionStore } from './store.ts';
import {
  definite,
  type Failure,
  type RevisionOptions,
  type RevisionResult,
  type RevisionViolation,
} from './types.ts';
import { type Cursor, type Level, orderedCandidates, touchedSpans } from './unknown.ts';

const JOURNAL_MAX = 100_000;
const LEVELS_KEPT_MIN = 16;
/**
 * The failures, in total and per operation, up to which plain backtracking is cheaper than memoization and lookahead.
 */
const FAILURES_BEFORE_MEMO = 100;
const FAILURES_PER_OPERATION = 0.002;
/** The candidate that represents the acknowledged revoke at which a level was opened. */
const REVOKE = -1;

/**
 * Checks a key-value history by replaying it in the order of its revisions. Throws HistoryError if the history is malformed
 * or asks for what cannot be replayed.
 */
export function checkRevisions(
  history: readonly KvOperation[],
  options: RevisionOptions = {},
): RevisionResult {
  assertHistory(history);
  return new RevisionReplay(history, options).run();
}

class RevisionReplay {
  readonly #history: readonly KvOperation[];
  readonly #plan: Plan;
  readonly #store: RevisionStore;
  readonly #stepsMax: number;
  readonly #failuresFree: number;
  readonly #collect: boolean;
  #steps = 0;
  #cursor: Cursor;
  readonly #levels: Level[] = [];
  /** The level that used a write of unknown outcome, -1 if none does. */
  readonly #usedBy: Int32Array;
  /** Equal for writes of unknown outcome that nothing in the history can tell apart. */
  readonly #kinds: Int32Array;
  #deadEnds: DeadEnds | null = null;
  #facts: Facts | null = null;
  readonly #watched: readonly RevisionEvents[];
  #failures = 0;
  /** Maps an operation to its position in the plan's list of unknown writes. */
  readonly #unknownOf = new Map<number, number>();
  /** Levels below this can't be backtracked to, so a failure that involves them proves nothing. */
  #forgotten = 0;
  #gaveUp = false;
  #deepest: RevisionViolation | undefined;
  #deepestItem = -1;
  #events: RevisionEvents[] = [];

  constructor(history: readonly KvOperation[], options: RevisionOptions) {
    this.#history = history;
    this.#watched = options.events ?? [];
    this.#plan = makePlan(history, options);
    this.#collect = options.collectEvents ?? false;
    const initial = options.initial ?? { revision: 1, kvs: [] };
    this.#store = new RevisionStore(this.#plan.keys, initial.kvs, this.#collect);
    this.#stepsMax = options.stepsMax ?? 20_000_000 + 4 * history.length;
    this.#failuresFree =
      options.failuresFree ?? FAILURES_BEFORE_MEMO + FAILURES_PER_OPERATION * history.length;
    this.#usedBy = new Int32Array(this.#plan.unknown.length).fill(-1);
    this.#kinds = indistinguishable(history, this.#plan);
    for (let u = 0; u < this.#plan.unknown.length; u++) {
      this.#unknownOf.set(this.#plan.unknown[u]!, u);
    }
    this.#cursor = {
      item: 0,
      revision: initial.revision,
      writeTime: -Infinity,
      writeTimeBy: -1,
      time: -Infinity,
      timeBy: -1,
      lastWriter: -1,
    };
  }

  run(): RevisionResult {
    if (this.#plan.violation !== undefined) return this.#result('illegal', this.#plan.violation);
    const items = this.#plan.itemOps.length;
    while (this.#cursor.item < items) {
      if (this.#steps > this.#stepsMax) return this.#result('undecided', undefined);
      const failure = this.#advance();
      if (failure === undefined) continue;
      if (this.#cursor.item > this.#deepestItem) {
        this.#deepestItem = this.#cursor.item;
        this.#deepest = failure.violation;
      }
      // No earlier choice is involved, so the violation is definite.
      if (failure.conflict.size === 0) return this.#result('illegal', failure.violation);
      if (!this.#backjump(failure.conflict)) {
        return this.#result(this.#gaveUp ? 'undecided' : 'illegal', this.#deepest);
      }
    }
    return this.#result('legal', undefined);
  }

  #advance(): Failure | undefined {
    this.#steps += 1;
    const { item, revision } = this.#cursor;
    const role = this.#plan.itemRoles[item]!;
    const at = this.#plan.itemRevisions[item]!;
    if (role === Role.revoke && at === revision + 1) this.#moveWriterFirst(item);
    const op = this.#plan.itemOps[item]!;
    const isWrite = role === Role.revoke ? this.#revokes(op) : role === Role.write;
    if (at > (isWrite ? revision + 1 : revision)) return this.#fillHole(revision + 1);
    // That a revoke deleted keys here does not prove that it made this revision: an unknown write
    // may have made it, and taken the keys from the lease.
    if (isWrite && role === Role.revoke && at > revision && this.#plan.unknown.length > 0) {
      return this.#fillHole(at, op);
    }
    const failure = isWrite ? this.#write(op, at) : this.#read(op, at, role);
    if (failure === undefined) this.#cursor.item += 1;
    return failure;
  }

  /**
   * Moves the most likely writer to the front of several revokes with the same revision. Only a revoke that deletes
   * keys can have created it, and among revokes of one lease, the earliest call fits wherever a later one does.
   */
  #moveWriterFirst(first: number): void {
    const { itemOps: ops, itemRoles: roles, itemRevisions: revisions } = this.#plan;
    const rank = (op: number) => (this.#revokes(op) ? this.#history[op]!.callTime : Infinity);
    for (let i = first + 1; roles[i] === Role.revoke && revisions[i] === revisions[first]; i++) {
      if (rank(ops[i]!) < rank(ops[first]!)) [ops[first], ops[i]] = [ops[i]!, ops[first]!];
    }
  }

  #revokes(op: number): boolean {
    const { input } = this.#history[op]!;
    return input.kind === 'revoke' && this.#store.hasLease(input.lease);
  }

  #write(op: number, revision: number): Failure | undefined {
    const cursor = this.#cursor;
    if (revision <= cursor.revision) return this.#reusedRevisionFailure(op, revision);
    const { callTime, returnTime, input, output } = this.#history[op]!;
    if (callTime > cursor.time) {
      cursor.time = callTime;
      cursor.timeBy = op;
    }
    if (cursor.time > returnTime) return this.#realTimeFailure(op, revision, cursor.timeBy);
    this.#store.execute(input, output!.response, revision, op);
    if (this.#store.mismatch !== undefined)
      return this.#wrongAnswerFailure(op, revision, this.#store.mismatch);
    this.#advanceRevision(revision, op);
    return undefined;
  }

  #advanceRevision(revision: number, op: number): void {
    const cursor = this.#cursor;
    cursor.revision = revision;
    cursor.writeTime = cursor.time;
    cursor.writeTimeBy = cursor.timeBy;
    cursor.lastWriter = op;
    if (this.#collect) this.#events.push({ revision, events: this.#store.events });
  }

  #read(op: number, revision: number, role: number): Failure | undefined {
    const cursor = this.#cursor;
    const { callTime, returnTime, input, output } = this.#history[op]!;
    if (cursor.writeTime > returnTime)
      return this.#realTimeFailure(op, revision, cursor.writeTimeBy);
    const ordered = role !== Role.oldRead && role !== Role.staleRead;
    if (ordered && callTime > cursor.time) {
      cursor.time = callTime;
      cursor.timeBy = op;
    }
    if (role === Role.timeOnly) return undefined;
    this.#store.execute(input, output!.response, revision, op);
    if (this.#store.mismatch === undefined) return undefined;
    return this.#wrongAnswerFailure(op, revision, this.#store.mismatch);
  }

  #fillHole(revision: number, revoke = -1): Failure | undefined {
    this.#forget();
    const conflict = new Set<number>();
    const searchState = this.#searchStateKey(revision);
    if (this.#deadEnds?.has(searchState) === true) {
      this.#conflictWithAllLevels(conflict);
      return this.#noWriterFailure(revision, { candidates: [], conflict });
    }
    const { possible, inputs } = this.#possibleWriters(revision, conflict);
    if (revoke >= 0) inputs.push(this.#history[revoke]!.input);
    const touches = touchedSpans(inputs, this.#store);
    const candidates = orderedCandidates(
      [...possible.values()],
      u => this.#history[this.#plan.unknown[u]!]!.input,
    );
    if (revoke >= 0) candidates.unshift(REVOKE);
    // Whether a pending revoke could be the writer depends on which keys had its lease.
    else if (this.#plan.itemRoles[this.#cursor.item] === Role.revoke)
      this.#conflictWithAllLevels(conflict);
    this.#levels.push({
      revision,
      candidates,
      next: 0,
      chosen: -1,
      cursor: { ...this.#cursor },
      mark: this.#store.mark,
      touches,
      conflict,
      searchState,
    });
    this.#store.journaling = true;
    if (this.#tryNext()) return undefined;
    const level = this.#levels.pop()!;
    this.#updateJournaling();
    this.#deadEnds?.add(searchState);
    return this.#noWriterFailure(revision, level);
  }

  /** The unknown writes that may have created the revision, one per class. Adds the blocking choices to `conflict`. */
  #possibleWriters(revision: number, conflict: Set<number>) {
    const { unknown, reserved, writersOfHole } = this.#plan;
    const bound = this.#plan.earliestReturn[this.#cursor.item]!;
    const possible = new Map<number, number>();
    const used: number[] = [];
    const inputs: KvRequest[] = [];
    const eligible = writersOfHole.get(revision) ?? unknown.keys();
    for (const u of eligible) {
      this.#steps += 1;
      const call = this.#history[unknown[u]!]!.callTime;
      if (call > bound) continue;
      if ((reserved.get(u) ?? revision) !== revision) continue;
      if (this.#facts?.forbids(this.#history[unknown[u]!]!.input, revision) === true) continue;
      inputs.push(this.#history[unknown[u]!]!.input);
      if (this.#usedBy[u] !== -1) used.push(u);
      // Within a class, the earliest call fits wherever a later one does.
      else if (!possible.has(this.#kinds[u]!)) possible.set(this.#kinds[u]!, u);
    }
    // A write used by an earlier choice is a conflict: changing that choice would make the write available here.
    for (const u of used) if (!this.#hasEquivalent(u, possible)) conflict.add(this.#usedBy[u]!);
    return { possible, inputs };
  }

  #searchStateKey(revision: number): string | null {
    if (this.#deadEnds === null) return null;
    const { item, time, writeTime } = this.#cursor;
    const usedBy = this.#usedBy;
    return this.#deadEnds.nameOf({ item, revision, time, writeTime, usedBy });
  }

  /** Whether an equivalent write that was called early enough is still available. */
  #hasEquivalent(u: number, possible: ReadonlyMap<number, number>): boolean {
    const other = possible.get(this.#kinds[u]!);
    if (other === undefined) return false;
    return this.#history[this.#plan.unknown[other]!]!.callTime <= this.#cursor.time;
  }

  /** Tries the top level's remaining candidates until one can create its revision. */
  #tryNext(): boolean {
    const index = this.#levels.length - 1;
    const level = this.#levels[index]!;
    while (level.next < level.candidates.length) {
      this.#steps += 1;
      const u = level.candidates[level.next++]!;
      if (u === REVOKE) {
        if (this.#tryRevoke(level)) return true;
        continue;
      }
      const op = this.#plan.unknown[u]!;
      const { input, callTime } = this.#history[op]!;
      // Nothing is uncertain about this revision itself while it is being made.
      const changed = this.#store.execute(input, undefined, level.revision, op);
      if (!changed || !this.#agrees(level.revision)) {
        const spans = touchedSpans([input], this.#store);
        const broken = changed ? this.#brokenFact(level.revision) : undefined;
        if (broken !== undefined) spans.push(this.#store.span(broken, undefined));
        this.#store.undo(level.mark);
        for (const earlier of this.#levelsAffecting(spans, false)) {
          if (earlier !== index) level.conflict.add(earlier);
        }
        continue;
      }
      level.chosen = u;
      this.#usedBy[u] = index;
      if (callTime > this.#cursor.time) {
        this.#cursor.time = callTime;
        this.#cursor.timeBy = op;
      }
      this.#advanceRevision(level.revision, op);
      this.#store.uncertainSince = level.revision;
      return true;
    }
    return false;
  }

  #tryRevoke(level: Level): boolean {
    const failure = this.#write(this.#plan.itemOps[this.#cursor.item]!, level.revision);
    if (failure === undefined) {
      this.#cursor.item += 1;
      this.#store.uncertainSince = level.revision;
      return true;
    }
    this.#store.undo(level.mark);
    this.#cursor = { ...level.cursor };
    for (const earlier of failure.conflict) level.conflict.add(earlier);
    level.conflict.delete(this.#levels.length - 1);
    return false;
  }

  #conflictWithAllLevels(conflict: Set<number>): void {
    for (let index = 0; index < this.#levels.length; index++) conflict.add(index);
  }

  /** Whether the revision that was just created matches all observations of it. */
  #agrees(revision: number): boolean {
    for (const { key, value } of this.#plan.evidence.get(revision) ?? []) {
      const kv = this.#store.get(this.#store.keyId(key));
      if (value === null ? kv !== null : kv?.modRevision !== revision) return false;
      if (typeof value === 'string' && kv!.value !== value) return false;
    }
    return this.#brokenFact(revision) === undefined;
  }

  /** A key whose current state contradicts a later response, if there is one. */
  #brokenFact(revision: number): string | undefined {
    const facts = this.#facts?.at(revision) ?? [];
    const kv = (key: string) => this.#store.get(this.#store.keyId(key));
    return facts.find(fact => !allows(fact, kv(fact.key), revision))?.key;
  }

  /** Backjumps to the latest level that is involved in the failure and has another candidate. */
  #backjump(conflict: Set<number>): boolean {
    this.#failures += 1;
    if (this.#deadEnds === null && this.#failures > this.#failuresFree) {
      this.#deadEnds = new DeadEnds(this.#history, this.#plan, this.#store, this.#kinds);
      this.#facts = new Facts(this.#history, this.#plan, this.#watched);
    }
    while (conflict.size > 0) {
      const target = Math.max(...conflict);
      if (target < this.#forgotten) {
        this.#gaveUp = true;
        return false;
      }
      while (this.#levels.length - 1 > target) this.#release(this.#levels.pop()!);
      const level = this.#levels[target]!;
      this.#release(level);
      conflict.delete(target);
      for (const earlier of conflict) level.conflict.add(earlier);
      this.#restore(level);
      if (this.#tryNext()) return true;
      conflict = level.conflict;
      this.#levels.pop();
      this.#updateJournaling();
      this.#deadEnds?.add(level.searchState);
    }
    return false;
  }

  #release(level: Level): void {
    if (level.chosen >= 0) this.#usedBy[level.chosen] = -1;
    level.chosen = -1;
  }

  #restore(level: Level): void {
    this.#store.undo(level.mark);
    this.#cursor = { ...level.cursor };
    while ((this.#events.at(-1)?.revision ?? -1) > this.#cursor.revision) this.#events.pop();
  }

  /** Updates the store's journaling after a level was popped. */
  #updateJournaling(): void {
    const last = this.#levels.at(-1);
    this.#store.uncertainSince = last?.revision ?? Number.POSITIVE_INFINITY;
    this.#store.journaling = last !== undefined;
  }

  // Bounds the memory of long replays by forgetting old choices, which are rarely involved in new failures.
  #forget(): void {
    const kept = this.#levels.length - this.#forgotten;
    if (this.#store.journalLength <= JOURNAL_MAX || kept <= LEVELS_KEPT_MIN) return;
    this.#forgotten += kept >> 1;
    this.#store.forgetBefore(this.#levels[this.#forgotten]!.mark);
  }

  /** The levels whose choices may have affected these keys. */
  #levelsAffecting(spans: readonly KeySpan[], onlySinceWrite: boolean): Set<number> {
    const levels = new Set<number>();
    const single = spans.length === 1 && spans[0]!.to - spans[0]!.from === 1;
    const since = single ? this.#store.certainUntil(spans[0]!.from, onlySinceWrite) : -1;
    for (let index = this.#levels.length - 1; index >= 0; index--) {
      const level = this.#levels[index]!;
      if (level.revision <= since) break;
      const meets = level.touches.some(t => spans.some(s => t.from < s.to && s.from < t.to));
      if (meets) levels.add(index);
    }
    return levels;
  }

  #reusedRevisionFailure(op: number, revision: number): Failure {
    const other = revision === this.#cursor.revision ? this.#cursor.lastWriter : -1;
    const operations = other < 0 ? [op] : [other, op];
    const message =
      other < 0
        ? `a write claims revision ${revision}, which existed before it`
        : `two writes claim revision ${revision}`;
    const failure = definite('revisionReused', revision, message, operations);
    // Whether a revoke wrote at all depends on which keys had its lease.
    if (this.#history[op]!.input.kind !== 'revoke') return failure;
    this.#conflictWithAllLevels(failure.conflict);
    return failure;
  }

  #realTimeFailure(op: number, revision: number, by: number): Failure {
    const message =
      `by its revision, the later operation took effect at or before revision ${revision}, ` +
      'but it was called after the other had returned';
    const failure = definite('realTime', revision, message, [op, by]);
    const level = this.#usedBy[this.#unknownOf.get(by) ?? -1] ?? -1;
    if (level >= 0) failure.conflict.add(level);
    // A revoke's position in the order is also a choice.
    const isChoice = [op, by].some(i => this.#history[i]!.input.kind === 'revoke');
    if (isChoice) this.#conflictWithAllLevels(failure.conflict);
    return failure;
  }

  #wrongAnswerFailure(op: number, revision: number, mismatch: Mismatch): Failure {
    const { writer } = mismatch;
    const operations = writer < 0 || writer === op ? [op] : [writer, op];
    const said = describeOutput(this.#history[op]!.output!);
    const message = `at revision ${revision}, ${mismatch.message} (the whole answer: ${said})`;
    return {
      violation: { kind: 'wrongAnswer', revision, message, operations },
      conflict: this.#levelsAffecting(mismatch.spans, mismatch.onlySinceWrite),
    };
  }

  #noWriterFailure(revision: number, level: Pick<Level, 'candidates' | 'conflict'>): Failure {
    const item = this.#cursor.item;
    const seenBy = this.#plan.itemOps[item]!;
    const operations = this.#cursor.lastWriter < 0 ? [seenBy] : [this.#cursor.lastWriter, seenBy];
    const tried = level.candidates.length;
    const message =
      `revision ${revision} was made, but by no recorded write: none answered with it, and ` +
      (tried === 0
        ? 'no write of unknown outcome was called in time'
        : `none of ${tried} writes of unknown outcome could have made it`);
    return {
      violation: { kind: 'revisionFromNowhere', revision, message, operations },
      conflict: level.conflict,
    };
  }

  #result(
    verdict: RevisionResult['verdict'],
    violation: RevisionViolation | undefined,
  ): RevisionResult {
    const legal = verdict === 'legal';
    const chosen = legal ? this.#levels.filter(level => level.chosen >= 0) : [];
    const unknownWrites = chosen.map(level => ({
      revision: level.revision,
      operation: this.#plan.unknown[level.chosen]!,
    }));
    return {
      verdict,
      steps: this.#steps,
      unknownWrites,
      ...(verdict === 'illegal' && violation !== undefined ? { violation } : {}),
      ...(legal && this.#collect ? { events: this.#events } : {}),
    };
  }
}
