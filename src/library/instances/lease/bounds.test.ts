// The two bounds of the store's lease. Whatever the delays of the store's calls and of messages, the lease of a cluster that
// has lost the store expires before a successor may start, and the successor starts soon after.

import { expect, test } from 'vitest';
import { stormClock } from '../../../../test/support/storm-seeds.ts';
import { pause } from '../../../core/base/clock.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { LeaseCore } from './core.ts';
import { LeaseHost } from './host.ts';
import { type LeaseRole, leaseTimes } from './io.ts';

const DURATION_MS = 10_000;
const FRESH_MS = leaseTimes(DURATION_MS).freshMs;
const STEP_MS = 50;
const CLUSTER = {
  kind: 'member',
  cluster: 7,
  firstIndex: 1,
  token: 1,
  lockTtlMs: 0,
  holders: [],
} as const;
const MEMBER: LeaseRole = {
  ...CLUSTER,
  leader: 1,
  voters: [1, 2],
  linked: [1, 2],
  mayRenew: true,
  isJournalCurrent: true,
};
const DELAYS = [0, 150];

type Stored = { revision: number; value: string };

test.each(
  DELAYS.flatMap(request =>
    DELAYS.flatMap(answer => DELAYS.map(peer => [request, answer, peer] as const)),
  ),
)(
  'with requests of %i ms, answers of %i ms and messages of %i ms, a successor starts after the lease has expired',
  async (requestMs, answerMs, messageMs) => {
    const clock = stormClock();
    let stored: Stored | null = null;
    let savesLeft = 3;
    let savedAt = NaN;
    const save = (lease: Stored) => {
      if (lease.revision !== (stored?.revision ?? 0) + 1) return false;
      stored = lease;
      return true;
    };
    const slowly = async <T>(atStore: () => T): Promise<T> => {
      await pause(clock, requestMs);
      if (savesLeft === 0) await new Promise(() => {});
      const result = atStore();
      await pause(clock, answerMs);
      return result;
    };
    const slowStore = {
      loadLease: () => slowly(() => stored),
      saveLease: (lease: Stored) =>
        slowly(() => {
          if (!save(lease)) return false;
          [savesLeft, savedAt] = [savesLeft - 1, clock.now()];
          return true;
        }),
    };
    const hosts = new Map<number, LeaseHost>();
    const start = (id: number, role: LeaseRole, store: object) => {
      const names = { service: '', address: '', machine: '', host: '' };
      const core = new LeaseCore({ ...leaseTimes(DURATION_MS), ...names, id });
      const ignored = () => {};
      const host = new LeaseHost({
        changed: ignored,
        loading: ignored,
        storeLostData: ignored,
        log: ignored,
        alarm: ignored,
        clock,
        store: store as CheckpointStore,
        durationMs: DURATION_MS,
        core: () => core,
        send: ([to], message) =>
          clock.after(messageMs, () =>
            hosts.get(to!)?.step({ kind: 'received', from: id, message }),
          ),
      });
      hosts.set(id, host);
      host.sync().setRole(role);
      host.step({ kind: 'tick' });
      return host;
    };
    const members = [start(1, MEMBER, slowStore), start(2, MEMBER, slowStore)];
    for (let ms = 0; ms < 3 * DURATION_MS && savesLeft > 0; ms += STEP_MS)
      await clock.advance(STEP_MS);
    const quickStore = {
      loadLease: async () => stored,
      saveLease: async (lease: Stored) => save(lease),
    };
    const successor = start(
      3,
      { kind: 'candidate', position: 0, start: null, isCrashEvident: true },
      quickStore,
    );
    const lastAt = [NaN, NaN];
    let startedAt = NaN;
    while (clock.now() < savedAt + 2 * DURATION_MS) {
      await clock.advance(STEP_MS);
      for (const [i, { view }] of members.entries())
        if (view.standing === 'fresh') lastAt[i] = clock.now();
      if (successor.view.mayPropose) startedAt ||= clock.now();
    }
    // The lease counts from the request. A member that hears of it from a peer counts from its own question.
    expect(Math.max(...lastAt)).toBe(savedAt - requestMs + FRESH_MS - STEP_MS);
    expect(Math.min(...lastAt)).toBeGreaterThanOrEqual(Math.max(...lastAt) - messageMs);
    expect(startedAt - savedAt).toBeGreaterThanOrEqual(1.2 * FRESH_MS);
    expect(startedAt - savedAt).toBeLessThanOrEqual(1.4 * FRESH_MS);
  },
);
