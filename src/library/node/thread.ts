// The entry point of the worker for the `thread` option. It runs the log, consensus and peer connections, but not the
// user's state machine.

import { parentPort, workerData } from 'node:worker_threads';
import type { Log } from '../../core/base/log.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import { startError } from '../../core/replica/driver/errors.ts';
import { fileStorage } from '../../core/replica/system-storage.ts';
import { tcpTransport } from '../../core/replica/system-transport.ts';
import { openReplica } from './open/open-node.ts';
import { systemSurroundings } from './open/system-surroundings.ts';
import { backupLocationProxy } from './thread/backup-location.ts';
import type { NodeCalls, SyncQueries } from './thread/calls.ts';
import { ReplicaServer } from './thread/replica-server.ts';
import { RpcChannel } from './thread/rpc.ts';
import { SharedStatus } from './thread/shared-status.ts';
import { sharedClocks, type ThreadData } from './thread/system-thread-data.ts';

const port = parentPort!;
// The first message tells the parent thread that this is the right program.
port.postMessage([]);
const { options, memory, queries } = workerData as ThreadData;
const rpc = new RpcChannel<NodeCalls>(
  messages => port.postMessage(messages),
  systemClock.endOfTurn,
);
const status = new SharedStatus(sharedClocks, memory);
const waiting: unknown[] = [];
const keep = (messages: unknown) => void waiting.push(messages);
port.on('message', keep);

async function open(): Promise<void> {
  const { directory, links, logsWarnings, hasBackupLocation, ...settings } = options;
  const log: Log = (level, message) => rpc.notify('log', level, message);
  const kinds = { storage: fileStorage(directory), transport: tcpTransport(links) };
  const logger = logsWarnings ? { warn: (message: string) => log('warn', message) } : {};
  const backupLocation = hasBackupLocation ? backupLocationProxy(rpc) : undefined;
  const parts = await openReplica(
    { ...settings, ...kinds, logger, backupLocation },
    systemSurroundings,
    log,
  );
  const replica = new ReplicaServer(rpc, status, parts, systemSurroundings.createCalendar);
  queries.on('message', ([number, name, args]: [number, keyof SyncQueries, never[]]) => {
    const call = replica.queries[name] as (...args: never[]) => unknown;
    queries.postMessage([number, call(...args)]);
    status.answered();
  });
}

function failed(error: unknown): void {
  const fail = () => Promise.reject(startError(error));
  rpc.serve({ keptAnswers: fail, start: fail, ready: fail });
}

// No top-level await, because CommonJS bundles don't support it.
void open()
  .catch(failed)
  .then(() => {
    port.off('message', keep);
    port.on('message', messages => rpc.receive(messages));
    for (const messages of waiting) rpc.receive(messages as unknown[]);
  });
