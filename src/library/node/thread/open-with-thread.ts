// Opens a node whose replica runs in another thread. This is the counterpart of openNode(), in the service's thread.

import { onAbort } from '../../../core/base/abort.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import { logTo } from '../../../core/base/log.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import type { ReplicaEvents } from '../../../core/replica/replica.ts';
import { ELECTION_MS, peerList, REQUEST_TIMEOUT_MS } from '../../../core/replica/settings.ts';
import { describeMachine } from '../interfaces/description.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import { leaseFormOf } from '../open/lease-form.ts';
import {
  backupPartsFor,
  createNodeOn,
  type OpenOptions,
  type Surroundings,
  stateOpenerOf,
} from '../open/open-node.ts';
import type { KontikiNode } from '../runtime/node.ts';
import { serveBackupLocation, serveImportSource } from './backup-location.ts';
import type { ReplicaThread, WorkerSettings } from './calls.ts';
import { DurableMachineServer } from './durable-machine-server.ts';
import { MachineServer } from './machine-server.ts';
import { ReplicaProxy } from './replica-proxy.ts';

/**
 * Opens a node whose replica runs in another thread.
 * @param startThread Starts a thread with a ReplicaOpener, which has the storage and the transport of `options`.
 */
export async function openWithThread<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  surroundings: Surroundings,
  startThread: (settings: WorkerSettings) => ReplicaThread,
): Promise<KontikiNode<M>> {
  const { machine, codecs, skipCommands, compareMs, logger, backups, ...withKinds } = options;
  const { storage, transport, ...plain } = withKinds;
  const { id, electionMs = ELECTION_MS, requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
  const { clock, named, signal } = surroundings;
  const log = logTo(logger);
  const state = stateOpenerOf(options, surroundings);
  const { backupLocation, ...backupSettings } = backupPartsFor(options, surroundings);
  const { importSource } = describeMachine(machine);
  const thread = startThread({
    ...plain,
    ...backupSettings,
    logsWarnings: logger?.warn !== undefined,
    hasBackupLocation: backupLocation !== undefined,
    isDurable: state !== null,
    leaseForm: leaseFormOf(options),
    imports: importSource?.name,
  });
  const { rpc } = thread;
  let replica: ReplicaProxy | undefined;
  void thread.failed.then(error => (replica ? replica.lost(error) : rpc.end(() => error)));
  rpc.serve({ log }, state ?? {});

  const createReplica = (typed: TypedMachine<M>, events: ReplicaEvents): ReplicaProxy => {
    const Server = state === null ? MachineServer : DurableMachineServer;
    const server = new Server(typed, clock, rpc, {
      applying: entries => replica!.applying(entries),
      applied(commands, replies) {
        events.applied(commands, replies);
        replica!.sessionCallers.applied(commands, replies);
      },
    });
    const declared = named?.declares && { peers: peerList(options.peers, id), ...named.words };
    const settings = { id, clock, log, electionMs, requestTimeoutMs, declared };
    rpc.notify('attach');
    replica = new ReplicaProxy(thread, server, events, settings);
    const stopped = new AbortController();
    void replica.closed.then(() => stopped.abort());
    rpc.serve(
      server,
      { log },
      replica,
      backupLocation ? serveBackupLocation(backupLocation, server, stopped.signal) : {},
      importSource ? serveImportSource(importSource, server, { signal: stopped.signal, log }) : {},
    );
    return replica;
  };

  const abandon = async (error: KontikiError): Promise<void> => {
    if (replica !== undefined) return replica.abandon(error);
    await state?.close();
    await rpc.call('discard').catch(() => {});
    await thread.end();
  };

  try {
    const opening = rpc.call('open');
    await opening.finally(onAbort(signal, () => rpc.notify('cancelOpen')));
    const durableState = state?.opened();
    const node = createNodeOn({ ...options, durableState }, surroundings, createReplica, false);
    await node.start();
    return node;
  } catch (error) {
    const failure = startError(error);
    await abandon(failure);
    throw failure;
  }
}
