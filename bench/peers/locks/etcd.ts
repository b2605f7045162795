// The adapter of etcd's Lock service. Each caller keeps one lease, like a session of the Go client, so a lock and its
// release are one call each.

import {
  decodeLockResponse,
  encodeLockRequest,
  encodeUnlockRequest,
} from '../../../src/etcd/api/concurrency-codec.ts';
import { encodeLeaseGrantRequest } from '../../../src/etcd/api/lease-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';

interface Locks {
  lock(name: string, caller: number): Promise<{ release(): Promise<unknown> }>;
}

const LEASE_SECONDS = 3600;

export function open({ endpoint }: { readonly endpoint: string }): Locks {
  const channel = GrpcChannel.connect(endpoint);
  const leases: bigint[] = [];
  const grant = async (id: bigint) => {
    await channel.request(
      methods.lease.grant.path,
      toBytes(encodeLeaseGrantRequest, { id, ttl: LEASE_SECONDS }),
    );
    return id;
  };
  return {
    async lock(name, caller) {
      const lease = (leases[caller] ??= await grant(BigInt(caller + 1)));
      const request = toBytes(encodeLockRequest, { name: Buffer.from(name), lease });
      const { key } = decodeLockResponse(await channel.request(methods.lock.lock.path, request));
      const unlock = toBytes(encodeUnlockRequest, { key });
      return { release: () => channel.request(methods.lock.unlock.path, unlock) };
    },
  };
}
