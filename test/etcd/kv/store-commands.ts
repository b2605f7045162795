// Random commands and reads for the store and its model.

import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/etcd/api/kv.ts';
import {
  emptyPutRequest,
  emptyRangeRequest,
  encodeCompactionRequest,
  encodeDeleteRangeRequest,
  encodePutRequest,
} from '../../../src/etcd/api/kv-codec.ts';
import {
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
} from '../../../src/etcd/api/lease-codec.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { encodeAppendRequest } from '../../../src/etcd/api/store-codec.ts';
import { encodeTxnRequest } from '../../../src/etcd/api/txn-codec.ts';
import { CommandTag, encodeCommand } from '../../../src/etcd/kv/commands/command.ts';
import { checkTxn } from '../../../src/etcd/kv/commands/validate.ts';
import { type Command, fromLatin1, type Model } from './store-model.ts';

export const KEYS = ['a', 'a\0', 'ab', 'b', 'b\xff', 'c', 'ca', 'd', '\xff', '\xff\xff'];

export function encoded(command: Command): Uint8Array {
  switch (command.tag) {
    case 'put':
      return encodeCommand(CommandTag.PUT, toBytes(encodePutRequest, command.request));
    case 'delete': {
      const request = toBytes(encodeDeleteRangeRequest, command.request);
      return encodeCommand(CommandTag.DELETE_RANGE, request);
    }
    case 'txn':
      return encodeCommand(CommandTag.TXN, toBytes(encodeTxnRequest, command.request));
    case 'append':
      return encodeCommand(CommandTag.APPEND, toBytes(encodeAppendRequest, command));
    case 'compact': {
      const request = { revision: command.revision, physical: false };
      return encodeCommand(CommandTag.COMPACT, toBytes(encodeCompactionRequest, request));
    }
    case 'grant': {
      const request = toBytes(encodeLeaseGrantRequest, { id: command.id, ttl: 60 });
      return encodeCommand(CommandTag.LEASE_GRANT, request);
    }
    case 'revoke': {
      const request = toBytes(encodeLeaseRevokeRequest, { id: command.id });
      return encodeCommand(CommandTag.LEASE_REVOKE, request);
    }
  }
}

export class Generator {
  #state: number;
  readonly #model: Model;

  constructor(seed: number, model: Model) {
    this.#state = seed;
    this.#model = model;
  }

