// The two bounds of a lock, an election and a job's run. Whatever the delays of requests and answers, a holder that is cut
// off gives up before the table drops it. It keeps nine tenths of its TTL, and its successor waits at most a second more.

import { describe, expect, test } from 'vitest';
import { type Entry, LogCluster, type LogNode } from './log-cluster.ts';

type Held = (lock: { readonly signal: AbortSignal }) => Promise<void>;

const KINDS = {
  lock: (node: LogNode, ttlMs: number, held: Held) =>
    void node.locks.lock('a', { ttlMs, waitMs: Infinity }).then(held, () => {}),
  election: (node: LogNode, ttlMs: number, held: Held) =>
    void node.locks.elect('a', held, { ttlMs }).catch(() => {}),
  job: (node: LogNode, ttlMs: number, held: Held) =>
    void node.schedules.add('a', { cron: '10 0 0 * * *', ttlMs }, held),
};

/** Shares of the time after which a request times out. */
const DELAYS = [
  { request: 0, answer: 0 },
  { request: 0, answer: 0.95 },
  { request: 0.95, answer: 0 },
  { request: 0.45, answer: 0.45 },
];

const CASES = [1000, 9000].flatMap(ttlMs =>
  DELAYS.flatMap(delays => [1, 3].map(confirmations => ({ ttlMs, ...delays, confirmations }))),
);

const extendsTtl = ({ command }: Entry) => /^(claim|take|renew)/.test(command.order.do);

describe.each(Object.entries(KINDS))('The holder of a %s', (_, ask) => {
  test.each(CASES)(
    'that is cut off gives up in time: %j',
    async ({ ttlMs, request, answer, confirmations }) => {
      const cluster = new LogCluster();
      const { clock } = cluster;
      cluster.add();
      const holder = cluster.add();
      const successor = cluster.add();
      holder.requestMs = Math.floor((request * ttlMs) / 3);
      holder.answerMs = Math.floor((answer * ttlMs) / 3);
      const times = { confirmed: NaN, gaveUp: NaN, dropped: NaN, succeeded: NaN };
      let left = confirmations;
      cluster.appended = entry => {
        if (entry.from === holder && extendsTtl(entry) && --left === 0) {
          times.confirmed = entry.at;
          holder.sends = holder.hears = false;
        }
        const [queue] = cluster.tables.locks.queues.values();
        if (left <= 0 && !queue?.[0]?.id.startsWith(`${holder.id}/`)) times.dropped ||= entry.at;
      };
      ask(holder, ttlMs, async ({ signal }) => {
        ask(successor, ttlMs, () => new Promise(() => (times.succeeded = clock.now())));
        await new Promise<void>(resolve => signal.addEventListener('abort', () => resolve()));
        times.gaveUp = clock.now();
      });
      await clock.advance(12_000 + 3 * ttlMs);
      expect(times.gaveUp).toBeLessThan(times.dropped);
      // A renewal may wait for a twentieth of the TTL to be sent with others.
      const askedAt = times.confirmed - holder.requestMs;
      expect(times.gaveUp - askedAt).toBeGreaterThanOrEqual(0.85 * ttlMs);
      expect(times.gaveUp - askedAt).toBeLessThanOrEqual(0.9 * ttlMs + 1);
      expect(times.dropped - times.confirmed).toBeGreaterThanOrEqual(ttlMs);
      expect(times.succeeded).toBeGreaterThanOrEqual(times.dropped);
      // The successor of a job first leaves the run to its node for a second, from the time of its own start.
      const standbyMs = ask === KINDS.job ? holder.answerMs : 0;
      expect(times.succeeded - times.confirmed).toBeLessThanOrEqual(ttlMs + 1000 + standbyMs);
    },
  );

  test('is not dropped earlier while a replaced leader still reports time', async () => {
    const cluster = new LogCluster();
    const { clock } = cluster;
    cluster.add();
    const second = cluster.add();
    const holder = cluster.add();
    let heldAt = NaN;
    ask(holder, 9000, () => new Promise(() => (heldAt = clock.now())));
    await clock.until(() => heldAt >= 0);
    holder.setConnected(false);
    cluster.elect(second);
    await cluster.advanceTo(heldAt + 8999);
    expect(cluster.tables.locks.isEmpty).toBe(false);
    await cluster.advanceTo(heldAt + 10_200);
    expect(cluster.tables.locks.isEmpty).toBe(true);
  });
});
