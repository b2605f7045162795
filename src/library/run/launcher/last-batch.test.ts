import { expect, test } from 'vitest';
import { awaitLastBatch } from './last-batch.ts';

const STOPPING = { serving: null, stop: { epoch: 5 } };

/** Resolves to the time for which node 1 has waited. */
async function waitOf(roster: object | null, node = {}, queue = [{ node: 2, token: 5 }]) {
  const clock = {
    at: 100,
    now: () => clock.at,
    after(ms: number, run: () => void) {
      clock.at += ms;
      run();
    },
  };
  const own = { id: 1, applicationPort: { queue: () => queue }, health: () => ({ isReady: true }) };
  await awaitLastBatch({ node: { ...own, ...node }, state: { roster }, clock } as never, 1100);
  return clock.at - 100;
}

test("rule last-batch: a standby waits for another node's stop up to its limit, and briefly for the notice of one", async () => {
  expect([await waitOf(STOPPING), await waitOf({ serving: { epoch: 5 } })]).toEqual([1000, 300]);
});

test('rule last-batch: it does not wait for a start, for itself, or without a part in the quorum', async () => {
  const waits = [
    waitOf({ serving: { epoch: 4 }, stop: { epoch: 4 } }),
    waitOf(STOPPING, {}, []),
    waitOf(STOPPING, { id: 2 }),
    waitOf(STOPPING, { isClosing: true }),
    waitOf(STOPPING, { health: () => ({ isReady: false }) }),
    waitOf(null),
  ];
  expect(await Promise.all(waits)).toEqual([0, 0, 0, 0, 0, 0]);
});
