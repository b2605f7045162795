// The npm client etcd3, as its readme uses it.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type Campaign, Etcd3, type IWatchResponse } from 'etcd3';
import { pause } from '../../../../support/process-wait.ts';
import type { TlsAccess } from '../../../../support/tls-cluster.ts';
import { again, given, type Told, type TriedClient } from './users.ts';

const CALL_MS = 8000;
const LEASE_SECONDS = 10;
/** Who fails with a lock in hand holds up the others for as long. */
const LOCK_SECONDS = 3;
/** A campaign whose first answer was lost waits for its own key to go, whatever the server: it has to begin anew. */
const TURN_MS = 5000;
const LATE = new Error('the campaign takes too long');

export class NpmEtcd3 implements TriedClient {
  readonly #client: Etcd3;

  constructor({ endpoints, caFile, certFile, keyFile }: TlsAccess) {
    this.#client = new Etcd3({
      hosts: endpoints.map(endpoint => `https://${endpoint}`),
      credentials: {
        rootCertificate: readFileSync(caFile),
        certChain: readFileSync(certFile),
        privateKey: readFileSync(keyFile),
      },
      // Without a name, grpc-js sends the IP address as the server name, which Node refuses.
      grpcOptions: { 'grpc.ssl_target_name_override': 'localhost' },
      defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + CALL_MS }),
    });
  }

  async create(key: string): Promise<void> {
    await this.#client.if(key, 'Create', '==', 0).then(this.#client.put(key).value('')).commit();
  }

  async has(key: string): Promise<boolean> {
    return await this.#client.get(key).exists();
  }

  async watch(prefix: string, from: number, told: Told, end: AbortSignal): Promise<void> {
    const watcher = this.#client.watch().prefix(prefix).startRevision(`${from}`).watcher();
    watcher.on('data', ({ events }: IWatchResponse) => {
      for (const { kv } of events) told(kv.key.toString(), Number(kv.mod_revision));
    });
    // The watcher itself goes on after a member has died.
    await Promise.race([
      given(end),
      once(watcher, 'error').then(([error]) => Promise.reject(error)),
    ]);
    await watcher.cancel();
  }

  async keepLease(key: string, renewed: () => void, end: AbortSignal): Promise<void> {
    const lease = this.#client.lease(LEASE_SECONDS);
    lease.on('keepaliveSucceeded', renewed);
    const lost = once(lease, 'lost').then(([error]) => Promise.reject(error));
    await again(() => lease.put(key).value('').exec());
    await Promise.race([given(end), lost]);
  }

  async lock(name: string, hold: () => Promise<void>): Promise<void> {
    await this.#client.lock(name).ttl(LOCK_SECONDS).do(hold);
  }

  async lead(name: string, rule: () => Promise<void>): Promise<void> {
    const campaign: Campaign = this.#client.election(name, LOCK_SECONDS).campaign('me');
    try {
      await Promise.race([campaign.wait(), pause(TURN_MS).then(() => Promise.reject(LATE))]);
      await rule();
    } finally {
      await campaign.resign();
    }
  }

  close(): void {
    this.#client.close();
  }
}
