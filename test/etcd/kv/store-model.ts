// A store that is as simple as can be: it keeps every change in a list, and replays the list for a read of the past.

import type { KeyValue } from '../../../src/etcd/api/common.ts';
import { decodeKeyValue } from '../../../src/etcd/api/common-codec.ts';
import { type ErrorStatus, etcdErrors } from '../../../src/etcd/api/errors.ts';
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/etcd/api/kv.ts';
import { emptyPutRequest } from '../../../src/etcd/api/kv-codec.ts';
export type Command =
  | { tag: 'put'; request: PutRequest }
  | { tag: 'delete'; request: DeleteRangeRequest }
  | { tag: 'txn'; request: TxnRequest }
  | { tag: 'append'; key: Uint8Array; value: Uint8Array }
  | { tag: 'compact'; revision: number }
  | { tag: 'grant'; id: bigint }
  | { tag: 'revoke'; id: bigint };

export const latin1 = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');
export const fromLatin1 = (text: string) => new Uint8Array(Buffer.from(text, 'latin1'));

/** One change: the key's state from then on, null when it is deleted. */
interface Version {
  revision: number;
  key: string;
  kv: KeyValue | null;
}

export class Model {
  revision = 1;
  compacted = -1;
  leases = new Set<bigint>();
  versions: Version[] = [];
  /** The state after the last change. Only reads of the past replay the list. */
  readonly #newest = new Map<string, KeyValue>();
  #changed = false;

  get now(): number {
    return this.revision + (this.#changed ? 1 : 0);
  }

  at(revision: number): Map<string, KeyValue> {
    if (revision >= this.now) return this.#newest;
    const state = new Map<string, KeyValue>();
    for (const { revision: made, key, kv } of this.versions) {
      if (made > revision) break;
      if (kv === null) state.delete(key);
      else state.set(key, kv);
    }
    return state;
  }

  apply(command: Command): unknown {
    const result = this.#dispatch(command);
    if (this.#changed) this.revision++;
    this.#changed = false;
    return result;
  }

  range(r: RangeRequest): unknown {
    const revision = r.revision > 0 ? r.revision : this.now;
    if (revision > this.now) return etcdErrors.futureRevision;
    if (revision < this.compacted) return etcdErrors.compacted;
    const all = this.#select(this.at(revision), r.key, r.rangeEnd);
    let kvs = all.filter(
      kv =>
        (!r.minModRevision || kv.modRevision >= r.minModRevision) &&
        (!r.maxModRevision || kv.modRevision <= r.maxModRevision) &&
        (!r.minCreateRevision || kv.createRevision >= r.minCreateRevision) &&
        (!r.maxCreateRevision || kv.createRevision <= r.maxCreateRevision),
    );
    const more = !r.countOnly && r.limit > 0 && kvs.length > r.limit;
    const isFiltered =
      r.minModRevision || r.maxModRevision || r.minCreateRevision || r.maxCreateRevision;
    if (more && r.sortOrder === 0 && !isFiltered) kvs = kvs.slice(0, r.limit + 1);
    if (r.sortOrder !== 0 || r.sortTarget !== 0) {
      const sign = r.sortOrder === 2 ? -1 : 1;
      const by = (kv: KeyValue) =>
        [latin1(kv.key), kv.version, kv.createRevision, kv.modRevision, latin1(kv.value)][
          r.sortTarget
        ]!;
      kvs = kvs.sort((a, b) => (by(a) === by(b) ? 0 : by(a) < by(b) ? -sign : sign));
    }
    if (r.countOnly) kvs = [];
    if (more) kvs = kvs.slice(0, r.limit);
    if (r.keysOnly) kvs = kvs.map(kv => ({ ...kv, value: new Uint8Array(0) }));
    return { revision: this.now, kvs: kvs.map(plain), more, count: all.length };
  }

  #dispatch(command: Command): unknown {
    switch (command.tag) {
      case 'put':
        return this.#checkPut(command.request) ?? this.#put(command.request);
      case 'delete':
        return this.#delete(command.request);
      case 'txn':
        return this.#txn(command.request);
      case 'append': {
        const before = this.#newest.get(latin1(command.key))?.value ?? [];
        const value = Uint8Array.of(...before, ...command.value);
        this.#put({ ...emptyPutRequest(), key: command.key, value, ignoreLease: true });
        return { revision: this.now, length: value.length };
      }
      case 'compact':
        if (command.revision <= this.compacted) return etcdErrors.compacted;
        if (command.revision > this.revision) return etcdErrors.futureRevision;
        this.compacted = command.revision;
        return { revision: this.revision };
      case 'grant':
        if (this.leases.has(command.id)) return etcdErrors.leaseExists;
        this.leases.add(command.id);
        return { revision: this.revision, id: command.id, ttl: 60 };
      case 'revoke': {
        if (!this.leases.delete(command.id)) return etcdErrors.leaseNotFound;
        for (const kv of this.#select(this.at(this.now), fromLatin1('\0'), fromLatin1('\0'))) {
          if (kv.lease === command.id) this.#change(latin1(kv.key), null);
        }
        return { revision: this.now };
      }
    }
  }

  #change(key: string, kv: KeyValue | null): void {
    this.#changed = true;
    this.versions.push({ revision: this.now, key, kv });
    if (kv === null) this.#newest.delete(key);
    else this.#newest.set(key, kv);
  }

