// The lock services that Kontiki is compared with.

import { ProcessCluster } from '../../../test/support/processes.ts';
import { bundled } from '../../measured.ts';
import { requirePostgres, requireRedis, startPostgres, startRedis } from '../servers.ts';
import { programVersion, requirePackage } from '../set-up.ts';
import type { Testbed } from '../testbed.ts';
import type { Worker } from '../worker.ts';

export interface LockPeer {
  /** Versions, settings and durability. */
  readonly description: string;
  start(testbed: Testbed): Promise<Worker>;
}

interface Settings {
  readonly retryMs: number;
  readonly etcdProgram: string;
}

export const LOCK_PEERS: ReadonlyMap<string, (settings: Settings) => LockPeer> = new Map([
  [
    'redlock-fsync',
    (settings: Settings) =>
      redlock(settings, 'fsync before each answer', ['appendonly yes', 'appendfsync always']),
  ],
  ['redlock', (settings: Settings) => redlock(settings, 'memory only', [])],
  ['postgres', postgres],
  ['etcd', etcd],
]);

function redlock({ retryMs }: Settings, durability: string, lines: readonly string[]): LockPeer {
  return {
    description: `three servers of ${requireRedis()}, ${durability}; ${requirePackage('redlock')} retries every ${retryMs} ms`,
    async start(testbed) {
      const servers = await Promise.all(
        [1, 2, 3].map(() => startRedis(testbed, ['save ""', ...lines])),
      );
      return testbed.startWorker('./locks/redlock.mjs', { servers, retryMs });
    },
  };
}

function postgres(): LockPeer {
  return {
    description: `one server of ${requirePostgres()}, memory only and not replicated; ${requirePackage('pg')}`,
    start: async testbed =>
      testbed.startWorker('./locks/postgres.mjs', await startPostgres(testbed)),
  };
}

function etcd({ etcdProgram }: Settings): LockPeer {
  return {
    description: `three members of etcd ${programVersion(etcdProgram, 'etcd-server')}, fsync before each answer; called at the leader`,
    async start(testbed) {
      const { directory } = testbed;
      const flags = ['--logger', 'zap', '--log-level', 'error'];
      const cluster = await ProcessCluster.create({ command: [etcdProgram], flags, directory });
      for (const member of cluster.members) member.spawn();
      testbed.adopt(
        cluster.members.map(({ pid }) => pid),
        () => cluster.stop(),
      );
      await cluster.ready();
      const { endpoint } = cluster.member(await cluster.leader());
      return testbed.startWorker(await bundled('peers/locks/etcd', directory), { endpoint });
    },
  };
}
