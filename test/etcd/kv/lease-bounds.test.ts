// The two bounds of a server's lease, and of the client's that locks and elections use. Whatever the delays, a lease lives
// for its TTL after a renewal, its holder gives up before that, and it ends soon afterwards.

import { expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { encodeLeaseGrantRequest } from '../../../src/etcd/api/lease-codec.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { Leases } from '../../../src/etcd/client/coordination/leases.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { CommandTag, encodeCommand } from '../../../src/etcd/kv/commands/command.ts';
import { encodeRenewal, type RenewResult } from '../../../src/etcd/kv/commands/lease-commands.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { LeaseTime } from '../../../src/etcd/kv/lease-time.ts';
import { Dice } from '../../support/dice.ts';
import { apply } from '../../support/kv-commands.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn, stormClock } from '../../support/storm-seeds.ts';

const TICK_MS = 150;

class Server {
  readonly clock = stormClock();
  readonly kv = new KvMachine(new MemoryBackend());
  /** The times of each lease's last grant or renewal, and of its end. */
  readonly lives = new Map<bigint, { renewedAt: number; endedAt: number }>();

  /** @param delayMs The time that the leader's next proposal takes. */
  constructor(delayMs: () => number) {
    const { clock, kv } = this;
    const propose = (command: Uint8Array, sink: { applied(): void }) =>
      void clock.after(delayMs(), () => {
        apply(kv, command);
        for (const [id, life] of this.lives)
          if (!kv.store.leases.has(id)) life.endedAt ||= clock.now();
        sink.applied();
      });
    const time = new LeaseTime({
      kv,
      driver: { isLeader: true, propose },
      now: () => clock.now(),
    });
    const tick = () => {
      time.tick();
      clock.after(TICK_MS, tick);
    };
    tick();
  }

  grant(id: bigint, ttl: number): void {
    apply(
      this.kv,
      encodeCommand(CommandTag.LEASE_GRANT, toBytes(encodeLeaseGrantRequest, { id, ttl })),
    );
    this.lives.set(id, { renewedAt: this.clock.now(), endedAt: NaN });
  }

  renew(id: bigint): number {
    const [ttl] = (apply(this.kv, encodeRenewal([id]))[0] as RenewResult).ttls;
    if (ttl! > 0) this.lives.get(id)!.renewedAt = this.clock.now();
    return ttl!;
  }
}

/** Grants and renews leases of two seconds at random times. Returns how long each has lived after its last renewal. */
async function lifetimes(server: Server, dice: Dice): Promise<number[]> {
  for (let id = 1; id <= 100; id++) {
    server.grant(BigInt(id), 2);
    await server.clock.advance(dice.between(0, 200));
    server.renew(BigInt(dice.between(Math.max(1, id - 30), id)));
  }
  await server.clock.advance(20_000);
  return [...server.lives.values()].map(({ renewedAt, endedAt }) => endedAt - renewedAt);
}

test.each(seedsIn(seedRange({ ci: '1-6', proof: '1-500' })))(
  'no lease ends early while some steps of its clock are slow, seed %i',
  async seed => {
    const dice = new Dice(seed);
    const server = new Server(() => (dice.chance(0.05) ? dice.between(100, 1200) : 1));
    expect(Math.min(...(await lifetimes(server, dice)))).toBeGreaterThanOrEqual(2000);
  },
);

test('with quick steps, a lease ends within a tick of 250 ms after its TTL', async () => {
  const graceMs = 250;
  const all = await lifetimes(new Server(() => 1), new Dice(1));
  expect(Math.min(...all)).toBeGreaterThanOrEqual(2000 + graceMs - TICK_MS);
  expect(Math.max(...all)).toBeLessThanOrEqual(2000 + graceMs + TICK_MS);
});

const DELAYS = [
  [0, 0],
  [0, 1900],
  [1900, 0],
  [900, 900],
];

test.each(
  DELAYS.flatMap(([requestMs, answerMs]) =>
    [1, 3].map(calls => [requestMs!, answerMs!, calls] as const),
  ),
)(
  'a client whose requests take %i ms and answers %i ms, and that is cut off after %i, gives up in time',
  async (requestMs, answerMs, calls) => {
    const server = new Server(() => 1);
    const { clock } = server;
    let left = calls;
    const call = async <T>(atServer: () => T): Promise<T> => {
      if (left-- <= 0) await new Promise(() => {});
      await pause(clock, requestMs);
      const result = atServer();
      await pause(clock, answerMs);
      return result;
    };
    const leases = new Leases({
      clock,
      caller: {
        call: (_: unknown, { id, ttl }: { id: bigint; ttl: number }) =>
          call(() => server.grant(id, ttl)),
      },
      renewals: { renew: (id: bigint) => call(() => server.renew(id)) },
    } as unknown as ConstructorParameters<typeof Leases>[0]);
    let gaveUpAt = NaN;
    void leases
      .lease({ ttlMs: 12_000 })
      .then(({ signal }) => signal.addEventListener('abort', () => (gaveUpAt = clock.now())));
    await clock.advance(30_000);
    const { renewedAt, endedAt } = [...server.lives.values()][0]!;
    expect(gaveUpAt - (renewedAt - requestMs)).toBeCloseTo(0.9 * 12_000);
    expect(endedAt - renewedAt).toBeGreaterThanOrEqual(12_000);
    expect(endedAt - renewedAt).toBeLessThan(12_500);
  },
);
