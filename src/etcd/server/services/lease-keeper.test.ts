// The time of leases, told by a leader whose clock and log are the test's.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { apply } from '../../../../test/support/kv-commands.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { encodeLeaseGrantRequest } from '../../api/lease-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { CommandTag, encodeCommand } from '../../kv/commands/command.ts';
import {
  encodeClock,
  encodePromptExpiry,
  encodeRenewal,
} from '../../kv/commands/lease-commands.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { clockOf, leaseOf } from '../../kv/mvcc/lease-table.ts';
import type { Member } from '../member/member.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { LeaseKeeper } from './lease-keeper.ts';

const TTL_MS = 2000;
let kv: KvMachine;
let keeper: LeaseKeeper;
/** How long the next proposal takes to be applied. */
let commitMs: () => number;
const driver = {
  isLeader: true,
  /** Of the proposals that end a lease, so many are lost first. */
  losses: 0,
  propose(command: Uint8Array, sink: ProposalSink) {
    const isLost = command[0] === CommandTag.LEASE_EXPIRE && driver.losses > 0;
    if (isLost) driver.losses -= 1;
    if (isLost) sink.failed({} as KontikiError);
    else setTimeout(() => sink.applied(apply(kv, command)[0], 0, 0), commitMs());
  },
};

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  kv = new KvMachine(new MemoryBackend());
  driver.isLeader = true;
  commitMs = () => 5;
  keeper = new LeaseKeeper({ host: systemMemberHost, kv, driver } as unknown as Member);
});

afterEach(() => {
  keeper.close();
  vi.useRealTimers();
});

function grant(id: bigint): void {
  const request = toBytes(encodeLeaseGrantRequest, { id, ttl: TTL_MS / 1000 });
  apply(kv, encodeCommand(CommandTag.LEASE_GRANT, request));
}

function livesFor(id: bigint): number {
  const from = performance.now();
  while (leaseOf(kv.view, id) !== undefined) vi.advanceTimersByTime(10);
  return performance.now() - from;
}

test('a lease ends within 500 ms after its time', () => {
  vi.advanceTimersByTime(500);
  for (let i = 1n; i <= 20n; i++) {
    vi.advanceTimersByTime(70);
    grant(i);
    const ms = livesFor(i);
    expect(ms).toBeGreaterThanOrEqual(TTL_MS);
    expect(ms).toBeLessThanOrEqual(TTL_MS + 500);
  }
});

test('time in which nobody leads does not count, and a new leader goes on with what is left', () => {
  grant(1n);
  vi.advanceTimersByTime(1000);
  driver.isLeader = false;
  vi.advanceTimersByTime(60_000);
  driver.isLeader = true;
  expect(clockOf(kv.view)).toBeLessThanOrEqual(1000);
  expect(livesFor(1n)).toBeLessThanOrEqual(TTL_MS + 1300);
});

test('an end that the log has lost is tried again, whatever has ended since', () => {
  for (let i = 1n; i <= 70n; i++) grant(i);
  driver.losses = 3;
  for (let i = 1n; i <= 70n; i++) expect(livesFor(i)).toBeLessThanOrEqual(TTL_MS + 1300);
  grant(71n);
  expect(livesFor(71n)).toBeGreaterThanOrEqual(TTL_MS);
});

test('no lease ends early, however unevenly commits come', () => {
  let commits = 0;
  commitMs = () => [1, 1, 440, 400, 1, 90, 1, 1, 1, 700, 1][commits++ % 11]!;
  for (let i = 1n; i <= 60n; i++) {
    grant(1000n + i);
    vi.advanceTimersByTime(Number(i) * 23);
    grant(i);
    expect(livesFor(i)).toBeGreaterThanOrEqual(TTL_MS);
  }
});

test('no lease ends early that begins between the last step of a leader and a slow first one of the next', () => {
  grant(1n);
  commitMs = () => 440;
  vi.advanceTimersByTime(730);
  commitMs = () => 1;
  apply(kv, encodeClock(10));
  grant(2n);
  expect(livesFor(2n)).toBeGreaterThanOrEqual(TTL_MS);
});

test('a renewal that comes just before the end keeps the lease', () => {
  grant(1n);
  vi.advanceTimersByTime(TTL_MS);
  apply(kv, encodeRenewal([1n]), encodePromptExpiry(leaseOf(kv.view, 1n)!));
  expect(livesFor(1n)).toBeGreaterThanOrEqual(TTL_MS);
});

test('an end as it stands in logs of formats 4 is applied: lease 1, due at 3000 ms', () => {
  grant(1n);
  const items = Buffer.from('00000000000000010000000000000bb8', 'hex');
  apply(kv, encodeCommand(CommandTag.LEASE_EXPIRE, items));
  expect(leaseOf(kv.view, 1n)).toBeUndefined();
});
