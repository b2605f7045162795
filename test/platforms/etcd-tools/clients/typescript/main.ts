// Starts users of one client for some seconds, on a cluster that the environment names.

import { pause } from '../../../../support/process-wait.ts';
import type { TlsAccess } from '../../../../support/tls-cluster.ts';
import { NpmEtcd3 } from './etcd3.ts';
import { EtcdctlUser } from './etcdctl.ts';
import { type JobName, Users } from './users.ts';

const CLIENTS = { etcd3: NpmEtcd3, etcdctl: EtcdctlUser } as const;

const { ENDPOINTS, CA_FILE, CERT_FILE, KEY_FILE, SECONDS_LONG } = process.env as Record<
  string,
  string
>;
const endpoints = ENDPOINTS!.split(',');
const access: TlsAccess = { endpoints, caFile: CA_FILE!, certFile: CERT_FILE!, keyFile: KEY_FILE! };
const client = new CLIENTS[process.argv[2] as keyof typeof CLIENTS](access);
const end = new AbortController();
const users = new Users(client, end.signal);
console.log('running');
await pause(Number(SECONDS_LONG) * 1000);
end.abort();
const problems = Object.entries(await users.problems);
for (const [name, problem] of problems) {
  const count = users.counts[name as JobName];
  console.log(
    `${name.padEnd(9)} ${count}, ${problem === null ? 'as it should be' : `FAILED: ${problem}`}`,
  );
}
process.exit(problems.some(([, problem]) => problem !== null) ? 1 : 0);
