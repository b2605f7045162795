// Converts the API's messages to those of the checkers. All simulated keys and values are ASCII.

import { textOfUtf8 as text } from '../../../../../core/base/utf8.ts';
import { type Event, EventType, type KeyValue } from '../../../../../etcd/api/common.ts';
import type {
  Compare,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from '../../../../../etcd/api/kv.ts';
import type * as check from '../../../../check/kv-history.ts';
import type { KvState } from '../../../../check/kv-model.ts';

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

export interface TextRange {
  readonly key: string;
  readonly rangeEnd: string;
}

const RELATIONS = ['=', '>', '<', '!='] as const;
const TARGETS = ['version', 'create', 'mod', 'value', 'lease'] as const;

export function rangeOf({ key, rangeEnd }: KeyRange): TextRange {
  return { key: text(key), rangeEnd: rangeEnd === undefined ? '' : text(rangeEnd) };
}

/** Converts a KeyValue for the checker. A lease id loses its low bits, and is still unique within a run. */
export function kvOf({
  key,
  value,
  lease,
  createRevision,
  modRevision,
  version,
}: KeyValue): check.KeyValue {
  return {
    key: text(key),
    value: text(value),
    createRevision,
    modRevision,
    version,
    lease: Number(lease),
  };
}

export function eventOf({ type, kv, prevKv }: Event): check.KvEvent {
  return {
    kind: type === EventType.PUT ? 'put' : 'delete',
    ...kvOf(kv!),
    prevKv: prevKv && kvOf(prevKv),
  };
}

export function find({ kvs }: KvState, key: Uint8Array): check.KeyValue | undefined {
  const name = text(key);
  return kvs.find(kv => kv.key === name);
}

/** Converts an operation for the checker. `state` supplies the value or lease that a put keeps. */
export function requestOf(op: RequestOp, state: KvState): check.KvRequest {
  switch (op?.kind) {
    case 'range':
      return { kind: 'range', ...op.range, ...rangeOf(op.range) };
    case 'deleteRange':
      return { kind: 'delete', ...rangeOf(op.deleteRange) };
    case 'put': {
      const { key, value, lease, ignoreValue, ignoreLease } = op.put;
      return {
        kind: 'put',
        key: text(key),
        value: ignoreValue ? (find(state, key)?.value ?? '') : text(value),
        lease: ignoreLease ? find(state, key)?.lease : Number(lease),
      };
    }
    case 'txn': {
      const { compare, success, failure } = op.txn;
      const all = (ops: RequestOp[]): check.KvRequest[] => ops.map(one => requestOf(one, state));
      return {
        kind: 'txn',
        compare: compare.map(compareOf),
        success: all(success),
        failure: all(failure),
      };
    }
    default:
      throw new Error('an operation of no known kind was accepted');
  }
}

function compareOf(compare: Compare): check.Compare {
  const { kind: _, ...union } = compare.targetUnion ?? { kind: null };
  const [value = 0]: unknown[] = Object.values(union);
  const operand = value instanceof Uint8Array ? text(value) : Number(value);
  return {
    ...rangeOf(compare),
    target: TARGETS[compare.target]!,
    relation: RELATIONS[compare.result]!,
    operand,
  };
}

/**
 * Converts a response for the checker. Null if the response does not fit the request, as when it has previous values that
 * were not asked for.
 */
export function responseOf(op: RequestOp | undefined, seen: ResponseOp): check.KvResponse | null {
  if (seen?.kind === 'range')
    return { kind: 'range', ...seen.range, kvs: seen.range.kvs.map(kvOf) };
  if (seen?.kind === 'put' && op?.kind === 'put') {
    const { prevKv } = seen.put;
    if (op.put.prevKv) return { kind: 'put', prevKv: prevKv && kvOf(prevKv) };
    return prevKv === null ? { kind: 'put' } : null;
  }
  if (seen?.kind === 'deleteRange' && op?.kind === 'deleteRange') {
    const { deleted, prevKvs } = seen.deleteRange;
    if (op.deleteRange.prevKv) return { kind: 'delete', deleted, prevKvs: prevKvs.map(kvOf) };
    return prevKvs.length === 0 ? { kind: 'delete', deleted } : null;
  }
  return seen?.kind === 'txn' && op?.kind === 'txn' ? txnResponseOf(op.txn, seen.txn) : null;
}

function txnResponseOf(
  { success, failure }: TxnRequest,
  seen: TxnResponse,
): check.KvResponse | null {
  const { succeeded } = seen;
  const responses = seen.responses.map((one, i) =>
    responseOf((succeeded ? success : failure)[i], one),
  );
  return responses.every(one => one !== null) ? { kind: 'txn', succeeded, responses } : null;
}
