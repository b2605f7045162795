// Requests to the KV service, drawn at random: mostly sensible, now and then not.

import type {
  Compare,
  CompareTargetUnion,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/etcd/api/kv.ts';
import type { Prng } from '../../../src/verify/sim/time/prng.ts';
import type { World } from './steps.ts';

/** Of those that exist now and then; a fifth never does. */
export const LEASES = [1n, 2n, 3n, -4n];
const NO_LEASE = 99n;
const KEYS = ['a', 'b', 'c', 'd', 'aa', 'ab', 'a\0', 'b/1', 'b/2', '\xff', '\xff\xff', '\0'];
const VALUES = ['', '0', '1', '2', 'x'.repeat(40), '\0\xff'];
const OPS_MAX = 4;

export const latin = (text: string) => new Uint8Array(Buffer.from(text, 'latin1'));

/** Few enough keys for etcd to leave equal ones in their order. */
const SORTED_RANGE = { key: latin('a'), rangeEnd: latin('c') };

export const randomKey = (prng: Prng) => latin(prng.chance(0.02) ? '' : prng.pick(KEYS));

/** One key, from a key on, a prefix, all, or any two keys in either order. */
export function randomRange(prng: Prng): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = randomKey(prng);
  const kind = prng.below(7);
  if (kind < 2) return { key, rangeEnd: latin('') };
  if (kind === 2) return { key, rangeEnd: latin('\0') };
  if (kind === 3) return { key: latin('a'), rangeEnd: latin('b') };
  if (kind === 4) return { key: latin('\0'), rangeEnd: latin('\0') };
  return { key, rangeEnd: latin(prng.pick(KEYS)) };
}

/** Mostly one that can be read. */
export function randomRevision(prng: Prng, { revision, compacted }: World): number {
  if (prng.chance(0.5)) return 0;
  if (prng.chance(0.05)) return prng.pick([-1, revision + 1, revision + 5]);
  return prng.between(Math.max(1, compacted - 2), revision);
}

export function randomGet(prng: Prng, world: World): RangeRequest {
  const filter = () => (prng.chance(0.06) ? prng.between(1, world.revision + 1) : 0);
  const sortTarget = prng.chance(0.3) ? prng.below(5) : 0;
  return {
    ...(sortTarget === 0 ? randomRange(prng) : SORTED_RANGE),
    limit: prng.chance(0.3) ? prng.between(-1, 4) : 0,
    revision: randomRevision(prng, world),
    sortOrder: prng.chance(0.3) ? prng.below(3) : 0,
    sortTarget,
    serializable: prng.chance(0.2),
    keysOnly: prng.chance(0.1),
    countOnly: prng.chance(0.1),
    minModRevision: filter(),
    maxModRevision: filter(),
    minCreateRevision: filter(),
    maxCreateRevision: filter(),
  };
}

export function randomPut(prng: Prng): PutRequest {
  const ignoreValue = prng.chance(0.06);
  const ignoreLease = prng.chance(0.06);
  const isOdd = prng.chance(0.1);
  return {
    key: randomKey(prng),
    value: latin(ignoreValue && !isOdd ? '' : prng.pick(VALUES)),
    lease: prng.chance(0.25) && (!ignoreLease || isOdd) ? randomLease(prng) : 0n,
    prevKv: prng.chance(0.3),
    ignoreValue,
    ignoreLease,
  };
}

export const randomLease = (prng: Prng) => (prng.chance(0.1) ? NO_LEASE : prng.pick(LEASES));

export function randomDelete(prng: Prng): DeleteRangeRequest {
  return { ...randomRange(prng), prevKv: prng.chance(0.4) };
}

export function randomTxn(prng: Prng, world: World, depth = 0): TxnRequest {
  const some = <T>(max: number, one: () => T) => Array.from({ length: prng.below(max + 1) }, one);
  return {
    compare: some(2, () => randomCompare(prng, world)),
    success: some(OPS_MAX, () => randomOp(prng, world, depth)),
    failure: some(OPS_MAX, () => randomOp(prng, world, depth)),
  };
}

function randomOp(prng: Prng, world: World, depth: number): RequestOp {
  const kind = prng.below(10);
  if (kind < 4) return { kind: 'put', put: randomPut(prng) };
  if (kind < 6) return { kind: 'deleteRange', deleteRange: randomDelete(prng) };
  if (kind === 6 && depth < 2) return { kind: 'txn', txn: randomTxn(prng, world, depth + 1) };
  if (kind === 7 && prng.chance(0.03)) return null;
  return { kind: 'range', range: randomGet(prng, world) };
}

/**
 * Puts a key that the same transaction may have deleted with all others to the end. etcd overlooks that,
 * and ends by a panic if the put keeps the value of the deleted key; Kontiki refuses it.
 */
export function isOverlooked(txn: TxnRequest): boolean {
  const ops = opsOf(txn);
  const deletesToEnd = (op: RequestOp) =>
    op?.kind === 'deleteRange' && op.deleteRange.rangeEnd[0] === 0;
  return ops.some(op => op?.kind === 'put') && ops.some(deletesToEnd);
}

function opsOf({ success, failure }: TxnRequest): RequestOp[] {
  const ops = [...success, ...failure];
  return [...ops, ...ops.flatMap(op => (op?.kind === 'txn' ? opsOf(op.txn) : []))];
}

function randomCompare(prng: Prng, world: World): Compare {
  const target = prng.below(5);
  const { key, rangeEnd } = randomRange(prng);
  const targetUnion = prng.chance(0.05) ? null : randomOperand(prng, world, target);
  return { result: prng.below(4), target, key, rangeEnd, targetUnion };
}

function randomOperand(prng: Prng, { revision }: World, target: number): CompareTargetUnion {
  if (target === 0) return { kind: 'version', version: prng.below(4) };
  if (target === 1) return { kind: 'createRevision', createRevision: prng.below(revision + 1) };
  if (target === 2) return { kind: 'modRevision', modRevision: prng.below(revision + 1) };
  if (target === 3) return { kind: 'value', value: latin(prng.pick(VALUES)) };
  return { kind: 'lease', lease: prng.chance(0.5) ? 0n : randomLease(prng) };
}
