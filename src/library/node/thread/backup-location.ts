// The backup store is the user's code, so it stays in the service's thread. The replica's thread reads from it by RPC.

import type { BackupLocation } from '../../../core/replica/backup-location.ts';
import type { RestoreCalls } from './calls.ts';
import type { RpcChannel } from './rpc.ts';
import { readRemoteStream, type SnapshotStreams, type StreamCalls } from './snapshot-stream.ts';

/** @param stopped Aborted when the node has stopped. */
export function serveBackupLocation(
  source: BackupLocation,
  streams: SnapshotStreams,
  stopped: AbortSignal,
): RestoreCalls {
  return {
    listBackups: chosen => source.list(stopped, chosen),
    verifyBackup: id => source.verify(id, stopped),
    readRecords: () => source.readRecords(stopped),
    writeRecord: lineage => source.writeRecord(lineage),
    async openBackup(request) {
      const { index, content } = await source.open(request, stopped);
      return { index, content: streams.openStream(content) };
    },
  };
}

export function backupLocationProxy(rpc: RpcChannel<RestoreCalls & StreamCalls>): BackupLocation {
  return {
    list: (_, chosen) => rpc.call('listBackups', chosen),
    verify: id => rpc.call('verifyBackup', id),
    readRecords: () => rpc.call('readRecords'),
    writeRecord: lineage => rpc.call('writeRecord', lineage),
    async open(request) {
      const { index, content } = await rpc.call('openBackup', request);
      return { index, content: readRemoteStream(rpc, content) };
    },
  };
}
