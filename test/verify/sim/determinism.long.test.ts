import { describe, expect, test } from 'vitest';
import { simulate } from '../../../src/verify/sim/simulator.ts';

describe('determinism', () => {
  test('a seed gives the same rolling hash each time it is run', {
    timeout: 120_000,
  }, async () => {
    for (let seed = 500; seed < 512; seed++) {
      const plan = { durationMs: 10_000 };
      const first = await simulate({ seed, plan });
      const second = await simulate({ seed, plan });
      expect(second.hash).toBe(first.hash);
      expect(second.stats).toEqual(first.stats);
    }
  });

  test('two seeds running at the same time do not disturb each other', async () => {
    const plan = { durationMs: 5000 };
    const alone = [await simulate({ seed: 1, plan }), await simulate({ seed: 2, plan })];
    const together = await Promise.all([simulate({ seed: 1, plan }), simulate({ seed: 2, plan })]);
    expect(together.map(({ hash }) => hash)).toEqual(alone.map(({ hash }) => hash));
  });

  test('servers repeat their hash and their logs', { timeout: 120_000 }, async () => {
    const options = {
      seed: 1,
      plan: { servers: true, nodes: 3, durationMs: 1, faultEveryMs: 1000, operationsPerSecond: 2 },
    };
    const first = await simulate(options);
    expect(first.stats.acknowledged).toBeGreaterThan(0);
    expect(await simulate(options)).toEqual(first);
  });

  test('another seed gives another hash', async () => {
    const plan = { durationMs: 2000, nodes: 3, classes: [] };
    const results = await Promise.all([simulate({ seed: 1, plan }), simulate({ seed: 2, plan })]);
    expect(results[0]!.hash).not.toBe(results[1]!.hash);
  });
});
