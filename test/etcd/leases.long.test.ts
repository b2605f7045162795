// The leader moves the time of leases on, while leaders change, proposals are late
// and answers get lost. The keepers of the time are the server's own; the log and the clock are the test's.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { KontikiError } from '../../src/core/base/errors.ts';
import type { ProposalSink } from '../../src/core/engine/driver/driver-types.ts';
import { CompareResult, CompareTarget } from '../../src/etcd/api/kv.ts';
import { emptyPutRequest, encodePutRequest } from '../../src/etcd/api/kv-codec.ts';
import { encodeLeaseGrantRequest } from '../../src/etcd/api/lease-codec.ts';
import { toBytes } from '../../src/etcd/api/proto-writer.ts';
import type { TxnResult } from '../../src/etcd/api/results.ts';
import { encodeTxnRequest } from '../../src/etcd/api/txn-codec.ts';
import { MemoryBackend } from '../../src/etcd/kv/backend/memory.ts';
import { CommandTag, encodeCommand } from '../../src/etcd/kv/commands/command.ts';
import {
  encodeExpiry,
  encodeRenewal,
  type RenewResult,
} from '../../src/etcd/kv/commands/lease-commands.ts';
import { KvMachine } from '../../src/etcd/kv/kv-machine.ts';
import { leaseOf } from '../../src/etcd/kv/mvcc/lease-table.ts';
import type { Member } from '../../src/etcd/server/member/member.ts';
import { systemMemberHost } from '../../src/etcd/server/member/system-host.ts';
import { LeaseKeeper } from '../../src/etcd/server/services/lease-keeper.ts';
import { Prng } from '../../src/verify/sim/time/prng.ts';
import { apply, bytes, put, text } from '../support/kv-commands.ts';

const TTL_S = 3;
const LEASES = [1n, 2n, 3n, 4n, 5n];
const STEP_MS = 10;
const STEPS = 2000;
/** What a lease may live beyond its time: steps of the clock, and the way through the log. */
const EXTRA_MS = 2500;
/** Of service that a change of leader may leave uncounted. */
const LOST_MS = 800;

let kv: KvMachine;

beforeEach(() => {
  vi.useFakeTimers({
    toFake: ['setInterval', 'clearInterval', 'setTimeout', 'clearTimeout', 'performance'],
  });
  kv = new KvMachine(new MemoryBackend());
});

afterEach(() => vi.useRealTimers());

function grant(id: bigint): void {
  const request = toBytes(encodeLeaseGrantRequest, { id, ttl: TTL_S });
  apply(kv, encodeCommand(CommandTag.LEASE_GRANT, request));
}

/** A member whose proposals take a while, and end without an answer now and then. */
class Leader {
  isLeader = false;
  readonly keeper: LeaseKeeper;
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
    this.keeper = new LeaseKeeper({
      host: systemMemberHost,
      kv,
      driver: this,
    } as unknown as Member);
  }

  propose(command: Uint8Array, sink: ProposalSink): void {
    const isAnswered = this.#prng.chance(0.95);
    const isApplied = isAnswered || this.#prng.chance(0.5);
    setTimeout(() => {
      const result = isApplied ? apply(kv, command)[0] : null;
      if (isAnswered) sink.applied(result, 0, 0);
      else sink.failed({} as KontikiError);
    }, this.#prng.below(60));
  }
}

test('expiry deletes in one revision', () => {
  grant(1n);
  for (const key of ['a', 'b', 'c']) {
    const request = { ...emptyPutRequest(), key: bytes(key), lease: key === 'b' ? 0n : 1n };
    apply(kv, encodeCommand(CommandTag.PUT, toBytes(encodePutRequest, request)));
  }
  const leader = new Leader(new Prng(1));
  leader.isLeader = true;
  const main = kv.store.revision + 1;
  vi.advanceTimersByTime(TTL_S * 1000 + EXTRA_MS);
  leader.keeper.close();
  const { changes } = kv.history({ main, sub: 0 }, kv.store.revision, 10);
  expect(changes.map(({ key, revision }) => [text(key), revision.main])).toEqual([
    ['a', main],
    ['c', main],
  ]);
});

