// The entry point of the worker for the `thread` option. It runs the log, consensus and peer connections, but not the
// user's state machine.

import { setDefaultResultOrder } from 'node:dns';
import { parentPort, workerData } from 'node:worker_threads';
import { fileStorage } from '../../core/replica/system-storage.ts';
import { tcpTransport } from '../../core/replica/system-transport.ts';
import { systemSurroundings } from '../node/open/system-surroundings.ts';
import type { NodeCalls } from '../node/thread/calls.ts';
import { answerTo, type Question } from '../node/thread/queries.ts';
import { ReplicaOpener } from '../node/thread/replica-opener.ts';
import { RpcChannel } from '../node/thread/rpc.ts';
import { SharedStatus } from '../node/thread/shared-status.ts';
import { endOfTask } from '../node/thread/system-flush.ts';
import {
  sharedClocks,
  type ThreadData,
  type ThreadWarning,
} from '../node/thread/system-thread-data.ts';
import type { DiskMembers } from './join/disk-members.ts';
import { namedMembersOf } from './join/disk-settings.ts';

const port = parentPort!;
const { options, memory, queries, dnsOrder } = workerData as ThreadData;
// This reads the files of keys again. If one is gone by now, the thread does not start, and a default node runs without it.
const transport = tcpTransport(options.links);
// The first message tells the parent thread that this is the right program, and that it has started.
port.postMessage([]);
setDefaultResultOrder(dnsOrder);
process.removeAllListeners('warning');
process.on('warning', ({ message, name, code }: NodeJS.ErrnoException) => {
  port.postMessage({ text: message, options: { type: name, code } } satisfies ThreadWarning);
});
// The driver answers all calls of a turn in one task, so a wait for the end of the turn would gather nothing more.
const rpc = new RpcChannel<NodeCalls>(messages => port.postMessage(messages), endOfTask);
const status = new SharedStatus(sharedClocks, memory);
const members = options.named as DiskMembers | undefined;
const opener: ReplicaOpener = new ReplicaOpener({
  rpc,
  status,
  settings: options.settings,
  surroundings: { ...systemSurroundings, named: members && namedMembersOf(members, addressOf) },
  kinds: () => ({
    storage: fileStorage(options.directory),
    transport,
  }),
});

function addressOf(id: number): string | undefined {
  return opener.server?.queries.members().find(member => member.id === id)?.address;
}

port.on('message', messages => rpc.receive(messages));
queries.on('message', (question: Question) => {
  queries.postMessage(answerTo(question, opener.server?.queries));
  status.answered();
});