  #select(state: Map<string, KeyValue>, key: Uint8Array, end: Uint8Array): KeyValue[] {
    const from = latin1(key);
    const to = latin1(end);
    const isIn = (k: string) => (to === '' ? k === from : k >= from && (to === '\0' || k < to));
    return [...state]
      .filter(([k]) => isIn(k))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, kv]) => kv);
  }

  #checkPut(r: PutRequest): ErrorStatus | null {
    if (r.lease !== 0n && !this.leases.has(r.lease)) return etcdErrors.leaseNotFound;
    const isThere = this.at(this.now).has(latin1(r.key));
    return (r.ignoreValue || r.ignoreLease) && !isThere ? etcdErrors.keyNotFound : null;
  }

  #put(r: PutRequest): unknown {
    const key = latin1(r.key);
    const before = this.at(this.now).get(key);
    this.#changed = true;
    this.#change(key, {
      key: r.key,
      createRevision: before?.createRevision ?? this.now,
      modRevision: this.now,
      version: (before?.version ?? 0) + 1,
      value: r.ignoreValue && before ? before.value : r.value,
      lease: r.ignoreLease ? (before?.lease ?? 0n) : r.lease,
    });
    return { revision: this.now, prevKv: r.prevKv && before ? plain(before) : null };
  }

  #delete(r: DeleteRangeRequest): unknown {
    const gone = this.#select(this.at(this.now), r.key, r.rangeEnd);
    for (const kv of gone) this.#change(latin1(kv.key), null);
    const prevKvs = r.prevKv ? gone.map(plain) : [];
    return { revision: this.now, deleted: gone.length, prevKvs };
  }

  #txn(r: TxnRequest): unknown {
    const choices = new Map<TxnRequest, boolean>();
    const choose = (txn: TxnRequest) => {
      choices.set(
        txn,
        txn.compare.every(c => this.#holds(c)),
      );
      for (const op of this.#branch(txn, choices)) if (op?.kind === 'txn') choose(op.txn);
    };
    choose(r);
    return this.#checkBranch(r, choices) ?? this.#run(r, choices);
  }

  #branch(txn: TxnRequest, choices: Map<TxnRequest, boolean>): RequestOp[] {
    return choices.get(txn) ? txn.success : txn.failure;
  }

  #checkBranch(txn: TxnRequest, choices: Map<TxnRequest, boolean>): ErrorStatus | null {
    for (const op of this.#branch(txn, choices)) {
      let error: ErrorStatus | null = null;
      if (op?.kind === 'txn') error = this.#checkBranch(op.txn, choices);
      if (op?.kind === 'put') error = this.#checkPut(op.put);
      if (op?.kind === 'range' && op.range.revision !== 0) {
        if (op.range.revision > this.now) error = etcdErrors.futureRevision;
        if (op.range.revision < this.compacted) error = etcdErrors.compacted;
      }
      if (error !== null) return error;
    }
    return null;
  }

  #run(txn: TxnRequest, choices: Map<TxnRequest, boolean>): unknown {
    const responses = this.#branch(txn, choices).map(op => {
      if (op?.kind === 'txn') return this.#run(op.txn, choices);
      if (op?.kind === 'put') return this.#put(op.put);
      if (op?.kind === 'deleteRange') return this.#delete(op.deleteRange);
      return op?.kind === 'range' ? this.range(op.range) : null;
    });
    return { revision: this.now, succeeded: choices.get(txn), responses };
  }

  #holds(c: Compare): boolean {
    const kvs: (KeyValue | null)[] = this.#select(this.at(this.now), c.key, c.rangeEnd);
    if (kvs.length === 0) kvs.push(null);
    return kvs.every(kv => {
      if (kv === null && c.target === 3) return false;
      const [mine, kind] = [
        [kv?.version ?? 0, 'version'],
        [kv?.createRevision ?? 0, 'createRevision'],
        [kv?.modRevision ?? 0, 'modRevision'],
        [latin1(kv?.value ?? new Uint8Array(0)), 'value'],
        [kv?.lease ?? 0n, 'lease'],
      ][c.target] as [number | string | bigint, string];
      const given = c.targetUnion as Record<string, unknown> | null;
      const raw = given?.['kind'] === kind ? given[kind] : undefined;
      const none = c.target === 3 ? '' : c.target === 4 ? 0n : 0;
      const theirs = raw instanceof Uint8Array ? latin1(raw) : ((raw as number) ?? none);
      return [mine === theirs, mine > theirs, mine < theirs, mine !== theirs][c.result]!;
    });
  }
}

function plain(kv: KeyValue) {
  return { ...kv, key: latin1(kv.key), value: latin1(kv.value) };
}

/** A machine's answer in the model's form. */
export function decoded(result: unknown): unknown {
  const r = result as Record<string, unknown>;
  const kvs = (list: unknown) => (list as Uint8Array[]).map(b => plain(decodeKeyValue(b)));
  if ('encodedKvs' in r) {
    return {
      revision: r['revision'],
      kvs: kvs(r['encodedKvs']),
      more: r['more'],
      count: r['count'],
    };
  }
  if ('encodedPrevKv' in r) {
    const prev = r['encodedPrevKv'] as Uint8Array | null;
    return { revision: r['revision'], prevKv: prev && plain(decodeKeyValue(prev)) };
  }
  if ('encodedPrevKvs' in r) {
    return { revision: r['revision'], deleted: r['deleted'], prevKvs: kvs(r['encodedPrevKvs']) };
  }
  if ('responses' in r) {
    const responses = (r['responses'] as Record<string, unknown>[]).map(response =>
      decoded(response[response['kind'] as string]),
    );
    return { revision: r['revision'], succeeded: r['succeeded'], responses };
  }
  return r;
}
