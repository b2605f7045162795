// Membership changes that coincide with faults.

import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { type KontikiLab, kontikiLab } from '../../../lab/kontiki/kontiki.ts';
import type { KontikiServer } from '../../../lab/kontiki/server.ts';
import type { ConfigChange } from '../../../src/core/engine/raft/types.ts';
import { CoreCluster, entry, voters } from '../../support/core-cluster.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const plain = { preVote: false, checkQuorum: false };

/** Hands the change to this server, again and again until it is applied. */
async function change(
  lab: KontikiLab,
  at: KontikiServer,
  changes: readonly ConfigChange[],
): Promise<void> {
  let done = false;
  for (let attempt = 0; attempt < 50 && !done; attempt++) {
    let failed = false;
    const sink = { applied: () => (done = true), failed: () => (failed = true) };
    const run = () => at.driver!.changeMembership(changes, new Uint8Array(0), -1, sink);
    at.process.enter(run);
    await lab.within(10_000, () => done || failed);
    if (!done) await lab.sleep(100);
  }
  expect(done, 'the change is made').toBe(true);
}

function configsOf(lab: KontikiLab): string[] {
  const running = lab.servers.filter(({ driver }) => driver !== null);
  return [...new Set(running.map(({ raft }) => JSON.stringify(raft.config.voters)))];
}

describe('Membership', () => {
  test('replace dead member wiped disk: a new identity takes the place', async () => {
    const lab = await kontikiLab({ servers: 3, snapshotEvery: 10, noop: true }).open();
    for (let i = 0; i < 25; i++) await lab.agree(3);
    const leader = await lab.leader();
    const dead = (leader + 1) % 3;
    lab.crash(dead);
    const at = lab.server(leader);
    await change(lab, at, [{ kind: 'remove', node: dead + 1 }]);
    const joined = await lab.addServer();
    await change(lab, at, [{ kind: 'addLearner', node: joined.node }]);
    await lab.sleep(2000);
    await change(lab, at, [{ kind: 'addVoter', node: joined.node }]);
    await lab.agree(3);
    expect(joined.snapshotsInstalled).toBe(1);
    // The quorum now depends on the new one.
    const other = 3 - leader - dead;
    lab.isolate(other);
    await lab.agree(2);
    lab.reconnect(other);
    await lab.agree(3);
    lab.finish();
  });

  test('no campaign with unapplied conf: not needed where a change counts from the append', () => {
    const c = new CoreCluster([1, 2, 3, 4], { ...plain, autoPersist: false });
    const config = voters(1, 2, 3);
    const change = { ...entry(1, 1, '', 'config'), config };
    const rest = { prev: { term: 0, index: 0 }, acknowledged: 0, round: 1, term: 1, from: 1 };
    const append = { kind: 'append' as const, ...rest, to: 4, entries: [change], leaderCommit: 1 };
    c.step(4, { kind: 'receive', message: append });
    // The removal of 4 is committed, and its state machine does not know of it yet.
    assert.equal(c.report(4).appliedIndex, 0);
    c.campaign(4);
    assert.equal(c.report(4).role, 'follower', 'it has no vote');
    c.step(3, { kind: 'receive', message: { ...append, to: 3 } });
    assert.equal(c.report(3).appliedIndex, 0);
    c.campaign(3);
    assert.equal(c.report(3).role, 'candidate', 'perhaps only its log can win');
  });

  test('old config minority cannot elect (etcd #12359)', () => {
    const c = new CoreCluster([1, 2, 3], plain);
    for (const id of [4, 5]) c.add(id, voters(1, 2, 3));
    c.elect(1);
    c.run(2);
    c.isolate(3);
    c.change(1, [{ kind: 'addVoter', node: 4 }]);
    c.run(3);
    c.change(1, [{ kind: 'addVoter', node: 5 }]);
    c.run(3);
    assert.deepEqual(c.report(1).config.voters, [1, 2, 3, 4, 5]);
    // 3 still counts by the old three, of which 2 would be enough with it.
    for (let attempt = 0; attempt < 5; attempt++) {
      c.heal();
      c.campaign(3);
      c.deliverAll(m => m.from === 3 || (m.to === 3 && m.kind === 'voteReply'));
      assert.notEqual(c.report(3).role, 'leader');
    }
    c.run(30);
    assert.deepEqual(c.report(3).config.voters, [1, 2, 3, 4, 5]);
  });

  test('member change during partition and kill', async () => {
    for (const seed of seedsIn(seedRange({ ci: '1-2', proof: '1-5' }))) {
      const lab = await kontikiLab({ servers: 3, seed, noop: true, patience: 2 }).open();
      await lab.agree(3);
      const old = await lab.leader();
      const joined = await lab.addServer();
      const silent = { applied() {}, failed() {} };
      // The leader takes the change and is cut off before anybody hears of it.
      lab.isolate(old);
      const changes: ConfigChange[] = [{ kind: 'addVoter', node: joined.node }];
      const data = new Uint8Array(0);
      const { driver, process } = lab.server(old);
      process.enter(() => driver!.changeMembership(changes, data, -1, silent));
      await lab.agree(2);
      const leader = await lab.leader();
      const victim = (old + 1) % 3 === leader ? (old + 2) % 3 : (old + 1) % 3;
      await change(lab, lab.server(leader), [{ kind: 'remove', node: old + 1 }]);
      lab.crash(leader);
      await lab.restart(leader);
      lab.reconnect(leader, old);
      await lab.agree(2);
      await lab.sleep(3000);
      const known = configsOf(lab).filter(config => config !== '[]');
      // Only the removed one may be behind; it never hears of its removal.
      expect(known).toContain(JSON.stringify([leader + 1, victim + 1].sort()));
      expect(known.length).toBeLessThanOrEqual(2);
      lab.finish();
    }
  });
});
