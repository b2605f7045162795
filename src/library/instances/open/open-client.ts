// Assembles a node with `role: 'client'`. The caller supplies the clock and the random source, so the simulator runs the
// same code.

import { randomId } from '../../../core/base/clock.ts';
import { logTo } from '../../../core/base/log.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import { driverSettings, ELECTION_MS, REQUEST_TIMEOUT_MS } from '../../../core/replica/settings.ts';
import { clientAddress } from '../../../core/transport/address.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import { createNodeOn, type Surroundings } from '../../node/open/open-node.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import type { InstanceOptions } from '../base/options.ts';
import { Client } from '../clients/client.ts';
import { Discovery } from '../peers/discovery.ts';
import { PeerPort } from '../peers/peer-port.ts';
import { HEARTBEATS_PER_ELECTION } from './open-instance.ts';

/** Opens a client of a cluster of instances. Resolves without waiting for a cluster. */
export async function openClient<M extends AnyStateMachine>(
  { backups: _, ...options }: InstanceOptions<M>,
  surroundings: Surroundings,
  id: number = randomId(surroundings.random),
): Promise<KontikiNode<M>> {
  const { clock, random } = surroundings;
  const { cluster: service = '', electionMs = ELECTION_MS } = options;
  const log = logTo(options.logger);
  try {
    const timing = { heartbeatMs: electionMs / HEARTBEATS_PER_ELECTION, ...options };
    const { entryBytesMax } = driverSettings(timing, { id, voters: [], random }).raft;
    const request = { clusterId: 1, nodeId: id, address: clientAddress(id), log };
    const source = new Discovery(options.instances, clock, log);
    // A directory lists only the instances of this machine, and the service may run elsewhere.
    const mayUseStore = source.register && options.checkpoint?.store.sendMessage;
    const parts = {
      id,
      service,
      clock,
      log,
      entryBytesMax,
      source,
      checkpoint: mayUseStore ? options.checkpoint : undefined,
      transport: new PeerPort(options.transport).create(request),
      requestTimeoutMs: options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
      silentMs: 2 * Math.max(electionMs, ELECTION_MS),
    };
    const node = createNodeOn(
      { ...options, id, runJobs: false },
      surroundings,
      (state, events) => new Client({ ...parts, state, events }),
    );
    await node.start();
    return node;
  } catch (error) {
    throw startError(error);
  }
}
