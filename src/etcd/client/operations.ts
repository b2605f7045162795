// Helpers that build requests: keys as strings or bytes, key ranges, and the conditions and operations of transactions.

import { isUint8Array } from 'node:util/types';
import type { KeyValue } from '../api/common.ts';
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type CompareTargetUnion,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnResponse,
} from '../api/kv.ts';
import { emptyDeleteRangeRequest, emptyPutRequest, emptyRangeRequest } from '../api/kv-codec.ts';

/** A key or value. Strings are encoded as UTF-8. */
export type Bytes = string | Uint8Array;

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const utf8 = new TextEncoder();
const fromUtf8 = new TextDecoder('utf-8', { ignoreBOM: true });
const NO_BYTES = new Uint8Array(0);
/** The range end that means "no upper bound". */
const openEnd = () => Uint8Array.of(0);

/**
 * Converts a key or value to bytes. Bytes are copied, because a request may be sent or retried after the caller has
 * reused them. Throws a TypeError for other types, which plain JavaScript can pass: treated as bytes, a number would
 * store nothing, and a range of two numbers would cover the whole store.
 */
export function bytesOf(value: Bytes, what = 'a key or value'): Uint8Array {
  if (typeof value === 'string') return utf8.encode(value);
  // Not instanceof: under Jest a Buffer belongs to another realm.
  if (isUint8Array(value)) return new Uint8Array(value);
  throw new TypeError(`${what} must be a string or a Uint8Array, not ${nameOf(value)}`);
}

/** The text of a key or value in UTF-8. */
export function textOf(bytes: Uint8Array): string {
  return fromUtf8.decode(bytes);
}

/** All keys that start with `prefix`; with an empty one, all keys. */
export function prefixRange(prefix: Bytes): KeyRange {
  const key = bytesOf(prefix);
  // The first key after the prefix: increment the last byte that is below 0xff, and drop the rest.
  let length = key.length;
  while (length > 0 && key[length - 1] === 0xff) length--;
  // The smallest possible key is a single zero byte, because an empty key is not allowed.
  if (length === 0) return { key: key.length === 0 ? Uint8Array.of(0) : key, rangeEnd: openEnd() };
  const rangeEnd = key.slice(0, length);
  rangeEnd[length - 1]! += 1;
  return { key, rangeEnd };
}

/** The keys from `start` (inclusive) to `end` (exclusive). Without `end`, the range has no upper bound. */
export function keyRange(start: Bytes, end?: Bytes): KeyRange {
  return { key: bytesOf(start), rangeEnd: end === undefined ? openEnd() : bytesOf(end) };
}

export type RangeOptions = Partial<Omit<RangeRequest, 'key' | 'rangeEnd'>>;
export type PutOptions = Partial<Omit<PutRequest, 'key' | 'value'>>;
export type DeleteOptions = Partial<Omit<DeleteRangeRequest, 'key' | 'rangeEnd'>>;
/** One key, or a range of them. */
export type Keys = Bytes | { readonly key: Bytes; readonly rangeEnd: Bytes };

export function rangeOf(keys: Keys): KeyRange {
  if (typeof keys === 'object' && keys !== null && 'key' in keys) {
    const { key, rangeEnd } = keys;
    return { key: bytesOf(key, 'key'), rangeEnd: bytesOf(rangeEnd, 'rangeEnd') };
  }
  return { key: bytesOf(keys, 'a key'), rangeEnd: NO_BYTES };
}

export function rangeRequest(keys: Keys, options: RangeOptions = {}): RangeRequest {
  return { ...filled(emptyRangeRequest(), options), ...rangeOf(keys) };
}

export function putRequest(key: Bytes, value: Bytes, options: PutOptions = {}): PutRequest {
  const pair = { key: bytesOf(key, 'the key'), value: bytesOf(value, 'the value') };
  return { ...filled(emptyPutRequest(), options), ...pair };
}

export function deleteRequest(keys: Keys, options: DeleteOptions = {}): DeleteRangeRequest {
  return { ...filled(emptyDeleteRangeRequest(), options), ...rangeOf(keys) };
}

/** Merges options into the defaults. Throws a TypeError for an unknown name or a wrong type. */
export function filled<T extends object>(defaults: T, options: Partial<T>): T {
  const request = { ...defaults } as Record<string, unknown>;
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (!Object.hasOwn(defaults, name)) {
      const known = Object.keys(defaults).join(', ');
      throw new TypeError(`there is no option ${name}; the valid options are ${known}`);
    }
    const wanted = kindOf(request[name]);
    if (kindOf(value) !== wanted) {
      throw new TypeError(`${name} must be a ${wanted}, not ${nameOf(value)}`);
    }
    request[name] = value;
  }
  return request as T;
}

function kindOf(value: unknown): string {
  return Array.isArray(value) ? 'list' : typeof value;
}

function nameOf(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  return typeof value === 'object' ? (value.constructor?.name ?? 'an object') : typeof value;
}

/** Operations of a transaction. */
export const op = {
  get: (keys: Keys, options?: RangeOptions): RequestOp => ({
    kind: 'range',
    range: rangeRequest(keys, options),
  }),
  put: (key: Bytes, value: Bytes, options?: PutOptions): RequestOp => ({
    kind: 'put',
    put: putRequest(key, value, options),
  }),
  delete: (keys: Keys, options?: DeleteOptions): RequestOp => ({
    kind: 'deleteRange',
    deleteRange: deleteRequest(keys, options),
  }),
};

/** The first key-value pair returned by the read at position `at` of a transaction, or null. */
export function kvAt(responses: TxnResponse['responses'], at: number): KeyValue | null {
  const response = responses[at];
  return response?.kind === 'range' ? (response.range.kvs[0] ?? null) : null;
}

export type Relation = '=' | '!=' | '>' | '<';

const RESULTS = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '>': CompareResult.GREATER,
  '<': CompareResult.LESS,
} as const;

/** The conditions of a transaction. For a range, every key must meet the condition. */
export const when = {
  version: (keys: Keys, relation: Relation, version: number): Compare =>
    comparison(keys, relation, CompareTarget.VERSION, { kind: 'version', version }),
  /** A missing key has the create revision 0. */
  createRevision: (keys: Keys, relation: Relation, createRevision: number): Compare =>
    comparison(keys, relation, CompareTarget.CREATE, { kind: 'createRevision', createRevision }),
  modRevision: (keys: Keys, relation: Relation, modRevision: number): Compare =>
    comparison(keys, relation, CompareTarget.MOD, { kind: 'modRevision', modRevision }),
  /** Never true of a missing key, not even '!='. */
  value: (keys: Keys, relation: Relation, value: Bytes): Compare =>
    comparison(keys, relation, CompareTarget.VALUE, { kind: 'value', value: bytesOf(value) }),
  lease: (keys: Keys, relation: Relation, lease: bigint): Compare =>
    comparison(keys, relation, CompareTarget.LEASE, { kind: 'lease', lease }),
  /** The lock is still held under this token, which fences off former holders. */
  held: ({ key, token }: { readonly key: string; readonly token: number }): Compare =>
    when.createRevision(key, '=', token),
};

function comparison(
  keys: Keys,
  relation: Relation,
  target: CompareTarget,
  targetUnion: CompareTargetUnion,
): Compare {
  if (!Object.hasOwn(RESULTS, relation)) {
    throw new TypeError(
      `a relation must be one of ${Object.keys(RESULTS).join(' ')}, not ${relation}`,
    );
  }
  return { ...rangeOf(keys), result: RESULTS[relation], target, targetUnion };
}
