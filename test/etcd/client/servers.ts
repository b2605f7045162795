// The servers that the client's tests run against.

import { hasEtcd } from '../../support/differential/has-etcd.ts';
import { ProcessCluster } from '../../support/processes.ts';

/** KONTIKI_ETCD names another program than the installed one: test/platforms/etcd-tools/typescript-client.ts gives the newest. */
export const ETCD = process.env['KONTIKI_ETCD'] ?? (hasEtcd() ? 'etcd' : null);
const BOTH = ETCD === null ? ['kontiki'] : ['kontiki', 'etcd'];
export const SERVERS = process.env['KONTIKI_ETCD'] === undefined ? BOTH : ['etcd'];

/** One member, which needs no long wait for its election. */
export function startServer(name: string, flags: readonly string[] = []): Promise<ProcessCluster> {
  if (name === 'kontiki')
    return ProcessCluster.start({ size: 1, flags: ['--bcrypt-cost=4', ...flags] });
  const quick = ['--heartbeat-interval=20', '--election-timeout=200', '--bcrypt-cost=4'];
  return ProcessCluster.start({ size: 1, command: [ETCD!], flags: [...quick, ...flags] });
}
