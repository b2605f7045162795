// The two bounds of a read lease. Whatever the delays of appends and answers, a leader that is cut off stops reading
// before another can be elected. Until shortly before that, it needs no round.

import { expect, test } from 'vitest';
import type { Message } from '../../../src/core/engine/raft/messages.ts';
import { CoreCluster } from '../../support/core-cluster.ts';

const ELECTION_TICKS = 20;
const DELAYS = [0, 3, 7];

test.each(DELAYS.flatMap(request => DELAYS.map(answer => [request, answer] as const)))(
  'with appends that take %i ticks and answers that take %i, the lease ends before the next election',
  (requestTicks, answerTicks) => {
    const c = new CoreCluster([1, 2, 3], { leaseReads: true, electionTicks: ELECTION_TICKS });
    c.tickAll(ELECTION_TICKS);
    c.take();
    c.elect(1);
    const lastSentAt = 30;
    const sent: { at: number; message: Message }[] = [];
    let readAt = NaN;
    let electedAt = NaN;
    for (let now = 1; now < 100; now++) {
      c.tickAll();
      if (c.readState(1, c.read(1))?.index) readAt = now;
      for (const message of c.take(({ from }) => from === 1))
        if (now <= lastSentAt) sent.push({ at: now + requestTicks, message });
      for (const { at, message } of sent) if (at === now && message.from === 1) c.deliver(message);
      // The old leader gets all answers, and hears of no election.
      for (const message of c.take(({ to }) => to === 1))
        if (message.kind === 'appendAccepted') sent.push({ at: now + answerTicks, message });
      for (const { at, message } of sent) if (at === now && message.to === 1) c.deliver(message);
      // The followers campaign as soon as they may.
      if (Number.isNaN(electedAt)) c.campaign(2);
      c.deliverAll(({ from, to }) => from !== 1 && to !== 1);
      if (c.report(2).role === 'leader') electedAt ||= now;
    }
    expect(readAt).toBeLessThan(electedAt);
    // The lease leaves a tenth for drift, and a tick each for the leader's and the follower's rounding.
    expect(readAt - lastSentAt).toBe(0.9 * ELECTION_TICKS - 2);
    expect(electedAt - lastSentAt - requestTicks).toBe(ELECTION_TICKS);
  },
);
