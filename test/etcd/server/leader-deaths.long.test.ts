// The npm client etcd3 over TLS, while one leader after the other is killed. For longer, and for other clients:
// test/platforms/etcd-tools/etcd-clients.ts.

import { expect, test } from 'vitest';
import { NpmEtcd3 } from '../../platforms/etcd-tools/clients/typescript/etcd3.ts';
import { type JobName, Users } from '../../platforms/etcd-tools/clients/typescript/users.ts';
import { hasOpenssl } from '../../support/certificates.ts';
import { until } from '../../support/process-wait.ts';
import { TlsCluster } from '../../support/tls-cluster.ts';

const KILLS = 2;
const GO_ON_MS = 30_000;

test.skipIf(!hasOpenssl())(
  'while leaders die, watches tell all, leases last, and only one holds a lock or leads',
  { timeout: 90_000 },
  async () => {
    await using cluster = await TlsCluster.start();
    const end = new AbortController();
    const client = new NpmEtcd3(cluster.access);
    const users = new Users(client, end.signal);
    const goOn = async () => {
      const before = { ...users.counts };
      const names = Object.keys(before) as JobName[];
      const haveAll = () => names.every(name => users.counts[name] > before[name]);
      await until('each user has gone on', haveAll, GO_ON_MS);
    };
    try {
      await goOn();
      for (let kills = 0; kills < KILLS; kills++) {
        const killed = await cluster.killLeader();
        await goOn();
        await cluster.restart(killed);
      }
    } finally {
      end.abort();
      const nothing = { watch: null, lease: null, lock: null, election: null };
      expect(await users.problems).toEqual(nothing);
      client.close();
    }
  },
);
