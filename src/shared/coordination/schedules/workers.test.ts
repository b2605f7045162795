import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import type { Schedule } from './state.ts';
import { Workers } from './workers.ts';

const NODES = [1, 2, 3];

test('a run stays with a holder that has little more load, or goes to the next of the least loaded', () => {
  const dice = new Dice(1);
  for (let round = 0; round < 1000; round++) {
    const workers = new Workers();
    const nodes = NODES.map(node => {
      const runsMax = dice.pick([null, 1, 5]);
      const load = dice.between(0, 7);
      workers.add({ node, session: 1, host: 'h', runsMax });
      for (let i = 0; i < load; i++) workers.assign({} as Schedule, node);
      const room = (runsMax ?? Infinity) - load;
      const missesRun = dice.chance(0.3);
      if (missesRun)
        deepEqual([workers.missedRun(node), workers.missedRun(node)], [room >= 0, false]);
      return { node, load, room, isAway: missesRun && room >= 0 };
    });
    const holder = dice.pick([null, ...NODES]);
    const previous = dice.pick([0, ...NODES]);
    const past = dice.chance(0.5)
      ? { runs: [{ node: previous }], last: null }
      : { runs: [{ node: 0 }], last: { node: previous } };
    const schedule = { versions: [{ nodes: NODES }], ...past } as unknown as Schedule;
    const chosen = workers.choose(schedule, holder);

    const present = nodes.filter(({ node, isAway }) => !isAway || node === holder);
    const eligible = present.filter(({ room }) => room > 0 || present.every(one => one.room <= 0));
    const least = Math.min(...eligible.map(({ load }) => load));
    const stays = eligible.some(({ node, load }) => node === holder && load <= 1.25 * least + 1);
    const idlest = eligible.filter(({ load }) => load === least).map(({ node }) => node);
    const takesTurns = eligible.some(({ node }) => node === previous);
    const next = idlest.find(node => takesTurns && node > previous) ?? idlest[0] ?? null;
    equal(chosen, stays ? holder : next);
    ok(workers.isInDoubt);
    workers.callRoll();
    for (const { node } of nodes) workers.answer({ node, session: 1 });
    ok(!workers.isInDoubt);
  }
});
