// A connected quorum makes progress, whatever the other nodes do.

import { describe, expect, test } from 'vitest';
import { LOSSY } from '../../../lab/cluster/network.ts';
import { type KontikiLab, kontikiLab } from '../../../lab/kontiki/kontiki.ts';

/** Closes the link between two servers, both ways. */
function closeLink(lab: KontikiLab, a: number, b: number): void {
  lab.network.cut(a, b);
  lab.network.cut(b, a);
}

function newestTerm(lab: KontikiLab): number {
  return Math.max(...Array.from({ length: lab.servers.length }, (_, i) => lab.server(i).term));
}

describe('Liveness', () => {
  test('core quorum converges with rest dead', async () => {
    const lab = await kontikiLab({ servers: 5, network: LOSSY, snapshotEvery: 10 }).open();
    const leader = await lab.leader();
    lab.crash(leader);
    lab.crash((leader + 1) % 5);
    for (let i = 0; i < 30; i++) await lab.agree(3);
    lab.finish();
  });

  test('asymmetric link leader cannot hear: it makes way', async () => {
    const lab = await kontikiLab({ servers: 3 }).open();
    await lab.agree(3);
    const deaf = await lab.leader();
    for (let i = 0; i < 3; i++) if (i !== deaf) lab.network.cut(i, deaf);
    await lab.until(1000, () => !lab.server(deaf).isLeader);
    await lab.agree(2);
    lab.network.heal();
    await lab.agree(3);
    lab.finish();
  });

  test('partial mesh cloudflare: one cut link does not cost the leader', async () => {
    const lab = await kontikiLab({ servers: 3 }).open();
    await lab.agree(3);
    const leader = await lab.leader();
    closeLink(lab, leader, (leader + 1) % 3);
    await lab.sleep(2000);
    const term = newestTerm(lab);
    for (let i = 0; i < 30; i++) {
      await lab.agree(2);
      await lab.sleep(1000);
    }
    expect(newestTerm(lab)).toBe(term);
    lab.finish();
  });

  test('bridge node majorities ring: who reaches a majority leads', async () => {
    const lab = await kontikiLab({ servers: 5, patience: 2 }).open();
    await lab.agree(5);
    // 0 and 1, 3 and 4: only 2 hears both sides.
    for (const a of [0, 1]) for (const b of [3, 4]) closeLink(lab, a, b);
    for (let i = 0; i < 10; i++) await lab.agree(3);
    let term = newestTerm(lab);
    await lab.sleep(20_000);
    expect(newestTerm(lab), 'the bridge brings no unrest').toBeLessThanOrEqual(term + 1);
    lab.network.heal();
    // A ring: each hears two neighbours, and each is a majority with them.
    for (const a of [0, 1, 2, 3, 4]) closeLink(lab, a, (a + 2) % 5);
    for (let i = 0; i < 10; i++) await lab.agree(3);
    term = newestTerm(lab);
    await lab.sleep(20_000);
    expect(newestTerm(lab), 'nor does the ring').toBeLessThanOrEqual(term + 1);
    lab.network.heal();
    await lab.agree(5);
    lab.finish();
  });

  test('prevote mixed enabled', async () => {
    for (let seed = 1; seed <= 5; seed++) {
      const raftOf = (id: number) => ({ preVote: id % 2 === seed % 2 });
      const lab = await kontikiLab({ servers: 5, seed, raftOf, network: LOSSY }).open();
      for (let round = 0; round < 5; round++) {
        const leader = await lab.leader();
        lab.isolate(leader, (leader + 1) % 5);
        await lab.agree(3);
        lab.reconnect(leader, (leader + 1) % 5);
        await lab.agree(5);
      }
      lab.finish();
    }
  });

  test('swizzle clog: links stop one by one and come back in another order', async () => {
    const lab = await kontikiLab({ servers: 5, patience: 3 }).open();
    for (let round = 0; round < 10; round++) {
      const some = lab.random.shuffle([0, 1, 2, 3, 4]).slice(0, 1 + lab.random.below(5));
      for (const i of some) {
        lab.isolate(i);
        await lab.sleep(lab.random.below(500));
      }
      for (const i of lab.random.shuffle(some)) {
        lab.reconnect(i);
        await lab.sleep(lab.random.below(500));
      }
      await lab.agree(5);
    }
    lab.finish();
  });

  test('pause every node random', async () => {
    const lab = await kontikiLab({ servers: 3, patience: 3 }).open();
    for (let round = 0; round < 20; round++) {
      const i = lab.random.below(3);
      const pauseMs = 50 + lab.random.below(2500);
      lab.server(i).pause(pauseMs);
      await lab.agree(2);
    }
    await lab.agree(3);
    lab.finish();
  });

  test('chubby quiet period no stress: idle servers stay idle', async () => {
    const lab = await kontikiLab({ servers: 5 }).open();
    await lab.agree(5);
    const leader = await lab.leader();
    const term = await lab.commonTerm();
    const calls = lab.network.requests;
    const { last } = lab.server(leader).raft;
    const writes = lab.server(leader).disk.operations;
    await lab.sleep(60_000);
    expect(await lab.commonTerm()).toBe(term);
    expect(lab.server(leader).raft.last).toEqual(last);
    expect(lab.server(leader).disk.operations, 'nothing is written').toBe(writes);
    // Ten heartbeats a second to each of four followers.
    expect(lab.network.requests - calls).toBeLessThanOrEqual(60 * 10 * 4 + 4);
    lab.finish();
  });
});
