// The rows that one round of scale.ts measures on a single member, in this order.

import { setTimeout as pause } from 'node:timers/promises';
import { EtcdClient } from '../../src/etcd/client/index.ts';
import { MemberProcess } from '../../test/support/process-member.ts';
import { freePorts } from '../../test/support/process-ports.ts';
import { serverCommand } from '../../test/support/process-program.ts';
import { until, WaitError } from '../../test/support/process-wait.ts';
import type { ProcessCluster } from '../../test/support/processes.ts';
import type { Contender, Load, Result } from './contender.ts';
import { FLAGS, type Peer } from './peer.ts';
import { cpuSeconds } from './process-usage.ts';
import { type Figure, type Figures, less } from './table.ts';

interface Round {
  readonly contender: Contender;
  readonly cluster: ProcessCluster;
  readonly keys: number;
  readonly peer: Peer | undefined;
}

export const KEYS_MIN = 1000;
const WAIT_MS_MAX = 900_000;
const POLL_MS = 100;
const MB = 2 ** 20;
const FILL: Load = { kind: 'fill', clients: 4, batchSize: 100, seconds: WAIT_MS_MAX / 1000 };
const SHORT_WATCHES: Load = { kind: 'shortWatches', clients: 1, seconds: 2 };

export const SCALE_ROWS: Record<string, (round: Round) => Promise<Figures>> = {
  async fill({ contender, cluster }) {
    const result = await contender.run(FILL);
    await contender.idle();
    return {
      'keys written a second': { ...result, value: result.rate * FILL.batchSize! },
      "the database's file, MB": less((await cluster.status(0)).dbSize / MB),
      'anonymous memory, MB': less((await contender.leaderMemory()).anonymous),
    };
  },
  async pages({ contender }) {
    const result = await contender.run({ kind: 'pastPages', clients: 1 });
    return {
      'a page of 500 at a past revision, median ms': medianOf(result),
      'the slowest page, ms': less(result.maxMs),
    };
  },
  async puts({ contender }) {
    const many = await contender.run({ kind: 'put', clients: 64 });
    await contender.idle();
    const one = await contender.run({ kind: 'put', clients: 1, seconds: 5 });
    return {
      'puts a second, 64 clients': { ...many, value: many.rate },
      'a put of 1 client, median ms': medianOf(one),
      'a put of 1 client, 99th percentile': less(one.p99Ms),
    };
  },
  watches: async ({ contender }) => ({
    'watch, put and cancel, median ms': medianOf(await contender.run(SHORT_WATCHES)),
    'the same beside 10,000 watches': medianOf(
      await contender.run({ ...SHORT_WATCHES, idleWatches: 10_000 }),
    ),
  }),
  async compaction({ contender, keys }) {
    await contender.run({ ...FILL, keys: Math.round(keys / 10) });
    await contender.idle();
    const before = contender.cpuSeconds();
    await contender.dropHistory();
    return { 'a compaction, processor seconds': less(contender.cpuSeconds() - before) };
  },
  async restart({ cluster }) {
    await cluster.member(0).terminate(WAIT_MS_MAX);
    const from = performance.now();
    await cluster.restart(0, WAIT_MS_MAX);
    return { 'a restart, seconds': less((performance.now() - from) / 1000) };
  },
  async join(round) {
    const { contender, cluster } = round;
    await contender.idle();
    const { revision } = (await cluster.status(0)).header!;
    const before = contender.cpuSeconds();
    const from = performance.now();
    await using leader = new EtcdClient({ endpoints: cluster.endpoints });
    const learner = await startLearner(round, leader);
    const hasCaughtUp = async () => {
      // Each call costs the members processor time.
      await pause(POLL_MS);
      // A new member of etcd serves no client until it has applied an entry after its snapshot.
      await leader.put('joining', '');
      return (await revisionOf(learner)) >= revision;
    };
    try {
      await until('the new member has caught up', hasCaughtUp, WAIT_MS_MAX);
      return {
        'a new member catches up, seconds': less((performance.now() - from) / 1000),
        'processor seconds of both members for that': less(
          contender.cpuSeconds() - before + cpuSeconds(learner.pid),
        ),
      };
    } finally {
      await learner.kill();
    }
  },
};

function medianOf(result: Result): Figure {
  return { ...result, ...less(result.p50Ms) };
}

async function startLearner({ cluster, peer }: Round, leader: EtcdClient): Promise<MemberProcess> {
  const first = cluster.member(0);
  const [clientUrl, peerUrl] = (await freePorts(2)).map(port => `http://127.0.0.1:${port}`) as [
    string,
    string,
  ];
  await leader.members.add([peerUrl], { isLearner: true });
  const flags = {
    name: 'learner',
    dataDir: `${first.dataDir}-learner`,
    clientUrl,
    peerUrl,
    initialCluster: `${first.name}=${first.peerUrl},learner=${peerUrl}`,
    token: 'unused',
  };
  const command = peer?.command ?? (await serverCommand());
  const learner = new MemberProcess(
    { command, flags, extraFlags: FLAGS, environment: {} },
    cluster.directory,
  );
  learner.spawn(['--initial-cluster-state', 'existing']);
  return learner;
}

async function revisionOf({ endpoint, isRunning }: MemberProcess): Promise<number> {
  if (!isRunning) throw new WaitError('the new member has exited');
  await using client = new EtcdClient({ endpoints: [endpoint], deadlineMs: POLL_MS });
  return (await client.status({ endpoint })).header!.revision;
}
