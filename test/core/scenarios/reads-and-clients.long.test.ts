// Reads and retried writes, as clients see them during faults.

import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import type { Client } from '../../../lab/cluster/service-lab.ts';
import { encodeKvCommand, type KvMachine } from '../../../lab/kontiki/kv-machine.ts';
import type { KontikiServer } from '../../../lab/kontiki/server.ts';
import { KontikiServiceLab } from '../../../lab/kontiki/service-lab.ts';
import { expectShortLogs } from '../../../lab/scenarios/scenario.ts';
import { CoreCluster } from '../../support/core-cluster.ts';

const LEASES = {
  electionTicks: 40,
  heartbeatTicks: 4,
  leaseReads: true,
  leaseDriftPercent: 10,
  preVote: false,
};

/** Reads at this server; what it answers, as soon as it does. */
function readAt(
  lab: KontikiServiceLab,
  server: KontikiServer,
  key: string,
): { value: string | null } {
  const outcome: { value: string | null } = { value: null };
  const ready = () => {
    outcome.value = (server.machine as KvMachine).get(key);
  };
  server.process.enter(() => server.driver!.read({ ready, failed() {} }));
  lab.check();
  return outcome;
}

function leaderOf(lab: KontikiServiceLab): KontikiServer {
  const leading = lab.servers.filter(({ driver }) => driver?.isLeader);
  leading.sort((a, b) => b.raft.currentTerm - a.raft.currentTerm);
  return leading[0]!;
}

async function appendTen(client: Client): Promise<void> {
  for (let i = 0; i < 10; i++) await client.append('k', `${i} `);
}

describe('Reads', () => {
  test('readindex reused id after pause (etcd #20418): an answer from before the pause is void', async () => {
    const lab = await new KontikiServiceLab({ servers: 3 }).open();
    await lab.run(client => client.put('k', 'old'));
    const leader = leaderOf(lab);
    const asking = lab.servers.find(server => server !== leader)!;
    // It asks, and sleeps over the answer; meanwhile the value changes.
    readAt(lab, asking, 'k');
    asking.pause(800);
    await lab.run(client => client.put('k', 'new'));
    await lab.until(2000, () => !asking.isPaused);
    const late = readAt(lab, asking, 'k');
    await lab.until(5000, () => late.value !== null);
    expect(late.value).toBe('new');
    lab.finish();
  });

  test('follower read after transfer: the old leader can not tell', () => {
    const c = new CoreCluster([1, 2, 3]);
    c.elect(1);
    c.run(2);
    c.step(1, { kind: 'transfer', to: 2 });
    c.deliverAll(m => m.to !== 3 && m.from !== 3);
    c.take(m => m.to === 3);
    assert.equal(c.report(3).leader, 1, '3 has not heard of the transfer');
    c.run(1);
    c.propose(2, 'newer');
    c.deliverAll();
    const committed = c.report(2).commitIndex;
    const read = c.read(3);
    c.run(3);
    const state = c.readState(3, read);
    assert.ok(state !== undefined);
    assert.ok(state.index === null || state.index >= committed);
  });

  test('lease read clock drift at and over bound', () => {
    // Ticks of another node for ten of the leader. Up to the bound of 10 % no lease is held when the
    // other one leads; far beyond it one still is, which is what the bound is for.
    for (const [ticksForTen, isHeld] of [
      [10, false],
      [11, false],
      [30, true],
    ] as const) {
      const c = new CoreCluster([1, 2, 3], LEASES);
      c.tickAll(LEASES.electionTicks);
      c.take();
      c.elect(1);
      c.run(8);
      assert.notEqual(c.readState(1, c.read(1)), undefined, 'the lease serves reads at once');
      c.isolate(1);
      let othersTicks = 0;
      for (let ticks = 1; ticks < 1000; ticks++) {
        c.tick(1);
        for (; othersTicks * 10 < ticks * ticksForTen; othersTicks++) {
          c.tick(2);
          c.tick(3);
          c.deliverAll();
        }
        if ([2, 3].some(id => c.report(id).role === 'leader')) break;
      }
      assert.ok([2, 3].some(id => c.report(id).role === 'leader'));
      const served = c.readState(1, c.read(1));
      // A leader that has stepped down meanwhile sends the read back.
      assert.equal(served !== undefined && served.index !== null, isHeld, `${ticksForTen} for ten`);
    }
  });

  test('restart singleton read after replay', async () => {
    const lab = await new KontikiServiceLab({ servers: 1 }).open();
    for (let round = 0; round < 10; round++) {
      await lab.run(client => client.append('k', `${round} `));
      await lab.restart(0);
      const read = readAt(lab, lab.servers[0]!, 'k');
      await lab.until(5000, () => read.value !== null);
      const wanted = Array.from({ length: round + 1 }, (_, i) => `${i} `).join('');
      expect(read.value).toBe(wanted);
    }
    lab.finish();
  });
});

describe('Clients', () => {
  test('log bounded while minority down', async () => {
    const lab = await new KontikiServiceLab({ servers: 3, snapshotEvery: 16 }).open();
    await lab.run(appendTen);
    lab.crash(2);
    for (let round = 0; round < 20; round++) {
      await lab.run(appendTen);
      await expectShortLogs(lab, 16);
    }
    await lab.restart(2);
    await lab.until(5000, () => lab.servers[2]!.snapshotsInstalled === 1);
    lab.finish();
  });

  test('duplicate after timeout same reply, session survives snapshot and restart', async () => {
    const lab = await new KontikiServiceLab({ servers: 3, snapshotEvery: 16 }).open();
    const data = encodeKvCommand(['append', 'k', 'x']);
    let session = 0;
    let answers = 0;
    const open = () => {
      const sink = { applied: (id: unknown) => (session = id as number), failed() {} };
      const { process, driver } = lab.servers[0]!;
      process.enter(() => driver!.openSession(sink));
      return lab.within(2000, () => session > 0);
    };
    while (!(await open()));
    const propose = async (server: KontikiServer) => {
      const before = answers;
      const sink = { applied: () => (answers += 1), failed() {} };
      server.process.enter(() => server.driver!.proposeInSession(session, 1, data, sink));
      return lab.within(2000, () => answers > before);
    };
    for (let round = 0; round < 6; round++) {
      for (const server of lab.servers) while (!(await propose(server)));
      await lab.run(appendTen.bind(null));
      await lab.restart(...lab.ids);
    }
    // The lab's clients would reject a value that none of them has written.
    const read = readAt(lab, lab.server(await lab.leader()), 'k');
    await lab.until(2000, () => read.value !== null);
    expect(read.value!.match(/x/g)).toHaveLength(1);
    expect(answers).toBe(18);
    lab.finish();
  });
});
