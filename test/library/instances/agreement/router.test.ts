import { describe, expect, test } from 'vitest';
import { IGNORING_SINK } from '../../../../src/core/engine/driver/driver-types.ts';
import {
  type CallRoute,
  CallRouter,
} from '../../../../src/library/instances/replica/call-router.ts';
import { internalCommandData } from '../../../../src/library/node/formats/envelope.ts';
import { VirtualClock } from '../../../../src/verify/testing/virtual-clock.ts';

type Sink = {
  applied(result: unknown, index: number, term: number): void;
  failed(error: unknown): void;
};

function routing() {
  const clock = new VirtualClock();
  const seen: string[] = [];
  const sinks: Sink[] = [];
  const waiters: { ready(): void }[] = [];
  const policy = {
    commands: 'local' as CallRoute,
    holdReason: 'of a test',
    route: (isCommand: boolean) => (isCommand ? policy.commands : 'local'),
    answered: (index: number) => seen.push(`answered ${index}`),
  };
  const sendTo = (where: string, sink: Sink, timeoutMs?: number) => {
    seen.push(timeoutMs ? `${where} within ${timeoutMs}` : where);
    sinks.push(sink);
  };
  const driver = {
    propose: (_: unknown, sink: Sink, timeoutMs?: number) => sendTo('local', sink, timeoutMs),
    openSession: (sink: Sink) => sendTo('local', sink),
    whenApplied: (index: number, waiter: { ready(): void }) => index === 8 && waiters.push(waiter),
  };
  const router = new CallRouter(
    { clock, driver, birth: 0, requestTimeoutMs: 5000 } as never,
    policy,
  );
  router.forwarded.take = ({ sink, timeoutMs }) => sendTo('forwarded', sink, timeoutMs);
  const sink: Sink = {
    applied: (...all) => seen.push(all.join(' ')),
    failed: error => seen.push(Object(error).code),
  };
  return {
    clock,
    router,
    policy,
    sinks,
    waiters,
    sink,
    propose: (who: 'own' | 'served' = 'own') => router[who].propose(Buffer.from('{}'), sink),
    apply: () => sinks.shift()!.applied('result', 8, 2),
    take: () => seen.splice(0).join(', '),
    counts: () => [router.inFlight, router.commandsInFlight, router.hasBacklog],
  };
}

describe('the router', () => {
  test("the router counts local calls, and records only the answers to the application's commands", () => {
    const { router, sink, sinks, propose, apply, take, counts } = routing();
    router.own.openSession(sink);
    router.own.propose(internalCommandData({ kind: 'agree', order: { do: 'fetch' } }), sink);
    propose();
    propose();
    expect([counts(), take()]).toEqual([[4, 2, false], 'local, local, local, local']);
    for (const _ of [1, 2, 3]) apply();
    sinks[0]!.failed({ code: 'TIMEOUT' });
    expect([counts(), take()]).toEqual([
      [0, 0, false],
      'result 8 2, result 8 2, answered 8, result 8 2, TIMEOUT',
    ]);
  });

  test('the router sends held commands before newer ones, with the rest of their timeout', () => {
    const { clock, router, policy, sink, propose, apply, take, counts } = routing();
    policy.commands = 'hold';
    propose();
    router.own.openSession(sink);
    expect([take(), counts()]).toEqual(['local', [1, 0, true]]);
    clock.skip(300);
    policy.commands = 'local';
    propose();
    apply();
    expect([take(), counts()]).toEqual(['local within 4700, local, result 8 2', [2, 2, true]]);
    apply();
    expect(counts()).toEqual([1, 1, false]);
  });

  test("the router changes the route of the application's commands only when none is in flight", async () => {
    const { clock, router, policy, sink, propose, apply, take, counts } = routing();
    propose();
    router.own.openSession(sink);
    policy.commands = 2;
    propose('served');
    expect([take(), counts()]).toEqual(['local, local, forwarded', [2, 1, true]]);
    propose();
    apply();
    await clock.settle();
    expect(take()).toBe('answered 8, result 8 2, forwarded within 5000');
    router.own.proposeInSession(1, 1, Buffer.from('{}'), sink);
    expect(take()).toBe('forwarded');
  });

  test.each([1999, 2000])(
    'the router delivers a forwarded result once: when its entry is applied locally, or after two seconds (%d ms)',
    async ms => {
      const { clock, policy, waiters, propose, apply, take, counts } = routing();
      policy.commands = 2;
      propose();
      expect([take(), counts()]).toEqual(['forwarded', [0, 0, false]]);
      apply();
      await clock.advance(ms);
      const before = take();
      waiters[0]!.ready();
      expect([before, take(), counts()]).toEqual([
        ...(ms < 2000 ? ['', 'result 8 2'] : ['result 8 2', '']),
        [0, 0, false],
      ]);
    },
  );

  test('the router never holds a command whose result nobody waits for', () => {
    const { router, policy, take, counts } = routing();
    policy.commands = 'hold';
    router.own.propose(Buffer.from('{}'), IGNORING_SINK);
    expect([take(), counts()]).toEqual(['local', [0, 0, false]]);
  });

  test('a stopped router fails the held calls, and holds no new ones', () => {
    const { router, policy, propose, take } = routing();
    policy.commands = 'hold';
    propose();
    router.stop();
    propose();
    expect(take()).toBe('STOPPED, local');
  });
});
