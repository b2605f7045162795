// Chooses the member that `kontiki snapshot save` copies. A member that is cut off still sends a snapshot, because a
// backup is needed most when the cluster has no quorum, but its data may be old.

import { setTimeout as sleep } from 'node:timers/promises';
import { onAbort } from '../../core/base/abort.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import { ClientError } from '../../etcd/client/client-error.ts';
import { connect } from '../terminal/connect.ts';
import { isNoLeader } from '../terminal/failure.ts';
import type { Session } from '../terminal/session.ts';

export interface ChosenMember {
  /** Undefined if no endpoint answers. The snapshot call then reports why. */
  readonly endpoint: string | undefined;
  /** The cluster's revision, as a quorum has confirmed it; null if no member could get that confirmation. */
  readonly currentRevision: number | null;
}

const RETRY_MS = 100;
const STATUS_MS = 1000;

/** Takes the first member that completes a linearizable read, or else the one with the highest revision. */
export async function chooseMember(session: Session, signal: AbortSignal): Promise<ChosenMember> {
  const { endpoints } = session.client;
  // Each endpoint has its own client, so that no call fails over to another member.
  const clients = endpoints.map(endpoint => connect([endpoint], session.timeoutMs, session));
  const closeAll = (): void => {
    for (const client of clients) client.close();
  };
  const forget = onAbort(signal, closeAll);
  // Ask at the same time, so that a hung server costs only one timeout.
  const revisions = Promise.all(clients.map(client => localRevision(client, session)));
  try {
    return await Promise.any(
      clients.map(async (client, i) => ({
        endpoint: endpoints[i],
        currentRevision: await confirmedRevision(client, session.timeoutMs),
      })),
    );
  } catch {
    const known = await revisions;
    const highest = Math.max(0, ...known);
    return { endpoint: endpoints[known.indexOf(highest)], currentRevision: null };
  } finally {
    forget();
    closeAll();
  }
}

/** Retries while the member has no leader, to ride out an election. */
async function confirmedRevision(client: EtcdClient, timeoutMs: number): Promise<number> {
  const endAt = performance.now() + timeoutMs;
  for (;;) {
    try {
      const deadlineMs = Math.max(1, endAt - performance.now());
      return (await client.range('\0', { countOnly: true, deadlineMs })).header!.revision;
    } catch (error) {
      const isElection = error instanceof ClientError && isNoLeader(error);
      if (!isElection || performance.now() + RETRY_MS >= endAt) throw error;
      await sleep(RETRY_MS);
    }
  }
}

/** Resolves to -1 if the server does not answer. */
function localRevision(client: EtcdClient, { auth, timeoutMs }: Session): Promise<number> {
  return client.status({ deadlineMs: auth ? timeoutMs : STATUS_MS }).then(
    ({ header }) => header?.revision ?? 0,
    () => -1,
  );
}
