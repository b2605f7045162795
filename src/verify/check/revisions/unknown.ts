// The backtracking state for writes of unknown outcome: which keys they affect, and in which order to try them.

import type { KvRequest } from '../kv-history.ts';
import type { KeySpan, RevisionStore } from './store.ts';

/** The position of the replay. It is restored on backtracking. */
export interface Cursor {
  item: number;
  /** The last revision created. */
  revision: number;
  /** The earliest time the last write can have taken effect, and the operation that forces it. */
  writeTime: number;
  writeTimeBy: number;
  /** The same for the next write, which must follow the reads of this revision. */
  time: number;
  timeBy: number;
  lastWriter: number;
}

/** One level of the search: a revision whose writer is chosen among the writes of unknown outcome. */
export interface Level {
  readonly revision: number;
  readonly candidates: readonly number[];
  next: number;
  chosen: number;
  readonly cursor: Cursor;
  readonly mark: number;
  readonly touches: readonly KeySpan[];
  /** The earlier levels that are involved in this level's failures. */
  readonly conflict: Set<number>;
  /** The memo key of the search state in which this level was opened; null until dead ends are remembered. */
  readonly searchState: string | null;
}

/**
 * Every key whose state the requests may change or depend on: a superset is safe, it only makes
 * the checker go back to more choices than needed.
 */
export function touchedSpans(requests: readonly KvRequest[], store: RevisionStore): KeySpan[] {
  const spans = new Map<string, KeySpan>();
  const add = (span: KeySpan) => {
    if (span.from < span.to) spans.set(`${span.from}-${span.to}`, span);
  };
  const visit = (request: KvRequest): void => {
    switch (request.kind) {
      case 'put':
        return add(store.span(request.key, undefined));
      case 'delete':
      case 'range':
        return add(store.span(request.key, request.rangeEnd));
      case 'revoke':
        return add({ from: 0, to: store.keys.length });
      case 'txn':
        for (const c of request.compare) add(store.span(c.key, c.rangeEnd));
        for (const inner of request.success) visit(inner);
        for (const inner of request.failure) visit(inner);
    }
  };
  for (const request of requests) visit(request);
  return [...spans.values()];
}

/**
 * Orders the candidates round robin by kind. Writes to the same keys mostly fail in the same way, so the solution is
 * usually the first of some kind. Within a kind, the earliest call fits wherever a later one does.
 */
export function orderedCandidates(
  candidates: readonly number[],
  inputOf: (candidate: number) => KvRequest,
): number[] {
  const kinds = new Map<string, number[]>();
  for (const candidate of candidates) {
    const kind = kindOf(inputOf(candidate));
    const alike = kinds.get(kind);
    if (alike === undefined) kinds.set(kind, [candidate]);
    else alike.push(candidate);
  }
  const ordered: number[] = [];
  for (let round = 0; ordered.length < candidates.length; round++) {
    for (const alike of kinds.values()) {
      if (round < alike.length) ordered.push(alike[round]!);
    }
  }
  return ordered;
}

function kindOf(request: KvRequest): string {
  switch (request.kind) {
    case 'put':
      return `p${request.key}`;
    case 'delete':
      return `d${request.key}\0${request.rangeEnd ?? ''}`;
    case 'revoke':
      return 'r';
    case 'range':
      return '';
    case 'txn':
      return `t${request.success.map(kindOf).join('\0')}\0\0${request.failure.map(kindOf).join('\0')}`;
  }
}
