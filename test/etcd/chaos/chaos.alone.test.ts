// The promise of the whole project, on real processes and a real disk: under kill -9, whatever was
// acknowledged stays, whatever was refused never happened, and writes resume. The outages are printed,
// and bounded in virtual time by test/core/scenarios/elections.long.test.ts.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { checkRevisions } from '../../../src/verify/check/revisions/revision.ts';
import { isOnDisk } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { unclaimedEvents } from './evidence.ts';
import { judge, Workload } from './workload.ts';

const CLIENTS = 32;
const LEADER_KILLS = 6;
const KILLS_OF_ALL = 2;
const LEADER_PAUSES = 2;
/** Dozens of elections: only a cluster that is stuck takes this long. */
const GIVE_UP_MS = 60_000;
/** Undisturbed reads and writes between two faults. */
const CALM_OPERATIONS = 10 * CLIENTS;

interface Outage {
  readonly what: string;
  readonly ms: number;
  /** Terms that it took: now and then two nodes run at the same time, and neither wins (§5.2). */
  readonly elections: number;
}

let cluster: ProcessCluster;
let client: EtcdClient;
let workload: Workload;
const outages: Outage[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  client = new EtcdClient({ endpoints: cluster.endpoints });
  workload = new Workload(cluster.endpoints, CLIENTS);
});

afterAll(async () => {
  await workload?.stop();
  client?.close();
  await cluster?.stop();
});

async function note(what: string, term: number): Promise<void> {
  const ms = await workload.timeToWrite(GIVE_UP_MS);
  outages.push({ what, ms, elections: Math.max(1, (await termOf(await cluster.leader())) - term) });
}

async function termOf(leader: number): Promise<number> {
  return Number((await cluster.status(leader)).raftTerm);
}

async function calm(): Promise<void> {
  const enough = workload.history.length + CALM_OPERATIONS;
  await until('clients work undisturbed', () => workload.history.length >= enough);
}

async function killLeader(): Promise<void> {
  const leader = await cluster.leader();
  const term = await termOf(leader);
  const killed = cluster.kill(leader);
  await note('leader killed', term);
  await killed;
  await cluster.restart(leader);
  await calm();
}

async function killAll(): Promise<void> {
  const term = await termOf(await cluster.leader());
  const killed = cluster.killAll();
  const again = note('all killed', term);
  await killed;
  for (let member = 0; member < cluster.members.length; member++) cluster.spawn(member);
  await again;
  await cluster.ready();
  await calm();
}

async function pauseLeader(): Promise<void> {
  const leader = await cluster.leader();
  const term = await termOf(leader);
  cluster.member(leader).pause();
  // They go on when the others have elected a leader.
  await note('leader paused', term);
  cluster.member(leader).resume();
  await cluster.serving(leader);
  await calm();
}

function recoveries(what: string): Outage[] {
  return outages.filter(outage => outage.what === what);
}

function describeOutages(): string {
  const kinds = [...new Set(outages.map(({ what }) => what))];
  const line = (kind: string) => {
    const times = outages
      .filter(({ what }) => what === kind)
      .map(({ ms, elections }) => {
        const rounds = elections > 1 ? ` (${elections} elections)` : '';
        return `${(ms / 1000).toFixed(2)}${rounds}`;
      });
    return `${kind}: writes again after ${times.join(', ')} s`;
  };
  return kinds.map(line).join('\n');
}

describe('32 clients, three processes, SIGKILL and SIGSTOP', () => {
  test('the data lies on a disk, not in memory', () => {
    expect(isOnDisk(cluster.directory)).toBe(true);
  });

  test('writes resume after each kill of the leader', { timeout: 180_000 }, () =>
    cluster.explain(async () => {
      for (let kill = 0; kill < LEADER_KILLS; kill++) await killLeader();
      expect(recoveries('leader killed')).toHaveLength(LEADER_KILLS);
    }),
  );

  test('writes resume after a kill of all nodes', { timeout: 90_000 }, () =>
    cluster.explain(async () => {
      for (let kill = 0; kill < KILLS_OF_ALL; kill++) await killAll();
      expect(recoveries('all killed')).toHaveLength(KILLS_OF_ALL);
    }),
  );

  test('a paused leader is replaced, and follows when it resumes', { timeout: 90_000 }, () =>
    cluster.explain(async () => {
      for (let turn = 0; turn < LEADER_PAUSES; turn++) await pauseLeader();
      expect(recoveries('leader paused')).toHaveLength(LEADER_PAUSES);
    }),
  );

  test('nothing acknowledged is lost, nothing refused is there', { timeout: 60_000 }, () =>
    cluster.explain(async () => {
      await workload.stop();
      const stored = await client.getAll('own/');
      const judgement = judge(workload.history, stored);
      const counts = workload.counts();
      console.log(
        [
          '',
          describeOutages(),
          `acknowledged ${counts.acknowledged}, refused ${counts.refused}, ` +
            `unknown ${counts.unknown} (${judgement.unknownFound} of them found applied), ` +
            `reads ${counts.reads}, failed reads ${counts.failedReads}`,
          `lost ${judgement.lost.length}, applied though refused ${judgement.ghosts.length}, ` +
            `strange ${judgement.strange.length}`,
        ].join('\n'),
      );
      expect(counts.acknowledged).toBeGreaterThan(1000);
      const { lost, ghosts, strange } = judgement;
      expect({ lost, ghosts, strange }).toEqual({ lost: [], ghosts: [], strange: [] });
    }),
  );

  test('the history of all reads and writes is linearizable', { timeout: 60_000 }, async () => {
    const events = await unclaimedEvents(client, workload.history);
    const from = performance.now();
    const { verdict, violation, unknownWrites } = checkRevisions(workload.history, { events });
    console.log(
      `linearizability of ${workload.history.length} operations: ${verdict}, ` +
        `${unknownWrites.length} revisions by writes of unknown outcome, ` +
        `checked in ${Math.round(performance.now() - from)} ms`,
    );
    expect(violation).toBeUndefined();
    expect(verdict).toBe('legal');
  });

  test('all members hold the same data', { timeout: 60_000 }, () =>
    cluster.explain(async () => {
      await cluster.converged();
      const hashes = await Promise.all(
        cluster.endpoints.map(endpoint => client.hashKV(0, { endpoint })),
      );
      const [first] = hashes;
      expect(first!.hashRevision).toBeGreaterThan(1000);
      for (const { hash, hashRevision } of hashes) {
        expect({ hash, hashRevision }).toEqual({
          hash: first!.hash,
          hashRevision: first!.hashRevision,
        });
      }
    }),
  );
});