  below(n: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * n);
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  command(): Command {
    const kind = this.below(100);
    if (kind < 4) return { tag: 'append', key: this.#key(), value: fromLatin1('+') };
    if (kind < 10) return { tag: 'txn', request: this.#attachment() };
    if (kind < 45) return { tag: 'put', request: this.put() };
    if (kind < 60) return { tag: 'delete', request: this.delete() };
    if (kind < 92) return { tag: 'txn', request: this.disjointTxn() };
    if (kind < 95) return { tag: 'compact', revision: this.revision() };
    if (kind < 98) return { tag: 'grant', id: BigInt(1 + this.below(3)) };
    return { tag: 'revoke', id: BigInt(1 + this.below(3)) };
  }

  range(): RangeRequest {
    return {
      ...emptyRangeRequest(),
      ...this.#keys(),
      limit: this.chance(40) ? this.below(6) : 0,
      revision: this.chance(50) ? this.revision() : 0,
      sortOrder: this.chance(30) ? this.below(3) : 0,
      sortTarget: this.chance(30) ? this.below(5) : 0,
      keysOnly: this.chance(10),
      countOnly: this.chance(10),
      minModRevision: this.chance(8) ? this.revision() : 0,
      maxModRevision: this.chance(8) ? this.revision() : 0,
      minCreateRevision: this.chance(8) ? this.revision() : 0,
      maxCreateRevision: this.chance(8) ? this.revision() : 0,
    };
  }

  put(): PutRequest {
    const ignoreValue = this.chance(8);
    const ignoreLease = this.chance(8);
    return {
      key: this.#key(),
      value: ignoreValue
        ? new Uint8Array(0)
        : fromLatin1(`v${this.below(9)}`.repeat(this.below(9))),
      lease: !ignoreLease && this.chance(25) ? BigInt(this.below(4)) : 0n,
      prevKv: this.chance(30),
      ignoreValue,
      ignoreLease,
    };
  }

  delete(): DeleteRangeRequest {
    const keys = this.chance(25) ? this.#keys() : { key: this.#key(), rangeEnd: fromLatin1('') };
    return { ...keys, prevKv: this.chance(40) };
  }

  /** Above and below everything now and then. */
  revision(): number {
    const { revision, compacted } = this.#model;
    const from = Math.max(compacted - 3, revision - 40, -2);
    return from + this.below(revision + 3 - from);
  }

  disjointTxn(): TxnRequest {
    for (;;) {
      const txn = this.chance(30) ? this.#siblings() : this.#txn(0);
      if (checkTxn(txn, 128) === null) return txn;
    }
  }

  readOnlyTxn(): TxnRequest {
    const reads = () => this.#list(3, (): RequestOp => ({ kind: 'range', range: this.range() }));
    return { compare: this.#list(3, () => this.#compare()), success: reads(), failure: reads() };
  }

  #list<T>(max: number, make: () => T): T[] {
    return Array.from({ length: this.below(max) }, make);
  }

  /** Gives a lease so many keys that its revocation takes several slices. */
  #attachment(): TxnRequest {
    const lease = BigInt(1 + this.below(3));
    const success = KEYS.filter(() => this.chance(70)).map(
      (key): RequestOp => ({
        kind: 'put',
        put: { ...emptyPutRequest(), key: fromLatin1(key), lease },
      }),
    );
    return { compare: [], success, failure: [] };
  }

  /** Nested transactions side by side. They are small, because large ones would nearly always overlap. */
  #siblings(): TxnRequest {
    const sibling = (): RequestOp => ({
      kind: 'txn',
      txn: { compare: [this.#compare()], success: [this.#op(1)], failure: [this.#op(1)] },
    });
    return { compare: [], success: [sibling(), sibling(), ...this.#list(2, sibling)], failure: [] };
  }

  #txn(depth: number): TxnRequest {
    return {
      compare: this.#list(3, () => this.#compare()),
      success: this.#list(4, () => this.#op(depth)),
      failure: this.#list(4, () => this.#op(depth)),
    };
  }

  #op(depth: number): RequestOp {
    const kind = this.below(10);
    if (kind < 4) return { kind: 'put', put: this.put() };
    if (kind < 6) return { kind: 'deleteRange', deleteRange: this.delete() };
    if (kind < 9 || depth === 2) return { kind: 'range', range: this.range() };
    return { kind: 'txn', txn: this.#txn(depth + 1) };
  }

  #compare(): Compare {
    const { key, rangeEnd } = this.#keys();
    const unions = [
      { kind: 'version', version: this.below(4) },
      { kind: 'createRevision', createRevision: Math.max(0, this.revision()) },
      { kind: 'modRevision', modRevision: Math.max(0, this.revision()) },
      { kind: 'value', value: fromLatin1(`v${this.below(9)}`) },
      { kind: 'lease', lease: BigInt(this.below(4)) },
    ] as const;
    const target = this.below(5);
    const targetUnion = this.chance(85)
      ? unions[target]!
      : this.chance(50)
        ? this.pick(unions)
        : null;
    const isRange = this.chance(30);
    return {
      key,
      rangeEnd: isRange ? rangeEnd : fromLatin1(''),
      result: this.below(4),
      target,
      targetUnion,
    };
  }

  #key(): Uint8Array {
    return fromLatin1(this.pick(KEYS));
  }

  #keys(): { key: Uint8Array; rangeEnd: Uint8Array } {
    if (this.chance(40)) return { key: this.#key(), rangeEnd: fromLatin1('') };
    if (this.chance(20)) return { key: fromLatin1('\0'), rangeEnd: fromLatin1('\0') };
    if (this.chance(20)) return { key: this.#key(), rangeEnd: fromLatin1('\0') };
    return { key: this.#key(), rangeEnd: this.#key() };
  }
}
