// The backup store is the user's code, so it stays in the service's thread. The replica's thread reads from it by RPC.

import type { RestoreSource } from '../../replica/members/restorer.ts';
import type { RestoreCalls } from './calls.ts';
import type { RpcChannel } from './rpc.ts';
import { readRemoteStream, type SnapshotStreams, type StreamCalls } from './snapshot-stream.ts';

/** @param stopped Aborted when the node has stopped. */
export function serveRestoreSource(
  source: RestoreSource,
  streams: SnapshotStreams,
  stopped: AbortSignal,
): RestoreCalls {
  return {
    findBackup: () => source.find(stopped),
    async openBackup(checksum, book) {
      const { index, content } = await source.open(checksum, book, stopped);
      return { index, content: streams.openStream(content) };
    },
  };
}

export function restoreSourceProxy(rpc: RpcChannel<RestoreCalls & StreamCalls>): RestoreSource {
  return {
    find: () => rpc.call('findBackup'),
    async open(checksum, book) {
      const { index, content } = await rpc.call('openBackup', checksum, book);
      return { index, content: readRemoteStream(rpc, content) };
    },
  };
}
