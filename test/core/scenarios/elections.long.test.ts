// Elections, over production servers in virtual time where time matters, over
// bare cores where a single message does.

import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { kontikiLab } from '../../../lab/kontiki/kontiki.ts';
import { ELECTION_TICKS, TICK_MS } from '../../../lab/kontiki/server.ts';
import { CoreCluster, logOf, voters } from '../../support/core-cluster.ts';
import { coldStarts, leaderDeaths } from '../../support/leader-deaths.ts';

const ELECTION_MS = ELECTION_TICKS * TICK_MS;
const plain = { preVote: false, checkQuorum: false };

describe('Elections', () => {
  test('initial leader within two timeouts', async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const lab = await kontikiLab({ servers: 5, seed }).open();
      const hasLeader = () => lab.servers.some(({ driver }) => driver?.isLeader);
      // The longest timeout is twice the shortest.
      await lab.until(2 * 2 * ELECTION_MS, hasLeader);
      lab.finish();
    }
  });

  test.each([
    { nodes: 3, deaths: 1, delayMs: 10 },
    { nodes: 3, deaths: 1, delayMs: 30 },
  ])('a dead leader is followed within three timeouts, with links of $delayMs ms', how => {
    const times = leaderDeaths(1000, { ...how, syncMs: 2 });
    expect(times.at(-1)).toBeLessThan(3000);
  });

  test('nodes that all start at once commit within three timeouts', () => {
    const times = coldStarts(500, { nodes: 3, deaths: 0, delayMs: 10, syncMs: 2 });
    expect(times.at(-1)).toBeLessThan(3000);
  });

  test('leader cut and return: the term of the new leader is not disturbed', async () => {
    const lab = await kontikiLab({ servers: 3 }).open();
    const old = await lab.leader();
    lab.isolate(old);
    const leader = await lab.leader();
    const { term } = lab.server(leader);
    lab.reconnect(old);
    await lab.sleep(5000);
    expect(await lab.leader()).toBe(leader);
    expect(await lab.commonTerm()).toBe(term);
    lab.finish();
  });

  test('no quorum no leader: and no term is used up meanwhile', async () => {
    const lab = await kontikiLab({ servers: 5 }).open();
    const leader = await lab.leader();
    const { term } = lab.server(leader);
    lab.isolate(leader, (leader + 1) % 5, (leader + 2) % 5);
    await lab.sleep(2000);
    for (let i = 0; i < 10; i++) {
      await lab.expectNoElection(lab.connected, 1000);
      expect(await lab.commonTerm()).toBe(term);
    }
    lab.reconnect(0, 1, 2, 3, 4);
    await lab.leader();
    lab.finish();
  });

  test('seven nodes three cut x100', async () => {
    const lab = await kontikiLab({ servers: 7, patience: 2 }).open();
    await lab.leader();
    for (let round = 0; round < 100; round++) {
      const cut = [0, 1, 2].map(() => lab.random.below(7));
      lab.isolate(...cut);
      await lab.leader();
      lab.reconnect(...cut);
    }
    await lab.leader();
    lab.finish();
  });

  test('split vote resolves', () => {
    const c = new CoreCluster([1, 2, 3, 4], plain);
    c.campaign(1);
    c.campaign(2);
    const splits = (m: { from: number; to: number }) => {
      const pairs = [
        [1, 3],
        [2, 4],
      ];
      return pairs.some(pair => pair.includes(m.from) && pair.includes(m.to));
    };
    c.deliverAll(splits);
    c.deliverAll();
    for (const id of [1, 2, 3, 4]) assert.notEqual(c.report(id).role, 'leader');
    const { currentTerm } = c.report(1);
    c.run(40);
    const leaders = [1, 2, 3, 4].filter(id => c.report(id).role === 'leader');
    assert.equal(leaders.length, 1);
    assert.ok(c.report(leaders[0]!).currentTerm > currentTerm);
  });

  test('longer but older log loses', () => {
    const c = new CoreCluster([], plain);
    const logs = { 1: logOf(1, 1, 1, 1, 1), 2: logOf(1, 2), 3: logOf(1, 2) };
    for (const [id, entries] of Object.entries(logs)) {
      const hardState = { currentTerm: 2, votedFor: 0, commitIndex: 1 };
      c.add(Number(id), voters(1, 2, 3), { entries, hardState });
    }
    c.campaign(1);
    c.deliverAll();
    assert.notEqual(c.report(1).role, 'leader');
    c.elect(2);
    c.run(3);
    assert.equal(c.terms(1)[1], 2, 'the older entries are gone');
  });

  test('transfer to uptodate lagging removed self', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    c.run(2);
    c.step(1, { kind: 'transfer', to: 1 });
    c.step(1, { kind: 'transfer', to: 9 });
    c.deliverAll();
    assert.equal(c.report(1).transferTarget, 0, 'itself and strangers are no targets');
    // 2 lacks an entry: it is brought up to date first.
    c.cut(1, 2);
    c.propose(1, 'a');
    c.deliverAll();
    c.step(1, { kind: 'transfer', to: 2 });
    c.deliverAll();
    assert.equal(c.report(1).role, 'leader');
    assert.ok(c.report(2).last.index < c.report(1).last.index);
    c.heal();
    c.run(3);
    assert.equal(c.report(2).role, 'leader');
    // Now to one that has everything.
    c.step(2, { kind: 'transfer', to: 3 });
    c.deliverAll();
    assert.equal(c.report(3).role, 'leader');
  });

  test('a target that is removed meanwhile gets no leadership', () => {
    const c = new CoreCluster([1, 2, 3, 4]);
    c.elect(1);
    c.run(2);
    c.change(1, [{ kind: 'remove', node: 4 }]);
    c.run(2);
    c.step(1, { kind: 'transfer', to: 4 });
    c.run(2);
    assert.equal(c.report(1).role, 'leader');
    assert.equal(c.report(1).transferTarget, 0);
  });

  test('transfer timeout restores proposals', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    c.run(2);
    c.isolate(2);
    c.propose(1, 'a');
    c.deliverAll();
    c.step(1, { kind: 'transfer', to: 2 });
    const during = c.propose(1, 'b');
    assert.equal(c.receipt(1, during)?.refusal, 'transferring');
    c.run(11);
    const after = c.propose(1, 'c');
    assert.equal(c.receipt(1, after)?.refusal, null);
    c.run(2);
    assert.equal(c.report(1).commitIndex, c.report(1).last.index);
  });
});