test('stale leader cannot revoke (etcd #15247): an end that comes after a renewal does nothing', () => {
  grant(1n);
  apply(kv, encodeRenewal([1n]));
  apply(kv, encodeExpiry(1n));
  expect(leaseOf(kv.view, 1n)).toBeDefined();
});

test('lock needs fencing demo: who slept through its lease overwrites, unless its write names its key', () => {
  const leader = new Leader(new Prng(1));
  leader.isLeader = true;
  const lock = (id: bigint) => {
    grant(id);
    const request = { ...emptyPutRequest(), key: bytes(`lock/${id}`), lease: id };
    apply(kv, encodeCommand(CommandTag.PUT, toBytes(encodePutRequest, request)));
    return { key: request.key, createRevision: kv.store.revision };
  };
  const sleeper = lock(1n);
  vi.advanceTimersByTime(TTL_S * 1000 + EXTRA_MS);
  const holder = lock(2n);
  const isWritten = (value: string, { key, createRevision }: typeof holder) => {
    const { EQUAL } = CompareResult;
    const target = CompareTarget.CREATE;
    const targetUnion = { kind: 'createRevision', createRevision } as const;
    const compare = [{ result: EQUAL, target, key, targetUnion, rangeEnd: bytes('') }];
    const success = [
      { kind: 'put', put: { ...emptyPutRequest(), key: bytes('x'), value: bytes(value) } } as const,
    ];
    const request = toBytes(encodeTxnRequest, { compare, success, failure: [] });
    return (apply(kv, encodeCommand(CommandTag.TXN, request))[0] as TxnResult).succeeded;
  };
  expect(isWritten('of the holder', holder)).toBe(true);
  expect(isWritten('of the sleeper', sleeper)).toBe(false);
  const before = kv.store.revision;
  apply(kv, put('x', 'of the sleeper'));
  expect(kv.store.revision).toBe(before + 1);
  leader.keeper.close();
});

test.each(Array.from({ length: 8 }, (_, i) => i + 1))(
  'ttl on leader change and checkpoint, keepalive through partition: seed %i',
  seed => {
    const prng = new Prng(seed);
    const leaders = [new Leader(prng), new Leader(prng), new Leader(prng)];
    /** When each was renewed, and how long somebody has led since. */
    const lives = new Map(LEASES.map(id => [id, { renewedAt: 0, servedMs: 0 }]));
    for (const id of LEASES) grant(id);
    let ended = 0;
    for (let step = 0; step < STEPS; step++) {
      const leader = leaders.find(({ isLeader }) => isLeader);
      const isDeposed = leader !== undefined && prng.chance(0.004);
      if (isDeposed) leader.isLeader = false;
      if (leader === undefined && prng.chance(0.02)) prng.pick(leaders).isLeader = true;
      const renewed = prng.chance(0.01) ? prng.pick(LEASES) : 0n;
      for (const [id, life] of lives) {
        if (leaseOf(kv.view, id) === undefined) {
          const age = performance.now() - life.renewedAt;
          if (age < TTL_S * 1000) expect.fail(`lease ${id} ended after ${age} ms`);
          ended += 1;
          grant(id);
          lives.set(id, { renewedAt: performance.now(), servedMs: 0 });
          continue;
        }
        if (isDeposed) life.servedMs -= LOST_MS;
        else if (leader !== undefined) life.servedMs += STEP_MS;
        if (life.servedMs > TTL_S * 1000 + EXTRA_MS) expect.fail(`lease ${id} outlives its time`);
        if (id !== renewed) continue;
        const { ttls } = apply(kv, encodeRenewal([id]))[0] as RenewResult;
        if (ttls[0] === TTL_S) lives.set(id, { renewedAt: performance.now(), servedMs: 0 });
      }
      vi.advanceTimersByTime(STEP_MS);
    }
    expect(ended).toBeGreaterThan(3);
    for (const { keeper } of leaders) keeper.close();
  },
);
