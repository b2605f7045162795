// The options and results of the revision checker.

import type { Verdict } from '../history.ts';
import type { KeyValue, RevisionEvents } from '../kv-history.ts';

export interface RevisionOptions {
  /** The store before the history. Default: empty, at revision 1. */
  readonly initial?: { readonly revision: number; readonly kvs: readonly KeyValue[] } | undefined;
  /**
   * The events of a watch on all keys, as evidence for writes of unknown outcome. The watch may start late, end early
   * and have gaps. Check the watch itself with `checkWatch`.
   */
  readonly events?: readonly RevisionEvents[] | undefined;
  /** The budget of replayed operations. Ambiguous unknown writes cause operations to be replayed repeatedly. */
  readonly stepsMax?: number | undefined;
  /** For tests: the number of wrong choices after which the checker starts memoization and lookahead. */
  readonly failuresFree?: number | undefined;
  /** Also return the events of each revision, as a watch on all keys should have delivered them. */
  readonly collectEvents?: boolean | undefined;
}

export type ViolationKind =
  /** Two writes claim one revision, or a write claims one that existed before. */
  | 'revisionReused'
  /** A revision exists that no recorded write can have made. */
  | 'revisionFromNowhere'
  /** One write of unknown outcome would have to have made two revisions. */
  | 'appliedTwice'
  /** Real time orders two operations one way, their revisions the other. */
  | 'realTime'
  /** An answer differs from the state at the revision it names. */
  | 'wrongAnswer';

export interface RevisionViolation {
  readonly kind: ViolationKind;
  readonly revision: number;
  readonly message: string;
  /** Indexes into the history of the operations that contradict each other, one to three. */
  readonly operations: number[];
}

export interface RevisionResult {
  readonly verdict: Verdict;
  readonly violation?: RevisionViolation | undefined;
  readonly steps: number;
  /** Which write of unknown outcome made which revision, in the order found; legal only. */
  readonly unknownWrites: { readonly revision: number; readonly operation: number }[];
  /** The events of each revision; present if `collectEvents` is set and the verdict is legal. */
  readonly events?: RevisionEvents[] | undefined;
}

/** A contradiction, and the levels whose choices among writes of unknown outcome are involved in it. */
export interface Failure {
  readonly violation: RevisionViolation;
  readonly conflict: Set<number>;
}

/** A contradiction that no other choice would resolve. */
export function definite(
  kind: ViolationKind,
  revision: number,
  message: string,
  operations: number[],
): Failure {
  return { violation: { kind, revision, message, operations }, conflict: new Set() };
}
