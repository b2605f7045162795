import { describe, expect, test } from 'vitest';
import type {
  StateMachine,
  StateMachineInParts,
} from '../../../library/node/interfaces/state-machine.ts';
import { failureReport, shrink, simulateMachine, workloadOf } from '../simulator.ts';

class Counter implements StateMachine<number, number, number> {
  protected total = 0;
  apply(by: number): number {
    this.total += by;
    return this.total;
  }
  snapshot(): number {
    return this.total;
  }
  restore(total: number): void {
    this.total = total;
  }
}

/** Every other replica forgets one command in a hundred. */
class Forgetful extends Counter {
  static made = 0;
  readonly #forgets = Forgetful.made++ % 2 === 1;
  override apply(by: number): number {
    return this.#forgets && by === 7 ? this.total : super.apply(by);
  }
}

/** Does not put back what its snapshot holds. */
class Amnesiac extends Counter {
  override restore(): void {
    this.total = 0;
  }
}

const command = (random: () => number) => Math.floor(random() * 100);
const busy = { nodes: 3, durationMs: 20_000, operationsPerSecond: 40, snapshotCount: 50 } as const;

describe("a user's own machine", () => {
  test('a sound machine passes', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const result = await simulateMachine({ create: () => new Counter(), command }, { seed });
      expect(result.ok, failureReport(result)).toBe(true);
    }
  });

  test('a sound machine whose state leaves in parts passes, through crashes and snapshots', {
    timeout: 120_000,
  }, async () => {
    class Totals implements StateMachineInParts<number, number, [number, number]> {
      #totals = new Map<number, number>();
      apply(by: number): number {
        this.#totals.set(by, (this.#totals.get(by) ?? 0) + 1);
        return this.#totals.get(by)!;
      }
      *snapshotParts(): Iterable<[number, number]> {
        yield* [...this.#totals].sort(([a], [b]) => a - b);
      }
      async restoreParts(parts: AsyncIterable<[number, number]>): Promise<void> {
        const totals = new Map<number, number>();
        for await (const [by, count] of parts) totals.set(by, count);
        this.#totals = totals;
      }
    }
    let restored = 0;
    class Counted extends Totals {
      override restoreParts(parts: AsyncIterable<[number, number]>): Promise<void> {
        restored += 1;
        return super.restoreParts(parts);
      }
    }
    const plan = { ...busy, classes: ['crash', 'snapshot'], faultEveryMs: 1000 } as const;
    for (let seed = 1; seed <= 3; seed++) {
      const own = { create: () => new Counted(), command };
      const result = await simulateMachine(own, { seed, plan });
      expect(result.ok, failureReport(result)).toBe(true);
    }
    expect(restored).toBeGreaterThan(0);
  });

  test('an apply() that is not deterministic is named by the first entry that differs', async () => {
    Forgetful.made = 0;
    const own = { create: () => new Forgetful(), command };
    const result = await simulateMachine(own, { seed: 3, plan: { ...busy, classes: [] } });
    expect(result.violation?.property).toBe('own');
    expect(result.violation?.message).toMatch(/^NON_DETERMINISTIC_APPLY: entry \d+, 7: node/);
  });

  test('a snapshot that does not hold the whole state is found out', async () => {
    const own = { create: () => new Amnesiac(), command };
    const plan = { ...busy, classes: ['crash', 'snapshot'], faultEveryMs: 1000 } as const;
    const result = await simulateMachine(own, { seed: 5, plan });
    expect(result.violation?.property).toBe('own');
  });

  test('an apply() may refuse by throwing, and what it broke half way is undone everywhere', async () => {
    class Thrower extends Counter {
      error = new Error('cannot count to 42');
      override apply(by: number): number {
        if (by === 42) throw this.error;
        return super.apply(by);
      }
    }
    class Broken extends Counter {
      override apply(by: number): number {
        const total = super.apply(by);
        if (by === 42) throw new TypeError('cannot count to 42');
        return total;
      }
    }
    const plan = { ...busy, classes: ['crash', 'snapshot'], faultEveryMs: 1000 } as const;
    for (let seed = 1; seed <= 3; seed++) {
      for (const create of [() => new Thrower(), () => new Broken()]) {
        const result = await simulateMachine({ create, command }, { seed, plan });
        expect(result.ok, failureReport(result)).toBe(true);
      }
    }
  });
});

describe('shrink', () => {
  test('a failing run is cut down to at most 5 faults and 20 operations', async () => {
    // The node's number in the order of creation must not decide here: runs are cut.
    class Flawed extends Counter {
      #restored = false;
      override apply(by: number): number {
        return this.#restored && by > 60 ? this.total : super.apply(by);
      }
      override restore(total: number): void {
        super.restore(total);
        this.#restored = true;
      }
    }
    const own = { create: () => new Flawed(), command };
    const classes = ['crash', 'partition', 'snapshot', 'pause'] as const;
    const plan = { ...busy, classes, faultEveryMs: 1000, snapshotCount: 10 };
    let seed = 1;
    while ((await simulateMachine(own, { seed, plan })).ok && seed < 20) seed += 1;
    const createWorkload = workloadOf(own);
    const how = { createWorkload, runsMax: 500 };
    const { result, options: small } = await shrink({ seed, plan }, how);
    expect(result.violation?.property).toBe('own');
    expect(result.faults.length).toBeLessThanOrEqual(5);
    expect(result.operations.length).toBeLessThanOrEqual(20);
    expect(small.only).toBeDefined();
  }, 60_000);

  test('a run that breaks nothing is refused', async () => {
    const createWorkload = workloadOf({ create: () => new Counter(), command });
    const options = { seed: 1, plan: { durationMs: 1000, classes: [] } };
    await expect(shrink(options, { createWorkload })).rejects.toThrow('breaks nothing');
  });
});

describe('failureReport', () => {
  test('names seed, property, faults and the last steps, one column a node', async () => {
    const own = { create: () => new Amnesiac(), command };
    const plan = { ...busy, classes: ['crash', 'snapshot'], faultEveryMs: 1000 } as const;
    const result = await simulateMachine(own, { seed: 5, plan });
    const report = failureReport(result, { command: seed => `replay ${seed}` });
    expect(report).toContain('seed 5: VIOLATION');
    expect(report).toContain('NON_DETERMINISTIC_APPLY');
    expect(report).toContain('replay: replay 5');
    expect(report).toContain(result.hash);
    expect(report).toMatch(/#\d+ crash: /);
    expect(report).toMatch(/ms {2}node 1 +node 2 +node 3/);
  });
});

test("a plan that would not run the user's machine is refused", async () => {
  const own = { create: () => expect.unreachable(), command: () => 0 };
  for (const plan of [{ singleFault: true }, { classes: ['vanish'] }] as const)
    await expect(simulateMachine(own as never, { seed: 1, plan })).rejects.toThrow('would not run');
});
